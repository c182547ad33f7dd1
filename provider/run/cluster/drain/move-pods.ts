import { knownAddOns } from "../../../add-ons/catalogue";
import { findPodRule, willFinish } from "../../../add-ons/match";
import { hasProtectedData, describeLosses } from "../../../disruption/local-data";
import { isSelected } from "../../../model/kubernetes-objects";
import { waitingTaint } from "../../../model/node";
import { listed, nameOf } from "../../../model/text";
import { unlessPortError } from "../../../ports";
import { withRetry, waitUntilResolved } from "../../../verify/wait-for";
import { needsEviction, type PodFacts } from "../../../workloads/pod";
import { templateKey } from "../../../workloads/workload";
import { liveScheduler } from "./assess";
import { evictFailingPod } from "./evict-failing";
import { removeTaints, taintedNodes } from "../cordon/taints";
import type { RunState } from "../../job/run-state";
import { changingNodes, unchangedNodes } from "../../job/hop/changed-nodes";
import { readUnacceptedLosses } from "./local-data";

const intervalMs = 2_000;

/** Where the pods of a template run, and could run. */
export interface Placement {
  readonly siblings: readonly PodFacts[];
  /** The changed nodes that have such a pod, or could get one. */
  readonly exposed: readonly string[];
  /** The unchanged nodes that could take the pod. */
  readonly targets: readonly string[];
  /** Why the pod may not be evicted for a test, as a clause. */
  readonly protection: string | undefined;
}

/** @throws UpgradeError CLUSTER_CALL_FAILED. */
export async function readPlacement(
  run: RunState,
  pod: PodFacts,
  changed: ReadonlySet<string>,
): Promise<Placement> {
  const facts = await withRetry(run.ports, {
    node: pod.node,
    what: "the nodes that could run its pods to be listed",
    request: () => run.ports.kubernetes.scheduling([pod.namespace]),
  });
  const siblings = facts.pods.filter((each) => templateKey(each) === templateKey(pod));
  const placed = siblings.find(({ uid }) => uid === pod.uid);
  const scheduler = liveScheduler({ ...facts, addOns: run.request.addOns });
  const canMove = placed?.controller !== undefined && needsEviction(placed);
  const schedulable = new Set(canMove ? scheduler.schedulableNodes(placed) : []);
  const hosts = new Set(siblings.map(({ node }) => node));
  return {
    siblings,
    exposed: [...changed, ...changingNodes(run)].filter(
      (node) => hosts.has(node) || schedulable.has(node),
    ),
    targets: unchangedNodes(run).filter((node) => schedulable.has(node)),
    protection: await withRetry(run.ports, {
      node: pod.node,
      what: "the volumes of its pods to be read",
      request: () => whyProtected(run, pod),
    }),
  };
}

/** Why a drain would not evict the pod right away, as a clause. Throws PortError. */
export async function whyProtected(run: RunState, pod: PodFacts): Promise<string | undefined> {
  const { request } = run;
  const addOns = knownAddOns(request);
  if (hasProtectedData(pod, request)) return "drain.localData protects the pod's data";
  if (isSelected(request.unevictedPods, pod.labels)) return "drain.leave selects the pod";
  if (willFinish(addOns, pod)) return "the pod has not finished its work";
  if (findPodRule(addOns, pod)?.leavesOnEviction) return "only its operator can move the pod";
  const losses = (await readUnacceptedLosses(run, [pod])).get(pod);
  return losses && `the pod would lose ${describeLosses(losses)}`;
}

/** Otherwise the scheduler would prefer the changed nodes, which are emptier and have no taint. */
export async function steerPodsAway(run: RunState, nodes: readonly string[]): Promise<void> {
  const unchanged = unchangedNodes(run);
  // A killed run may have left its taints too.
  await removeTaints(
    run,
    taintedNodes(run).filter((node) => unchanged.includes(node)),
  );
  await setTaints(run, nodes, "present");
}

/** Evicts the pods, so that their replacements start on unchanged nodes. Whatever fails here only leaves a pod down. */
export async function moveFailingPods(run: RunState, pods: readonly PodFacts[]): Promise<void> {
  const isHandled = async (pod: PodFacts): Promise<boolean> =>
    (await whyProtected(run, pod)) !== undefined ||
    (await evictFailingPod(run.ports, pod)).kind === "gone";
  const findProblem = async (): Promise<string | undefined> => {
    const remaining: string[] = [];
    for (const pod of pods)
      if ((await unlessPortError(isHandled(pod))) !== true) remaining.push(nameOf(pod));
    return remaining.length === 0 ? undefined : `${listed(remaining)} remaining`;
  };
  const what = "the failing pods to leave the changed nodes";
  const deadlineMs = run.request.drain.timeoutMs;
  await waitUntilResolved(run.ports, { what, deadlineMs, intervalMs, findProblem });
}

/** @throws UpgradeError CLUSTER_CALL_FAILED, LEASE_LOST. */
export async function setTaints(
  { ports }: RunState,
  nodes: readonly string[],
  state: "present" | "absent",
): Promise<void> {
  for (const node of nodes) {
    const request = (): Promise<void> => ports.kubernetes.setNodeTaint(node, waitingTaint, state);
    await withRetry(ports, { node, what: "its taints to be updated", request });
  }
}
