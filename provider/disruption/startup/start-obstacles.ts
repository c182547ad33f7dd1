import { chain } from "../../errors/commands";
import { type Message, msg } from "../../errors/message";
import { clusterCommand } from "../../errors/shell-commands";
import { shellQuote } from "../../errors/shell-quote";
import { type Fields, fieldsOf, listOf } from "../../model/fields";
import { isDeleted, metadataOf, replicaCounts } from "../../model/kubernetes-objects";
import { type KubernetesApi, unlessPortError } from "../../ports";
import {
  type Dependency,
  dependencyVersions,
  listContainers,
  listDependencies,
} from "./dependencies";
import { keepsRevision, updatedPods } from "./revisions";
import { failureReason, isCrashLooping, missingImages } from "../../workloads/failing-pods";
import { isServing, type PodFacts } from "../../workloads/pod";
import {
  controllerOf,
  describeWorkload,
  isKind,
  workloadOf,
  type WorkloadRef,
} from "../../workloads/workload";
import type { WorkloadCache } from "../../workloads/workload-cache";
import { reportedDenial } from "../../model/admission";
import { getOrCreate } from "../../model/memoize";
import { createDryRunQueue } from "../dry-run-queue";
import { buildNewPod } from "./new-pod";
import type { CreationResult } from "../../ports/admission";

interface Cause {
  /** A clause, such as `its ConfigMap settings does not exist`. */
  readonly reason: string;
  /** In full sentences. */
  readonly remedy: Message;
}

/** Why a pod that is ready now would not start again. */
export interface StartObstacle extends Cause {
  readonly workload: WorkloadRef;
  readonly node: string;
}

export interface StartReads {
  /** Must cache its lists. */
  readonly kubernetes: Pick<KubernetesApi, "objects" | "dryRunCreation">;
  readonly workloads: WorkloadCache;
  /** The time of day. */
  readonly now: number;
  /** The nodes that an upgrade may have broken. A pod that fails there says nothing about its template. */
  readonly suspects: ReadonlySet<string>;
}

interface Replacement {
  readonly pod: PodFacts;
  readonly owner: WorkloadRef;
  /** The owner's object. */
  readonly controller: Fields;
  /** A StatefulSet will not use its newest template for it. */
  readonly isHeldBack: boolean;
  readonly spec: Fields;
}

/**
 * Finds definite evidence only: whatever may not be read is assumed to be in order. So are pods that an operator creates
 * itself, since it may create their dependencies too. Throws PortError.
 */
export async function findStartObstacles(
  reads: StartReads,
  pods: readonly PodFacts[],
): Promise<readonly StartObstacle[]> {
  const findDenial = createDenialFinder(reads);
  const obstacles = pods.map(async (pod): Promise<readonly StartObstacle[]> => {
    const replacement = await readReplacement(reads, pod);
    if (replacement === undefined) return [];
    const cause =
      (await findLostDependency(reads, replacement)) ??
      (await findDenial(replacement)) ??
      (await findFailingSibling(reads, replacement));
    if (cause === undefined || isCrashLooping(pod, reads.now)) return [];
    return [{ ...cause, workload: await reads.workloads.resolve(workloadOf(pod)), node: pod.node }];
  });
  return (await Promise.all(obstacles)).flat();
}

async function readRawPod(
  { workloads }: StartReads,
  { namespace, name }: PodFacts,
): Promise<Fields> {
  return (await workloads.objectOf({ apiVersion: "v1", kind: "Pod", namespace, name })) ?? {};
}

async function readReplacement(reads: StartReads, pod: PodFacts): Promise<Replacement | undefined> {
  const owner = controllerOf(pod);
  if (!isKind(owner, "ReplicaSet", "StatefulSet", "DaemonSet")) return undefined;
  const controller = await reads.workloads.objectOf(owner);
  if (controller === undefined || isDeleted(controller)) return undefined;
  const { template, volumeClaimTemplates } = fieldsOf(controller["spec"]);
  const isHeldBack = owner.kind === "StatefulSet" && keepsRevision(pod.name, controller);
  const spec = fieldsOf(fieldsOf(isHeldBack ? await readRawPod(reads, pod) : template)["spec"]);
  // A StatefulSet's claim replaces a volume of the same name.
  const claims = listOf(volumeClaimTemplates).map((each) => metadataOf(each, "name"));
  const volumes = [
    ...listOf(spec["volumes"]).filter(({ name }) => !claims.includes(String(name))),
    ...claims.map((name) => ({
      name,
      persistentVolumeClaim: { claimName: `${name}-${pod.name}` },
    })),
  ];
  return { pod, owner, controller, isHeldBack, spec: { ...spec, volumes } };
}

