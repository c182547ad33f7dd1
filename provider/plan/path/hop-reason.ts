import { compareVersions, minorOf, type Version } from "../../model/version";
import { sortHazards } from "../refusal";
import type { BadRelease } from "../../model/releases";
import { isPreRelease } from "../../releases/matrix";
import {
  accepts,
  type SearchSpace,
  type KubernetesPoint,
  type PathHop,
  type TalosPoint,
  targetOf,
  violationOf,
} from "./search-space";
import { olderMembers } from "./etcd-moves";
import { edgeApplies, kubernetesEdges, type KubernetesMove, type TalosMove } from "./moves";
import { type Stage } from "./search";
import { joinClauses, type ReasonClause } from "../../model/plan";

/** Converts the moves of a path into hops with human-readable reasons. */
export function hopsOf(stages: readonly Stage[], space: SearchSpace): readonly PathHop[] {
  return stages.map((stage, index) => ({
    kind: stage.move.kind,
    from: startOf(stage),
    to: stage.move.to.version,
    ...joinClauses(hopReason(stage, stages.slice(index + 1), space)),
    hazards: sortHazards(stage.move.hazards),
    ...(stage.move.kind === "talos" && { moving: movingOf(stage.move, space) }),
  }));
}

function movingOf({ moving, to }: TalosMove, space: SearchSpace): PathHop["moving"] {
  return moving.map((group) => ({
    role: group.role,
    from: group.talos.version,
    target: (targetOf(group, space) ?? to).version,
  }));
}

/** Where the nodes of a move are headed: the request's version, or if only overridden nodes move, the first of theirs. */
function destinationOf({ moving, to }: TalosMove, space: SearchSpace): TalosPoint {
  const group = moving.find(({ override }) => override === undefined) ?? moving[0];
  return (group && targetOf(group, space)) ?? to;
}

/** The lowest running version among the components that the move upgrades. */
function startOf({ before, move }: Stage): Version {
  const moving =
    move.kind === "kubernetes" ? before.kubernetes : move.moving.map(({ talos }) => talos);
  const lowest = [...moving].toSorted((left, right) => left.rank - right.rank)[0];
  return lowest?.version ?? move.to.version;
}

/** The reason for a hop, and notes on it, without a final period. */
function hopReason(stage: Stage, rest: readonly Stage[], space: SearchSpace): ReasonClause[] {
  const { before, move } = stage;
  if (move.kind === "kubernetes") {
    const requested = move.to === space.requestedKubernetes;
    return [kubernetesCause(move, stage, rest), ...versionNotes(move.to, requested)];
  }
  const requested = move.moving.some((group) => targetOf(group, space) === move.to);
  return [
    talosCause(move, before, space),
    ...(move.hazards.includes("skip-talos-minor") ? ["two minors at once, as allowed"] : []),
    ...orderNotes(stage, rest, space),
    ...etcdNotes(move, before),
    ...edgeNotes(move),
    ...versionNotes(move.to, requested),
  ];
}

function kubernetesCause(move: KubernetesMove, { before }: Stage, rest: readonly Stage[]): string {
  if (before.kubernetes.some(({ minor }) => minor > move.to.minor))
    return "one minor at a time from the API servers; newer components follow them back";
  if (move.hazards.includes("downgrade")) return "the requested patch, older than the running one";
  const next = rest.find((stage) => stage.move.kind === "talos")?.move.to.entry;
  const lowest = before.kubernetes[0];
  if (next !== undefined && lowest !== undefined && "kubernetes" in next) {
    const { from } = next.kubernetes;
    if (lowest.minor < from)
      return `Talos ${next.minor} accepts Kubernetes only from 1.${String(from)} on`;
  }
  if (before.kubernetes.length > 1 && before.kubernetes.at(-1)?.minor === move.to.minor)
    return `part of the cluster runs Kubernetes ${move.to.entry.minor} already`;
  if (!rest.some((stage) => stage.move.kind === "kubernetes")) return "the requested version";
  return "one minor at a time, before Talos where both orders are allowed";
}

