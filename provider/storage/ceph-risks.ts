import { describeDuration, groupBy } from "../model/text";
import { type Fields, fieldsOf, isReady, listOf, textIn } from "../model/fields";
import {
  type Leaving,
  type StorageReads,
  type StorageRisk,
  unlessForbidden,
} from "./attached-volumes";

/** Rook asks Ceph every minute, unless it is told otherwise (Rook: pkg/operator/ceph/cluster/cephstatus.go). */
const freshMs = 600_000;

/** Ceph's own names for copies that are missing (Ceph: Health checks; OSD_HOST_DOWN is one for each type of place). */
const missingCopies = /^(?:PG_DEGRADED|PG_AVAILABILITY|OBJECT_UNFOUND|OSD_(?:\w+_)?DOWN)$/;
/** Errors that say nothing about copies. All others that Ceph calls errors do, or may. */
const harmlessErrors = ["MGR_MODULE_ERROR", "AUTH_BAD_CAPS", "OSD_OUT_OF_ORDER_FULL", "POOL_FULL"];

/** A Ceph cluster, with the pods that keep its data and those that vote. */
interface Cluster {
  readonly namespace: unknown;
  readonly status: Fields;
  readonly disks: readonly Fields[];
  readonly monitors: readonly Fields[];
}

/**
 * Ceph does not tell Kubernetes which copy lies where: as long as any is missing, no further host with a disk
 * of its own may go, and none with a monitor that the others need for their majority. Undefined where Rook is
 * not served.
 */
export async function cephRisks(
  kubernetes: StorageReads,
  leaving: Leaving,
): Promise<readonly StorageRisk[] | undefined> {
  const list = (kind: string, apiVersion = "ceph.rook.io/v1") =>
    kubernetes.objects({ apiVersion, kind, namespace: undefined });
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
    const command = `kubectl describe cephcluster -n ${String(cluster.namespace)}`;
    return reasons.map((risk) => ({ ...risk, command }));
  });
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

type Reason = Pick<StorageRisk, "kind" | "reason">;

/** An external cluster has no pods here. */
function clusterOf(cluster: Fields, pods: readonly Fields[]): Cluster {
  const { namespace } = fieldsOf(cluster["metadata"]);
  const own = pods.filter((pod) => fieldsOf(pod["metadata"])["namespace"] === namespace);
  return {
    namespace,
    status: fieldsOf(fieldsOf(cluster["status"])["ceph"]),
    disks: own.filter((pod) => labelsOf(pod)["app"] === "rook-ceph-osd"),
    // Rook tries with a canary whether a monitor finds a place.
    monitors: own.filter((pod) => {
      const { app, mon, mon_canary: canary } = labelsOf(pod);
      return canary === undefined && (mon !== undefined || app === "rook-ceph-mon");
    }),
  };
}

function statusRisks(cluster: Cluster, { node, away, now }: Leaving): readonly Reason[] {
  const { status, disks, monitors } = cluster;
  const hasDisk = disks.some(isOn([node]));
  if (!hasDisk && !monitors.some(isOn([node]))) return [];
  const unclear = unclearStatus(cluster, now);
  if (unclear !== undefined) return [{ kind: "unclear", reason: unclear }];
  if (!hasDisk) return [];
  // The pod of a disk whose node was drained has no node until that is back.
  const beside =
    away.length === 0 ? undefined : disks.find((pod) => isOn([undefined, ...away])(pod));
  if (beside !== undefined) {
    const where = nodeOf(beside) ?? "a node that is away";
    return [{ kind: "last-copy", reason: `disks of Ceph are there and on ${where}` }];
  }
  const missing = Object.keys(fieldsOf(status["details"])).filter((code) =>
    missingCopies.test(code),
  );
  if (missing.length === 0) return [];
  const reason = `Ceph lacks copies (${missing.join(", ")}), and a disk of it is there`;
  return [{ kind: "last-copy", reason }];
}

