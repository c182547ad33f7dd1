// Rook Ceph with the defaults of deploy/charts/rook-ceph-cluster/values.yaml. Paths refer to rook/rook at d0c3b9c.
import { simulationEpoch } from "../clocks";
import { internalsOf } from "../internals";
import { placeDeployment } from "../kubernetes/deployments";
import { taintsOf } from "../kubernetes/read-objects";
import { tolerates } from "../kubernetes/schedule";
import type { KubernetesObject } from "../object-store";
import { addOperator, changeAndConverge } from "../reconcile";
import type { SimulatedCluster, SimulatedNode, Toleration } from "../types";
import {
  addController,
  applyObject,
  definitionObject,
  isAnyRunning,
  isNodeCordoned,
  isRunning,
  namespaceObject,
  ownerOf,
  pdbObject,
  reportHarm,
  type RequeueAt,
  workloadNodes,
  workloadObject,
} from "./stateful-operators";

export interface RookOptions {
  /** From the return of a host's OSDs until all placement groups are clean; two minutes by default. */
  readonly recoveryMs?: number;
  /** One by default. */
  readonly osdsPerNode?: number;
  /** Of the OSDs' placement. None by default. */
  readonly tolerations?: readonly Toleration[];
}

const apiVersion = "ceph.rook.io/v1";
const namespace = "rook-ceph";
const hostLabel = "topology-location-host";

/** pkg/operator/ceph/cluster/cephstatus.go. */
const checkIntervalMs = 60_000;

interface Ceph {
  readonly sim: SimulatedCluster;
  readonly hosts: readonly string[];
  readonly monitors: number;
  readonly osdsPerNode: number;
  readonly recoveryMs: number;
  readonly tolerations: readonly Toleration[];
  /** UID of the operator pod that last reconciled the OSDs. */
  reconciledBy: string | undefined;
  /** Hosts with stale data, and the simulated time at which they recover: Infinity while an OSD is down. */
  readonly degraded: Map<string, number>;
  /** The failure domain that may be drained; empty while the default PDB applies. */
  draining: string;
  hasQuorum: boolean;
  /** The pods as last seen, to notice a change. */
  pods: readonly KubernetesObject[];
  /** Simulated time of the last status check, and of the next one if something has changed since. */
  checkedAt: number;
  checkDueAt: number | undefined;
}

/** Installs Rook with OSDs on all nodes that run workloads. The failure domain is the host. */
export function installRook(sim: SimulatedCluster, options: RookOptions = {}): void {
  const { recoveryMs = 120_000, osdsPerNode = 1, tolerations = [] } = options;
  const nodes = workloadNodes(sim);
  const ceph: Ceph = {
    sim,
    hosts: nodes.map(({ name }) => name),
    monitors: nodes.length >= 3 ? 3 : 1,
    osdsPerNode,
    recoveryMs,
    tolerations,
    reconciledBy: undefined,
    degraded: new Map(),
    draining: "",
    hasQuorum: true,
    pods: [],
    checkedAt: 0,
    checkDueAt: undefined,
  };
  changeAndConverge(sim, () => {
    createCluster(ceph, nodes);
  });
  ceph.pods = internalsOf(sim).store.peekAll("Pod", namespace);
  addOperator(sim, () => {
    refreshLastChecked(ceph);
  });
  addController(sim, (requeueAt) => {
    reconcileCeph(ceph, requeueAt);
  });
  // The cluster has run for a while, so its status is newer than its pods.
  changeAndConverge(sim, () => {
    checkStatus(ceph, sim.clock.now() + 1_000);
  });
}

function createCluster(
  { sim, monitors, osdsPerNode, tolerations }: Ceph,
  nodes: readonly SimulatedNode[],
): void {
  const create = (kind: string, name: string, spec: object) => {
    applyObject(sim, definitionObject(apiVersion, kind));
    return applyObject(sim, { apiVersion, kind, metadata: { name, namespace }, spec });
  };
  applyObject(sim, namespaceObject(namespace));
  const cluster = create("CephCluster", namespace, {
    mon: { count: monitors },
    mgr: { count: 2 },
    placement: { osd: { tolerations } },
    disruptionManagement: { managePodBudgets: true, osdMaintenanceTimeout: 30 },
  });
  const replicated = { size: Math.min(3, nodes.length) };
  create("CephBlockPool", "ceph-blockpool", { failureDomain: "host", replicated });
  const operator = { namespace, name: "rook-ceph-operator", image: "docker.io/rook/ceph:v1.19.0" };
  applyObject(sim, workloadObject("Deployment", operator));
  const daemon = (type: string, id: string, node: SimulatedNode | undefined, own: object = {}) => {
    const app = `rook-ceph-${type}`;
    const labels = { app, [type]: id, ceph_daemon_id: id, rook_cluster: namespace, ...own };
    const pod = type === "mgr" ? {} : { nodeSelector: { "kubernetes.io/hostname": node?.name } };
    const image = "quay.io/ceph/ceph:v19.2.3";
    const name = `${app}-${id}`;
    const deployment = workloadObject("Deployment", { namespace, name, image, labels, pod });
    deployment.metadata.ownerReferences = [ownerOf(cluster)];
    placeDeployment(sim, deployment, node);
  };
  for (const [index, id] of ["a", "b", "c"].entries()) {
    if (index < monitors) daemon("mon", id, nodes[index]);
    if (index < 2) daemon("mgr", id, nodes[index % nodes.length]);
  }
  for (let id = 0; id < nodes.length * osdsPerNode; id += 1) {
    const node = nodes[id % nodes.length];
    daemon("osd", String(id), node, { "ceph-osd-id": String(id), [hostLabel]: node?.name });
  }
  applyDaemonPdb(sim, "mgr", 1);
}

