import type { Hazard } from "../../model/request";
import type { BadRelease } from "../../model/releases";
import { installsOver } from "../../releases/matrix";
import {
  accepts,
  bootsOn,
  type ClusterState,
  type SearchSpace,
  type Group,
  type KubernetesPoint,
  acceptsConfiguration,
  type TalosPoint,
  violationOf,
  withKubernetes,
  withTalos,
} from "./search-space";

/**
 * The next Kubernetes move, if any: one minor up from the lowest version, or the rest of a partial upgrade. A patch
 * downgrade requires the `downgrade` hazard. Every running Talos version must accept the target, which `upgrade-k8s`
 * checks since 1.11 (v1.11.0 pkg/cluster/kubernetes/compat.go).
 */
export function kubernetesMoves(
  state: ClusterState,
  space: SearchSpace,
): readonly KubernetesMove[] {
  const to = targetOf(state, space);
  if (to === undefined) return [];
  const isLegal =
    state.talos.every((talos) => accepts(talos, to)) && state.groups.every(acceptsConfiguration);
  if (!isLegal) return [];
  const isDowngrade = state.kubernetes.some(({ rank }) => rank > to.rank);
  return [
    {
      kind: "kubernetes",
      to,
      hazards: isDowngrade ? ["downgrade"] : [],
      cost: { ...noCost, kubernetesMoves: 1 },
      after: withKubernetes(state, to),
    },
  ];
}

function targetOf(state: ClusterState, space: SearchSpace): KubernetesPoint | undefined {
  const requested = space.requestedKubernetes;
  const lowest = state.kubernetes[0];
  const highest = state.kubernetes.at(-1);
  if (requested === undefined || lowest === undefined || highest === undefined) return undefined;
  if (state.kubernetes.length === 1 && lowest === requested) return undefined;
  const minor = targetMinor(lowest, highest, requested);
  const stop = minor === undefined ? undefined : space.kubernetesStops.get(minor);
  if (stop === undefined || stop.rank >= highest.rank) return stop;
  if (stop !== requested) return highest;
  return space.request.allow.includes("downgrade") ? stop : undefined;
}

/** A partial upgrade is finished first. Kubelets may lag by more than one minor (Kubernetes Version Skew Policy). */
function targetMinor(
  lowest: KubernetesPoint,
  highest: KubernetesPoint,
  requested: KubernetesPoint,
): number | undefined {
  if (highest.minor > requested.minor) return undefined;
  if (lowest.minor < highest.minor) {
    return highest.minor - lowest.minor <= highest.entry.kubeletSkew ? highest.minor : undefined;
  }
  return highest.minor === requested.minor ? requested.minor : highest.minor + 1;
}

interface AnyMove {
  readonly hazards: readonly Hazard[];
  readonly cost: Cost;
  readonly after: ClusterState;
}

/** Moves every Kubernetes component to one version. */
export interface KubernetesMove extends AnyMove {
  readonly kind: "kubernetes";
  readonly to: KubernetesPoint;
}

/** Moves groups of nodes to another Talos version, or to another schematic at the same version. */
export interface TalosMove extends AnyMove {
  readonly kind: "talos";
  readonly to: TalosPoint;
  readonly moving: readonly Group[];
  readonly isDowngrade: boolean;
  /** The known bad edges that this move takes. */
  readonly edges: readonly BadRelease[];
}

export type Move = KubernetesMove | TalosMove;

/** The cost of a path. Fields are compared in order: a later one only breaks ties. */
export interface Cost {
  /** Edges that should be avoided. */
  readonly badEdges: number;
  /** Counted per node. */
  readonly reboots: number;
  readonly kubernetesMoves: number;
}

export const noCost: Cost = { badEdges: 0, reboots: 0, kubernetesMoves: 0 };

export function addCosts(left: Cost, right: Cost): Cost {
  return {
    badEdges: left.badEdges + right.badEdges,
    reboots: left.reboots + right.reboots,
    kubernetesMoves: left.kubernetesMoves + right.kubernetesMoves,
  };
}

/** Negative when `left` is the cheaper one, zero when they cost the same. */
export function compareCosts(left: Cost, right: Cost): number {
  return (
    left.badEdges - right.badEdges ||
    left.reboots - right.reboots ||
    left.kubernetesMoves - right.kubernetesMoves
  );
}

/**
 * The possible Talos moves. Requested nodes below a stop can move to it if its installer supports their version and no
 * running pair moves further from the support matrix. Skipping a minor requires `skip-talos-minor`. A downgrade
 * requires `downgrade`, goes one minor at a time and never crosses an etcd minor.
 */
export function talosMoves(state: ClusterState, space: SearchSpace): readonly TalosMove[] {
  const requested = space.requestedTalos;
  if (requested === undefined) return [];
  const violation = violationOf(state);
  const legal: TalosMove[] = [];
  for (const to of space.talosStops) {
    const context = { to, state, space };
    for (const moving of [upTo(to, requested, state), downTo(context, requested, violation)]) {
      if (moving === undefined || !isLegal(moving, context, violation)) continue;
      const move = buildMove(moving, context);
      if (move.edges.every(({ effect }) => effect !== "forbid")) legal.push(move);
    }
  }
  return legal;
}

interface MoveContext {
  readonly to: TalosPoint;
  readonly state: ClusterState;
  readonly space: SearchSpace;
}

