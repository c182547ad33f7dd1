// Longhorn's v1 data engine with default settings. Paths refer to longhorn/longhorn-manager at 5ddaa36.
import { internalsOf } from "../internals";
import { startPod } from "../kubernetes/pods";
import type { KubernetesObject } from "../object-store";
import { changeAndConverge } from "../reconcile";
import { actAs } from "../record";
import type { SimulatedCluster, SimulatedNode } from "../types";
import {
  apiVersion,
  type DrainPolicy,
  drainPolicyOf,
  instanceManagerName,
  isInstanceManagerRunning,
  isProtectedElsewhere,
  longhornObject,
  namespace,
  replicasOf,
  volumeController,
  volumesOf,
} from "./longhorn-volumes";
import {
  addController,
  applyObject,
  claimObject,
  definitionObject,
  isNodeCordoned,
  namespaceObject,
  ownerOf,
  pdbObject,
  webhookObjects,
  workloadNodes,
  workloadObject,
} from "./stateful-operators";

export interface LonghornOptions {
  /** Replicas per volume. Three by default, or one per node in smaller clusters. */
  readonly replicas?: number;
  /** Volumes in use, each by a StatefulSet `default/data-<n>` with one pod. One per node by default. */
  readonly volumes?: number;
  /** Volumes that no pod uses. None by default. */
  readonly detachedVolumes?: number;
  /** Two minutes by default. */
  readonly rebuildMs?: number;
  readonly drainPolicy?: DrainPolicy;
  /** Its fail-closed webhook also validates updates of Kubernetes Nodes, as only v1.11.0 does. */
  readonly validatesNodes?: boolean;
}

/** Installs Longhorn on all nodes that run workloads. It provisions every claim of the class `longhorn`. */
export function installLonghorn(sim: SimulatedCluster, options: LonghornOptions = {}): void {
  const nodes = workloadNodes(sim);
  const { replicas = Math.min(3, nodes.length), rebuildMs = 120_000 } = options;
  const { volumes = nodes.length, detachedVolumes = 0 } = options;
  const reconcileVolumes = volumeController(sim, { replicas, rebuildMs });
  addController(sim, (requeueAt) => {
    reconcileInstanceManagers(sim);
    reconcileVolumes(requeueAt);
    for (const node of workloadNodes(sim)) syncInstanceManagerPdb(sim, node.name);
    syncSidecarPdbs(sim);
  });
  changeAndConverge(sim, () => {
    for (const object of systemObjects(options)) applyObject(sim, object);
    for (let index = 0; index < volumes + detachedVolumes; index += 1) {
      const named = { namespace: "default", name: `data-${index + 1}` };
      applyObject(sim, claimObject(named, { storageClassName: "longhorn" }));
      if (index < volumes) startConsumer(sim, named, nodes[index % nodes.length]);
    }
  });
}

/** As `kubectl patch settings.longhorn.io node-drain-policy` does. */
export function setDrainPolicy(sim: SimulatedCluster, value: DrainPolicy): void {
  actAs(sim, "operator", () => sim.kubernetes.update(drainPolicySetting(value)));
}

function drainPolicySetting(value: DrainPolicy): KubernetesObject {
  return longhornObject("Setting", "node-drain-policy", { value });
}

/** The sidecars that have a PDB. The resizer and the snapshotter have none and are left out. */
const sidecars = ["csi-attacher", "csi-provisioner"];

function systemObjects({
  drainPolicy,
  validatesNodes,
}: LonghornOptions): readonly KubernetesObject[] {
  const selector = { "longhorn.io/admission-webhook": "longhorn-admission-webhook" };
  const of = (name: string) => ({ namespace, name, image: `longhornio/${name}:v1.12.0` });
  // webhook/server/validation.go: its `nodes` are nodes.longhorn.io, so a cordon does not call the webhook.
  const rules = [
    {
      apiGroups: ["longhorn.io"],
      apiVersions: ["v1beta2"],
      operations: ["CREATE", "UPDATE"],
      resources: ["nodes", "settings", "volumes", "replicas", "instancemanagers"],
    },
  ];
  // v1.11.0 webhook/resources/kubernetesnode/validator.go.
  const nodeRule = {
    apiGroups: [""],
    apiVersions: ["v1"],
    operations: ["UPDATE"],
    resources: ["nodes"],
  };
  return [
    namespaceObject(namespace),
    ...["Volume", "Replica", "InstanceManager", "Setting"].map((kind) =>
      definitionObject(apiVersion, kind),
    ),
    drainPolicySetting(drainPolicy ?? "block-if-contains-last-replica"),
    workloadObject("DaemonSet", {
      ...of("longhorn-manager"),
      labels: { app: "longhorn-manager", ...selector },
    }),
    workloadObject("DaemonSet", of("longhorn-csi-plugin")),
    // csi/deployment.go: three replicas with soft anti-affinity.
    ...sidecars.map((name) => workloadObject("Deployment", { ...of(name), replicas: 3 })),
    ...webhookObjects({
      service: { namespace, name: "longhorn-admission-webhook", port: 9502 },
      selector,
      validating: {
        configuration: "longhorn-webhook-validator",
        name: "validator.longhorn.io",
        rules: validatesNodes === true ? [...rules, nodeRule] : rules,
      },
      mutating: { configuration: "longhorn-webhook-mutator", name: "mutator.longhorn.io", rules },
    }),
  ];
}