/** pkg/operator/ceph/cluster/{mon,mgr}/drain.go. These PDBs have no owner reference. */
function applyDaemonPdb(sim: SimulatedCluster, type: string, maxUnavailable: number): void {
  const app = `rook-ceph-${type}`;
  const spec = { maxUnavailable, selector: { matchLabels: { app } } };
  applyObject(sim, pdbObject({ name: `${app}-pdb`, namespace }, spec));
}

function runningDaemons({ sim }: Ceph, type: string): readonly KubernetesObject[] {
  return internalsOf(sim)
    .store.peekAll("Pod", namespace)
    .filter((pod) => pod.metadata.labels?.[type] !== undefined && isRunning(sim, pod));
}

function isOperatorRunning({ sim }: Ceph): boolean {
  return isAnyRunning(sim, namespace, ["app", "rook-ceph-operator"]);
}

function reconcileCeph(ceph: Ceph, requeueAt: RequeueAt): void {
  const { sim } = ceph;
  const now = sim.clock.now();
  const pods = internalsOf(sim).store.peekAll("Pod", namespace);
  const hasChanged = trackDaemons(ceph, requeueAt) || pods !== ceph.pods;
  ceph.pods = pods;
  if (isOperatorRunning(ceph)) {
    updateOsds(ceph);
    if (ceph.hasQuorum) syncOsdPdbs(ceph);
    if (now >= (ceph.checkDueAt ?? Infinity)) checkStatus(ceph, now);
  }
  if (!hasChanged || now < (ceph.checkDueAt ?? 0)) return;
  ceph.checkDueAt = lastTick(ceph) + checkIntervalMs;
  requeueAt(ceph.checkDueAt);
}

/**
 * An operator that starts reconciles all OSDs, except on nodes with an untolerated taint of any effect
 * (pkg/operator/k8sutil/node.go, NodeIsTolerable; pkg/operator/ceph/cluster/osd/update.go). Kubernetes' own taints
 * count too, but no upgrade can avoid them.
 */
function updateOsds(ceph: Ceph): void {
  const { sim, hosts, tolerations } = ceph;
  const { store } = internalsOf(sim);
  const operator = ceph.pods.find(
    (pod) => pod.metadata.labels?.["app"] === "rook-ceph-operator" && isRunning(sim, pod),
  );
  if (operator?.metadata.uid === ceph.reconciledBy) return;
  ceph.reconciledBy = operator?.metadata.uid;
  for (const node of hosts.flatMap((host) => store.peek("Node", undefined, host) ?? [])) {
    const taint = taintsOf(node).find(
      (each) => !each.key.startsWith("node.kubernetes.io/") && !tolerates(tolerations, each),
    );
    if (taint !== undefined)
      reportHarm(
        sim,
        `Rook skipped the OSDs on ${node.metadata.name} because of the taint ${taint.key}`,
      );
  }
}

/** Ceph itself, which needs no operator. Returns whether its health has changed. */
function trackDaemons(ceph: Ceph, requeueAt: RequeueAt): boolean {
  const { sim, degraded } = ceph;
  const now = sim.clock.now();
  const before = [ceph.hasQuorum, ...degraded].join();
  const osds = runningDaemons(ceph, "osd");
  for (const [host, cleanAt] of degraded) if (cleanAt <= now) degraded.delete(host);
  for (const host of ceph.hosts) {
    const up = osds.filter(({ metadata }) => metadata.labels?.[hostLabel] === host).length;
    const wasDown = degraded.get(host) === Infinity;
    if (up < ceph.osdsPerNode && !wasDown) {
      const other = [...degraded.keys()].find((name) => name !== host);
      if (other !== undefined)
        reportHarm(sim, `Ceph OSDs on ${host} went down before ${other} had recovered`);
      degraded.set(host, Infinity);
    } else if (up === ceph.osdsPerNode && wasDown) {
      degraded.set(host, now + ceph.recoveryMs);
      requeueAt(now + ceph.recoveryMs);
    }
  }
  const hasQuorum = runningDaemons(ceph, "mon").length * 2 > ceph.monitors;
  if (ceph.hasQuorum && !hasQuorum && ceph.monitors > 1)
    reportHarm(sim, "Ceph's monitors lost quorum");
  ceph.hasQuorum = hasQuorum;
  return before !== [ceph.hasQuorum, ...degraded].join();
}

