// The part of a node's comparison that a temporary pod on it makes.
import { type Change, ownChanges } from "../../../model/changes/hop-changes";
import { clusterWideChange } from "../../../model/changes/kubernetes-change";
import { pathNames } from "../../../model/path-names";
import { probeWorkload } from "../../../model/probe-pod";
import type { PathBaseline } from "../../../model/unresolved";
import { unlessPortError } from "../../../ports";
import { evaluatePath, type FailedPath, type PathVerdict } from "../../../verify/pod-paths";
import { withRetry } from "../../../verify/wait-for";
import { readPathPolicies, testControls } from "../../cluster/network/path-controls";
import { measurePaths, measureProbeTarget } from "../../cluster/network/pod-paths";
import { isLossAllowed } from "../../job/allow/overruling";
import { nodesRunningChange } from "../../job/hop/changed-nodes";
import { pendingRepair } from "../../job/hop/hop-policy";
import type { KnownFacts, RunState } from "../../job/run-state";
import { pathsBeforeKubernetes } from "../../upgrade/manifests/cluster-paths";
import { requirePaths } from "../../upgrade/manifests/data-path";

/**
 * Finds the paths that work for the pods of a node before its drain.
 *
 * @throws UpgradeError CLUSTER_CALL_FAILED, and CHECKS_FAILED if the preceding Kubernetes hop has cost the node a path.
 */
export async function recordPaths(run: RunState, node: string): Promise<PathBaseline | undefined> {
  if (isLossAllowed(run, "pod-network")) return undefined;
  const request = () => unlessPortError(measure(run, node), "not-permitted");
  const wait = { node, what: "its pod network to be measured", request };
  let baseline = await withRetry(run.ports, wait);
  const isMissing = pathsBeforeKubernetes(run, node).paths.some(
    (path) => baseline?.paths.includes(path) === false,
  );
  // A late fault of kube-proxy or an add-on would otherwise count as one that the node has always had.
  if (isMissing && pendingRepair(run) === undefined) {
    await requirePaths(run, node);
    baseline = await withRetry(run.ports, wait);
  }
  run.comparisons.paths.expire(node);
  return baseline;
}

async function measure(run: RunState, node: string): Promise<PathBaseline> {
  const known = knownTargets(run);
  const { paths, targets } = await measurePaths(run, node, { paths: pathNames, targets: known });
  // A later drain may move all pods of DNS to this node.
  const isOpen = paths.includes("pod") && ![...known, ...targets].includes(probeWorkload);
  const ofProbes = isOpen ? await measureProbeTarget(run, node) : [];
  return { paths, targets: [...new Set([...known, ...targets, ...ofProbes])] };
}

/** Policies select pods, so what has responded to one node should respond to all. */
function knownTargets({ hopRecord }: KnownFacts): readonly string[] {
  return ownChanges(hopRecord.current).at(-1)?.before?.fromPods?.targets ?? [];
}

/** What a lost path says about the change. */
export interface PathControl {
  readonly verdict: PathVerdict;
  /** An unchanged node from which it works. */
  readonly witness: string | undefined;
  /** The node whose rollback is the test, if that is not the failing one. */
  readonly target: string | undefined;
}

/** `since` is when the hop began. */
export async function readPathControl(
  run: RunState,
  { node, before }: Change,
  failure: FailedPath,
  since: number,
): Promise<PathControl> {
  const [controls, policies] = await Promise.all([
    testControls(run, node, failure, before?.fromPods?.targets ?? []),
    readPathPolicies(run, failure, since),
  ]);
  const { hosts } = failure;
  const changed = nodesRunningChange(run);
  const hasTargetChanged = hosts.length > 0 && hosts.every((host) => changed.has(host));
  const kinds = controls.map(({ result }) => result.kind);
  const dependsOnChange =
    hasTargetChanged || clusterWideChange(run.hopRecord.current) !== undefined;
  const isOfTarget = hasTargetChanged && kinds.includes("fails") && !hosts.includes(node);
  return {
    verdict: evaluatePath({ controls: kinds, policies, dependsOnChange }),
    witness: controls.find(({ result }) => result.kind === "works")?.node,
    target: isOfTarget ? hosts.at(-1) : undefined,
  };
}
