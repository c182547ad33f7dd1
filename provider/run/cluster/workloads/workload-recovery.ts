import { findResourceRule, isTrue } from "../../../add-ons/resources";
import { type Fields, fieldsOf } from "../../../model/fields";
import { isDeleted, type Replicas } from "../../../model/kubernetes-objects";
import { getOrCreate } from "../../../model/memoize";
import { listed } from "../../../model/text";
import { crashLoopRestarts, describeUnreadyPod, isStarting } from "../../../workloads/failing-pods";
import {
  hasFinished,
  isActive,
  isServing,
  type PodFacts,
  restartCount,
} from "../../../workloads/pod";
import {
  controllerOf,
  describeWorkload,
  isKind,
  isReplicated,
  type WorkloadRef,
  workloadKey,
} from "../../../workloads/workload";
import type { PodKeys } from "../../../workloads/workload-cache";
import type { KnownFacts } from "../../job/run-state";
import type { CachedReads } from "./cached-reads";
import { isRecoveryExcused } from "./excuses";
import { readOutageCauses } from "./outage-causes";

/** One poll of a wait for recovery. */
export interface RecoveryReads extends CachedReads {
  readonly isExcused: (pod: PodFacts) => boolean;
}

export function withExcuses(run: KnownFacts, reads: CachedReads): RecoveryReads {
  return { ...reads, isExcused: (pod) => isRecoveryExcused(run, pod) };
}

/** A workload that has fewer ready pods than it had. */
export interface Shortfall {
  readonly owner: WorkloadRef;
  readonly text: string;
  readonly unreadyPods: readonly PodFacts[];
  /** None of its replicas is ready. */
  readonly isDown: boolean;
  /** Running pods of its operator's Jobs, such as one that clones a replica before its pod is created. */
  readonly jobPods?: readonly PodFacts[];
}

/** A custom resource that is less healthy than at its baseline. */
export interface UnhealthyResource {
  readonly owner: WorkloadRef;
  readonly text: string;
}

/** What a node is missing compared with its baseline. */
export interface Loss {
  readonly node: string;
  readonly isDeleted: boolean;
  readonly workloads: readonly Shortfall[];
  readonly unhealthy: readonly UnhealthyResource[];
  readonly resources: readonly { readonly name: string; readonly text: string }[];
}

export function describeMissing({ workloads, unhealthy, resources }: Loss): string {
  return [...workloads, ...unhealthy, ...resources].map(({ text }) => text).join(", ");
}

/** The `workloadKey` of each workload and custom resource, and the name of each resource of the node. */
export function missingKeys({ workloads, unhealthy, resources }: Loss): readonly string[] {
  const owners = [...workloads, ...unhealthy].map(({ owner }) => workloadKey(owner));
  return [...owners, ...resources.map(({ name }) => name)];
}

/**
 * Undefined if the workload has `expected` ready replicas anywhere in the cluster, or fewer because it was removed,
 * scaled down or is rolling out.
 */
export async function replicaShortfall(
  reads: RecoveryReads,
  owner: WorkloadRef,
  expected: number,
): Promise<Shortfall | undefined> {
  const replicas = await readReplicas(reads, owner, expected);
  if (replicas === undefined) return undefined;
  const { desired, ready } = replicas;
  if (ready >= Math.min(desired, expected)) return undefined;
  const pods = (await reads.workloads.podsOf(owner)).filter((pod) => !hasFinished(pod));
  const unready = pods.filter((pod) => !isServing(pod));
  const unreadyPods = unready.filter((pod) => !reads.isExcused(pod));
  if (unready.length > 0 && unreadyPods.length === 0) return undefined;
  const isDown = ready === 0;
  if (!isDown && ready >= desired - (await rolloutAllowance(reads, owner, { pods, desired }))) {
    return undefined;
  }
  const left = isDown ? "no ready replica" : `${ready} of ${desired} replicas are ready`;
  const causes = isDown ? await readOutageCauses(reads, owner, pods) : [];
  const text = `${describeWorkload(owner)}: ${listed([left, ...causes, ...unreadyPods.map(describeUnreadyPod)])}`;
  const jobPods = isReplicated(owner)
    ? []
    : await reads.workloads.podsBy(jobKeys, owner.namespace, describeWorkload(owner));
  return { owner, text, unreadyPods, isDown, jobPods };
}

