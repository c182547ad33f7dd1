import type { UpgradeError } from "../../../errors/upgrade-error";
import { ownChanges, patchChanges } from "../../../model/changes/hop-changes";
import { clusterWideChange, isKubeProxy } from "../../../model/changes/kubernetes-change";
import { groupBy } from "../../../model/text";
import type { DataPathBaseline } from "../../../model/unresolved";
import { unlessPortError } from "../../../ports";
import { type Probe, requireAnswer, summarizeProbes } from "../../../verify/pod-network";
import { withRetry, waitUntilResolved } from "../../../verify/wait-for";
import { isServing, type PodFacts } from "../../../workloads/pod";
import { workloadName, workloadOf } from "../../../workloads/workload";
import { overruleCommand, isLossAllowed } from "../../job/allow/overruling";
import { checksFailedError } from "../../cluster/checks/checks";
import { concludeRegression } from "../../job/regressions";
import { continuesRecentJob, hasChangedKubernetes } from "../../job/hop/begun-hop";
import { nodesAwaitingRepair } from "../../job/hop/damage";
import { hopPolicy } from "../../job/hop/hop-policy";
import type { KnownFacts, RunState } from "../../job/run-state";
import {
  probeAcrossNodes,
  probeNewPods,
  sampleNodes,
  describeProbe,
} from "../../cluster/network/network-paths";
import { awaitPaths, findSuspectKubelet, measureClusterPaths, recoveryMs } from "./cluster-paths";
import { hasLostHealthPort, measureHealthPort } from "./proxy-health-port";
import { readUnsyncedFamilies } from "../../cluster/network/proxy-sync";
import { newestPods } from "./rollout-status";
import { probeWorkload } from "../../../model/probe-pod";
import { requireCheckableNetwork } from "../../cluster/network/checkable-network";

/**
 * Measures how kube-proxy and the pod network work before a Kubernetes hop.
 *
 * @throws UpgradeError CLUSTER_CALL_FAILED.
 */
export async function measureDataPath(run: RunState): Promise<DataPathBaseline> {
  const request = async (): Promise<DataPathBaseline> => {
    const pods = await run.ports.kubernetes.listPods({}, "watch");
    const proxies = pods.filter((pod) => isKubeProxy(workloadOf(pod)));
    const [unsynced, hasHealthPort, probes] = await Promise.all([
      readUnsyncedFamilies(run, proxies),
      measureHealthPort(run, proxies),
      probeAnyPods(run),
    ]);
    const reached = probes.filter(({ result }) => result === "reached");
    const workloads = [...new Set(reached.map(({ pod }) => workloadName(pod)))];
    const ofReached = probes.filter(({ pod }) => workloads.includes(workloadName(pod)));
    const isolatedNodes = failuresByNode(ofReached).map(({ pod }) => pod.node);
    const reachedNodes = [...new Set(reached.map(({ pod }) => pod.node))];
    return { unsynced, hasHealthPort, workloads, isolatedNodes, reachedNodes };
  };
  await requireCheckableNetwork(run);
  const [baseline, fromPods] = await Promise.all([
    withRetry(run.ports, { what: "the pod network to be measured", request }),
    measureClusterPaths(run),
  ]);
  return { ...baseline, fromPods };
}

/** Throws PortError. */
async function probeAnyPods(run: RunState): Promise<readonly Probe[]> {
  const probes = await probeAcrossNodes(run, () => true);
  if (probes.some(({ result }) => result === "reached" || result === "forbidden")) return probes;
  return probeNewPods(run, sampleNodes(run));
}

/**
 * Call before a node's kubelet changes. If the node has no pod to probe, or with `needsNewPod`, tries a temporary one. If
 * that responds, another must do so afterwards.
 *
 * @throws UpgradeError CLUSTER_CALL_FAILED.
 */
