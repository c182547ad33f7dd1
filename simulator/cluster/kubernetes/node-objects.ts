import { versionTagOf } from "../node/version-tag";
import semver from "semver";
import { imageVersion } from "../compatibility";
import { armedOn, countFiredOnce } from "../faults/armed";
import { internalsOf, requestReconcile } from "../internals";
import { configurationOf } from "../machine-configuration/read";
import type { KubernetesObject } from "../object-store";
import { recordEvent } from "../record";
import type { SimulatedCluster, SimulatedNode } from "../types";
import { admissionFailure } from "./admission";
import {
  type Condition,
  isCordoned,
  taintsOf,
  timestampAt,
  unschedulableTaint,
  withCondition,
} from "./read-objects";

/** Simulates Talos' own cordon during an upgrade (v1.12.0 …/controllers/k8s/node_cordoned_spec.go). */
export function reconcileCordons(sim: SimulatedCluster): void {
  for (const node of sim.nodes.values()) {
    const object = internalsOf(sim).store.peek("Node", undefined, node.name);
    if (object === undefined || !node.isUp) continue;
    if (node.stage === "upgrading") cordon(sim, node, object);
    if (node.stage === "booting" || node.stage === "running") uncordon(sim, node, object);
  }
}

/** The annotation by which Talos recognizes its own cordon. */
const talosCordon = "talos.dev/cordoned";

function cordon(sim: SimulatedCluster, node: SimulatedNode, object: KubernetesObject): void {
  if (isCordoned(object) || !mayUpdate(sim, object)) return;
  const annotations = { ...object.metadata.annotations, [talosCordon]: "true" };
  internalsOf(sim).store.write({
    ...object,
    metadata: { ...object.metadata, annotations },
    spec: { ...(object.spec as object | undefined), unschedulable: true },
  });
  recordEvent(sim, { node: node.name, action: "cordon", detail: "by Talos" });
}

/** The node writes with its kubelet's credentials, so it waits for kubelet after a boot. */
function uncordon(sim: SimulatedCluster, node: SimulatedNode, object: KubernetesObject): void {
  const isAnnotated = object.metadata.annotations?.[talosCordon] !== undefined;
  if (!isAnnotated || !isCordoned(object) || !node.kubelet.isReporting) return;
  if (!mayUpdate(sim, object)) return;
  const annotations = without(object.metadata.annotations ?? {}, talosCordon);
  internalsOf(sim).store.write({
    ...object,
    metadata: { ...object.metadata, annotations },
    spec: without(object.spec as Record<string, unknown>, "unschedulable"),
  });
  recordEvent(sim, { node: node.name, action: "uncordon", detail: "by Talos" });
}

function mayUpdate(sim: SimulatedCluster, object: KubernetesObject): boolean {
  return admissionFailure(sim, { operation: "UPDATE", object }) === undefined;
}

/** Simulates the node lifecycle controller, which mirrors `spec.unschedulable` in a taint. */
export function reconcileTaints(sim: SimulatedCluster): void {
  const { store } = internalsOf(sim);
  for (const object of store.peekAll("Node")) {
    const others = taintsOf(object).filter(({ key }) => key !== unschedulableTaint.key);
    const taints = isCordoned(object) ? [...others, unschedulableTaint] : others;
    if (taints.length === taintsOf(object).length || !mayUpdate(sim, object)) continue;
    const spec = without(object.spec as Record<string, unknown>, "taints");
    store.write({ ...object, spec: taints.length === 0 ? spec : { ...spec, taints } });
  }
}

function without<T>(record: Record<string, T>, key: string): Record<string, T> {
  return Object.fromEntries(Object.entries(record).filter(([one]) => one !== key));
}

/** Updates each machine's Node from its kubelet's status, or from the lack of one. */
export function reconcileNodes(sim: SimulatedCluster): void {
  for (const node of sim.nodes.values()) reconcileNode(sim, node);
}

/** The last reported facts of a node and the resulting Node. While both are unchanged, nothing is written. */
const reports = new WeakMap<
  SimulatedNode,
  { readonly object: KubernetesObject; readonly facts: readonly unknown[] }
>();

const unknownCondition: Condition = {
  type: "Ready",
  status: "Unknown",
  reason: "NodeStatusUnknown",
  message: "Kubelet stopped posting node status.",
};

