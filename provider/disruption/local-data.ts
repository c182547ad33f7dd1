import { knownAddOns } from "../add-ons/catalogue";
import { findAddOn, findPodRule, willFinish } from "../add-ons/match";
import type { AddOn } from "../model/add-on";
import { type AllowFields, allows, dataLossEntry } from "../model/allow";
import { isSelected } from "../model/kubernetes-objects";
import type { Request } from "../model/request";
import { nameOf } from "../model/text";
import { isActive, isServing, isWithin, type Mount, type PodFacts } from "../workloads/pod";
import { isNodeBound, isReplicated, workloadName, workloadOf } from "../workloads/workload";

type DataSettings = AllowFields & Pick<Request, "drain">;

/** A directory with data that the pod's replacement will not have. */
export interface DataLoss {
  /** An emptyDir is deleted with its pod. A hostPath stays behind on the node. */
  readonly kind: "emptyDir" | "hostPath";
  /** In the container for an emptyDir, and on the node for a hostPath. */
  readonly path: string;
}

export interface DataView<Pod extends PodFacts> {
  readonly request: Pick<Request, "addOns" | "unevictedPods">;
  /** At least the pods of its namespace, if the pod has `replicatedDirectories`. */
  readonly pods: readonly PodFacts[];
  /** The directory of a claim's volume, by `namespace/name`, if that is a hostPath volume. */
  readonly hostPathOf: (claim: string) => string | undefined;
  /** Whether the pod's replacement may start on another node. */
  readonly mayMove: (pod: Pod) => boolean;
}

/** The known data that is lost if the pod is evicted, or shuts down with its node. */
export function findDataLosses<Pod extends PodFacts>(
  pod: Pod,
  view: DataView<Pod>,
): readonly DataLoss[] {
  const { request, hostPathOf, mayMove } = view;
  const hasRun = pod.phase !== "Pending" || pod.containers.some(({ lastRunMs }) => lastRunMs);
  if (!isActive(pod) || pod.isMirror || !hasRun) return [];
  const addOns = knownAddOns(request);
  const replicated = replicatedDirectories(pod, addOns);
  const kept = replicated.length > 0 && keepsMember(pod, view) ? replicated : [];
  const deleted = emptyDirData(pod, addOns).filter((path) => !isAmong(path, kept));
  const onHost = hostPathData(pod, addOns, hostPathOf);
  const leftBehind = onHost.length > 0 && mayMove(pod) ? onHost : [];
  return [
    ...[...new Set(deleted)].map((path) => ({ kind: "emptyDir", path }) as const),
    ...[...new Set(leftBehind)].map((path) => ({ kind: "hostPath", path }) as const),
  ];
}

/** The pod's emptyDir directories of which its add-on says that the other members have a copy. */
export function replicatedDirectories(pod: PodFacts, addOns: readonly AddOn[]): readonly string[] {
  if (pod.emptyDirMounts === undefined) return [];
  return (findPodRule(addOns, pod)?.replicatedDirectories ?? []).filter((directory) =>
    pod.emptyDirMounts?.some((mount) => stores(mount, directory)),
  );
}

/** The other pods of its workload that are ready. */
export function otherMembers(pod: PodFacts, pods: readonly PodFacts[]): readonly PodFacts[] {
  const workload = workloadName(pod);
  return pods.filter(
    (each) => each.uid !== pod.uid && isServing(each) && workloadName(each) === workload,
  );
}

/** Of the members on one node, the drain keeps the last until another is ready elsewhere. */
function keepsMember<Pod extends PodFacts>(
  pod: Pod,
  { request, pods, mayMove }: DataView<Pod>,
): boolean {
  const others = otherMembers(pod, pods);
  if (others.some(({ node }) => node !== pod.node)) return true;
  const isEvicted = !pod.toleratesCordon && !isSelected(request.unevictedPods, pod.labels);
  return others.length > 0 && isEvicted && mayMove(pod);
}

function isAmong(path: string, directories: readonly string[]): boolean {
  return directories.some((directory) => isWithin(path, directory));
}

/** A Deployment's volume that only looks like data is usually a cache: Flux keeps one in /data. */
function emptyDirData(pod: PodFacts, addOns: readonly AddOn[]): readonly string[] {
  if (pod.emptyDirMounts === undefined) return [];
  const declared = declaredDirectories(pod, addOns).filter((directory) =>
    pod.emptyDirMounts?.some((mount) => stores(mount, directory)),
  );
  if (declared.length > 0) return declared;
  // The database of a Job is meant to end with it.
  const databases = (willFinish(addOns, pod) ? [] : pod.emptyDirMounts)
    .map(({ path }) => path)
    .filter((path) => databasePath.test(path) && !scratch.test(path));
  const isMember = workloadOf(pod).kind === "StatefulSet";
  return [...(isMember ? likelyDataDirectories(pod) : []), ...databases];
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
  // Operators bind the pods that they create to a node by name.
  const isScheduled = isReplicated(workload) || ["Rollout", "StatefulSet"].includes(workload.kind);
  return isScheduled ? [...ofClaims, ...hostDirectories(pod, addOns)] : ofClaims;
}

/** The directories of its node in which the pod keeps data, whatever their names. A storage system looks after its own. */
export function hostDirectories(pod: PodFacts, addOns: readonly AddOn[]): readonly string[] {
  if (pod.hostPathMounts === undefined || findAddOn(addOns, pod)?.csiDrivers !== undefined)
    return [];
  const declared = declaredDirectories(pod, addOns);
  const holdsData = (mount: Mount & { readonly hostPath: string }): boolean =>
    !systemDirectory.test(mount.hostPath) || declared.some((directory) => stores(mount, directory));
  return pod.hostPathMounts.filter(holdsData).map(({ hostPath }) => hostPath);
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

function looksLikeData({ name, path }: Mount): boolean {
  if (scratch.test(name) || scratch.test(path)) return false;
  return dataName.test(name) || databasePath.test(path) || dataPath.test(path);
}

/** The pod's emptyDir volumes that are named or mounted like data. */
export function likelyDataDirectories({
  emptyDirMounts = [],
}: Pick<PodFacts, "emptyDirMounts">): readonly string[] {
  return [...new Set(emptyDirMounts.filter((each) => looksLikeData(each)).map(({ path }) => path))];
}

/** Those of `likelyDataDirectories` that no add-on explains. */
export function guessedDataDirectories(pod: PodFacts, addOns: readonly AddOn[]): readonly string[] {
  const replicated = replicatedDirectories(pod, addOns);
  return likelyDataDirectories(pod).filter((path) => !isAmong(path, replicated));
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
