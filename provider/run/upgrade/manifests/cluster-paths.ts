// The tests from inside pods in a Kubernetes hop, whose kube-proxy and add-ons reach every node.
import { patchChanges } from "../../../model/changes/hop-changes";
import { podPaths } from "../../../model/path-names";
import { groupBy } from "../../../model/text";
import type { ClusterPaths, PathBaseline } from "../../../model/unresolved";
import { unlessPortError } from "../../../ports";
import { requestLimiter } from "../../../ports/requests";
import { type FailedPath, failedPaths } from "../../../verify/pod-paths";
import { type PollResult, waitFor, withRetry } from "../../../verify/wait-for";
import { readPathPolicies, testControls } from "../../cluster/network/path-controls";
import { isUsable } from "../../cluster/network/peer-nodes";
import {
  measurePaths,
  measureProbeTarget,
  retestPaths,
  withoutBaseline,
} from "../../cluster/network/pod-paths";
import { isLossAllowed } from "../../job/allow/overruling";
import { clusterNow } from "../../job/cluster-time";
import { hopPolicy } from "../../job/hop/hop-policy";
import { pendingHop } from "../../job/progress";
import type { KnownFacts, RunState } from "../../job/run-state";

/** A test holds no connection while it waits for its pod. */
const concurrentNodes = 10;
/** Time for a network agent that has lost its API server or its kubelet to restart, and for CoreDNS to move. */
export const recoveryMs = 90_000;

export interface NodeFailure extends FailedPath {
  readonly node: string;
}

/** Finds the paths that work on each node before the hop. Throws UpgradeError CLUSTER_CALL_FAILED. */
export async function measureClusterPaths(run: RunState): Promise<ClusterPaths | undefined> {
  if (isLossAllowed(run, "pod-network")) return undefined;
  const at = Math.round(clusterNow(run));
  const limit = requestLimiter(concurrentNodes);
  const retried = <Result>(node: string, request: () => Promise<Result>): Promise<Result> =>
    limit(() => withRetry(run.ports, { node, what: "its pod network to be measured", request }));
  const measured = await Promise.all(
    run.snapshot.nodes.map(async ({ name }) => ({
      name,
      ...(await retried(name, () => measurePaths(run, name, { paths: podPaths, targets: [] }))),
    })),
  );
  const [first] = measured.filter(({ paths }) => paths.includes("pod"));
  const ofProbes = first && (await retried(first.name, () => measureProbeTarget(run, first.name)));
  return {
    at,
    groups: [...groupBy(measured, ({ paths }) => paths.join()).values()].map((group) => ({
      paths: group[0].paths,
      nodes: group.map(({ name }) => name),
    })),
    targets: [...new Set([...measured.flatMap(({ targets }) => targets), ...(ofProbes ?? [])])],
  };
}

/** In a repair, that is what worked when it began, and only its end requires the rest. */
function expectedPaths(run: KnownFacts): ClusterPaths | undefined {
  return (hopPolicy(run).excused ?? run.hopRecord.current?.kubernetes)?.dataPath?.fromPods;
}

/** What worked on the node before the Kubernetes hop, which a Talos hop may have followed. */
export function pathsBeforeKubernetes(run: KnownFacts, node: string): PathBaseline {
  const { groups = [], targets = [] } = expectedPaths(run) ?? {};
  return { paths: groups.find(({ nodes }) => nodes.includes(node))?.paths ?? [], targets };
}

/** Tests this node, or else those that are due. Throws PortError. */
async function findFailures(run: RunState, only?: string): Promise<readonly NodeFailure[]> {
  // A node that a way back has left on the failed version no longer awaits a repair.
  const isLast = pendingHop(run.planned.plan) === undefined;
  const isTested = (name: string): boolean =>
    isLast ? run.progress.nodes.statusOf(name) === "in-service" : isUsable(run, name);
  const names = run.snapshot.nodes
    .map(({ name }) => name)
    .filter((name) => isTested(name) && pathsBeforeKubernetes(run, name).paths.length > 0);
  const kubelets = patchChanges(run.hopRecord.current, "kubelet").map(({ node }) => node);
  const now = run.ports.clock.now();
  const due = only === undefined ? run.comparisons.paths.takeDue(names, now, kubelets) : [only];
  const limit = requestLimiter(concurrentNodes);
  const failures = due.map(async (node) => {
    const results = await limit(() => retestPaths(run, node, pathsBeforeKubernetes(run, node)));
    return failedPaths(results).map((failure) => ({ ...failure, node }));
  });
  return (await Promise.all(failures)).flat();
}

