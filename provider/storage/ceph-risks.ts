import { clusterCommand } from "../errors/shell-commands";
import { describeDuration, groupBy } from "../model/text";
import { type Fields, fieldsOf, isReady, listOf, textIn } from "../model/fields";
import {
  type NodeOutage,
  type StorageReads,
  type StorageRisk,
  unlessForbidden,
} from "./attached-volumes";

/** Rook polls Ceph every minute by default (Rook: pkg/operator/ceph/cluster/cephstatus.go). */
const freshMs = 600_000;

/** Ceph health checks that indicate missing replicas. OSD_HOST_DOWN has a variant for each CRUSH bucket type. */
const missingCopies = /^(?:PG_DEGRADED|PG_AVAILABILITY|OBJECT_UNFOUND|OSD_(?:\w+_)?DOWN)$/;
/** Ceph errors that do not concern replicas. Any other error may. */
const harmlessErrors = ["MGR_MODULE_ERROR", "AUTH_BAD_CAPS", "OSD_OUT_OF_ORDER_FULL", "POOL_FULL"];

/** A Ceph cluster with its OSD and monitor pods. */
interface Cluster {
  readonly namespace: unknown;
  readonly status: Fields;
  readonly osds: readonly Fields[];
  readonly monitors: readonly Fields[];
}

/**
 * Ceph does not expose the placement of replicas to Kubernetes. So while any replica is missing, no other node with an
 * OSD may go down. Neither may a node whose monitor is needed for quorum. Undefined if the Rook API is not served.
 */
export async function cephRisks(
  kubernetes: StorageReads,
  leaving: NodeOutage,
): Promise<readonly StorageRisk[] | undefined> {
  const list = (kind: string, apiVersion = "ceph.rook.io/v1") =>
    kubernetes.objects({ apiVersion, kind });
  const found = await list("CephCluster");
  if (found === undefined) return undefined;
  if (found.length === 0) return [];
  const pods = ((await list("Pod", "v1")) ?? []).filter(isAlive);
  const clusters = found.map((cluster) => clusterOf(cluster, pods));
  const now = clusterTime((await list("Node", "v1")) ?? []) ?? leaving.now;
  const kinds = ["CephBlockPool", "CephFilesystem", "CephObjectStore"];
  const stores = await Promise.all(kinds.map((kind) => list(kind).catch(unlessForbidden)));
  const pools = stores.flatMap((listed = []) => listed);
  return clusters.flatMap((cluster) => {
    const reasons = [
      ...statusRisks(cluster, { ...leaving, now }),
      ...monitorRisks(cluster, leaving),
      ...poolRisks(cluster, { pools, node: leaving.node }),
    ];
    const command = clusterCommand`kubectl describe cephcluster -n ${String(cluster.namespace)}`;
    const downOn = nodesWithUnreadyDaemons(cluster);
    return reasons.map((risk) => ({ ...risk, command, ...(downOn.length > 0 && { downOn }) }));
  });
}

/** The pod of a cordoned node is unscheduled, but Rook pins it by the node's hostname. */
function nodesWithUnreadyDaemons({ osds, monitors }: Cluster): readonly string[] {
  const pinnedNode = ({ spec }: Fields): string | undefined =>
    textIn(fieldsOf(fieldsOf(spec)["nodeSelector"])["kubernetes.io/hostname"]);
  return [...osds, ...monitors]
    .filter((pod) => !isReady(pod))
    .flatMap((pod) => nodeOf(pod) ?? pinnedNode(pod) ?? []);
}

/**
 * The median heartbeat of the Ready nodes, because this machine's clock may differ from Rook's. Kubelets refresh it
 * every 5 minutes. Other conditions, such as a CNI's NetworkUnavailable, are never refreshed.
 */
function clusterTime(nodes: readonly Fields[]): number | undefined {
  const reported = nodes
    .filter(isReady)
    .flatMap((node) => Date.parse(String(readyCondition(node)?.["lastHeartbeatTime"])) || []);
  return reported.toSorted((left, right) => left - right)[Math.floor(reported.length / 2)];
}

function readyCondition({ status }: Fields): Fields | undefined {
  return listOf(fieldsOf(status)["conditions"]).find(({ type }) => type === "Ready");
}

type Reason = Pick<StorageRisk, "kind" | "reason" | "mayLag">;

/** An external cluster has no pods here. */
function clusterOf(cluster: Fields, pods: readonly Fields[]): Cluster {
  const { namespace } = fieldsOf(cluster["metadata"]);
  const own = pods.filter((pod) => fieldsOf(pod["metadata"])["namespace"] === namespace);
  return {
    namespace,
    status: fieldsOf(fieldsOf(cluster["status"])["ceph"]),
    osds: own.filter((pod) => labelsOf(pod)["app"] === "rook-ceph-osd"),
    // Rook uses canary pods to test whether a monitor can be scheduled.
    monitors: own.filter((pod) => {
      const { app, mon, mon_canary: canary } = labelsOf(pod);
      return canary === undefined && (mon !== undefined || app === "rook-ceph-mon");
    }),
  };
}