export async function measureKubeletPath(
  run: RunState,
  node: string,
  { needsNewPod }: { readonly needsNewPod: boolean },
): Promise<void> {
  run.comparisons.probedKubelets.delete(node);
  if (run.snapshot.nodes.length === 1 || isLossAllowed(run, "pod-network")) return;
  const { workloads } = expectedPaths(run);
  const request = async (): Promise<void> => {
    const pods = await run.ports.kubernetes.listPods({ node }, "watch");
    const hasTarget = pods.some((pod) => isServing(pod) && workloads.includes(workloadName(pod)));
    if (workloads.length === 0 || (hasTarget && !needsNewPod)) return;
    if (summarizeProbes(await probeNewPods(run, [node])) === "works")
      run.comparisons.probedKubelets.add(node);
  };
  await withRetry(run.ports, { node, what: "its pod network to be measured", request });
}

/** One probe for each node on which no pod responds. */
function failuresByNode(probes: readonly Probe[]): readonly Probe[] {
  return [...groupBy(probes, ({ pod }) => pod.node).values()]
    .filter((group) => summarizeProbes(group) === "fails")
    .flatMap((group) => group.find(({ result }) => result === "unreachable") ?? []);
}

/** A clause, if the newest of these pods of kube-proxy do not work as their predecessors did. Throws PortError. */
export async function findSyncFailure(
  run: RunState,
  pods: readonly PodFacts[],
): Promise<string | undefined> {
  if (await hasLostHealthPort(run, newestPods(pods)))
    return "its pods are ready, but do not open their health port";
  const { unsynced = [] } = run.hopRecord.current?.kubernetes?.dataPath ?? {};
  const families = await readUnsyncedFamilies(run, newestPods(pods));
  const family = families.find((each) => !unsynced.includes(each));
  return family && `its pods are ready, but cannot sync the ${family} rules of Services`;
}

/** A clause, if the workloads that could be reached from other nodes no longer can, by default on any node. Throws PortError. */
export async function findNetworkFailure(
  run: RunState,
  node?: string,
): Promise<string | undefined> {
  const [failed] = await findFailedProbes(run, node);
  return failed && describeProbe(failed);
}

/** What must work now. In a repair, that is what worked when it began, and only its end requires the rest. */
function expectedPaths(
  run: KnownFacts,
): Pick<DataPathBaseline, "workloads" | "isolatedNodes" | "reachedNodes"> {
  const { excused } = hopPolicy(run);
  const baseline = (excused ?? run.hopRecord.current?.kubernetes)?.dataPath;
  const { workloads = [], isolatedNodes = [], reachedNodes = [] } = baseline ?? {};
  // The broken version may have cut off a node that had no pod to probe.
  const untested = [...nodesAwaitingRepair(run)].filter((node) => !reachedNodes.includes(node));
  return { workloads, reachedNodes, isolatedNodes: [...isolatedNodes, ...untested] };
}

async function findFailedProbes(run: RunState, node?: string): Promise<readonly Probe[]> {
  const { workloads, isolatedNodes, reachedNodes = [] } = expectedPaths(run);
  if (workloads.length === 0 || isLossAllowed(run, "pod-network")) return [];
  // A rollout replaces the pods and their template, so they are recognized by their workload.
  const probes = await probeAcrossNodes(
    run,
    (pod) =>
      workloads.includes(workloadName(pod)) &&
      !isolatedNodes.includes(pod.node) &&
      pod.node === (node ?? pod.node),
  );
  const sample = workloads.includes(probeWorkload) ? reachedNodes : [];
  const hosts =
    node === undefined ? sample : [node].filter((each) => run.comparisons.probedKubelets.has(each));
  const ofNewPods = await probeNewPods(run, hosts);
  for (const each of [probes, ofNewPods]) requireAnswer(each);
  // The pods that have kept running do not show that a new one works.
  const failed = [...failuresByNode(probes), ...failuresByNode(ofNewPods)];
  const areUp = await Promise.all(failed.map(({ pod }) => isNodeUp(run, pod.node)));
  return failed.filter((_, index) => areUp[index]);
}

/** The pods of a node that has lost power stay ready for most of a minute. */
export async function isNodeUp({ ports, snapshot }: RunState, node: string): Promise<boolean> {
  const { address } = snapshot.nodes.find(({ name }) => name === node) ?? {};
  return (
    address !== undefined && (await unlessPortError(ports.talos.services(address))) !== undefined
  );
}

