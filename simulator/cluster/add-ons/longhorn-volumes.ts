// Longhorn's volumes and replicas. Paths refer to longhorn/longhorn-manager at 5ddaa36.
import { timestampOf } from "../clocks";
import { internalsOf } from "../internals";
import { isFinished, isNodeReady, nodeNameOf } from "../kubernetes/read-objects";
import { claimsOf } from "../kubernetes/schedule";
import type { KubernetesObject } from "../object-store";
import type { SimulatedCluster } from "../types";
import {
  applyObject,
  bindClaim,
  isNodeCordoned,
  isRunning,
  reportHarm,
  type RequeueAt,
  workloadNodes,
} from "./stateful-operators";

export const apiVersion = "longhorn.io/v1beta2";
export const namespace = "longhorn-system";

export type DrainPolicy =
  | "block-for-eviction"
  | "block-for-eviction-if-contains-last-replica"
  | "block-if-contains-last-replica"
  | "allow-if-replica-is-stopped"
  | "always-allow";

interface Volume extends KubernetesObject {
  readonly spec: { readonly numberOfReplicas: number };
  readonly status: {
    readonly state: "attached" | "attaching" | "detached";
    readonly robustness: "healthy" | "degraded" | "faulted" | "unknown";
    /** The node on which its engine runs, or empty. */
    readonly currentNodeID: string;
    readonly kubernetesStatus: { readonly namespace: string; readonly pvcName: string };
  };
}

interface Replica extends KubernetesObject {
  readonly spec: {
    readonly volumeName: string;
    readonly nodeID: string;
    /** Both are empty while it is being rebuilt. */
    readonly healthyAt: string;
    readonly failedAt: string;
    readonly desireState: "running" | "stopped";
    readonly evictionRequested: boolean;
  };
}

export function longhornObject(kind: string, name: string, fields: object): KubernetesObject {
  return { apiVersion, kind, metadata: { name, namespace }, ...fields };
}

export function volumesOf(sim: SimulatedCluster): readonly Volume[] {
  return internalsOf(sim).store.peekAll("Volume", namespace) as readonly Volume[];
}

/** The replicas of one volume, or of all volumes by default. */
export function replicasOf(sim: SimulatedCluster, volume?: string): readonly Replica[] {
  const all = internalsOf(sim).store.peekAll("Replica", namespace) as readonly Replica[];
  return volume === undefined ? all : all.filter(({ spec }) => spec.volumeName === volume);
}

export function drainPolicyOf(sim: SimulatedCluster): unknown {
  return internalsOf(sim).store.peek("Setting", namespace, "node-drain-policy")?.["value"];
}

/** Also the name of its pod and of its PDB. Real names end in a checksum. */
export function instanceManagerName(node: string): string {
  return `instance-manager-${node}`;
}

export function isInstanceManagerRunning(sim: SimulatedCluster, node: string): boolean {
  const { store } = internalsOf(sim);
  return isRunning(sim, store.peek("Pod", namespace, instanceManagerName(node)));
}

/** datastore/longhorn.go, ListVolumePDBProtectedHealthyReplicasRO. */
export function isProtectedElsewhere(sim: SimulatedCluster, { spec }: Replica): boolean {
  const { store } = internalsOf(sim);
  return replicasOf(sim, spec.volumeName).some((other) => {
    const node = other.spec.nodeID;
    if (node === spec.nodeID || !isHealthy(other) || !acceptsReplicas(sim, node)) return false;
    return store.peek("PodDisruptionBudget", namespace, instanceManagerName(node)) !== undefined;
  });
}

function isHealthy({ spec }: Replica): boolean {
  return spec.healthyAt !== "" && spec.failedAt === "";
}

/** types/setting.go: disable-scheduling-on-cordoned-node is on. */
function acceptsReplicas(sim: SimulatedCluster, node: string): boolean {
  return isInstanceManagerRunning(sim, node) && !isNodeCordoned(sim, node);
}

/** types/setting.go, replica-replenishment-wait-interval: how long a failed replica is awaited. */
const replenishmentWaitMs = 600_000;

interface Settings {
  readonly replicas: number;
  readonly rebuildMs: number;
}

interface Pass extends Settings {
  readonly sim: SimulatedCluster;
  readonly requeueAt: RequeueAt;
  /** Simulated time at which a replica's rebuild ends, or at which a failed one is replaced, by its name. */
  readonly deadlines: Map<string, number>;
}