function statusRisks(cluster: Cluster, { node, down, now }: NodeOutage): readonly Reason[] {
  const { status, osds, monitors } = cluster;
  const hasOsd = osds.some(isOn([node]));
  if (!hasOsd && !monitors.some(isOn([node]))) return [];
  const unclear = unclearStatus(cluster, now);
  if (unclear !== undefined) return [{ kind: "unclear", reason: unclear, mayLag: true }];
  if (!hasOsd) return [];
  // The OSD pod of a drained node is unscheduled until that node is back.
  const downOsd =
    down.length === 0 ? undefined : osds.find((pod) => isOn([undefined, ...down])(pod));
  if (downOsd !== undefined) {
    const where = nodeOf(downOsd) ?? "a node that is down";
    return [{ kind: "last-copy", reason: `Ceph has OSDs on the node and on ${where}` }];
  }
  const missing = Object.keys(fieldsOf(status["details"])).filter((code) =>
    missingCopies.test(code),
  );
  if (missing.length === 0) return [];
  const reason = `Ceph is missing replicas (${missing.join(", ")}) and has an OSD on the node`;
  return [{ kind: "last-copy", reason, mayLag: true }];
}

/** Why the cluster's status does not show whether all replicas are healthy. */
function unclearStatus({ status, osds, monitors }: Cluster, now: number): string | undefined {
  const { health, lastChecked, details } = status;
  const checks = Object.entries(fieldsOf(details));
  const checkedAt = Date.parse(String(lastChecked));
  if (Number.isNaN(checkedAt)) return "Rook reports no Ceph status";
  // Rook writes this key when its query to Ceph fails (Rook: cephStatusOnError).
  if (checks.some(([code]) => code === "error")) return "Rook cannot query the Ceph status";
  if (now - checkedAt > freshMs)
    return `Rook has not refreshed the Ceph status for ${describeDuration(now - checkedAt)}`;
  if ([...osds, ...monitors].some((pod) => changedAt(pod) >= checkedAt))
    return "Rook has not refreshed the Ceph status since an OSD or monitor pod changed";
  const isError = health !== "HEALTH_OK" && health !== "HEALTH_WARN";
  const errors = checks.flatMap(([code, check]) =>
    // Without a manager, Ceph's placement group status is stale.
    code === "MGR_DOWN" || (isError && isSerious(code, fieldsOf(check))) ? [code] : [],
  );
  // An error or unknown health value that no check explains.
  const isExplained = checks.some(([, check]) => fieldsOf(check)["severity"] !== "HEALTH_WARN");
  if (isError && !(health === "HEALTH_ERR" && isExplained))
    errors.push(textIn(health) ?? "no health");
  return errors.length === 0 ? undefined : `Ceph reports ${errors.join(", ")}`;
}

function isSerious(code: string, { severity }: Fields): boolean {
  return severity !== "HEALTH_WARN" && !harmlessErrors.includes(code) && !missingCopies.test(code);
}

/** When the pod was created or its readiness last changed. */
function changedAt(pod: Fields): number {
  const { creationTimestamp } = fieldsOf(pod["metadata"]);
  const times = [creationTimestamp, readyCondition(pod)?.["lastTransitionTime"]];
  return Math.max(...times.map((time) => Date.parse(String(time)) || 0));
}

/** Quorum is a majority of all monitors, including those that are down. */
function monitorRisks(
  { status, monitors }: Cluster,
  { node, down }: NodeOutage,
): readonly Reason[] {
  const all = [...groupBy(monitors, monitorOf).values()];
  const others = all.filter((pods) => !pods.some(isOn([node])));
  if (others.length === all.length) return [];
  const healthy = others.filter((pods) =>
    pods.some((pod) => isReady(pod) && !isOn(down)(pod)),
  ).length;
  // A running monitor does not vote until it has synchronized.
  const isOneOut = "MON_DOWN" in fieldsOf(status["details"]);
  const left = isOneOut ? Math.min(healthy, others.length - 1) : healthy;
  if (left * 2 > all.length) return [];
  const reason = `Ceph would have ${left} of ${all.length} monitors left, which is not a quorum`;
  if (others.length * 2 <= all.length) return [{ kind: "only-copy", reason }];
  return [{ kind: "last-copy", reason, mayLag: left < healthy }];
}

function poolRisks(
  { namespace, osds }: Cluster,
  { pools, node }: { readonly pools: readonly Fields[]; readonly node: string },
): readonly Reason[] {
  const here = osds.filter(isOn([node])).length;
  if (here === 0) return [];
  return pools.flatMap((store) => {
    const { name, namespace: poolNamespace } = fieldsOf(store["metadata"]);
    if (poolNamespace !== namespace) return [];
    const spec = fieldsOf(store["spec"]);
    const parts = [spec, fieldsOf(spec["metadataPool"]), fieldsOf(spec["dataPool"])];
    const all = [...parts, ...listOf(spec["dataPools"])];
    const risk = (text: string) =>
      ({ kind: "only-copy", reason: `Ceph pool ${String(name)} ${text}` }) as const;
    if (all.some(({ replicated }) => fieldsOf(replicated)["size"] === 1))
      return risk("has a single replica, which may be on the node");
    if (here === 1 || !all.some(({ failureDomain }) => failureDomain === "osd")) return [];
    return risk("may store all replicas on the node");
  });
}

function isOn(nodes: readonly (string | undefined)[]): (pod: Fields) => boolean {
  return (pod) => nodes.includes(nodeOf(pod));
}

function nodeOf(pod: Fields): string | undefined {
  return textIn(fieldsOf(pod["spec"])["nodeName"]);
}

/** The monitor's id, such as `a`. The replacement of an evicted pod has the same one. */
function monitorOf(pod: Fields): string {
  return String(labelsOf(pod)["mon"] ?? fieldsOf(pod["metadata"])["name"]);
}

function labelsOf(pod: Fields): Fields {
  return fieldsOf(fieldsOf(pod["metadata"])["labels"]);
}

function isAlive(pod: Fields): boolean {
  const { phase } = fieldsOf(pod["status"]);
  return phase !== "Succeeded" && phase !== "Failed";
}
