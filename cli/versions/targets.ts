import semver from "semver";
import { joinMessages, type Message, msg } from "../../provider/errors/message";
import { validateVersion } from "../../provider/inputs/requested-versions";
import type { VersionPair } from "../../provider/model/plan";
import type { Minor, SupportMatrix } from "../../provider/model/releases";
import type { Request } from "../../provider/model/request";
import {
  type ClusterSnapshot,
  kubernetesVersionsOf,
  talosVersionsOf,
} from "../../provider/model/snapshot";
import {
  highestVersion,
  isInRange,
  isOlder,
  minorDistance,
  minorOf,
  type Version,
} from "../../provider/model/version";
import { findPath } from "../../provider/plan/path/find-path";
import { pathRequest, requestedNodes } from "../../provider/plan/requested";
import {
  acceptsKubernetes,
  isPreRelease,
  kubernetesMinorOf,
  intermediateVersion,
  talosMinorOf,
} from "../../provider/releases/matrix";
import { desiredSystem } from "../../provider/model/desired-system";
import type { ComponentVersion } from "../../provider/model/gate";
import { isGoodPatch } from "../../provider/plan/path/patches";

export const levels = ["patch", "minor", "newest"] as const;

export type Level = (typeof levels)[number];

/** How many minors each component may go up. */
const minorsAllowed: Readonly<Record<Level, number>> = { patch: 0, minor: 1, newest: Infinity };

/** Only whether the request has a version matters here, not which. */
export interface Cluster {
  readonly snapshot: ClusterSnapshot;
  readonly request: Request;
  readonly matrix: SupportMatrix;
  /** No row goes to these versions. */
  readonly failed?: readonly ComponentVersion[];
  /** Talos versions that an image factory marks as broken. */
  readonly broken?: readonly Version[];
}

/** `reason` is one or more sentences. */
export type Target =
  | { readonly kind: "pair"; readonly pair: VersionPair }
  | { readonly kind: "none"; readonly reason: Message };

type Component = keyof VersionPair;

const components = ["talos", "kubernetes"] as const;

const names = { talos: "Talos", kubernetes: "Kubernetes" } as const;

/** The request for a pair. A component that `upgradeType` leaves out stays out. */
export function requestFor(request: Request, { talos, kubernetes }: VersionPair): Request {
  return {
    ...request,
    talosVersion: request.talosVersion && talos,
    kubernetesVersion: request.kubernetesVersion && kubernetes,
  };
}

/** The newest pair within a level that the planner finds a path to without a downgrade. Talos takes precedence. */
export function findTarget(level: Level, cluster: Cluster): Target {
  const unknown = components.flatMap((each) => unknownMinor(each, cluster) ?? []);
  if (unknown.length > 0) return { kind: "none", reason: joinMessages(unknown, " ") };
  const [talos = [], kubernetes = []] = components.map((each) => candidates(each, level, cluster));
  if (talos.length === 0) return noCandidate("talos", cluster);
  if (kubernetes.length === 0) return noCandidate("kubernetes", cluster);
  const pairs = talos.flatMap((one) =>
    kubernetes.map((other) => ({ talos: one, kubernetes: other })),
  );
  const supported = pairs.filter((pair) => isSupported(pair, cluster.matrix));
  const pair = supported.find((each) => obstacle(each, cluster) === undefined);
  if (pair !== undefined) return { kind: "pair", pair };
  const reason = supported[0] ? obstacle(supported[0], cluster) : undefined;
  return { kind: "none", reason: reason ?? describeRange(talos[0] ?? "", cluster.matrix) };
}

function describeRange(talos: Version, matrix: SupportMatrix): string {
  const { from, to } = talosMinorOf(matrix, talos)?.kubernetes ?? {};
  return `Talos ${minorOf(talos)} supports only Kubernetes 1.${from} to 1.${to}.`;
}

/** Says so if a running Talos does not support a running Kubernetes. */
export function describeUnsupported({ snapshot, matrix }: Cluster): Message | undefined {
  const kubernetes = [...new Set(kubernetesVersionsOf(snapshot))];
  const talos = talosVersionsOf(snapshot).find((version) => {
    const entry = talosMinorOf(matrix, version);
    return entry !== undefined && kubernetes.some((each) => !acceptsKubernetes(entry, each));
  });
  return talos && `The cluster is outside the support matrix: ${describeRange(talos, matrix)}`;
}

/** Why the newest target stops short of a stable minor: one sentence or more for each component that does. */
export function limitsOf(newest: VersionPair, cluster: Cluster): readonly Message[] {
  const [talos, kubernetes] = components.map((each) =>
    isMoved(each, cluster)
      ? stableVersions(cluster.matrix[each]).find((next) => minorDistance(newest[each], next) > 0)
      : undefined,
  );
  return [
    talos && talosLimit({ ...newest, talos }, cluster),
    kubernetes && kubernetesLimit({ ...newest, kubernetes }, cluster),
  ].filter((limit) => limit !== undefined);
}

function talosLimit(pair: VersionPair, cluster: Cluster): Message | undefined {
  const entry = talosMinorOf(cluster.matrix, pair.talos);
  if (entry === undefined) return undefined;
  if (isMoved("kubernetes", cluster) || acceptsKubernetes(entry, pair.kubernetes))
    return describeObstacle(`Talos ${entry.minor}`, pair, cluster);
  return `Talos ${entry.minor} needs Kubernetes 1.${entry.kubernetes.from} or later, and upgradeType is os.`;
}