function talosCause(move: TalosMove, before: Stage["before"], space: SearchSpace): string {
  const { to, moving, isDowngrade } = move;
  const destination = destinationOf(move, space);
  const version = moving.every(({ override }) => override)
    ? "the version of an override"
    : "the requested version";
  if (moving.every(({ talos }) => talos === to))
    return "the requested schematic; the version stays";
  if (violationOf(before) > 0) return unsupportedCause(to, before);
  if (isDowngrade) {
    return to === destination
      ? `${version}, older than the running one`
      : `one minor at a time down to ${destination.version}`;
  }
  const avoided = avoidedEdge(move, before, space);
  if (avoided !== undefined) {
    const where = moving.some(({ role }) => role === "worker") ? "" : " on the control plane";
    return `the newest patch of ${to.entry.minor}${where} first: ${avoided.problem}`;
  }
  const blocked = blockedKubernetes(before, space);
  if (blocked !== undefined) return blocked;
  return to === destination ? version : `on the way to Talos ${destination.version}`;
}

/** The edge that a move within a minor avoids. */
function avoidedEdge(
  move: TalosMove,
  before: Stage["before"],
  space: SearchSpace,
): BadRelease | undefined {
  if (move.moving.some(({ talos }) => talos.minor !== move.to.minor)) return undefined;
  const to = destinationOf(move, space);
  const applies = (edge: BadRelease, state: Stage["before"]): boolean => {
    const remaining = state.groups.filter((group) => group.talos !== to && group.isRequested);
    return edgeApplies(edge, remaining, { to, state, space });
  };
  return space.edges.find(
    (edge) => edge.effect === "avoid" && applies(edge, before) && !applies(edge, move.after),
  );
}

/** The cluster is outside the matrix. */
function unsupportedCause(to: TalosPoint, { talos, kubernetes }: Stage["before"]): string {
  const refusing = talos.flatMap((point) =>
    kubernetes.filter((version) => !accepts(point, version)).map((version) => ({ point, version })),
  );
  const [worst] = refusing;
  if (worst === undefined) return "back to a supported pair";
  const { point, version } = worst;
  const pair = `Talos ${point.entry.minor} does not accept Kubernetes ${version.entry.minor}`;
  return accepts(to, version)
    ? `${pair}, ${to.entry.minor} does`
    : `${pair}, ${to.entry.minor} is closer to it`;
}

/** Why Talos must be upgraded before the next Kubernetes hop. */
function blockedKubernetes({ talos, kubernetes }: Stage["before"], space: SearchSpace) {
  const requested = space.requestedKubernetes;
  const highest = kubernetes.at(-1);
  if (requested === undefined || highest === undefined || highest.minor >= requested.minor)
    return undefined;
  const refusing = talos.find(({ entry }) => entry.kubernetes.to <= highest.minor);
  return refusing === undefined
    ? undefined
    : `Talos ${refusing.entry.minor} accepts Kubernetes only up to 1.${String(refusing.entry.kubernetes.to)}`;
}

/** Why a Talos hop precedes the Kubernetes hops, which usually go first. */
function orderNotes(stage: Stage, rest: readonly Stage[], space: SearchSpace): readonly string[] {
  if (!rest.some(({ move }) => move.kind === "kubernetes")) return [];
  const remaining = kubernetesEdges(stage.move.after, space);
  return kubernetesEdges(stage.before, space)
    .filter((edge) => !remaining.includes(edge))
    .map(({ problem }) => `before Kubernetes, because ${problem}`);
}

function etcdNotes({ etcd: changes }: TalosMove, before: Stage["before"]): readonly string[] {
  const [change] = changes;
  if (change === undefined) return [];
  const assumed = olderMembers(changes, before).find(({ etcd }) => etcd?.isExact === false);
  return [
    `etcd goes from ${minorOf(change.from)} to ${minorOf(change.to)}, with no rollback of a control-plane node once it runs that minor`,
    ...(assumed?.etcd
      ? [
          `the etcd patch of Talos ${assumed.talos.version} is not known: ${assumed.etcd.version} or later is assumed, and checked before this hop`,
        ]
      : []),
  ];
}

function edgeNotes({ edges }: TalosMove): readonly ReasonClause[] {
  return edges.map(({ problem, remedy }) => ({ problem, workaround: remedy }));
}

function versionNotes(
  { version, entry }: TalosPoint | KubernetesPoint,
  isRequested: boolean,
): readonly string[] {
  if (!isRequested) return [];
  if (isPreRelease(version)) return [`${version} is a pre-release`];
  if (isPreRelease(entry.latest)) return [`no stable release of ${entry.minor} is known`];
  return compareVersions(version, entry.latest) > 0
    ? [`${version} is newer than ${entry.latest}, the newest known patch`]
    : [];
}