async function findLostDependency(
  reads: StartReads,
  { owner, spec }: Replacement,
): Promise<Cause | undefined> {
  const causes = await Promise.all(
    listDependencies(spec).map((each) => checkDependency(reads, owner.namespace, each)),
  );
  return causes.find((cause) => cause !== undefined);
}

async function readDependency(
  { kubernetes, workloads }: StartReads,
  namespace: string,
  { kind, name, keys }: Dependency,
): Promise<Fields | "missing" | "unknown"> {
  const listing = kubernetes.objects({
    apiVersion: dependencyVersions[kind],
    kind,
    namespace,
    name: workloads.scope === "node" || keys.length > 0 ? name : undefined,
    namesOnly: kind !== "PersistentVolumeClaim" && keys.length === 0,
  });
  const objects = await unlessPortError(listing, "not-permitted", "unsupported", "other");
  if (objects === undefined) return "unknown";
  return objects.find((each) => metadataOf(each, "name") === name) ?? "missing";
}

async function checkDependency(
  reads: StartReads,
  namespace: string,
  dependency: Dependency,
): Promise<Cause | undefined> {
  const { kind, name, keys } = dependency;
  const object = await readDependency(reads, namespace, dependency);
  if (object === "unknown") return undefined;
  if (object === "missing" && kind === "ServiceAccount") {
    // Where Kubernetes manages ServiceAccounts, every namespace has this one.
    const standard = await readDependency(reads, namespace, { ...dependency, name: "default" });
    if (standard === "missing" || standard === "unknown") return undefined;
  }
  const remedy = "Restore it, or remove the reference to it.";
  if (object === "missing") return { reason: `its ${kind} ${name} does not exist`, remedy };
  if (kind === "PersistentVolumeClaim" && isDeleted(object)) {
    return {
      reason: `its ${kind} ${name} was deleted, and lasts only as long as the pod`,
      remedy:
        "Save its data, or set the volume's reclaim policy to Retain. Then replace the claim.",
    };
  }
  const data = { ...fieldsOf(object["data"]), ...fieldsOf(object["binaryData"]) };
  const key = keys.find((each) => !Object.hasOwn(data, each));
  if (key === undefined) return undefined;
  return { reason: `its ${kind} ${name} has no key ${key}`, remedy };
}

/** Sends at most one dry run for each controller. */
function createDenialFinder({
  kubernetes,
}: StartReads): (replacement: Replacement) => Promise<Cause | undefined> {
  const queue = createDryRunQueue();
  const results = new Map<string, Promise<CreationResult | undefined>>();
  return async ({ pod, owner, controller, spec, isHeldBack }) => {
    // Its spec is that of the running pod, which admission has already mutated and may reject for that.
    if (isHeldBack) return undefined;
    const dryRun = (): Promise<CreationResult | undefined> =>
      queue(() => kubernetes.dryRunCreation(buildNewPod(pod, controller, spec)));
    const result = await getOrCreate(results, describeWorkload(owner), dryRun);
    return admissionCause(owner, result, reportedDenial(controller));
  };
}

/** A ReplicaSet reports a denial until its next attempt, which can be 17 minutes after the remedy. So the dry run goes first. */
function admissionCause(
  owner: WorkloadRef,
  result: CreationResult | undefined,
  reported: string | undefined,
): Cause | undefined {
  if (result?.kind === "denied") {
    const { reason, remedy } = denialCause(owner, result.reason);
    if (result.requester === "controller") return { reason, remedy };
    const hint =
      "If the policy exempts controllers, let the kubeconfig's user impersonate their service accounts, or exempt dry runs.";
    return { reason, remedy: msg`${remedy} ${hint}` };
  }
  const isDisproved = result?.kind === "admitted" && result.requester === "controller";
  if (reported === undefined || isDisproved) return undefined;
  const { reason, remedy } = denialCause(owner, reported);
  // Any update of a ReplicaSet ends its back-off.
  const retry = clusterCommand`kubectl annotate --overwrite replicaset ${shellQuote(owner.name)} -n ${shellQuote(owner.namespace)} retried-at="$(date +%s)"`;
  return {
    reason,
    remedy: msg`${remedy} Once that is done, make its ReplicaSet try again: ${retry}.`,
  };
}