function kubernetesLimit(pair: VersionPair, cluster: Cluster): Message | undefined {
  const name = `Kubernetes ${minorOf(pair.kubernetes)}`;
  if (isSupported(pair, cluster.matrix)) return describeObstacle(name, pair, cluster);
  const needed = cluster.matrix.talos.find((entry) => acceptsKubernetes(entry, pair.kubernetes));
  if (needed === undefined) return `${name} is not supported by any known Talos release.`;
  const needs = `${name} needs Talos ${needed.minor}`;
  if (isPreRelease(needed.latest)) return `${needs}, which has no stable release.`;
  return isMoved("talos", cluster) ? `${needs}.` : `${needs}, and upgradeType is k8s.`;
}

function describeObstacle(name: string, pair: VersionPair, cluster: Cluster): Message | undefined {
  const reason = obstacle(pair, cluster);
  return reason && msg`${name}. ${reason}`;
}

/** Why no path leads to the pair. A hazard that `allow` can name is no obstacle, except a downgrade. */
function obstacle(pair: VersionPair, { snapshot, request, matrix }: Cluster): Message | undefined {
  const allow = request.allow.filter(
    ({ name }) => name !== "downgrade" && name !== "downgrade-from",
  );
  const path = findPath(pathRequest(snapshot, { ...requestFor(request, pair), allow }), matrix);
  const refusals = path.kind === "refused" ? path.refusals : [];
  if (refusals.some(({ hazard }) => hazard === "downgrade"))
    return "The only path starts with a downgrade. Run plan or path with your target versions to see it.";
  return refusals.find(({ hazard }) => hazard === undefined)?.message;
}

function isSupported({ talos, kubernetes }: VersionPair, matrix: SupportMatrix): boolean {
  const entry = talosMinorOf(matrix, talos);
  return entry !== undefined && acceptsKubernetes(entry, kubernetes);
}

function isMoved(component: Component, { request }: Cluster): boolean {
  return request[`${component}Version`] !== undefined;
}

/** The versions on the nodes that follow the requested version, or on all nodes if none does. */
export function runningVersions(component: Component, cluster: Cluster): readonly Version[] {
  const { snapshot, request } = cluster;
  if (component === "kubernetes") return kubernetesVersionsOf(snapshot);
  const nodes = isMoved("talos", cluster)
    ? requestedNodes(snapshot, request).filter(
        (node) => desiredSystem(node, request).from.talosVersion === undefined,
      )
    : [];
  return talosVersionsOf(nodes.length > 0 ? { nodes } : snapshot);
}

/** Newest first, and none older than a running version. */
function candidates(component: Component, level: Level, cluster: Cluster): readonly Version[] {
  const running = highestVersion(runningVersions(component, cluster));
  if (running === undefined) return [];
  if (!isMoved(component, cluster)) return [running];
  const newer = stableVersions(cluster.matrix[component])
    .flatMap((latest) => unlessFailed(component, latest, cluster) ?? [])
    .filter(
      (version) =>
        isOlder(running, version) && minorDistance(running, version) <= minorsAllowed[level],
    );
  return [running, ...newer]
    .filter((version) => validateVersion(`${component}Version`, version) === undefined)
    .reverse();
}

/**
 * The latest patch of a minor, or the one before it if that has failed here. After a second failure in that minor there
 * is none, or a scheduled `--write` would try every patch in turn.
 */
function unlessFailed(
  component: Component,
  latest: Version,
  cluster: Cluster,
): Version | undefined {
  const { matrix, failed = [], broken = [] } = cluster;
  const ofMinor = failed.flatMap((each) =>
    each.component === component && minorOf(each.version) === minorOf(latest) ? each.version : [],
  );
  if (!ofMinor.includes(latest)) return latest;
  const patch = semver.patch(latest);
  if (patch === 0 || new Set(ofMinor).size > 1) return undefined;
  const previous = `${minorOf(latest)}.${String(patch - 1)}`;
  // The preview may refuse a defect that a later patch fixes.
  const hasDefect = matrix.advisories.some(
    (each) =>
      each.component === component &&
      each.severity !== "note" &&
      isInRange(previous, each.to) &&
      !isInRange(latest, each.to),
  );
  const isBad =
    component === "talos" && (broken.includes(previous) || !isGoodPatch(matrix, previous));
  return hasDefect || isBad ? undefined : previous;
}

function stableVersions(entries: readonly Minor[]): readonly Version[] {
  return entries.flatMap((entry) => intermediateVersion(entry) ?? []);
}

function noCandidate(component: Component, cluster: Cluster): Target {
  const running = highestVersion(runningVersions(component, cluster));
  if (running === undefined) return { kind: "none", reason: "No node could be read." };
  const name = names[component];
  const reason = isPreRelease(running)
    ? `${name} ${running} is a pre-release, and ${minorOf(running)} has no stable release yet.`
    : `${name} ${minorOf(running)} is too old to be the target of an upgrade.`;
  return { kind: "none", reason };
}

function unknownMinor(component: Component, { snapshot, matrix }: Cluster): Message | undefined {
  const unknown =
    component === "talos"
      ? talosVersionsOf(snapshot).find((version) => !talosMinorOf(matrix, version))
      : kubernetesVersionsOf(snapshot).find((version) => !kubernetesMinorOf(matrix, version));
  if (unknown === undefined) return undefined;
  const [first, last] = [matrix[component][0], matrix[component].at(-1)];
  const remedy =
    last !== undefined && isOlder(last.latest, unknown)
      ? "Update pulumi-talos-upgrade, or add that minor with --matrix."
      : "Upgrade it with talosctl first.";
  return `The release data covers ${names[component]} ${first?.minor} to ${last?.minor}, not ${minorOf(unknown)}. ${remedy}`;
}