/** Provisions, attaches and rebuilds volumes (controller/volume_controller.go). */
export function volumeController(
  sim: SimulatedCluster,
  settings: Settings,
): (requeueAt: RequeueAt) => void {
  const deadlines = new Map<string, number>();
  return (requeueAt) => {
    const pass = { ...settings, sim, requeueAt, deadlines };
    for (const claim of internalsOf(sim).store.peekAll("PersistentVolumeClaim")) {
      const { storageClassName, volumeName } = claim.spec as Record<string, unknown>;
      if (storageClassName === "longhorn" && volumeName === undefined) provision(pass, claim);
    }
    for (const volume of volumesOf(sim)) reconcileVolume(pass, volume);
  };
}

function provision({ sim, replicas }: Pass, claim: KubernetesObject): void {
  const name = bindClaim(sim, claim, (volumeHandle) => ({
    storageClassName: "longhorn",
    csi: { driver: "driver.longhorn.io", volumeHandle },
  }));
  const nodes = workloadNodes(sim);
  const first = volumesOf(sim).length % nodes.length;
  const kubernetesStatus = { namespace: claim.metadata.namespace, pvcName: claim.metadata.name };
  const status = { state: "detached", robustness: "unknown", currentNodeID: "", kubernetesStatus };
  const spec = { numberOfReplicas: replicas };
  applyObject(sim, longhornObject("Volume", name, { spec, status }));
  for (const node of [...nodes.slice(first), ...nodes.slice(0, first)].slice(0, replicas))
    createReplica(sim, { volumeName: name, nodeID: node.name, healthyAt: timestampOf(sim) });
}

function createReplica(
  sim: SimulatedCluster,
  given: Pick<Replica["spec"], "volumeName" | "nodeID" | "healthyAt">,
): string {
  const name = `${given.volumeName}-r-${given.nodeID}`;
  const spec = { ...given, failedAt: "", desireState: "stopped", evictionRequested: false };
  applyObject(sim, longhornObject("Replica", name, { spec }));
  return name;
}

function reconcileVolume(pass: Pass, volume: Volume): void {
  const { sim } = pass;
  const { name } = volume.metadata;
  const { state, node, isFaulted } = attachmentOf(sim, volume);
  const replicas = replicasOf(sim, name);
  const sources = replicas.filter((replica) => isAvailable(sim, replica));
  // A detached volume is attached for the eviction of its replicas.
  const isActive = state === "attached" || sources.some(({ spec }) => spec.evictionRequested);
  for (const replica of replicas) reconcileReplica(pass, replica, isActive);
  if (isActive) replenish(pass, volume);
  const { numberOfReplicas } = volume.spec;
  const health = sources.length >= numberOfReplicas ? "healthy" : "degraded";
  const robustness = isFaulted ? "faulted" : state === "attached" ? health : "unknown";
  const wantsMore = numberOfReplicas > 1 && workloadNodes(sim).length > 1;
  if (isFaulted && volume.status.robustness !== "faulted" && wantsMore)
    reportHarm(sim, `the last healthy replica of Longhorn volume ${name} went down`);
  const status = { ...volume.status, state, robustness, currentNodeID: node };
  internalsOf(sim).store.write({ ...volume, status });
  if (node !== volume.status.currentNodeID) syncAttachment(sim, name, node);
}

function isAvailable(sim: SimulatedCluster, replica: Replica): boolean {
  return isHealthy(replica) && isInstanceManagerRunning(sim, replica.spec.nodeID);
}

/** A volume follows the pod that uses it, and detaches before it attaches elsewhere. */
function attachmentOf(sim: SimulatedCluster, { metadata, status }: Volume) {
  const { namespace, pvcName } = status.kubernetesStatus;
  // A pod that has ended releases its volumes (Kubernetes: pkg/controller/volume/attachdetach/util, DetermineVolumeAction).
  const pod = internalsOf(sim)
    .store.peekAll("Pod", namespace)
    .filter((each) => !isFinished(each))
    .find(({ spec }) => claimsOf(spec as Record<string, unknown>).includes(pvcName));
  const node = pod && nodeNameOf(pod);
  if (node === undefined || ![node, ""].includes(status.currentNodeID))
    return { state: "detached", node: "", isFaulted: false };
  const replicas = replicasOf(sim, metadata.name);
  const isFaulted = !replicas.some((replica) => isAvailable(sim, replica));
  if (isFaulted || !isInstanceManagerRunning(sim, node))
    return { state: "attaching", node: "", isFaulted };
  return { state: "attached", node, isFaulted };
}

