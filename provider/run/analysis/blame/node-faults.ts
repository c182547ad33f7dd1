import { UpgradeError } from "../../../errors/upgrade-error";
import { controlPlaneNames } from "../../../model/node";
import { unlessPortError } from "../../../ports";
import { failuresOf, runChecks } from "../../../verify/check";
import {
  controlPlaneComponents,
  diagnostics,
  kubeProxy,
  machinesRunning,
  nodesReady,
  schematicsKept,
  servicesHealthy,
} from "../../../verify/checks";
import { asWaiting } from "../../../verify/wait-for";
import { isPullFailing } from "../../../workloads/failing-pods";
import { isServing, needsEviction, type PodFacts } from "../../../workloads/pod";
import { isSystemTemplate, templateKey, workloadOf } from "../../../workloads/workload";
import { expectationOf } from "../../cluster/checks/checks";
import { followNode } from "../../job/connection/follow-node";
import { hasFailedOn } from "../../cluster/control-plane/failed-components";
import { checkApiServer } from "../../cluster/control-plane/serving-api-servers";
import { nodesRunningChange, unchangedNodes } from "../../job/hop/changed-nodes";
import type { RunState } from "../../job/run-state";
import { excuseOf } from "../../cluster/workloads/excuses";
import { awaitOwnPods } from "../../cluster/workloads/own-pods";
import { mayBeSlow } from "../../cluster/workloads/start-times";
import { findLosses, probeRecovery } from "../../cluster/workloads/workload-baseline";
import type { Shortfall } from "../../cluster/workloads/workload-recovery";
import type { NodeTurn } from "../../upgrade/node/node-turn";
import { awaitNodeReady, checkReady } from "../../upgrade/node/verify-node";
import { begunRollouts, isSameWorkload } from "../../../model/changes/kubernetes-change";
import { isFailingPod } from "../../cluster/workloads/await-pods";

/** What was seen to fail on the node itself, as the name of a signal. A request that fails counts for nothing. */
export async function findFault(
  turn: NodeTurn,
): Promise<"node" | "node-pressure" | "workloads" | undefined> {
  if (hasFailedOn(turn.run, turn.node.name, ["kubelet", ...controlPlaneNames])) return "node";
  for (const [probe, signal] of [
    [isUnready, "node"],
    [lacksApiServer, "node"],
    // It also keeps the node's own pods from starting.
    [hasNewPressure, "node-pressure"],
    // The probes below would find the same failure, which says nothing about this node.
    [hasFailingAddOn, undefined],
    [lacksSystemParts, "node"],
    [failsOwnChecks, "node"],
    [hasFailingPods, "workloads"],
  ] as const) {
    const hasFault = await probe(turn).catch((error: unknown) => void asWaiting(error));
    if (hasFault === true) return signal;
  }
  return undefined;
}

/** Whether an add-on that the upgrade has rolled out also fails on another node that lacks the hop's change. */
async function hasFailingAddOn({ run, node }: NodeTurn): Promise<boolean> {
  const rollouts = begunRollouts(run.hopRecord.current?.kubernetes);
  const unchanged = unchangedNodes(run).filter((name) => name !== node.name);
  return (await run.ports.kubernetes.listPods({}, "watch"))
    .filter((pod) => unchanged.includes(pod.node) && isFailingPod(run, pod))
    .some((pod) => rollouts.some((each) => isSameWorkload(each, workloadOf(pod))));
}

async function lacksSystemParts({ run, change: { node } }: NodeTurn): Promise<boolean> {
  const [own] = await findLosses(run, [node], { isNodeOnly: true });
  if (own === undefined) return false;
  const pods = own.workloads.flatMap(({ unreadyPods }) => unreadyPods);
  return (
    own.resources.length > 0 ||
    pods.some((pod) => isSystemTemplate(templateKey(pod)) && !isPullFailing(pod))
  );
}

async function isUnready({ run, change, bootId }: NodeTurn): Promise<boolean> {
  return (await checkReady(run.ports, change, bootId)).kind !== "passed";
}

async function lacksApiServer({ run, node, change }: NodeTurn): Promise<boolean> {
  return (await checkApiServer(run, { ...node, address: change.address })).kind !== "passed";
}

/** Its taint keeps pods away, which fails a wait before the node is under observation. */
async function hasNewPressure({ run, change: { node } }: NodeTurn): Promise<boolean> {
  const before = run.changes.of(node)?.before;
  const nodes = await run.ports.kubernetes.nodes();
  const unchanged = unchangedNodes(run).filter((name) => name !== node);
  const pressureOf = (names: readonly string[]) =>
    nodes.filter(({ name }) => names.includes(name)).flatMap(({ pressure = [] }) => pressure);
  const known = [...(before?.pressure ?? []), ...pressureOf(unchanged)];
  return before !== undefined && pressureOf([node]).some((each) => !known.includes(each));
}

