// CloudNativePG with one database. Paths refer to cloudnative-pg/cloudnative-pg at a95a534.
import { internalsOf } from "../internals";
import { type PodTemplate, startPod } from "../kubernetes/pods";
import { isTerminating, nodeNameOf } from "../kubernetes/read-objects";
import { chooseNode } from "../kubernetes/schedule";
import type { KubernetesObject } from "../object-store";
import { changeAndConverge } from "../reconcile";
import { actAs } from "../record";
import type { SimulatedCluster } from "../types";
import {
  addController,
  applyObject,
  bindClaim,
  claimObject,
  definitionObject,
  isAnyRunning,
  isNodeCordoned,
  isRunning,
  namespaceObject,
  ownerOf,
  pdbObject,
  reportHarm,
  type RequeueAt,
  webhookObjects,
  workloadNodes,
  workloadObject,
} from "./stateful-operators";

interface ClusterSpec {
  readonly instances: number;
  readonly enablePDB: boolean;
  readonly nodeMaintenanceWindow?: { readonly inProgress?: boolean; readonly reusePVC?: boolean };
}

interface Cluster extends KubernetesObject {
  readonly spec: ClusterSpec;
  readonly status: {
    readonly currentPrimary: string;
    readonly targetPrimary: string;
    readonly phase: string;
  };
}

/** By default three instances, or one per node where there are fewer nodes, with PDBs. */
export interface CloudNativePgOptions extends Partial<ClusterSpec> {
  /** `local`, the default, binds each instance to its first node. `longhorn` needs `installLonghorn`. */
  readonly storage?: "local" | "network" | "longhorn";
  /** How long a promotion takes; ten seconds by default. */
  readonly switchoverMs?: number;
  /**
   * The old primary loses its role, and with it its PDB, as soon as a switchover begins (v1.30.2
   * internal/controller/replicas.go, markOldPrimaryAsUnhealthy). True by default; otherwise it keeps both until the end.
   */
  readonly releasesPrimaryEarly?: boolean;
}

const apiVersion = "postgresql.cnpg.io/v1";
const [namespace, name] = ["database", "postgres"];
const operatorNamespace = "cnpg-system";
const operatorLabel: [string, string] = ["app.kubernetes.io/name", "cloudnative-pg"];
const roleLabel = "cnpg.io/instanceRole";

/** api/v1/cluster_types.go. */
const phases = {
  healthy: "Cluster in healthy state",
  switchover: "Switchover in progress",
  failover: "Failing over",
  waiting: "Waiting for the instances to become active",
};

/** Installs the operator and the Cluster `database/postgres`, whose primary starts on the first node. */
export function installCloudNativePg(
  sim: SimulatedCluster,
  options: CloudNativePgOptions = {},
): void {
  const {
    storage = "local",
    switchoverMs = 10_000,
    releasesPrimaryEarly = true,
    ...given
  } = options;
  const spec = { instances: Math.min(3, workloadNodes(sim).length), enablePDB: true, ...given };
  const promotion = { durationMs: switchoverMs, endsAt: 0 };
  let runningPrimary: string | undefined;
  addController(sim, (requeueAt) => {
    const cluster = clusterOf(sim);
    if (cluster === undefined) return;
    const { currentPrimary, targetPrimary } = cluster.status;
    const isUp = isRunning(sim, podNamed(sim, currentPrimary));
    const isProtected = wantedPdbs(cluster.spec).primary && workloadNodes(sim).length > 1;
    const mayGoDown = releasesPrimaryEarly && targetPrimary !== currentPrimary;
    if (!isUp && runningPrimary === currentPrimary && isProtected && !mayGoDown)
      reportHarm(sim, `the primary ${currentPrimary} went down without a switchover`);
    runningPrimary = isUp ? currentPrimary : undefined;
    if (!isAnyRunning(sim, operatorNamespace, operatorLabel)) return;
    for (let serial = 1; serial <= cluster.spec.instances; serial += 1)
      ensureInstance(sim, cluster, { instance: `${name}-${serial}`, storage });
    const status = nextStatus(sim, cluster, { promotion, requeueAt });
    const isReleased = releasesPrimaryEarly && status.currentPrimary !== status.targetPrimary;
    syncRoles(sim, status.currentPrimary, isReleased ? "unhealthy" : "primary");
    syncPdbs(sim, cluster);
    internalsOf(sim).store.write({ ...cluster, status });
  });
  const status = { currentPrimary: `${name}-1`, targetPrimary: `${name}-1`, phase: phases.waiting };
  changeAndConverge(sim, () => {
    for (const object of operatorObjects()) applyObject(sim, object);
    applyObject(sim, {
      apiVersion,
      kind: "Cluster",
      metadata: { name, namespace },
      spec,
      status,
    });
  });
}

