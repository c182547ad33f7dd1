import { isPatch } from "../../../model/changes/parts";
import { patchTraits } from "../../../model/changes/patch-traits";
import { unlessPortError } from "../../../ports";
import { coredns } from "../../../verify/checks";
import { haveRunSteadily } from "../../../workloads/pod-symptoms";
import { waitForChecks } from "../../cluster/checks/checks";
import { restoreCordon } from "../../cluster/cordon/cordon";
import { staysObserved } from "../../job/hop/changed-nodes";
import { pendingTurns } from "../../job/progress";
import { isReverting, type KnownFacts, type RunState } from "../../job/run-state";
import { factsOfNode, notifyWebhooks, runCommandHooks } from "../../job/notify/hooks";
import { awaitOwnPods, requireOwnPods } from "../../cluster/workloads/own-pods";
import { confirmRecovery, probeRecovery } from "../../cluster/workloads/workload-baseline";
import type { NodeTurn } from "./node-turn";
import { awaitApiServer, awaitNodeReady, verifyClusterAfterNode } from "./verify-node";

/** What a verification has left for after the uncordon, because some pods can run only on this node. */
export interface Verification {
  readonly hasOwnPods: boolean;
  readonly hasAllPods: boolean;
  readonly hasCoreDns: boolean;
}

/**
 * Verifies a node that has rebooted, and the cluster, while the node is still cordoned.
 *
 * @throws UpgradeError CHECKS_FAILED, NODE_HAS_LESS, RUN_STOPPED.
 */
export async function verify(turn: NodeTurn): Promise<Verification> {
  const { run, change, bootId } = turn;
  const { node } = change;
  await awaitNodeReady(run, change, bootId);
  run.progress.nodes.startVerification(node);
  // Probed early, so that the workloads are confirmed in the same period as the checks, or as the node's own pods.
  let recoveredAt: number | undefined;
  const probe = async (): Promise<void> => {
    recoveredAt = await probeRecovery(run, node);
  };
  const results = await verifyClusterAfterNode(run, change, probe);
  await awaitApiServer(turn);
  const hasCoreDns = results.every(
    ({ result }) => result.kind !== "skipped" || !result.isPostponed,
  );
  const isSteady = (): Promise<boolean> => needsNoConfirmation(run, node);
  const hasRecovered = async (): Promise<boolean> => {
    if (await isSteady()) return (await probeRecovery(run, node)) !== undefined;
    return confirmRecovery(run, node, recoveredAt);
  };
  if (await hasRecovered()) return { hasAllPods: true, hasOwnPods: true, hasCoreDns };

  recoveredAt = undefined;
  const hasOwnPods = await awaitOwnPods(run, node, { whileConfirming: probe, isSteady });
  return { hasAllPods: hasOwnPods && (await hasRecovered()), hasOwnPods, hasCoreDns };
}

/** Pods that took a while to become ready do not die at their start. If they die later, the observation finds it. */
async function needsNoConfirmation(run: RunState, node: string): Promise<boolean> {
  if (!staysObserved(run, node)) return false;
  return haveRunSteadily((await unlessPortError(run.ports.kubernetes.podsOnNode(node))) ?? []);
}

/**
 * Uncordons a verified node, and runs its afterNode commands. They precede the wait for the other workloads, which may
 * depend on them.
 *
 * @throws UpgradeError CORDON_NOT_RESTORED, and those of `verify`.
 */
export async function returnToService(turn: NodeTurn, verified: Verification): Promise<void> {
  const { run, change } = turn;
  const { node } = change;
  turn.hasPinnedPods = !verified.hasOwnPods;
  await uncordon(turn, { staysProtected: hasPendingWorker(run) });
  if (!verified.hasOwnPods) await requireOwnPods(run, node);
  if (!verified.hasCoreDns) {
    const deadlineMs = run.request.timeouts.verifyMs;
    const wait = { node, what: "CoreDNS to be ready", deadlineMs, consecutivePasses: 1 };
    await waitForChecks(run, { ...wait, checks: [coredns], focus: {} });
  }
  const component = isPatch(change) ? patchTraits[change.part.kind].component : undefined;
  run.ports.reporter.emit({ kind: "node-upgraded", node, version: change.to, component });
  await closeCommandHooks(turn, successOutcome(change.to, component));
}

/** The outcome that afterNode hooks get for a healthy node. */
export function successOutcome(version: string, component = "Talos"): string {
  return `runs ${component} ${version}`;
}

export async function uncordon(
  turn: NodeTurn,
  { staysProtected }: { readonly staysProtected: boolean },
): Promise<void> {
  const { run, node } = turn;
  if (turn.cordon === undefined) return;
  const { wasCordoned } = turn.cordon;
  turn.cordon = undefined;
  if (staysProtected && node.role === "worker") run.inFlight.protectWorker(node.name);
  try {
    await restoreCordon(run.ports, node.name, { wasCordoned, staysProtected });
  } finally {
    run.progress.nodes.returnToService(node.name);
  }
}

/** A node stays protected from autoscalers only then, so that after a kill the next run has a reason to release it. */
function hasPendingWorker(run: KnownFacts): boolean {
  const { nodes } = run.progress;
  const { upgraded, patched } = run.changes;
  if (isReverting(run)) return false;
  return pendingTurns(run, "upgrade-worker").some(
    ({ node, to }) =>
      !nodes.inFlight.has(node) && upgraded.get(node)?.to !== to && !patched.has(node),
  );
}

async function closeCommandHooks(turn: NodeTurn, outcome: string): Promise<void> {
  if (turn.openHooks !== "all") return;
  turn.openHooks = "webhooks";
  await runCommandHooks(turn.run, { moment: "afterNode", ...factsOfNode(turn.change), outcome });
}

/** Runs the afterNode hooks that are still due. */
export async function closeHooks(turn: NodeTurn, outcome: string): Promise<void> {
  if (turn.openHooks === "none") return;
  notifyWebhooks(turn.run, { moment: "afterNode", ...factsOfNode(turn.change), outcome });
  await closeCommandHooks(turn, outcome);
  turn.openHooks = "none";
}
