import { type Fields, fieldsOf, listOf, textIn } from "../../model/fields";
import { type SurgeObstacle, templateHashLabel } from "../../model/surge";
import { groupBy } from "../../model/text";
import { type KubernetesApi, unlessPortError } from "../../ports";
import { type QuotaCharge, quotaCharges } from "./quotas";
import type { PodFacts } from "../../workloads/pod";
import { workloadName, workloadOf } from "../../workloads/workload";
import { findSingletonReason } from "./singletons";
import { isSelected, type LabelSelector, metadataOf } from "../../model/kubernetes-objects";
import { createDryRunQueue } from "../dry-run-queue";
import { createLister, createPatchCheck, type List } from "./surge-reads";

/** What a Deployment and the objects around it say about an additional pod, wherever that would run. */
export interface DeploymentFacts {
  readonly obstacle: SurgeObstacle | undefined;
  /** An obstacle unless `drain.surge` names the pods. */
  readonly singleton?: SurgeObstacle;
  /** Why admission denies the patch, if that is the obstacle. */
  readonly denial?: string;
  readonly charges: readonly QuotaCharge[];
}

/** By names such as `Deployment default/web`. One that may not be read has no entry. */
export type Deployments = ReadonlyMap<string, DeploymentFacts>;

type Reads = Pick<KubernetesApi, "objects" | "mayPatchPods" | "dryRunDetachment">;

/** Reads the Deployments of these pods. Throws PortError, but not for a missing permission. */
export async function readDeployments(
  kubernetes: Reads,
  pods: readonly PodFacts[],
): Promise<Deployments> {
  const namespaces = new Set(pods.map(({ namespace }) => namespace));
  const list = createLister(kubernetes, namespaces);
  const mayPatch = createPatchCheck(kubernetes);
  const deployments = new Map<string, DeploymentFacts>();
  for (const [workload, [pod]] of groupBy(pods, workloadName)) {
    const facts = await unlessPortError(readDeployment(list, pod), "not-permitted");
    if (facts === undefined) continue;
    const isPermitted = await mayPatch(pod.namespace);
    if (isPermitted) deployments.set(workload, facts);
    else deployments.set(workload, { ...facts, obstacle: facts.obstacle ?? "permission" });
  }
  return withDenials(kubernetes, deployments, pods);
}

/** Sends the patch as a dry run, for one pod of each Deployment that has no other obstacle. */
async function withDenials(
  kubernetes: Reads,
  deployments: Deployments,
  pods: readonly PodFacts[],
): Promise<Deployments> {
  const queue = createDryRunQueue();
  const result = new Map(deployments);
  const checks = [...groupBy(pods, workloadName)].map(async ([workload, [pod]]) => {
    const facts = deployments.get(workload);
    if (facts === undefined || facts.obstacle !== undefined) return;
    const denial = await queue(() => kubernetes.dryRunDetachment(pod));
    if (denial !== undefined) result.set(workload, { ...facts, obstacle: "admission", denial });
  });
  await Promise.all(checks);
  return result;
}

async function readDeployment(list: List, pod: PodFacts): Promise<DeploymentFacts> {
  const obstacle = await findObstacle(list, pod);
  if (obstacle !== undefined) return { obstacle, charges: [] };
  const singleton = await readSingletonReason(list, pod);
  return { obstacle, ...(singleton && { singleton }), charges: await readCharges(list, pod) };
}

async function readSingletonReason(list: List, pod: PodFacts): Promise<SurgeObstacle | undefined> {
  const deployment = findNamed(await list("Deployment", pod.namespace), workloadOf(pod).name) ?? {};
  const claims = pod.mountedClaims ? await list("PersistentVolumeClaim", pod.namespace) : [];
  const readOnly = claims.filter(isReadOnly);
  return findSingletonReason(
    deployment,
    readOnly.map((claim) => metadataOf(claim, "name")),
  );
}

async function readCharges(list: List, pod: PodFacts): Promise<readonly QuotaCharge[]> {
  const quotas = await list("ResourceQuota", pod.namespace);
  if (quotas.length === 0) return [];
  // Unlike the template, the pod has the defaults of a LimitRange and injected sidecars.
  const object = findNamed(await list("Pod", pod.namespace), pod.name) ?? {};
  return quotas.flatMap((quota) => quotaCharges(quota, object));
}