/** As `kubectl patch clusters.postgresql.cnpg.io postgres -n database --type merge` does with this spec. */
export function patchPostgresCluster(sim: SimulatedCluster, spec: Partial<ClusterSpec>): void {
  const cluster = clusterOf(sim);
  if (cluster === undefined) throw new Error("CloudNativePG is not installed.");
  const patched = { ...cluster, spec: { ...cluster.spec, ...spec } };
  actAs(sim, "operator", () => sim.kubernetes.update(patched));
}

/** config/webhook/manifests.yaml: the webhooks cover the operator's own kinds only. */
function operatorObjects(): readonly KubernetesObject[] {
  const labels = Object.fromEntries([operatorLabel]);
  const rules = [
    {
      apiGroups: ["postgresql.cnpg.io"],
      apiVersions: ["v1"],
      operations: ["CREATE", "UPDATE"],
      resources: ["clusters"],
    },
  ];
  const webhook = (verb: string, name: string) => ({
    configuration: `cnpg-${verb}-webhook-configuration`,
    name,
    rules,
  });
  return [
    ...[operatorNamespace, namespace].map(namespaceObject),
    definitionObject(apiVersion, "Cluster"),
    workloadObject("Deployment", {
      namespace: operatorNamespace,
      name: "cnpg-controller-manager",
      image: "ghcr.io/cloudnative-pg/cloudnative-pg:1.28.0",
      labels,
    }),
    ...webhookObjects({
      service: { namespace: operatorNamespace, name: "cnpg-webhook-service", port: 443 },
      selector: labels,
      validating: webhook("validating", "vcluster.cnpg.io"),
      mutating: webhook("mutating", "mcluster.cnpg.io"),
    }),
  ];
}

function clusterOf(sim: SimulatedCluster): Cluster | undefined {
  return internalsOf(sim).store.peek("Cluster", namespace, name) as Cluster | undefined;
}

function podNamed(sim: SimulatedCluster, instance: string): KubernetesObject | undefined {
  return internalsOf(sim).store.peek("Pod", namespace, instance);
}

function instancesOf(sim: SimulatedCluster): readonly KubernetesObject[] {
  return internalsOf(sim)
    .store.peekAll("Pod", namespace)
    .filter(({ metadata }) => metadata.labels?.["cnpg.io/cluster"] === name);
}

/** Recreates a missing pod under the same name, with the same claim. Anti-affinity is preferred only. */
function ensureInstance(
  sim: SimulatedCluster,
  cluster: Cluster,
  { instance, storage }: { readonly instance: string; readonly storage: string },
): void {
  const { store } = internalsOf(sim);
  const existing = podNamed(sim, instance);
  if (existing !== undefined && (nodeNameOf(existing) !== undefined || isTerminating(existing)))
    return;
  const labels = {
    "app.kubernetes.io/managed-by": "cloudnative-pg",
    "cnpg.io/cluster": name,
    "cnpg.io/instanceName": instance,
    "cnpg.io/podRole": "instance",
  };
  const template: PodTemplate = {
    metadata: { labels },
    spec: {
      containers: [{ name: "postgres", image: "ghcr.io/cloudnative-pg/postgresql:18" }],
      terminationGracePeriodSeconds: 1800,
      volumes: [
        { name: "pgdata", persistentVolumeClaim: { claimName: instance } },
        { name: "scratch-data", emptyDir: {} },
      ],
    },
  };
  const node = chooseNode(sim, { ...cluster, spec: { template } }, instancesOf(sim));
  if (existing !== undefined && node === undefined) return;
  store.delete("Pod", namespace, instance);
  if (node !== undefined && store.peek("PersistentVolumeClaim", namespace, instance) === undefined)
    createClaim(sim, { instance, storage, node: node.name });
  startPod(sim, { namespace, name: instance, labels, owner: ownerOf(cluster), template, node });
}

function createClaim(
  sim: SimulatedCluster,
  { instance, storage, node }: Readonly<Record<"instance" | "storage" | "node", string>>,
): void {
  const storageClassName = storage === "local" ? "local-path" : storage;
  const named = { namespace, name: instance };
  const claim = applyObject(sim, claimObject(named, { storageClassName }));
  if (storage === "longhorn") return;
  const matchExpressions = [{ key: "kubernetes.io/hostname", operator: "In", values: [node] }];
  const nodeAffinity = { required: { nodeSelectorTerms: [{ matchExpressions }] } };
  bindClaim(sim, claim, (volumeHandle) =>
    storage === "local"
      ? { storageClassName, hostPath: { path: `/var/mnt/${volumeHandle}` }, nodeAffinity }
      : { storageClassName, csi: { driver: "csi.example.com", volumeHandle } },
  );
}