function reconcileNode(sim: SimulatedCluster, node: SimulatedNode): void {
  if (configurationOf(node).skipsRegistration) return;
  const { store } = internalsOf(sim);
  const existing = store.peek("Node", undefined, node.name);
  const silence = silenceOf(sim, node);
  if (existing === undefined) {
    if (silence === "reporting") store.create(withStatus(sim, node, newNode(sim, node)));
    return;
  }
  if (silence === "unnoticed") return;
  const facts = [silence, ...factsOf(sim, node)];
  const last = reports.get(node);
  if (last?.object === existing && last.facts.every((fact, index) => fact === facts[index])) return;
  const object = store.write(
    silence === "reporting"
      ? withStatus(sim, node, existing)
      : withReady(sim, existing, unknownCondition),
  );
  reports.set(node, { object, facts });
}

interface NodeStatus {
  conditions?: Condition[];
  nodeInfo?: object;
  [key: string]: unknown;
}

function withStatus(
  sim: SimulatedCluster,
  node: SimulatedNode,
  object: KubernetesObject,
): KubernetesObject {
  const gpus = gpusOf(node);
  const devices = { pods: "110", ...(gpus === undefined ? {} : { "nvidia.com/gpu": gpus }) };
  const { conditions, ...before } = (object.status ?? {}) as NodeStatus;
  const status = {
    ...before,
    capacity: { cpu: "4", memory: `${String(node.memoryKiB)}Ki`, ...devices },
    allocatable: { cpu: "3950m", memory: `${String(allocatableKiB(node))}Ki`, ...devices },
    addresses: [
      { type: "InternalIP", address: node.address },
      ...(node.publicAddress === undefined
        ? []
        : [{ type: "ExternalIP", address: node.publicAddress }]),
      { type: "Hostname", address: node.name },
    ],
    nodeInfo: nodeInfo(node),
    conditions,
  };
  return withReady(sim, { ...object, status }, readyCondition(sim, node));
}

/** Undefined for a node without a GPU. */
function gpusOf({ gpuUnknownTo, running }: SimulatedNode): string | undefined {
  return gpuUnknownTo && (gpuUnknownTo === running.talosVersion ? "0" : "1");
}

/** Capacity minus Talos' reservation (v1.13.0 pkg/machinery/constants) and the 100Mi eviction threshold. */
function allocatableKiB({ memoryKiB, role }: SimulatedNode): number {
  const reservedMiB = (role === "controlplane" ? 512 : 384) + 100;
  return memoryKiB - reservedMiB * 1024;
}

/** Kernel and containerd by Talos minor (pkg/machinery/constants of each tag). */
const runtimes: Readonly<Record<number, { readonly kernel: string; readonly containerd: string }>> =
  {
    8: { kernel: "6.6.64-talos", containerd: "2.0.0" },
    9: { kernel: "6.12.18-talos", containerd: "2.0.3" },
    10: { kernel: "6.12.25-talos", containerd: "2.0.5" },
    11: { kernel: "6.12.43-talos", containerd: "2.1.4" },
    12: { kernel: "6.18.1-talos", containerd: "2.1.6" },
    13: { kernel: "6.18.24-talos", containerd: "2.2.3" },
    14: { kernel: "6.18.44-talos", containerd: "2.3.3" },
  };

const newestRuntime = { kernel: "6.18.44-talos", containerd: "2.3.3" };

function nodeInfo(node: SimulatedNode): object {
  const { kernel, containerd } = runtimes[semver.minor(node.running.talosVersion)] ?? newestRuntime;
  return {
    architecture: "amd64",
    bootID: node.bootId,
    containerRuntimeVersion: `containerd://${containerd}`,
    kernelVersion: kernel,
    kubeProxyVersion: "",
    kubeletVersion: `v${imageVersion(node.kubelet.image) ?? "0.0.0"}`,
    machineID: node.uuid.replaceAll("-", ""),
    operatingSystem: "linux",
    osImage: `Talos (${versionTagOf(node)})`,
    systemUUID: node.uuid,
  };
}

function withReady(
  sim: SimulatedCluster,
  object: KubernetesObject,
  condition: Condition,
): KubernetesObject {
  const status = object.status as NodeStatus | undefined;
  const conditions = withCondition(sim, status?.conditions, condition);
  return { ...object, status: { ...status, conditions } };
}

function readyCondition(sim: SimulatedCluster, node: SimulatedNode): Condition {
  const notReady = armedOn(sim, "kubelet-not-ready", node.name);
  if (notReady !== undefined) {
    countFiredOnce(sim, notReady);
    return {
      type: "Ready",
      status: "False",
      reason: "KubeletNotReady",
      message: "container runtime network not ready: NetworkReady=false",
    };
  }
  return {
    type: "Ready",
    status: "True",
    reason: "KubeletReady",
    message: "kubelet is posting ready status",
  };
}