function syncAttachment(sim: SimulatedCluster, volume: string, nodeName: string): void {
  const name = `csi-${volume}`;
  internalsOf(sim).store.delete("VolumeAttachment", undefined, name);
  if (nodeName === "") return;
  applyObject(sim, {
    apiVersion: "storage.k8s.io/v1",
    kind: "VolumeAttachment",
    metadata: { name },
    spec: { attacher: "driver.longhorn.io", nodeName, source: { persistentVolumeName: volume } },
    status: { attached: true },
  });
}

function reconcileReplica(pass: Pass, replica: Replica, isActive: boolean): void {
  const { store } = internalsOf(pass.sim);
  if (!pass.sim.nodes.has(replica.spec.nodeID)) {
    store.delete("Replica", namespace, replica.metadata.name);
    return;
  }
  const spec = { ...replica.spec, ...transitionOf(pass, replica, isActive) };
  const state = isActive && spec.failedAt === "" ? "running" : "stopped";
  const evictionRequested = shouldEvict(pass.sim, replica);
  store.write({
    ...replica,
    spec: { ...spec, desireState: state, evictionRequested },
    status: { currentState: state },
  });
}

/** Only an engine notices that a replica is missing, and only an engine rebuilds one. */
function transitionOf(pass: Pass, replica: Replica, isActive: boolean): Partial<Replica["spec"]> {
  const { sim, deadlines } = pass;
  const { metadata, spec } = replica;
  if (spec.failedAt !== "") {
    if (!isActive || !acceptsReplicas(sim, spec.nodeID)) return {};
    startRebuild(pass, metadata.name);
    return { healthyAt: "", failedAt: "" };
  }
  const isRebuilding = spec.healthyAt === "";
  if (isActive ? !isInstanceManagerRunning(sim, spec.nodeID) : isRebuilding) {
    deadlines.set(metadata.name, sim.clock.now() + replenishmentWaitMs);
    return { failedAt: timestampOf(sim) };
  }
  const isRebuilt = isRebuilding && sim.clock.now() >= (deadlines.get(metadata.name) ?? 0);
  return isRebuilt ? { healthyAt: timestampOf(sim) } : {};
}

function startRebuild({ sim, deadlines, requeueAt, rebuildMs }: Pass, replica: string): void {
  const end = sim.clock.now() + rebuildMs;
  deadlines.set(replica, end);
  requeueAt(end);
}

/** controller/node_controller.go, shouldEvictReplica. */
function shouldEvict(sim: SimulatedCluster, replica: Replica): boolean {
  const { nodeID } = replica.spec;
  if (!isNodeCordoned(sim, nodeID) || !isNodeReady(sim, nodeID)) return false;
  const policy = drainPolicyOf(sim);
  if (policy === "block-for-eviction") return true;
  const isForLast = policy === "block-for-eviction-if-contains-last-replica";
  return isForLast && !isProtectedElsewhere(sim, replica);
}

/** Removes surplus replicas, or adds one on a node that has none: replica-soft-anti-affinity is off. */
function replenish(pass: Pass, { metadata: { name }, spec: { numberOfReplicas } }: Volume): void {
  const { sim, deadlines } = pass;
  const replicas = replicasOf(sim, name);
  const healthy = replicas.filter(isHealthy);
  const failed = replicas.filter(({ spec }) => spec.failedAt !== "");
  const extra = healthy.find(({ spec }) => isNodeCordoned(sim, spec.nodeID)) ?? healthy[0];
  const surplus = healthy.length > numberOfReplicas ? extra : failed[0];
  if (healthy.length >= numberOfReplicas && surplus !== undefined) {
    internalsOf(sim).store.delete("Replica", namespace, surplus.metadata.name);
    return;
  }
  const usable = replicas.filter(({ spec }) => spec.failedAt === "" && !spec.evictionRequested);
  if (usable.length >= numberOfReplicas) return;
  const free = workloadNodes(sim).find(
    (node) =>
      acceptsReplicas(sim, node.name) && replicas.every(({ spec }) => spec.nodeID !== node.name),
  );
  if (free === undefined) return;
  const awaited = failed
    .filter(({ spec }) => !spec.evictionRequested)
    .map(({ metadata }) => deadlines.get(metadata.name) ?? 0)
    .filter((deadline) => deadline > sim.clock.now());
  if (usable.length + awaited.length >= numberOfReplicas) pass.requeueAt(Math.min(...awaited));
  else
    startRebuild(pass, createReplica(sim, { volumeName: name, nodeID: free.name, healthyAt: "" }));
}