const jobKeys: PodKeys = async (pod, workloads) => {
  if (pod.controller?.kind !== "Job" || !isActive(pod)) return [];
  return (await workloads.ancestry(controllerOf(pod))).map(describeWorkload);
};

/** The replicas of a workload. If an operator has fewer than expected, its object says how many it wants. */
async function readReplicas(
  { workloads, addOns }: CachedReads,
  owner: WorkloadRef,
  expected: number,
): Promise<Replicas | undefined> {
  const replicas = await workloads.replicas(owner);
  if (replicas !== undefined && isReplicated(owner))
    return { ...replicas, ready: await workloads.confirmReady(owner, replicas.ready) };
  if (replicas === undefined || replicas.ready >= expected) return replicas;
  const object = await workloads.objectOf(owner);
  if (object === undefined) return replicas;
  const isStopped = isTrue(findResourceRule(addOns, owner)?.rule.stopped, object);
  const desired = isStopped || isDeleted(object) ? 0 : desiredBy(object);
  return { ready: replicas.ready, desired: desired ?? replicas.desired };
}

/** Operators count their pods in `replicas` or `instances`, or list them in `pods`. */
function desiredBy(object: Fields): number | undefined {
  const { replicas, instances, pods } = fieldsOf(object["spec"]);
  const counts = [replicas, instances, Array.isArray(pods) ? pods.length : undefined];
  return counts.find((count) => typeof count === "number");
}

/** How many replicas a rollout takes down by design, for as long as it runs or is stuck; 0 without a rollout. */
async function rolloutAllowance(
  { workloads }: CachedReads,
  owner: WorkloadRef,
  { pods, desired }: { readonly pods: readonly PodFacts[]; readonly desired: number },
): Promise<number> {
  if (isKind(owner, "StatefulSet")) {
    const { spec, status } = (await workloads.objectOf(owner)) ?? {};
    const { type, rollingUpdate } = fieldsOf(fieldsOf(spec)["updateStrategy"]);
    const { currentRevision, updateRevision } = fieldsOf(status);
    // With these, two revisions run side by side and no pod is being replaced.
    const isManual = type === "OnDelete" || Number(fieldsOf(rollingUpdate)["partition"]) > 0;
    return isManual || currentRevision === updateRevision ? 0 : 1;
  }
  const replicaSets = new Set(pods.filter(isActive).map((pod) => pod.controller?.name));
  if (replicaSets.size < 2) return 0;
  const { spec } = (await workloads.objectOf(owner)) ?? {};
  const { rollingUpdate, canary } = fieldsOf(fieldsOf(spec)["strategy"]);
  const { maxUnavailable = "25%", maxSurge } = fieldsOf(rollingUpdate ?? canary);
  // A rollout that may not surge takes down one pod even if the percentage rounds to none.
  const least = scaled(maxSurge, desired) === 0 ? 1 : 0;
  return Math.max(least, Math.floor(scaled(maxUnavailable, desired)));
}

/** A number, or a percentage of `total`. */
function scaled(value: unknown, total: number): number {
  const isPercentage = typeof value === "string" && value.endsWith("%");
  return isPercentage ? (Number.parseFloat(value) * total) / 100 : Number(value);
}

/** For a static or bare pod. One that was evicted or has ended does not come back. */
export async function podShortfall(
  reads: RecoveryReads,
  owner: WorkloadRef,
  { here }: OnNode,
): Promise<Shortfall | undefined> {
  const pods = here.some(isActive) ? here : await reads.workloads.podsOf(owner);
  const unready = pods.filter((pod) => isActive(pod) && !isServing(pod));
  return unreadyOnNode(reads, owner, unready);
}

