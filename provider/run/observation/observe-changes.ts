import { UpgradeError } from "../../errors/upgrade-error";
import { unlessPortError } from "../../ports";
import { createQueue } from "../../ports/waiting";
import { withRetry } from "../../verify/wait-for";
import { continuedHop, isRepairing, updateChangedNode } from "../begun-hop";
import { findNode } from "../drain/cordon";
import { perRun, type RunState, isReverting } from "../run-state";
import {
  comparedNodes,
  describeChange,
  type HopStage,
  observedNodes,
  unobservedNodes,
} from "./changed-nodes";
import { moveFailingPods, runCounterTest, setTaints, type TestResult } from "./counter-test";
import { requireSameBoots } from "./observe-boots";
import { acceptPods, observePods, type PodFault, recordUnhealthy } from "./pod-faults";
import { templateKey, workloadName } from "../../workloads/workload";
import { valuesFor } from "./known-faults";
import { awaitLastingFaults, describeFault, type Selection } from "./lasting-faults";
import { reportUnchecked } from "./node-losses";
import { requireNoLateLoss } from "./observe-losses";
import { recordVerdict, verdictOf } from "./verdict";
import { recordFailingReplacement } from "../workloads/crashing-pods";

const memory = perRun(() => ({
  /** Parallel workers take turns, so that a pod is tested once. */
  queue: createQueue(),
}));

/** After a verdict, only the nodes that still have the change need to keep pods away. */
export function untaintRolledBackNodes(run: RunState): Promise<void> {
  const { exposed = [] } = verdictOf(run) ?? {};
  const rolledBack = exposed.filter((node) => run.progress.upgraded.get(node)?.isRolledBack);
  return setTaints(run, rolledBack, "absent");
}

/** Puts a node that has passed its verification under observation. Throws UpgradeError CLUSTER_CALL_FAILED. */
export async function startObservation(run: RunState, node: string): Promise<void> {
  const recorded = run.progress.hop?.nodes.flatMap(({ verified }) => verified?.unhealthy ?? []);
  const request = async (): Promise<void> => {
    const { bootId = "", systemUuid = "" } = (await findNode(run.ports.kubernetes, node)) ?? {};
    const unhealthy = await acceptPods(run, node, recorded ?? []);
    updateChangedNode(run, node, {
      verified: { bootId, systemUuid, unhealthy },
    });
  };
  await withRetry(run.ports, { node, what: "its pods to be listed", request });
}

/**
 * Requires that the nodes which this hop has changed are still as healthy as at their verification.
 *
 * @throws UpgradeError CHANGE_BREAKS_PODS, CHANGED_NODE_UNHEALTHY, CHANGED_NODE_REBOOTED, CLUSTER_CALL_FAILED, and those
 * of `requireNoLoss`.
 */
export function requireChangedNodesHealthy(
  run: RunState,
  selection: Selection = { stage: "under-way" },
): Promise<void> {
  return memory(run).queue(async () => {
    const verdict = verdictOf(run);
    if (verdict !== undefined) throw verdict.error;
    if (isReverting(run)) return;
    for (const node of unobservedNodes(run)) await startObservation(run, node);
    const changed = observedNodes(run, selection.stage);
    if (changed.length > 0) await requireSameBoots(run, changed);
    await requireNoLateLoss(run, selection.stage);
    // A pod may need a node that is down. That node's own turn waits for its recovery.
    if (run.progress.nodes.inFlight.size === 0) await judgeFaults(run, selection);
  });
}

/** An earlier run may have ended before its hop's last comparison passed. The next hop would overwrite the way back. */
export async function endEarlierObservation(run: RunState): Promise<void> {
  const isOtherHop = continuedHop(run) === undefined && !isRepairing(run);
  if (!isOtherHop || !run.progress.hop?.nodes.length) return;
  // Boots are not compared: an operator may have power-cycled the nodes before requesting a fixed release.
  await requireNoLateLoss(run, "ending");
  await judgePods(run, { stage: "ending" });
}

/** The last comparison of a hop. Throws as `requireChangedNodesHealthy`. */
export async function endObservation(run: RunState): Promise<void> {
  await requireChangedNodesHealthy(run, { stage: "ending" });
  reportUnchecked(run, comparedNodes(run, "ending"));
}

/**
 * Tests the selected pods that fail. If it returns, the change is not the cause.
 *
 * @throws UpgradeError as `requireChangedNodesHealthy`.
 */
export function judgePods(run: RunState, selection: Selection): Promise<void> {
  return memory(run).queue(async () => {
    const verdict = verdictOf(run);
    if (verdict !== undefined) throw verdict.error;
    await judgeFaults(run, selection);
  });
}

/** Tests each lasting fault. */
async function judgeFaults(run: RunState, selection: Selection): Promise<void> {
  const { stage } = selection;
  for (;;) {
    const [first] = await awaitLastingFaults(run, selection);
    if (first === undefined) return;
    const changed = observedNodes(run, stage).map(({ node }) => node);
    const result = await runCounterTest(run, first.pod, changed);
    if (result.kind !== "innocent") throw await conclude(run, { stage, first, result });
    recordUnhealthy(run, first.pod);
    recordFailingReplacement(run, first.pod);
    run.ports.reporter.warn(
      `${workloadName(first.pod)} also fails on an unchanged node, so the change is not the cause`,
    );
  }
}

interface Case {
  readonly stage: HopStage;
  /** The fault that was tested. */
  readonly first: PodFault;
  readonly result: Exclude<TestResult, { kind: "innocent" }>;
}

/** Returns the error that ends the run. If the change is guilty, first moves the workload's other failing pods away. */
async function conclude(run: RunState, { stage, first, result }: Case): Promise<UpgradeError> {
  const { pod } = first;
  const changed = observedNodes(run, stage);
  const host = changed.find(({ node }) => node === pod.node);
  const values = {
    ...valuesFor(run, pod),
    change: host ? describeChange(run, host) : "the change",
    symptom: describeFault(pod, first.symptom),
  };
  if (result.kind === "unknown")
    return new UpgradeError("CHANGED_NODE_UNHEALTHY", {
      values: { ...values, reason: result.reason },
    });
  const { witness, exposed, hasMoved } = result;
  const before = run.snapshot.nodes.find(({ name }) => name === witness.node)?.talosVersion ?? "";
  const evidence = `pod ${witness.name} of the same template works on ${witness.node}, which runs Talos ${before} without the change`;
  const error = new UpgradeError("CHANGE_BREAKS_PODS", { values: { ...values, evidence } });
  const observation = await unlessPortError(observePods(run, changed));
  const failing = (observation?.faults ?? [])
    .map((fault) => fault.pod)
    .filter((each) => templateKey(each) === templateKey(pod));
  recordVerdict(run, { error, exposed, broken: hasMoved ? [] : [pod.node] });
  updateChangedNode(run, pod.node, {
    fault: { template: templateKey(pod), isNodeBound: !hasMoved },
  });
  if (hasMoved) await moveFailingPods(run, failing);
  else await setTaints(run, exposed, "present");
  return error;
}