async function findObstacle(list: List, pod: PodFacts): Promise<SurgeObstacle | undefined> {
  const { namespace, labels } = pod;
  const deployment = findNamed(await list("Deployment", namespace), workloadOf(pod).name);
  if (deployment === undefined) return "kind";
  const spec = fieldsOf(fieldsOf(fieldsOf(deployment["spec"])["template"])["spec"]);
  if (textIn(spec["nodeName"]) !== undefined) return "placement";
  // Before the strategy, because a change of that would not help.
  if (await hasExclusiveVolume(list, namespace, spec)) return "volume";
  const ofRollout = rolloutObstacle(deployment);
  if (ofRollout !== undefined) return ofRollout;

  const isSelectedByHash = (await list("Service", namespace)).some((service) => {
    const selector = fieldsOf(fieldsOf(service["spec"])["selector"]);
    return selector[templateHashLabel] === labels[templateHashLabel];
  });
  if (isSelectedByHash) return "service";
  // A DaemonSet adopts any matching pod that has no controller (Kubernetes: pkg/controller/daemon/daemon_controller.go).
  const wouldBeAdopted = (await list("DaemonSet", namespace)).some((set) =>
    isSelected(fieldsOf(set["spec"])["selector"] as LabelSelector | undefined, labels),
  );
  return wouldBeAdopted ? "adoption" : undefined;
}

function rolloutObstacle({ metadata, spec, status }: Fields): SurgeObstacle | undefined {
  const { strategy, paused } = fieldsOf(spec);
  const { type, rollingUpdate } = fieldsOf(strategy);
  if (type === "Recreate") return "recreate";
  // Any other percentage rounds up to at least one pod.
  const { maxSurge } = fieldsOf(rollingUpdate);
  if (maxSurge === 0 || maxSurge === "0%") return "max-surge";
  if (paused === true) return "paused";

  const { observedGeneration = 0, replicas = 0, updatedReplicas = 0 } = fieldsOf(status);
  if (Number(observedGeneration) < Number(fieldsOf(metadata)["generation"])) return "rollout";
  if (Number(updatedReplicas) < Number(replicas)) return "rollout";
  const conditions = listOf(fieldsOf(status)["conditions"]);
  if (conditions.some(({ reason }) => reason === "ProgressDeadlineExceeded")) return "rollout";
  return conditions.some(({ reason }) => reason === "FailedCreate") ? "failing" : undefined;
}

/** Volume sources that attach a block device without a claim. */
const disks = [
  "awsElasticBlockStore",
  "azureDisk",
  "cinder",
  "fc",
  "gcePersistentDisk",
  "iscsi",
  "portworxVolume",
  "rbd",
  "vsphereVolume",
];

async function hasExclusiveVolume(list: List, namespace: string, spec: Fields): Promise<boolean> {
  if (listOf(spec["resourceClaims"]).some((claim) => "resourceClaimName" in claim)) return true;
  for (const volume of listOf(spec["volumes"])) {
    if (disks.some((source) => source in volume)) return true;
    const name = textIn(fieldsOf(volume["persistentVolumeClaim"])["claimName"]);
    if (name === undefined) continue;
    const claim = findNamed(await list("PersistentVolumeClaim", namespace), name);
    if (claim === undefined || !isShared(claim)) return true;
  }
  return false;
}

function isShared(claim: Fields): boolean {
  return accessModesOf(claim).includes("ReadWriteMany") || isReadOnly(claim);
}

/** A disk that offers ReadOnlyMany next to ReadWriteOnce is usually mounted for writing. */
function isReadOnly(claim: Fields): boolean {
  const modes = accessModesOf(claim);
  return modes.length > 0 && modes.every((mode) => mode === "ReadOnlyMany");
}

function accessModesOf({ spec }: Fields): readonly unknown[] {
  const { accessModes } = fieldsOf(spec);
  return Array.isArray(accessModes) ? accessModes : [];
}

function findNamed(objects: readonly Fields[], name: string): Fields | undefined {
  return objects.find((object) => metadataOf(object, "name") === name);
}