interface OnNode {
  readonly node: string;
  /** The owner's pods on the node. If one is active, the namespace is not listed: kube-system grows with the cluster. */
  readonly here: readonly PodFacts[];
  /** For when many nodes are checked at once: during a rolling update some node always lacks its pod. */
  readonly toleratesRollout: boolean;
}

/** For a DaemonSet without a ready pod on the node. */
export async function daemonSetShortfall(
  reads: RecoveryReads,
  owner: WorkloadRef,
  { node, here, toleratesRollout }: OnNode,
): Promise<Shortfall | undefined> {
  const replicas = await reads.workloads.replicas(owner);
  if (replicas === undefined) return undefined;
  // The status may be from before the node went down, so it does not outweigh a pod that is there.
  if (replicas.ready >= replicas.desired && !here.some(isActive)) return undefined;
  const set = (await reads.workloads.objectOf(owner)) ?? {};
  if (toleratesRollout && isRollingWithinLimit(set, replicas)) return undefined;
  const all = here.some(isActive) ? here : await reads.workloads.podsOf(owner);
  const pods = all.filter((pod) => pod.node === node || pod.intendedNode === node);
  if (pods.some(isServing)) return undefined;
  if (pods.length > 0) return unreadyOnNode(reads, owner, pods);
  const { currentNumberScheduled, desiredNumberScheduled } = fieldsOf(set["status"]);
  const isMissing = Number(currentNumberScheduled) < Number(desiredNumberScheduled);
  const text = `${describeWorkload(owner)}: it has no pod on the node`;
  return isMissing ? { owner, text, unreadyPods: [], isDown: false } : undefined;
}

function isRollingWithinLimit({ spec, status }: Fields, { desired, ready }: Replicas): boolean {
  const { type, rollingUpdate } = fieldsOf(fieldsOf(spec)["updateStrategy"]);
  const { maxUnavailable = 1 } = fieldsOf(rollingUpdate);
  const { updatedNumberScheduled = 0, currentNumberScheduled } = fieldsOf(status);
  const hasOldPods = Number(updatedNumberScheduled) < Number(currentNumberScheduled);
  const limit = Math.ceil(scaled(maxUnavailable, desired));
  return type !== "OnDelete" && hasOldPods && ready > 0 && desired - ready <= limit;
}

function unreadyOnNode(
  reads: RecoveryReads,
  owner: WorkloadRef,
  pods: readonly PodFacts[],
): Shortfall | undefined {
  const unreadyPods = pods.filter((pod) => !reads.isExcused(pod));
  if (unreadyPods.length === 0) return undefined;
  const text = `${describeWorkload(owner)}: ${listed(unreadyPods.map(describeUnreadyPod))}`;
  return { owner, text, unreadyPods, isDown: false };
}

/**
 * Returns a function for the polls of one wait: whether everything that is missing runs without failing. A container in a
 * crash loop runs between its crashes, so restarts are counted too.
 */
export function recoveryWatch(): (losses: readonly Loss[]) => boolean {
  const firstCounts = new Map<string, number>();
  const isSound = (pod: PodFacts): boolean => {
    const first = getOrCreate(firstCounts, pod.uid, () => restartCount(pod));
    return isStarting(pod) && restartCount(pod) - first < crashLoopRestarts;
  };
  return (losses) => {
    const workloads = losses.flatMap((loss) => loss.workloads);
    const results = workloads.map(({ unreadyPods, jobPods = [] }) =>
      (unreadyPods.length > 0 ? unreadyPods : jobPods).map(isSound),
    );
    return (
      losses.every(({ resources }) => resources.length === 0) &&
      results.every((pods) => pods.length > 0 && pods.every(Boolean))
    );
  };
}
