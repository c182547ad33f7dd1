import { knownAddOns } from "../add-ons/catalogue";
import { findAddOn, findPodRule, willFinish } from "../add-ons/match";
import type { AddOn } from "../model/add-on";
import { type AllowFields, allows, dataLossEntry } from "../model/allow";
import { isSelected } from "../model/kubernetes-objects";
import type { Request } from "../model/request";
import { nameOf } from "../model/text";
import { isActive, isWithin, type Mount, type PodFacts } from "../workloads/pod";
import { isNodeBound, isReplicated, workloadOf } from "../workloads/workload";

type DataSettings = AllowFields & Pick<Request, "drain">;

/** A directory with data that the pod's replacement will not have. */
export interface DataLoss {
  /** An emptyDir is deleted with its pod. A hostPath stays behind on the node. */
  readonly kind: "emptyDir" | "hostPath";
  /** In the container for an emptyDir, and on the node for a hostPath. */
  readonly path: string;
}

export interface DataView<Pod extends PodFacts> {
  readonly request: Pick<Request, "addOns">;
  /** The directory of a claim's volume, by `namespace/name`, if that is a hostPath volume. */
  readonly hostPathOf: (claim: string) => string | undefined;
  /** Whether the pod's replacement may start on another node. */
  readonly mayMove: (pod: Pod) => boolean;
}

/** The known data that is lost if the pod is evicted, or shuts down with its node. */
export function findDataLosses<Pod extends PodFacts>(
  pod: Pod,
  { request, hostPathOf, mayMove }: DataView<Pod>,
): readonly DataLoss[] {
  const hasRun = pod.phase !== "Pending" || pod.containers.some(({ lastRunMs }) => lastRunMs);
  if (!isActive(pod) || pod.isMirror || !hasRun) return [];
  const addOns = knownAddOns(request);
  const deleted = emptyDirData(pod, addOns);
  const onHost = hostPathData(pod, addOns, hostPathOf);
  const leftBehind = onHost.length > 0 && mayMove(pod) ? onHost : [];
  return [
    ...[...new Set(deleted)].map((path) => ({ kind: "emptyDir", path }) as const),
    ...[...new Set(leftBehind)].map((path) => ({ kind: "hostPath", path }) as const),
  ];
}

/** A Deployment's volume that only looks like data is usually a cache: Flux keeps one in /data. */
function emptyDirData(pod: PodFacts, addOns: readonly AddOn[]): readonly string[] {
  if (pod.emptyDirMounts === undefined) return [];
  const declared = declaredDirectories(pod, addOns).filter((directory) =>
    pod.emptyDirMounts?.some((mount) => stores(mount, directory)),
  );
  if (declared.length > 0) return declared;
  return workloadOf(pod).kind === "StatefulSet" ? likelyDataDirectories(pod) : [];
}

function hostPathData(
  pod: PodFacts,
  addOns: readonly AddOn[],
  hostPathOf: DataView<PodFacts>["hostPathOf"],
): readonly string[] {
  const { namespace, mountedClaims = [], hostPathMounts = [] } = pod;
  const ofClaims = mountedClaims.flatMap((name) => hostPathOf(nameOf({ namespace, name })) ?? []);
  if (ofClaims.length + hostPathMounts.length === 0) return [];
  const workload = workloadOf(pod);
  if (isNodeBound(workload) || willFinish(addOns, pod)) return [];
  // Operators bind the pods that they create to a node by name, and a storage system looks after its own directories.
  const isScheduled = isReplicated(workload) || ["Rollout", "StatefulSet"].includes(workload.kind);
  if (!isScheduled || findAddOn(addOns, pod)?.csiDrivers !== undefined) return ofClaims;
  const declared = declaredDirectories(pod, addOns);
  const holdsData = (mount: Mount & { readonly hostPath: string }): boolean =>
    declared.some((directory) => stores(mount, directory)) ||
    (!systemDirectory.test(mount.hostPath) && looksLikeData(mount, mount.hostPath));
  return [...ofClaims, ...hostPathMounts.filter(holdsData).map(({ hostPath }) => hostPath)];
}

function declaredDirectories(pod: PodFacts, addOns: readonly AddOn[]): readonly string[] {
  return findPodRule(addOns, pod)?.dataDirectories ?? [];
}

function stores({ path, nested = [] }: Mount, directory: string): boolean {
  return isWithin(directory, path) && !nested.some((inner) => isWithin(directory, inner));
}

const dataName = /data$|(?:^|-)(?:data|datadir|database|db|storage)(?:-|$)/;
const dataPath = /\/(?:data|database|db)(?:\/|$)/;
/** Where the official images of common databases keep their files. */
const databasePath =
  /^\/var\/lib\/(?:cassandra|clickhouse|etcd|influxdb2?|kafka|mongodb|mysql|postgresql|rabbitmq|redis)(?:\/|$)/;
/** Charts also give such names to volumes for generated configuration and temporary files. */
const scratch =
  /(?:^|[-/])(?:cache|config|etc|logs?|metadata|run|scratch|socket|temp|tmp|tzdata|zoneinfo)(?:[-/]|$)/;
/** What a node has of its own. */
const systemDirectory =
  /^\/(?:$|(?:dev|etc|lib|proc|run|sys|system|tmp|usr|var\/(?:log|run|lib\/(?:containerd|kubelet)))(?:\/|$))/;

function looksLikeData({ name, path }: Mount, hostPath = ""): boolean {
  if (scratch.test(name) || scratch.test(path)) return false;
  return (
    dataName.test(name) ||
    databasePath.test(path) ||
    [path, hostPath].some((each) => dataPath.test(each))
  );
}

/** The pod's emptyDir volumes that are named or mounted like data. */
export function likelyDataDirectories({
  emptyDirMounts = [],
}: Pick<PodFacts, "emptyDirMounts">): readonly string[] {
  return [...new Set(emptyDirMounts.filter((each) => looksLikeData(each)).map(({ path }) => path))];
}

/** Whether the user has given up the local data of the pod's workload. */
export function mayLoseData(pod: PodFacts, request: DataSettings): boolean {
  return (
    request.drain.localData === "evict" || allows(request, "lose-data", nameOf(workloadOf(pod)))
  );
}

/** The entry of `allow` that gives it up. */
export function consentFor(pod: PodFacts): string {
  return dataLossEntry(nameOf(workloadOf(pod)));
}

/** Whether `drain.localData` forbids the pod's eviction, whatever its emptyDir volumes hold. */
export function hasProtectedData(pod: PodFacts, request: DataSettings): boolean {
  const { localData } = request.drain;
  if (!pod.hasLocalData || localData === undefined || localData === "evict") return false;
  return (
    (localData === "refuse" || isSelected(localData, pod.labels)) && !mayLoseData(pod, request)
  );
}

/** Such as `the ephemeral volume at /data`. */
export function describeLosses(losses: readonly DataLoss[]): string {
  const phrases = losses.map(({ kind, path }) =>
    kind === "emptyDir" ? `the ephemeral volume at ${path}` : `the hostPath ${path}`,
  );
  return phrases.join(" and ");
}

/** How to keep the data. A sentence. */
export function keepDataAdvice(losses: readonly DataLoss[]): string {
  const pin = losses.some(({ kind }) => kind === "hostPath")
    ? ", or tie a pod with a hostPath to its node with a nodeSelector"
    : "";
  return `To keep the data, move it to a persistent volume${pin}.`;
}
