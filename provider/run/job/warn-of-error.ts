import { type Message, msg } from "../../errors/message";
import { quoteError, type UpgradeError, withoutChanges } from "../../errors/upgrade-error";
import type { UpgradeRun } from "./run-state";

/**
 * Warns of an error that follows the one with which the run ends. Only after a stop does it keep its code: a stop is no
 * failure, and the template's `ci/up.mjs` lets a job pass if RUN_STOPPED is the only code in its log.
 */
export function warnOfError(
  { ports, stopping }: Pick<UpgradeRun, "ports" | "stopping">,
  context: string,
  error: UpgradeError,
  quote: (error: UpgradeError) => Message = quoteError,
): void {
  const cause = stopping.reason()?.cause;
  const isStopped = cause !== undefined && cause !== "lease-lost" && cause !== "versions-changed";
  ports.reporter.warn(msg`${context} ${isStopped ? withoutChanges(error) : quote(error)}`);
}
