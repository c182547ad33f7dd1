import { runsWrongSystem } from "../../../model/containment";
import type { Node } from "../../../model/node";
import { restoreCordon } from "../../cluster/cordon/cordon";
import { hasKind } from "../../job/error-kinds";
import { hopPolicy } from "../../job/hop/hop-policy";
import type { KnownFacts, RunState } from "../../job/run-state";
import { isStop } from "../../job/stopping";
import { runHooks } from "../../job/notify/hooks";
import { awaitOwnPods, hasPendingPods, requireOwnPods } from "../../cluster/workloads/own-pods";
import {
  confirmRecovery,
  probeRecovery,
  recordBaseline,
  saveBaseline,
} from "../../cluster/workloads/workload-baseline";
import { saveEvidence } from "./evidence";
import { successOutcome } from "./return-to-service";

/**
 * Returns the nodes that earlier runs have contained to service, once their own pods are ready. The run's health check
 * has covered the rest. A broken node that this run will repair stays cordoned until then.
 *
 * @throws UpgradeError NODE_HAS_LESS, CORDON_NOT_RESTORED, and those of `verifyChange`.
 */
export async function releaseNodes(run: RunState, nodes: readonly Node[]): Promise<void> {
  // The nodes of a wave wait together, so that they share one deadline.
  const results = await Promise.allSettled(nodes.map((node) => releaseNode(run, node)));
  const errors = results.flatMap((each): unknown[] =>
    each.status === "rejected" ? [each.reason] : [],
  );
  // A stop or a failed request matters more than the nodes that it has left broken.
  const urgent = errors.filter((error) => !hasKind(error, "workloads", "regression"));
  if (errors.length > 0) throw urgent[0] ?? errors[0];
}

async function releaseNode(run: RunState, node: Node): Promise<void> {
  const restoreBaseline = saveBaseline(run, node.name);
  // The other waits of a run do not expect what a node had before its fallback.
  if (node.fallback !== undefined) await recordBaseline(run, [node.name], { isRetry: true });
  try {
    if (awaitsRepair(run, node)) await releaseUnlessBroken(run, node);
    else await releaseOnceHealthy(run, node);
  } finally {
    restoreBaseline();
  }
}

function awaitsRepair(run: KnownFacts, { name, fallback }: Node): boolean {
  if (!hopPolicy(run).verifiesEarlierRunsFirst) return true;
  const isChanged = run.planned.plan.changes.some((each) => "image" in each && each.node === name);
  return isChanged && fallback !== undefined;
}

function hasRegression(run: Pick<RunState, "regressions">, node: string): boolean {
  return run.regressions
    .recorded()
    .some(({ nodes, impact }) => impact !== "workload" && nodes.includes(node));
}

async function releaseUnlessBroken(run: RunState, node: Node): Promise<void> {
  const { name } = node;
  const isBroken = hasRegression(run, name) || runsWrongSystem(node);
  const recoveredAt = isBroken ? undefined : await probeRecovery(run, name);
  const isHealthy = await confirmRecovery(run, name, recoveredAt);
  if (!isHealthy && !(await hasPendingPods(run, name))) {
    run.ports.reporter.info(`${name}: stays out of service until it is repaired`, "progress");
    return;
  }
  await uncordon(run, name);
  await runAfterNode(run, node, isHealthy);
}

async function releaseOnceHealthy(run: RunState, node: Node): Promise<void> {
  const hasOwnPods = await awaitOwnPods(run, node.name).catch(async (error: unknown) => {
    // A run that was killed has saved nothing.
    if (!isStop(error)) await saveEvidence(run, node.name);
    throw error;
  });
  if (hasOwnPods) await run.analysis.verifyChange(run, node.name, "boot");
  // A pod that crashes after a minute has passed the wait above.
  if (hasOwnPods && hasRegression(run, node.name))
    await run.analysis.requirePodsHealthy(run, {
      stage: "ending",
      includes: (pod) => pod.node === node.name,
    });
  await uncordon(run, node.name);
  try {
    if (!hasOwnPods) await requireOwnPods(run, node.name);
  } catch (error) {
    await runAfterNode(run, node, false);
    throw error;
  }
  await runAfterNode(run, node, true);
}

async function uncordon(run: RunState, node: string): Promise<void> {
  await restoreCordon(run.ports, node);
  run.progress.nodes.returnToService(node);
}

/** A killed run has missed these hooks. A failed one has run them with its error, which no longer holds. */
function runAfterNode(run: RunState, node: Node, isHealthy: boolean): Promise<void> {
  const { name, address, role, talosVersion } = node;
  const hasRecovered = isHealthy && run.unresolved.failure !== undefined;
  const outcome = hasRecovered ? successOutcome(talosVersion) : "interrupted";
  return runHooks(run, { moment: "afterNode", node: name, address, role, outcome });
}