const networkSetUpAt = timestampAt(-30 * 24 * 3_600_000);

/** The CNI sets it once, ahead of the kubelet's conditions, and never refreshes its heartbeat. */
const networkCondition: Condition = {
  type: "NetworkUnavailable",
  status: "False",
  reason: "FlannelIsUp",
  message: "Flannel is running on this node",
  lastHeartbeatTime: networkSetUpAt,
  lastTransitionTime: networkSetUpAt,
};

/** How often a kubelet posts a status that has not changed, in milliseconds (`nodeStatusReportFrequency`). */
const statusReportInterval = 300_000;

const heartbeats = new WeakMap<KubernetesObject, { at: number; view: KubernetesObject }>();

/** A Node with the heartbeat of its Ready condition, computed on demand so that an idle cluster writes nothing. */
export function withHeartbeat(sim: SimulatedCluster, object: KubernetesObject): KubernetesObject {
  const node = sim.nodes.get(object.metadata.name);
  const status = object.status as NodeStatus | undefined;
  if (node === undefined || status?.conditions === undefined) return object;
  const lastSeen = sim.clock.now() - (node.kubelet.isReporting ? 0 : silentFor(sim, node));
  const at = lastSeen - (Math.max(0, lastSeen - node.lastUpAt) % statusReportInterval);
  const known = heartbeats.get(object);
  if (known?.at === at) return known.view;
  const conditions = status.conditions.map((condition) => {
    if (condition.type !== "Ready") return condition;
    const posted = condition.status === "Unknown" ? "" : (condition.lastTransitionTime ?? "");
    return { ...condition, lastHeartbeatTime: [posted, timestampAt(at)].sort()[1] };
  });
  const view = { ...object, status: { ...status, conditions } };
  heartbeats.set(object, { at, view });
  return view;
}

function newNode(sim: SimulatedCluster, node: SimulatedNode): KubernetesObject {
  const isControlPlane = node.role === "controlplane";
  return {
    apiVersion: "v1",
    kind: "Node",
    metadata: {
      name: node.name,
      labels: {
        "beta.kubernetes.io/arch": "amd64",
        "beta.kubernetes.io/os": "linux",
        "kubernetes.io/arch": "amd64",
        "kubernetes.io/hostname": node.name,
        "kubernetes.io/os": "linux",
        ...(isControlPlane ? { "node-role.kubernetes.io/control-plane": "" } : {}),
      },
      annotations: {},
    },
    spec:
      isControlPlane && sim.options.workers > 0
        ? { taints: [{ key: "node-role.kubernetes.io/control-plane", effect: "NoSchedule" }] }
        : {},
    status: { conditions: [networkCondition] },
  };
}

/** All mutable inputs of a Node's status. */
function factsOf(sim: SimulatedCluster, node: SimulatedNode): readonly unknown[] {
  const { bootId, uuid, address, publicAddress, memoryKiB, running, kubelet } = node;
  const { reason = "" } = readyCondition(sim, node);
  const { talosVersion } = running;
  const gpus = gpusOf(node);
  return [
    reason,
    bootId,
    uuid,
    address,
    publicAddress,
    memoryKiB,
    talosVersion,
    kubelet.image,
    gpus,
  ];
}

/** How long pods stay on an unreachable node: the default `unreachable` toleration, in milliseconds. */
export const unreachableToleration = 300_000;

/** The kubelet is reporting, has stopped within the grace period, or has stopped for longer than that. */
type Silence = "reporting" | "unnoticed" | "noticed";

export function silenceOf(sim: SimulatedCluster, node: SimulatedNode): Silence {
  if (node.isUp && node.kubelet.isReporting) return "reporting";
  return silentFor(sim, node) >= sim.options.durations.nodeMonitorGrace ? "noticed" : "unnoticed";
}

/** Milliseconds since the node's kubelet last reported. */
export function silentFor(sim: SimulatedCluster, node: SimulatedNode): number {
  const since = node.kubelet.silentSince ?? sim.clock.now();
  return sim.clock.now() - since;
}

/** Stops the kubelet's status reports. The control plane notices after the grace period. */
export function silenceKubelet(sim: SimulatedCluster, node: SimulatedNode): void {
  if (!node.kubelet.isReporting) return;
  node.kubelet.isReporting = false;
  node.kubelet.silentSince = sim.clock.now();
  for (const wait of [sim.options.durations.nodeMonitorGrace, unreachableToleration])
    sim.clock.after(wait, () => {
      requestReconcile(sim);
    });
}