function denialCause({ namespace }: WorkloadRef, denial: string): Cause {
  const label = clusterCommand`kubectl label --overwrite namespace ${shellQuote(namespace)} pod-security.kubernetes.io/enforce=privileged`;
  return {
    reason: `the API server denies its new pods: ${denial}`,
    remedy: denial.includes("violates PodSecurity")
      ? msg`Make its template meet that level or, if the namespace is meant for privileged pods, remove all Pod Security restrictions in it: ${label}.`
      : "Make its template meet the policy, or exempt it from the policy.",
  };
}

async function findFailingSibling(
  reads: StartReads,
  replacement: Replacement,
): Promise<Cause | undefined> {
  const { pod, owner, controller } = replacement;
  // Listing the siblings costs as much as their namespace, so it takes a reason.
  const { ready, desired } = replicaCounts(owner.kind, controller);
  const { updatedNumberScheduled, currentNumberScheduled } = fieldsOf(controller["status"]);
  const isRolledOut =
    owner.kind === "DaemonSet" && updatedNumberScheduled === currentNumberScheduled;
  if (ready >= desired || isRolledOut) return undefined;
  const all = await reads.workloads.podsOf(await reads.workloads.resolve(workloadOf(pod)));
  const pods = all.filter(({ terminating }) => !terminating);
  return findStuckRollout(reads, replacement, pods) ?? findMissingImage(replacement, pods);
}

/** A Deployment is safe, because each of its ReplicaSets keeps its own template (kubernetes/kubernetes#67250). */
function findStuckRollout(
  { now, suspects }: StartReads,
  { owner, controller, isHeldBack }: Replacement,
  pods: readonly PodFacts[],
): Cause | undefined {
  if (owner.kind === "ReplicaSet" || isHeldBack) return undefined;
  const updated = updatedPods(controller, pods);
  if (updated.some((pod) => failureReason(pod, now) === undefined)) return undefined;
  const failing = updated.find((pod) => !suspects.has(pod.node));
  if (failing === undefined) return undefined;
  const { name } = failing;
  const target = shellQuote(`${owner.kind.toLowerCase()}/${owner.name}`);
  const namespace = `-n ${shellQuote(owner.namespace)}`;
  return {
    reason: `its pods are recreated from a new template, on which ${name} fails (${failureReason(failing, now) ?? ""})`,
    remedy: msg`Fix the template, or undo its rollout: ${chain([clusterCommand`kubectl rollout undo ${target} ${namespace}`, clusterCommand`kubectl delete pod ${shellQuote(name)} ${namespace} --ignore-not-found`])}.`,
  };
}

function findMissingImage(
  { pod, owner, spec }: Replacement,
  pods: readonly PodFacts[],
): Cause | undefined {
  const missing = pods.flatMap(missingImages);
  const mayFindCopy =
    owner.kind === "DaemonSet" ||
    listOf(spec["volumes"]).some((volume) => "persistentVolumeClaim" in volume) ||
    pods.some((each) => isServing(each) && each.node !== pod.node);
  const container = listContainers(spec).find(
    ({ image, imagePullPolicy }) =>
      missing.includes(String(image)) && (imagePullPolicy === "Always" || !mayFindCopy),
  );
  return container && missingImageCause(String(container["image"]));
}

/** containerd reports a mirror's "not found" in preference to the registry's timeout or refused login. */
export function missingImageCause(image: string): Cause {
  return {
    reason: `the pull of its image ${image} fails with "not found"`,
    remedy:
      "If the nodes use a mirror, check that the registry behind it is reachable and accepts their login. If the image is gone, change it or push it again.",
  };
}
