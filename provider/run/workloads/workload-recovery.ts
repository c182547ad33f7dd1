import { findResourceRule, isTrue } from "../../add-ons/resources";
import { type Fields, fieldsOf, listOf, textIn } from "../../model/fields";
import { isSelected, type LabelSelector, type Replicas } from "../../model/kubernetes-objects";
import { listed } from "../../model/text";
import type { KubernetesApi } from "../../ports";
import {
  describeOwner,
  controllerOf,
  isKind,
  isServing,
  isTerminating,
  metadataOf,
  type Owner,
  ownerKey,
  type OwnerLookup,
  type PodKeys,
} from "../../disruption/workload-owners";
import { crashLoopRestarts } from "../../disruption/startup/failing-pods";

/** What one poll of the workloads needs. */
export interface Poll {
  readonly kubernetes: Pick<KubernetesApi, "objects">;
  readonly owners: OwnerLookup;
  /** By the key of a workload; undefined if it does not exist. */
  readonly replicas: (key: string) => Promise<Replicas | undefined>;
  readonly brokenPods: LabelSelector | undefined;
}

/** A workload that has fewer ready pods than it had. */
export interface Shortfall {
  readonly text: string;
  readonly unreadyPods: readonly Fields[];
  /** None of its replicas is ready. */
  readonly isDown: boolean;
  /** Running pods of its operator's Jobs, such as one that clones a replica before its pod is created. */
  readonly jobPods?: readonly Fields[];
}