/** A StatefulSet whose pod starts on the given node and may move later. */
function startConsumer(
  sim: SimulatedCluster,
  { namespace, name }: { readonly namespace: string; readonly name: string },
  node: SimulatedNode | undefined,
): void {
  const pod = { volumes: [{ name: "data", persistentVolumeClaim: { claimName: name } }] };
  const image = "registry.k8s.io/pause:3.10";
  const set = applyObject(sim, workloadObject("StatefulSet", { namespace, name, image, pod }));
  const template = { spec: { containers: [{ name, image }], ...pod } };
  const labels = { app: name, "apps.kubernetes.io/pod-index": "0" };
  startPod(sim, { namespace, name: `${name}-0`, labels, owner: ownerOf(set), template, node });
}

/** types/types.go, GetInstanceManagerLabels. */
function instanceManagerLabels(node: string): Record<string, string> {
  return {
    "longhorn.io/component": "instance-manager",
    "longhorn.io/data-engine": "v1",
    "longhorn.io/instance-manager-type": "aio",
    "longhorn.io/managed-by": "longhorn-manager",
    "longhorn.io/node": node,
  };
}

/** controller/instance_manager_controller.go, handlePod: a cordoned node gets no new pod. */
function reconcileInstanceManagers(sim: SimulatedCluster): void {
  const { store } = internalsOf(sim);
  for (const { metadata, spec } of store.peekAll("InstanceManager", namespace)) {
    if (sim.nodes.has((spec as { nodeID: string }).nodeID)) continue;
    store.delete("InstanceManager", namespace, metadata.name);
    store.delete("PodDisruptionBudget", namespace, metadata.name);
  }
  for (const node of workloadNodes(sim)) {
    const name = instanceManagerName(node.name);
    const currentState = isInstanceManagerRunning(sim, node.name) ? "running" : "error";
    const spec = { nodeID: node.name, type: "aio", dataEngine: "v1" };
    const manager = applyObject(
      sim,
      longhornObject("InstanceManager", name, { spec, status: { currentState } }),
    );
    if (store.peek("Pod", namespace, name) !== undefined) continue;
    if (!node.kubelet.isReporting || isNodeCordoned(sim, node.name)) continue;
    const image = "longhornio/longhorn-instance-manager:v1.12.0";
    const containers = [{ name: "instance-manager", image }];
    const template = { spec: { containers, restartPolicy: "Never" } };
    const labels = instanceManagerLabels(node.name);
    startPod(sim, { namespace, name, labels, owner: ownerOf(manager), template, node });
  }
}

/** controller/instance_manager_controller.go, syncInstanceManagerPDB. The PDB has no owner reference. */
function syncInstanceManagerPdb(sim: SimulatedCluster, node: string): void {
  if (!isInstanceManagerRunning(sim, node)) return;
  const { store } = internalsOf(sim);
  const name = instanceManagerName(node);
  const exists = store.peek("PodDisruptionBudget", namespace, name) !== undefined;
  if (isNodeCordoned(sim, node)) {
    if (exists && canDeletePdb(sim, node)) store.delete("PodDisruptionBudget", namespace, name);
  } else if (!exists) createPdb(sim, name, instanceManagerLabels(node));
}

/** controller/instance_manager_controller.go, canDeleteInstanceManagerPDB. */
function canDeletePdb(sim: SimulatedCluster, node: string): boolean {
  if (volumesOf(sim).some(({ status }) => status.currentNodeID === node)) return false;
  const policy = drainPolicyOf(sim);
  if (policy === "always-allow") return true;
  const here = replicasOf(sim).filter(({ spec }) => spec.nodeID === node);
  if (policy === "block-for-eviction") return here.length === 0;
  return here.every((replica) => {
    const { healthyAt, failedAt, desireState } = replica.spec;
    if (policy === "allow-if-replica-is-stopped" && desireState === "stopped") return true;
    return (healthyAt === "" && failedAt === "") || isProtectedElsewhere(sim, replica);
  });
}

/** controller/kubernetes_pdb_controller.go: they exist while any volume is not detached. */
function syncSidecarPdbs(sim: SimulatedCluster): void {
  const { store } = internalsOf(sim);
  const isInUse = volumesOf(sim).some(({ status }) => status.state !== "detached");
  for (const name of sidecars) {
    if (!isInUse) store.delete("PodDisruptionBudget", namespace, name);
    else if (store.peek("PodDisruptionBudget", namespace, name) === undefined)
      createPdb(sim, name, { app: name });
  }
}

function createPdb(sim: SimulatedCluster, name: string, matchLabels: Record<string, string>): void {
  const spec = { minAvailable: 1, selector: { matchLabels } };
  internalsOf(sim).store.create(pdbObject({ name, namespace }, spec));
}