/** Why the status of a cluster does not tell whether all copies are good now. */
function unclearStatus({ status, disks, monitors }: Cluster, now: number): string | undefined {
  const { health, lastChecked, details } = status;
  const checks = Object.entries(fieldsOf(details));
  const checkedAt = Date.parse(String(lastChecked));
  if (Number.isNaN(checkedAt)) return "Rook does not say how Ceph is";
  // What Rook writes when it gets no answer (Rook: cephStatusOnError).
  if (checks.some(([code]) => code === "error")) return "Ceph does not answer Rook";
  if (now - checkedAt > freshMs)
    return `Rook has not asked Ceph how it is for ${describeDuration(now - checkedAt)}`;
  if ([...disks, ...monitors].some((pod) => changedAt(pod) >= checkedAt))
    return "Rook has not asked Ceph how it is since one of its pods came or went";
  const isError = health !== "HEALTH_OK" && health !== "HEALTH_WARN";
  const errors = checks.flatMap(([code, check]) =>
    // Without a manager, what Ceph tells of its copies is out of date.
    code === "MGR_DOWN" || (isError && isSerious(code, fieldsOf(check))) ? [code] : [],
  );
  // An error, or a word that is not known, without its cause.
  const isExplained = checks.some(([, check]) => fieldsOf(check)["severity"] !== "HEALTH_WARN");
  if (isError && !(health === "HEALTH_ERR" && isExplained))
    errors.push(textIn(health) ?? "no health");
  return errors.length === 0 ? undefined : `Ceph reports ${errors.join(", ")}`;
}

function isSerious(code: string, { severity }: Fields): boolean {
  return severity !== "HEALTH_WARN" && !harmlessErrors.includes(code) && !missingCopies.test(code);
}

/** When the pod was made, or was last Ready or no longer so. */
function changedAt(pod: Fields): number {
  const { creationTimestamp } = fieldsOf(pod["metadata"]);
  const times = [creationTimestamp, readyCondition(pod)?.["lastTransitionTime"]];
  return Math.max(...times.map((time) => Date.parse(String(time)) || 0));
}

/** Monitors need a majority of all that there are, also of those that are away. */
function monitorRisks({ status, monitors }: Cluster, { node, away }: Leaving): readonly Reason[] {
  const all = [...groupBy(monitors, monitorOf).values()];
  const others = all.filter((pods) => !pods.some(isOn([node])));
  if (others.length === all.length) return [];
  const well = others.filter((pods) => pods.some((pod) => isReady(pod) && !isOn(away)(pod))).length;
  // One that runs does not vote before it has caught up.
  const isOneOut = "MON_DOWN" in fieldsOf(status["details"]);
  const left = isOneOut ? Math.min(well, others.length - 1) : well;
  if (left * 2 > all.length) return [];
  const reason = `Ceph would have ${left} of ${all.length} monitors left, which is no majority`;
  return [{ kind: others.length * 2 > all.length ? "last-copy" : "only-copy", reason }];
}

function poolRisks(
  { namespace, disks }: Cluster,
  { pools, node }: { readonly pools: readonly Fields[]; readonly node: string },
): readonly Reason[] {
  const here = disks.filter(isOn([node])).length;
  if (here === 0) return [];
  return pools.flatMap((store) => {
    const { name, namespace: place } = fieldsOf(store["metadata"]);
    if (place !== namespace) return [];
    const spec = fieldsOf(store["spec"]);
    const parts = [spec, fieldsOf(spec["metadataPool"]), fieldsOf(spec["dataPool"])];
    const all = [...parts, ...listOf(spec["dataPools"])];
    if (all.some(({ replicated }) => fieldsOf(replicated)["size"] === 1))
      return [
        {
          kind: "only-copy",
          reason: `Ceph pool ${String(name)} keeps one copy, which may be there`,
        },
      ];
    if (here === 1 || !all.some(({ failureDomain }) => failureDomain === "osd")) return [];
    return [{ kind: "only-copy", reason: `Ceph pool ${String(name)} may keep all copies there` }];
  });
}

function isOn(nodes: readonly (string | undefined)[]): (pod: Fields) => boolean {
  return (pod) => nodes.includes(nodeOf(pod));
}

function nodeOf(pod: Fields): string | undefined {
  return textIn(fieldsOf(pod["spec"])["nodeName"]);
}

/** Its letter: the pod that is made for an evicted one has it too. */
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