/** A custom resource that is less healthy than at its baseline. */
export interface UnhealthyResource {
  readonly owner: Owner;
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

/** Whether the pod or pods of this owner are expected on the same node again. */
export function isNodeBound(owner: Owner): boolean {
  return isKind(owner, "DaemonSet", "Pod");
}

/** Whether Kubernetes itself keeps and counts its replicas. */
export function isReplicated(owner: Owner): boolean {
  return isKind(owner, "Deployment", "ReplicaSet", "StatefulSet");
}

/** The replicas that are ready, without the surge pods of a rollout. */
export async function readyReplicas(poll: Poll, owner: Owner): Promise<number> {
  if (!isReplicated(owner)) return (await poll.owners.podsOf(owner)).filter(isServing).length;
  const { ready = 0, desired = 0 } = (await poll.replicas(ownerKey(owner))) ?? {};
  return Math.min(ready, desired);
}

/**
 * Undefined if the workload has `expected` ready replicas anywhere in the cluster, or fewer because it was removed,
 * scaled down or is rolling out.
 */
export async function replicaShortfall(
  poll: Poll,
  owner: Owner,
  expected: number,
): Promise<Shortfall | undefined> {
  const replicas = isReplicated(owner)
    ? await poll.replicas(ownerKey(owner))
    : await operatorReplicas(poll, owner, expected);
  if (replicas === undefined) return undefined;
  const { desired, ready } = replicas;
  if (ready >= Math.min(desired, expected)) return undefined;
  const pods = (await poll.owners.podsOf(owner)).filter((pod) => !hasEnded(pod));
  const unready = pods.filter((pod) => !isServing(pod));
  const unreadyPods = unready.filter((pod) => !isBroken(poll, pod));
  if (unready.length > 0 && unreadyPods.length === 0) return undefined;
  const isDown = ready === 0;
  if (!isDown && ready >= desired - (await rolloutAllowance(poll, owner, { pods, desired }))) {
    return undefined;
  }
  const left = isDown ? "no ready replica" : `${ready} of ${desired} replicas are ready`;
  const text = `${describeOwner(owner)}: ${listed([left, ...unreadyPods.map(describePod)])}`;
  const jobPods = isReplicated(owner)
    ? []
    : await poll.owners.podsBy(jobKeys, owner.namespace, describeOwner(owner));
  return { text, unreadyPods, isDown, jobPods };
}

const jobKeys: PodKeys = async ({ ancestry }, pod) => {
  const job = controllerOf(pod);
  return job?.kind === "Job" && isActive(pod) ? (await ancestry(job)).map(describeOwner) : [];
};

/** Where the operator's object does not say how many pods it wants, it wants those that exist. */
async function operatorReplicas(poll: Poll, owner: Owner, expected: number): Promise<Replicas> {
  const pods = (await poll.owners.podsOf(owner)).filter(isActive);
  const ready = pods.filter(isServing).length;
  const object = ready >= expected ? undefined : await poll.owners.objectOf(owner);
  const stopped = findResourceRule(poll.owners.addOns, owner)?.rule.stopped;
  if (object && (isTerminating(object) || isTrue(stopped, object))) return { ready, desired: 0 };
  return { ready, desired: (object && desiredBy(object)) ?? pods.length };
}

/** Operators count their pods in `replicas` or `instances`, or list them in `pods`. */
function desiredBy(object: Fields): number | undefined {
  const { replicas, instances, pods } = fieldsOf(object["spec"]);
  const counts = [replicas, instances, Array.isArray(pods) ? pods.length : undefined];
  return counts.find((count) => typeof count === "number");
}

/** How many replicas a rollout takes down by design, for as long as it runs or is stuck; 0 without a rollout. */
async function rolloutAllowance(
  { owners }: Poll,
  owner: Owner,
  { pods, desired }: { readonly pods: readonly Fields[]; readonly desired: number },
): Promise<number> {
  if (isKind(owner, "StatefulSet")) {
    const { spec, status } = (await owners.objectOf(owner)) ?? {};
    const { type, rollingUpdate } = fieldsOf(fieldsOf(spec)["updateStrategy"]);
    const { currentRevision, updateRevision } = fieldsOf(status);
    // With these, two revisions run side by side and no pod is being replaced.
    const isManual = type === "OnDelete" || Number(fieldsOf(rollingUpdate)["partition"]) > 0;
    return isManual || currentRevision === updateRevision ? 0 : 1;
  }
  const replicaSets = new Set(pods.filter(isActive).map((pod) => owners.directOwner(pod)?.name));
  if (replicaSets.size < 2) return 0;
  const { spec } = (await owners.objectOf(owner)) ?? {};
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
  poll: Poll,
  owner: Owner,
  { here }: OnNode,
): Promise<Shortfall | undefined> {
  const pods = here.some(isActive) ? here : await poll.owners.podsOf(owner);
  const unready = pods.filter((pod) => isActive(pod) && !isServing(pod));
  return unreadyOnNode(poll, owner, unready);
}

interface OnNode {
  readonly node: string;
  /** The owner's pods on the node. If one is active, the namespace is not listed: kube-system grows with the cluster. */
  readonly here: readonly Fields[];
  /** For when many nodes are checked at once: during a rolling update some node always lacks its pod. */
  readonly toleratesRollout: boolean;
}

/** For a DaemonSet without a ready pod on the node. */
export async function daemonSetShortfall(
  poll: Poll,
  owner: Owner,
  { node, here, toleratesRollout }: OnNode,
): Promise<Shortfall | undefined> {
  const replicas = await poll.replicas(ownerKey(owner));
  if (replicas === undefined || replicas.ready >= replicas.desired) return undefined;
  const set = (await poll.owners.objectOf(owner)) ?? {};
  if (toleratesRollout && isRollingWithinLimit(set, replicas)) return undefined;
  const all = here.some(isActive) ? here : await poll.owners.podsOf(owner);
  const pods = all.filter((pod) => isFor(pod, node));
  if (pods.some(isServing)) return undefined;
  if (pods.length > 0) return unreadyOnNode(poll, owner, pods);
  const { currentNumberScheduled, desiredNumberScheduled } = fieldsOf(set["status"]);
  const isMissing = Number(currentNumberScheduled) < Number(desiredNumberScheduled);
  const text = `${describeOwner(owner)}: it has no pod on the node`;
  return isMissing ? { text, unreadyPods: [], isDown: false } : undefined;
}

function isRollingWithinLimit({ spec, status }: Fields, { desired, ready }: Replicas): boolean {
  const { type, rollingUpdate } = fieldsOf(fieldsOf(spec)["updateStrategy"]);
  const { maxUnavailable = 1 } = fieldsOf(rollingUpdate);
  const { updatedNumberScheduled = 0, currentNumberScheduled } = fieldsOf(status);
  const hasOldPods = Number(updatedNumberScheduled) < Number(currentNumberScheduled);
  const limit = Math.ceil(scaled(maxUnavailable, desired));
  return type !== "OnDelete" && hasOldPods && ready > 0 && desired - ready <= limit;
}

function unreadyOnNode(poll: Poll, owner: Owner, pods: readonly Fields[]): Shortfall | undefined {
  const unreadyPods = pods.filter((pod) => !isBroken(poll, pod));
  if (unreadyPods.length === 0) return undefined;
  const text = `${describeOwner(owner)}: ${listed(unreadyPods.map(describePod))}`;
  return { text, unreadyPods, isDown: false };
}

function hasEnded({ status }: Fields): boolean {
  return ["Succeeded", "Failed"].includes(String(fieldsOf(status)["phase"]));
}

export function isActive(pod: Fields): boolean {
  return !hasEnded(pod) && !isTerminating(pod);
}

/** A pod of a DaemonSet that is not scheduled yet names its node in its affinity. */
function isFor({ spec }: Fields, node: string): boolean {
  const { nodeName, affinity } = fieldsOf(spec);
  return nodeName === undefined
    ? JSON.stringify(affinity ?? "").includes(JSON.stringify(node))
    : nodeName === node;
}

function labelsOf({ metadata }: Fields): Readonly<Record<string, string>> {
  return fieldsOf(fieldsOf(metadata)["labels"]) as Readonly<Record<string, string>>;
}

export function isBroken({ brokenPods }: Poll, pod: Fields): boolean {
  return isSelected(brokenPods, labelsOf(pod));
}

/** Whether an unready pod runs without failing, like a replica that rejoins its cluster or waits to be unsealed. */
export function isStarting({ status }: Fields): boolean {
  const { initContainerStatuses, containerStatuses } = fieldsOf(status);
  const states = [...listOf(initContainerStatuses), ...listOf(containerStatuses)].map(({ state }) =>
    fieldsOf(state),
  );
  const isSound = ({ running, waiting, terminated }: Fields): boolean =>
    running !== undefined ||
    fieldsOf(waiting)["reason"] === "PodInitializing" ||
    fieldsOf(terminated)["exitCode"] === 0;
  return states.some(({ running }) => running !== undefined) && states.every(isSound);
}

/**
 * Returns a function for the polls of one wait: whether everything that is missing runs without failing. A container in a
 * crash loop runs between its crashes, so restarts are counted too.
 */
export function recoveryWatch(): (losses: readonly Loss[]) => boolean {
  const firstCounts = new Map<unknown, number>();
  const isSound = (pod: Fields): boolean => {
    const { uid } = fieldsOf(pod["metadata"]);
    const first = firstCounts.get(uid) ?? restartCount(pod);
    firstCounts.set(uid, first);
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

export function restartCount({ status }: Fields): number {
  const { initContainerStatuses, containerStatuses } = fieldsOf(status);
  const containers = [...listOf(initContainerStatuses), ...listOf(containerStatuses)];
  return containers.reduce((sum, each) => sum + (Number(each["restartCount"]) || 0), 0);
}

function describePod(pod: Fields): string {
  const { initContainerStatuses, containerStatuses, conditions, phase } = fieldsOf(pod["status"]);
  const reasons = [...listOf(initContainerStatuses), ...listOf(containerStatuses)].flatMap(
    ({ state }) => textIn(fieldsOf(fieldsOf(state)["waiting"])["reason"]) ?? [],
  );
  const scheduled = listOf(conditions).find(({ type }) => type === "PodScheduled");
  const reason = reasons[0] ?? textIn(scheduled?.["message"]) ?? phase;
  return `pod ${metadataOf(pod, "name")} is not ready (${String(reason)})`;
}