/** Pods that have moved here from other nodes are no evidence until they are tested: see `podSignal`. */
async function hasFailingPods({ run, change: { node } }: NodeTurn): Promise<boolean> {
  const [own] = await findLosses(run, [node], { isNodeOnly: true });
  for (const shortfall of own?.workloads ?? [])
    if (await failsOnlyHere(run, shortfall)) return true;
  const [all] = await findLosses(run, [node], {});
  const changed = new Set([...nodesRunningChange(run), ...run.changes.upgraded.keys()]);
  return (all?.workloads ?? []).some(({ unreadyPods }) => {
    const failing = unreadyPods.filter(
      (pod) => pod.node !== "" && !mayBeSlow(run, pod) && !isPullFailing(pod),
    );
    // A workload that also fails on a node without the change has another cause.
    if (!failing.every((pod) => changed.has(pod.node))) return false;
    return failing.some(
      (pod) =>
        pod.node === node &&
        needsEviction(pod) &&
        excuseOf(run, pod) === undefined &&
        run.workloads.isTestable(pod),
    );
  });
}

/** The DaemonSet pods and static pods that were ready on these nodes, and fail now. Empty if that cannot be read. */
export async function listFailingOwnPods(
  run: RunState,
  nodes: readonly string[],
): Promise<readonly PodFacts[]> {
  if (nodes.length === 0) return [];
  const losses = (await unlessPortError(findLosses(run, nodes, { isNodeOnly: true }))) ?? [];
  return losses
    .flatMap(({ workloads }) => workloads)
    .flatMap(({ unreadyPods }) => unreadyPods)
    .filter((pod) => !isPullFailing(pod) && run.workloads.isTestable(pod));
}

/** For a DaemonSet's pod or a static pod, which was ready here before the change. */
async function failsOnlyHere(run: RunState, { unreadyPods }: Shortfall): Promise<boolean> {
  const pod = unreadyPods.find((each) => !isPullFailing(each) && run.workloads.isTestable(each));
  if (pod === undefined) return unreadyPods.length === 0;
  const unchanged = unchangedNodes(run).filter((node) => node !== pod.node);
  const controls = (await run.ports.kubernetes.podsIn(pod.namespace)).filter(
    (each) => templateKey(each) === templateKey(pod) && unchanged.includes(each.node),
  );
  return controls.length === 0 || controls.some(isServing);
}

/** Whether the checks of nodes find more with this node than without it. */
async function failsOwnChecks({ run, node }: NodeTurn): Promise<boolean> {
  const snapshot = await run.observe();
  if (!snapshot.nodes.some(({ name }) => name === node.name)) return false;
  // Another version of Kubernetes is the work of another writer.
  const all = { ...expectationOf(run, snapshot), kubernetesVersion: undefined };
  const failuresWithout = async (skipped: readonly string[]): Promise<string | undefined> => {
    const subject = { ...run.ports, snapshot, expected: { ...all, inFlight: new Set(skipped) } };
    const results = await unlessPortError(runChecks(checksOfNodes, subject));
    return results && failuresOf(results).join();
  };
  const others = [...all.inFlight].filter((name) => name !== node.name);
  const [withNode, withoutNode] = [
    await failuresWithout(others),
    await failuresWithout([...others, node.name]),
  ];
  return withNode !== undefined && withoutNode !== undefined && withNode !== withoutNode;
}

/** One probe of the node's readiness and its own pods. */
export async function isHealthyNow({ run, change, bootId }: NodeTurn): Promise<boolean> {
  const readiness = await checkReady(run.ports, change, bootId).catch(() => undefined);
  if (readiness?.kind !== "passed") return false;
  return (await probeRecovery(run, change.node, { isNodeOnly: true })) !== undefined;
}

export async function recoversOnOldSystem({ run, change, bootId }: NodeTurn): Promise<boolean> {
  try {
    await awaitNodeReady(run, await followNode(run.ports, change), bootId);
    return await awaitOwnPods(run, change.node);
  } catch (error) {
    if (!(error instanceof UpgradeError)) throw error;
    return false;
  }
}

const checksOfNodes = [
  nodesReady,
  machinesRunning,
  servicesHealthy,
  schematicsKept,
  controlPlaneComponents,
  kubeProxy,
  diagnostics,
];

export async function isAnotherNodeFailing({ run, node }: NodeTurn): Promise<boolean> {
  const snapshot = await run.observe().catch((error: unknown) => void asWaiting(error));
  if (snapshot === undefined) return false;
  const all = expectationOf(run, snapshot);
  const expected = { ...all, inFlight: new Set([...all.inFlight, node.name]) };
  const subject = { ...run.ports, snapshot, expected };
  return failuresOf((await unlessPortError(runChecks(checksOfNodes, subject))) ?? []).length > 0;
}
