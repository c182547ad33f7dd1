import { redactValues } from "../../../preflight/read-rejected";
import type { Clock, CommandResult } from "../../../ports";
import { lastErrorLines } from "../../../ports/file-error";
import { describeDuration } from "../../../model/text";

/** A talosctl process that runs in the background. `result` and `failure` are undefined until it has exited. */
export interface StartedCommand {
  readonly result: () => CommandResult | undefined;
  /** Why it could not be started. */
  readonly failure: () => Error | undefined;
  readonly hasEnded: () => boolean;
  /** Resolves once it has exited. Never rejects. */
  readonly ended: Promise<void>;
}

/** Tracks a command without awaiting it, so that a hanging one cannot block the run. */
export function startCommand(command: Promise<CommandResult>): StartedCommand {
  let result: CommandResult | undefined;
  let failure: Error | undefined;
  const ended = command.then(
    (value) => {
      result = value;
    },
    (error: unknown) => {
      failure = error instanceof Error ? error : new Error(String(error));
    },
  );
  return {
    result: () => result,
    failure: () => failure,
    hasEnded: () => result !== undefined || failure !== undefined,
    ended,
  };
}

// Bounds how long a timer outlives a command that has exited.
const pauseMs = 5_000;

/** Waits up to `lingerMs` for a command to exit, so that its remaining output is logged. */
export async function waitForExit(
  clock: Clock,
  command: StartedCommand,
  lingerMs: number,
): Promise<void> {
  const until = clock.now() + lingerMs;
  while (!command.hasEnded() && clock.now() < until) {
    await Promise.race([clock.sleep(Math.min(pauseMs, until - clock.now())), command.ended]);
  }
}

const maxLines = 4;
const maxLineLength = 300;

/**
 * Describes how talosctl exited, with the last lines of stderr. Stdout is left out, because `upgrade-k8s` prints
 * manifests there, which may contain Secrets.
 */
export function describeOutcome(result: CommandResult): string {
  const errorLines = lastErrorLines(result.stderr, maxLines)
    .map((line) => withoutQuote(line).slice(0, maxLineLength))
    .join(" | ");
  const { explanation } = result;
  if (explanation === undefined || errorLines.includes(explanation)) {
    return errorLines === "" ? describeExit(result) : `${describeExit(result)}: ${errorLines}`;
  }
  return `${describeExit(result)}: ${explanation}${errorLines === "" ? "" : ` (${errorLines})`}`;
}

/** For a command that has sent a machine configuration, which Talos quotes if it rejects it. */
export function describeRedactedOutcome(result: CommandResult): string {
  // YAML is recognized by its lines, which `describeOutcome` joins.
  return redactValues(describeOutcome({ ...result, stderr: redactValues(result.stderr) }));
}

/**
 * Kubernetes quotes a rejected value before the reason. That may be a Job's template with its environment variables.
 */
function withoutQuote(line: string): string {
  return line.replace(/(Invalid value): .*(?=: [^:]*$)/, "$1");
}

function describeExit(result: CommandResult): string {
  if (result.timedOut) return `talosctl timed out after ${describeDuration(result.durationMs)}`;
  if (result.exitCode !== undefined) return `talosctl exited with code ${result.exitCode}`;
  return `talosctl was killed by ${result.signal ?? "a signal"}`;
}

/**
 * The errors with which Talos refuses while another upgrade is in progress: the etcd upgrade mutex of the legacy API
 * (v1.12.0 internal/app/machined/internal/server/v1alpha1/v1alpha1_server.go, tryLockUpgradeMutex), the lock of the
 * lifecycle API (v1.13.0 internal/app/lifecycle/lifecycle.go), and the machine's sequence lock
 * (internal/app/machined/pkg/runtime/errors.go).
 */
const refusals =
  /failed to acquire upgrade mutex|another (?:install|upgrade)[^\n]*in progress|sequence is locked|error: locked/i;

/** Whether Talos refused the command because another upgrade is in progress. */
export function isBusy(result: CommandResult | undefined): boolean {
  return result !== undefined && result.exitCode !== 0 && refusals.test(result.stderr);
}

/**
 * Whether Talos closed talosctl's connection for sending too many pings. Since 1.13, a talosctl that waits pings every
 * 10 s (v1.13.0 cmd/talosctl/pkg/talos/action/tracker.go), which Talos tolerates for 40 s without other traffic. The
 * legacy API sends nothing while it downloads the installer, and closing the connection cancels the upgrade.
 */
export function isDisconnected(result: CommandResult | undefined): boolean {
  return result !== undefined && result.exitCode !== 0 && result.stderr.includes("too_many_pings");
}

/** Whether the command has failed because its connection broke, so that it says nothing about the node. */
export function hasLostConnection(result: CommandResult | undefined): boolean {
  if (result === undefined || result.exitCode === 0) return false;
  const [lastLine = ""] = lastErrorLines(result.stderr, 1);
  return result.isCutOff === true || (!result.timedOut && lastLine.includes("code = Unavailable"));
}
