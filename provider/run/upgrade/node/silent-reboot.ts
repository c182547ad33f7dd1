import type { UpgradeError } from "../../../errors/upgrade-error";
import { controlPlaneOf } from "../../../model/snapshot";
import { timeOfDay } from "../../../ports";
import { createStatusReporter } from "../../../verify/wait-status";
import type { SilentReboot } from "../../job/owners/work-in-flight";
import { isReverting } from "../../job/run-state";
import { fallbackOf, previousSystem } from "./fallback";
import type { NodeTurn } from "./node-turn";
import { notBack } from "./wait-for-reboot";

const reason = "it is unreachable";

/** What the run reports if the whole cluster falls silent during this turn's reboot. */
export function describeReboot(turn: NodeTurn): SilentReboot {
  const { run, node, change } = turn;
  const isOnlyEndpoint = node.role === "controlplane" && controlPlaneOf(run.snapshot).length === 1;
  const action = isReverting(run) ? "rollback" : "reboot";
  return {
    node: node.name,
    description: `the ${action} of ${node.name} into Talos ${change.to}`,
    expected: isOnlyEndpoint
      ? { report: reporterOf(turn), toError: isReverting(run) ? undefined : () => giveUp(turn) }
      : undefined,
  };
}

function reporterOf({ run, change: { node, to } }: NodeTurn): () => void {
  const { reporter, clock } = run.ports;
  // The run's clock stands still meanwhile.
  const ports = { reporter, clock: { ...clock, now: () => timeOfDay(clock) } };
  const wait = { node, what: `it to boot Talos ${to}` };
  const report = createStatusReporter(ports, wait, timeOfDay(clock));
  return () => {
    reporter.emit({ kind: "phase-started", of: "node", name: node, does: "reboots" });
    report(reason);
  };
}

/**
 * Nothing is written to the cluster, and nothing is rolled back. Only Pulumi's state gets the fallback, which ends as soon
 * as an observation finds the node on its new system.
 */
function giveUp(turn: NodeTurn): UpgradeError {
  const error = notBack(turn, reason);
  const fallback = fallbackOf(error);
  if (fallback !== undefined)
    turn.run.progress.fallbacks.recordUnannotated({ ...fallback, ...previousSystem(turn) });
  return error;
}