interface Moving {
  readonly groups: readonly Group[];
  readonly isDowngrade: boolean;
}

function upTo(to: TalosPoint, requested: TalosPoint, { groups }: ClusterState): Moving | undefined {
  if (to.rank > requested.rank) return undefined;
  const waiting = groups.filter(
    ({ isRequested, talos, waitsForImage }) =>
      isRequested &&
      (talos.rank < to.rank || (talos === requested && to === requested && waitsForImage)),
  );
  const lowestMinor = Math.min(...waiting.map(({ talos }) => talos.minor));
  const hop = { minor: to.minor, lowestMinor, isLast: to === requested };
  const moving = waiting.filter(({ talos }) => includesMinor(talos.minor, hop));
  return moving.length === 0 ? undefined : { groups: moving, isDowngrade: false };
}

/** A downgrade to the request. An unsupported cluster may go lower if that moves it closer to the support matrix. */
function downTo(
  { to, state, space }: MoveContext,
  requested: TalosPoint,
  violation: number,
): Moving | undefined {
  if (!space.request.allow.includes("downgrade")) return undefined;
  const moving = state.groups.filter(
    ({ isRequested, talos }) => isRequested && talos.rank > to.rank,
  );
  if (moving.length === 0) return undefined;
  const isNearer = () => violationOf(withTalos(state, new Set(moving), to)) < violation;
  return to.rank >= requested.rank || isNearer()
    ? { groups: moving, isDowngrade: true }
    : undefined;
}

function isLegal(
  { groups, isDowngrade }: Moving,
  { to, state, space }: MoveContext,
  violation: number,
): boolean {
  const maxDistance = !isDowngrade && space.request.allow.includes("skip-talos-minor") ? 2 : 1;
  return (
    groups.every(
      (group) =>
        Math.abs(to.minor - group.talos.minor) <= maxDistance &&
        installsOver(to.entry, group.talos.version) &&
        bootsOn(to, group) &&
        !(isDowngrade && to.entry.etcd !== group.talos.entry.etcd),
    ) && violationOf({ talos: [...state.talos, to], kubernetes: state.kubernetes }) <= violation
  );
}

function buildMove({ groups, isDowngrade }: Moving, context: MoveContext): TalosMove {
  const { to, state, space } = context;
  const edges = space.edges.filter((edge) => edgeApplies(edge, groups, context));
  const avoided = edges.filter(({ effect }) => effect === "avoid");
  return {
    kind: "talos",
    to,
    moving: groups,
    isDowngrade,
    edges,
    hazards: hazardsOf({ groups, isDowngrade }, context, avoided),
    cost: {
      badEdges: avoided.length,
      reboots: groups.reduce((sum, { count }) => sum + count, 0),
      kubernetesMoves: 0,
    },
    after: withTalos(state, new Set(groups), to),
  };
}

/** Whether any node of the hop takes the edge, going by the node traits that the search knows. */
function edgeApplies(
  edge: BadRelease,
  groups: readonly Group[],
  { to, state, space }: MoveContext,
): boolean {
  const takesEdge = (group: Group) => space.takesEdge(edge, group, to);
  const { cluster } = edge;
  switch (cluster) {
    case "any":
      return groups.some(takesEdge);
    case "etcd-members":
      return (
        groups.some((group) => isControlPlane(group) && group.talos.entry.etcd !== to.entry.etcd) &&
        (groups.some(takesEdge) ||
          state.groups.some((group) => isControlPlane(group) && takesEdge(group)))
      );
    case "legacy-path":
    case "ghcr-installer":
    case "install-extensions":
    case "writes-meta":
      return groups.some((group) => group.traits.includes(cluster) && takesEdge(group));
  }
}

function hazardsOf(
  { groups, isDowngrade }: Moving,
  { to, state }: MoveContext,
  avoided: readonly BadRelease[],
): readonly Hazard[] {
  const found: Hazard[] = [];
  if (!isDowngrade && groups.some(({ talos }) => to.minor - talos.minor > 1))
    found.push("skip-talos-minor");
  if (isDowngrade) found.push("downgrade");
  const crosses = groups.some(
    (group) => isControlPlane(group) && group.talos.entry.etcd !== to.entry.etcd,
  );
  if (crosses && hasOneMember(state)) found.push("etcd-minor-crossing");
  return [...new Set([...found, ...avoided.flatMap(({ hazard }) => hazard ?? [])])];
}

function hasOneMember({ groups }: ClusterState): boolean {
  const members = groups.filter(isControlPlane).reduce((sum, { count }) => sum + count, 0);
  return members === 1;
}

function isControlPlane({ role }: Group): boolean {
  return role === "controlplane";
}

/** The properties of an upgrade hop that decide which nodes take part. Minors are numbers: 13 for 1.13. */
export interface HopUp {
  readonly minor: number;
  /** The lowest minor among the requested nodes below the hop's version. */
  readonly lowestMinor: number;
  /** It ends on the requested version. */
  readonly isLast: boolean;
}

/**
 * Whether a node below the hop's version takes part. All do on the last hop and on a hop within one minor. Otherwise
 * only nodes on an older minor do; the others wait and save a reboot.
 */
export function includesMinor(minor: number, hop: HopUp): boolean {
  return hop.isLast || hop.lowestMinor === hop.minor || minor < hop.minor;
}