interface Timing {
  readonly promotion: { readonly durationMs: number; endsAt: number };
  readonly requeueAt: RequeueAt;
}

/** internal/controller/replicas.go, reconcileTargetPrimaryFromPods. */
function nextStatus(sim: SimulatedCluster, cluster: Cluster, { promotion, requeueAt }: Timing) {
  const pods = instancesOf(sim);
  const ready = pods.filter((pod) => isRunning(sim, pod)).map(({ metadata }) => metadata.name);
  const isHealthy = ready.length === cluster.spec.instances;
  const { currentPrimary, targetPrimary } = cluster.status;
  const status = {
    ...cluster.status,
    instances: pods.length,
    readyInstances: ready.length,
    instanceNames: pods.map(({ metadata }) => metadata.name).sort(),
    conditions: [{ type: "Ready", status: isHealthy ? "True" : "False" }],
  };
  if (targetPrimary !== currentPrimary && ready.includes(targetPrimary)) {
    if (sim.clock.now() < promotion.endsAt) return status;
    // The former primary restarts as a replica.
    const readyAt = sim.clock.now() + sim.options.durations.podStart;
    internalsOf(sim).podReadyAt.set(podNamed(sim, currentPrimary)?.metadata.uid ?? "", readyAt);
    requeueAt(readyAt);
    return { ...status, currentPrimary: targetPrimary };
  }
  const isFailover = !ready.includes(currentPrimary);
  const target = isFailover ? ready[0] : switchoverTarget(sim, cluster, pods);
  if (target === undefined) {
    const phase = isHealthy ? phases.healthy : phases.waiting;
    return { ...status, targetPrimary: currentPrimary, phase };
  }
  promotion.endsAt = sim.clock.now() + promotion.durationMs;
  requeueAt(promotion.endsAt);
  const phase = isFailover ? phases.failover : phases.switchover;
  return { ...status, targetPrimary: target, phase };
}

/**
 * internal/controller/replicas.go, setPrimaryOnSchedulableNode: the operator waits until every replica is ready on
 * another node, unless a pod has failed. A Pending pod counts as failed (api/v1/base_funcs.go, ListStatusPods).
 */
function switchoverTarget(
  sim: SimulatedCluster,
  { spec, status }: Cluster,
  pods: readonly KubernetesObject[],
): string | undefined {
  const primary = podNamed(sim, status.currentPrimary);
  const node = primary && nodeNameOf(primary);
  if (!isNodeCordoned(sim, node)) return undefined;
  const hasFailedPod = pods.some(
    (pod) => !isTerminating(pod) && (pod.status as { phase: string }).phase === "Pending",
  );
  const others = pods.filter((pod) => nodeNameOf(pod) !== node && isRunning(sim, pod));
  if (!hasFailedPod && others.length < spec.instances - 1) return undefined;
  return others.find((pod) => !isNodeCordoned(sim, nodeNameOf(pod)))?.metadata.name;
}

function syncRoles(sim: SimulatedCluster, primary: string, primaryRole: string): void {
  for (const pod of instancesOf(sim)) {
    const role = pod.metadata.name === primary ? primaryRole : "replica";
    if (pod.metadata.labels?.[roleLabel] === role) continue;
    const labels = { ...pod.metadata.labels, [roleLabel]: role, role };
    internalsOf(sim).store.write({ ...pod, metadata: { ...pod.metadata, labels } });
  }
}

/** internal/controller/cluster_create.go, reconcilePodDisruptionBudget. */
function wantedPdbs({ instances, enablePDB, nodeMaintenanceWindow: window }: ClusterSpec) {
  const isMaintenance = window?.inProgress === true && window.reusePVC !== false;
  return {
    primary: enablePDB && !(isMaintenance && instances === 1),
    replica: enablePDB && !isMaintenance && instances >= 3,
  };
}

/** pkg/specs/poddisruptionbudget.go. Edits are overwritten. */
function syncPdbs(sim: SimulatedCluster, cluster: Cluster): void {
  const wanted = wantedPdbs(cluster.spec);
  for (const [role, pdb, minAvailable] of [
    ["primary", `${name}-primary`, 1],
    ["replica", name, cluster.spec.instances - 2],
  ] as const) {
    const labels = { "app.kubernetes.io/managed-by": "cloudnative-pg", "cnpg.io/cluster": name };
    const metadata = { name: pdb, namespace, labels, ownerReferences: [ownerOf(cluster)] };
    const selector = { matchLabels: { "cnpg.io/cluster": name, [roleLabel]: role } };
    if (wanted[role]) applyObject(sim, pdbObject(metadata, { minAvailable, selector }));
    else internalsOf(sim).store.delete("PodDisruptionBudget", namespace, pdb);
  }
}