/**
 * Waits until the paths of this node, or else of those that are due, work as before the hop. Returns the failures that last.
 *
 * @throws UpgradeError CLUSTER_CALL_FAILED.
 */
export async function awaitPaths(run: RunState, node?: string): Promise<readonly NodeFailure[]> {
  if (isLossAllowed(run, "pod-network")) return [];
  const { clock } = run.ports;
  const keyOf = (failure: NodeFailure): string => `${failure.node} ${failure.path}`;
  let since = new Map<string, number>();
  const poll = async (): Promise<PollResult<readonly NodeFailure[]>> => {
    const failures = (await unlessPortError(findFailures(run, node), "not-permitted")) ?? [];
    const now = clock.now();
    since = new Map(failures.map(keyOf).map((key) => [key, since.get(key) ?? now]));
    const lasting = failures.filter((each) => now - (since.get(keyOf(each)) ?? now) >= recoveryMs);
    const [first] = [...lasting, ...failures];
    if (first === undefined) return { kind: "passed", value: [] };
    const isFinal = lasting.length > 0 && !(await waiveChangedPolicy(run, first));
    return isFinal
      ? { kind: "passed", value: lasting }
      : { kind: "waiting", reason: first.symptom };
  };
  const what = "the pod network to work as before";
  const deadlineMs = podPaths.length * 2 * recoveryMs;
  const result = await waitFor(run.ports, { what, deadlineMs, intervalMs: 5_000, poll });
  // Failures that come and go are no evidence, and their nodes stay due.
  return result.kind === "passed" ? result.value : [];
}

/** The node whose kubelet is the likeliest cause: each failing one has the new kubelet, and the path fails from no other. */
export async function findSuspectKubelet(
  run: RunState,
  failures: readonly NodeFailure[],
): Promise<string | undefined> {
  const changed = new Set(patchChanges(run.hopRecord.current, "kubelet").map(({ node }) => node));
  const [first] = failures;
  if (first === undefined || !failures.every(({ node }) => changed.has(node))) return undefined;
  const { targets } = pathsBeforeKubernetes(run, first.node);
  const kinds = (await testControls(run, first.node, first, targets)).map(
    ({ result }) => result.kind,
  );
  return kinds.includes("works") || !kinds.includes("fails") ? first.node : undefined;
}

/** Stops testing the path if a NetworkPolicy has changed since it was measured, and it works on no node. */
async function waiveChangedPolicy(run: RunState, failure: NodeFailure): Promise<boolean> {
  const { dataPath } = run.hopRecord.current?.kubernetes ?? {};
  const { fromPods } = dataPath ?? {};
  if (dataPath === undefined || fromPods === undefined) return false;
  if ((await readPathPolicies(run, failure, fromPods.at)) !== "changed") return false;
  const controls = await testControls(run, failure.node, failure, fromPods.targets);
  if (controls.some(({ result }) => result.kind === "works")) return false;
  const groups = fromPods.groups.map(({ nodes, paths }) => ({
    nodes,
    paths: paths.filter((path) => path !== failure.path),
  }));
  run.hopRecord.amendKubernetes({ dataPath: { ...dataPath, fromPods: { ...fromPods, groups } } });
  const waived = withoutBaseline([failure.path], "a NetworkPolicy has changed");
  for (const { name } of run.snapshot.nodes)
    run.comparisons.paths.note(name, waived, run.ports.clock.now());
  run.ports.reporter.warn(
    `A path of the pod network is no longer checked, because a NetworkPolicy has changed and ${failure.symptom}`,
  );
  return true;
}