const what = "the pod network to work as before";

function networkError(run: RunState, reason: string): UpgradeError {
  return checksFailedError({ what }, reason, "", overruleCommand(run, ["pod-network"]));
}

/** Waits until the pod network works as before the hop. Returns the error if it does not. Throws UpgradeError CLUSTER_CALL_FAILED. */
export async function awaitPodNetwork(
  run: RunState,
  node?: string,
): Promise<UpgradeError | undefined> {
  const error = await awaitHostPaths(run, node);
  if (error !== undefined) return error;
  const [failure] = await awaitPaths(run, node);
  return failure && networkError(run, failure.symptom);
}

async function awaitHostPaths(run: RunState, node?: string): Promise<UpgradeError | undefined> {
  const problem = await waitUntilResolved(run.ports, {
    what,
    deadlineMs: recoveryMs,
    intervalMs: 5_000,
    findProblem: () => unlessPortError(findNetworkFailure(run, node), "not-permitted"),
  });
  return problem === undefined ? undefined : networkError(run, problem);
}

/** Requires the pod network of a node with a new kubelet, or in a Kubernetes hop that of all nodes. Throws UpgradeError CHECKS_FAILED. */
export async function requirePodNetwork(run: RunState, node?: string): Promise<void> {
  if (node === undefined && run.hopRecord.current?.kind !== "kubernetes") return;
  const error = await awaitHostPaths(run, node);
  if (error !== undefined) {
    const symptom = "pods cannot be reached from other nodes";
    concludeDataPath(run, symptom, node ?? (await findIsolatedKubelet(run)));
    throw error;
  }
  if (node !== undefined) await requirePaths(run, node);
  await requirePaths(run);
}

/**
 * Requires that the pods of this node, or else of those that are due, have the paths that they had before the Kubernetes hop.
 *
 * @throws UpgradeError CHECKS_FAILED, CLUSTER_CALL_FAILED.
 */
export async function requirePaths(run: RunState, node?: string): Promise<void> {
  const failures = await awaitPaths(run, node);
  const [first] = failures;
  if (first === undefined) return;
  const hop = run.hopRecord.current;
  const blamed = await findSuspectKubelet(run, failures);
  const changed = patchChanges(hop, "kubelet").map((each) => each.node);
  const dependsOnChange =
    clusterWideChange(hop) !== undefined || first.hosts.every((host) => changed.includes(host));
  if (blamed !== undefined || dependsOnChange) concludeDataPath(run, first.symptom, blamed);
  throw networkError(run, first.symptom);
}

/** Without `blamed`, it points at what all nodes share. */
function concludeDataPath(run: RunState, symptom: string, blamed: string | undefined): void {
  // What an earlier run has verified may have worked for days.
  if (!hasChangedKubernetes(run) && !wasInterrupted(run) && !continuesRecentJob(run)) return;
  concludeRegression(run, {
    signal: "data-path",
    subject: blamed ?? "cluster",
    nodes: blamed === undefined ? [] : [blamed],
    symptom,
    impact: blamed === undefined ? "cluster" : "workload",
    evidence: { withChange: "keeps-failing", withoutChange: "needs-rollback" },
  });
}

/** Whether an earlier run has ended without a verdict on a part of the Kubernetes hop. */
function wasInterrupted({
  unresolved: { hopAtStart: hop, failure },
}: Pick<RunState, "unresolved">): boolean {
  if (hop?.kind !== "kubernetes" || failure !== undefined) return false;
  return !hop.isControlPlaneVerified || ownChanges(hop).some(({ patched }) => !patched?.isWatched);
}

/** One of the nodes whose pods cannot be reached, if all of them have a new kubelet. */
async function findIsolatedKubelet(run: RunState): Promise<string | undefined> {
  const changed = new Set(run.changes.nodes);
  const failed = (await unlessPortError(findFailedProbes(run))) ?? [];
  return failed.every(({ pod }) => changed.has(pod.node)) ? failed[0]?.pod.node : undefined;
}