function downHosts({ degraded }: Ceph): readonly string[] {
  return [...degraded.keys()].filter((host) => degraded.get(host) === Infinity).sort();
}

/** pkg/operator/ceph/disruption/clusterdisruption/osd.go, reconcilePDBsForOSDs: a cordon alone changes nothing. */
function syncOsdPdbs(ceph: Ceph): void {
  const { sim } = ceph;
  const { store } = internalsOf(sim);
  const cluster = store.peek("CephCluster", namespace, namespace);
  if (cluster === undefined) return;
  const down = downHosts(ceph);
  const drained = down.filter((host) => isNodeCordoned(sim, host));
  const candidates = drained.length > 0 ? drained : down;
  if (ceph.degraded.size === 0) ceph.draining = "";
  else if (!candidates.includes(ceph.draining)) ceph.draining = candidates[0] ?? ceph.draining;
  const sync = (name: string, isWanted: boolean, spec: object): void => {
    const metadata = { name, namespace, ownerReferences: [ownerOf(cluster)] };
    if (isWanted) applyObject(sim, pdbObject(metadata, spec));
    else store.delete("PodDisruptionBudget", namespace, name);
  };
  const matchExpressions = [{ key: "app", operator: "In", values: ["rook-ceph-osd"] }];
  const isDraining = ceph.draining !== "";
  sync("rook-ceph-osd", !isDraining, { maxUnavailable: 1, selector: { matchExpressions } });
  for (const host of ceph.hosts)
    sync(`rook-ceph-osd-host-${host}`, isDraining && host !== ceph.draining, {
      maxUnavailable: 0,
      selector: { matchLabels: { [hostLabel]: host } },
    });
}

/** The periodic checks of Ceph's status and of its monitors. Rook runs the latter every 45 seconds. */
function checkStatus(ceph: Ceph, time: number): void {
  const monitorsDown = ceph.monitors - runningDaemons(ceph, "mon").length;
  const isOsdDown = downHosts(ceph).length > 0;
  const warnings = Object.entries({
    MON_DOWN: monitorsDown > 0,
    MGR_DOWN: runningDaemons(ceph, "mgr").length === 0,
    OSD_DOWN: isOsdDown,
    OSD_HOST_DOWN: isOsdDown,
    PG_DEGRADED: ceph.degraded.size > 0,
  }).flatMap(([code, isRaised]) =>
    isRaised ? [[code, { severity: "HEALTH_WARN" }] as const] : [],
  );
  const error = { severity: "Urgent", message: "failed to get status" };
  const warned = { health: "HEALTH_WARN", details: Object.fromEntries(warnings) };
  const reported = warnings.length === 0 ? { health: "HEALTH_OK" } : warned;
  writeStatus(ceph, time, ceph.hasQuorum ? reported : { health: "HEALTH_ERR", details: { error } });
  ceph.checkDueAt = undefined;
  if (ceph.hasQuorum && ceph.monitors > 2)
    applyDaemonPdb(ceph.sim, "mon", Math.max(0, 1 - monitorsDown));
}

/** A check that would find nothing new needs no timer: it is recorded with the next activity in the cluster. */
function refreshLastChecked(ceph: Ceph): void {
  const tick = lastTick(ceph);
  if (tick > ceph.checkedAt && ceph.checkDueAt === undefined && isOperatorRunning(ceph))
    writeStatus(ceph, tick);
}

function lastTick({ sim }: Ceph): number {
  return Math.floor(sim.clock.now() / checkIntervalMs) * checkIntervalMs;
}

/** Without `health` only the time changes. */
function writeStatus(ceph: Ceph, time: number, health?: object): void {
  const { store } = internalsOf(ceph.sim);
  ceph.checkedAt = time;
  const cluster = store.peek("CephCluster", namespace, namespace);
  if (cluster === undefined) return;
  const lastChecked = new Date(simulationEpoch + time).toISOString().replace(/\.\d+Z$/, "Z");
  const found = health ?? (cluster.status as { ceph?: object } | undefined)?.ceph;
  store.write({ ...cluster, status: { phase: "Ready", ceph: { ...found, lastChecked } } });
}
