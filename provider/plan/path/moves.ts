import type { EtcdChange } from "../../model/plan";
import type { Hazard } from "../../model/request";
import type { BadRelease } from "../../model/releases";
import { installsOver } from "../../releases/matrix";
import { coversMember, etcdChanges, keepsEtcdCompatible, olderMembers } from "./etcd-moves";
import {
  accepts,
  bootsOn,
  type ClusterState,
  type SearchSpace,
  type Group,
  type KubernetesPoint,
  type Realignment,
  acceptsConfiguration,
  type TalosPoint,
  targetOf,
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
  // Every Kubernetes move leaves a single version, so only the first one can realign.
  const realignment = state.kubernetes.length > 1 ? space.request.realignment : undefined;
  const to = realignment
    ? realignedKubernetes(realignment, state, space)
    : nextKubernetes(state, space);
  if (to === undefined) return [];
  const isLegal =
    state.talos.every((talos) => accepts(talos, to)) && state.groups.every(acceptsConfiguration);
  if (!isLegal) return [];
  const isDowngrade =
    realignment?.isDowngrade ?? state.kubernetes.some(({ rank }) => rank > to.rank);
  return [
    {
      kind: "kubernetes",
      to,
      hazards: isDowngrade ? ["downgrade"] : [],
      cost: { ...noCost, badEdges: kubernetesEdges(state, space).length, kubernetesMoves: 1 },
      after: withKubernetes(state, to),
    },
  ];
}

/** The reasons not to upgrade Kubernetes on the Talos versions of this state. */
export function kubernetesEdges(state: ClusterState, space: SearchSpace): readonly BadRelease[] {
  const affects = (edge: BadRelease, group: Group): boolean => {
    const hasTrait = edge.cluster === "any" || group.traits.some((trait) => trait === edge.cluster);
    return hasTrait && space.takesEdge(edge, group, group.talos);
  };
  return space.edges
    .filter(({ effect }) => effect === "avoid-kubernetes-upgrade")
    .filter((edge) => state.groups.some((group) => affects(edge, group)));
}

function realignedKubernetes(
  { minor, isDowngrade }: Realignment,
  state: ClusterState,
  space: SearchSpace,
): KubernetesPoint | undefined {
  const stop = space.kubernetesStops.get(minor);
  if (space.requestedKubernetes === undefined || stop === undefined) return undefined;
  if (isDowngrade && !space.request.allow.includes("downgrade")) return undefined;
  return state.kubernetes.findLast((each) => each.minor === minor && each.rank > stop.rank) ?? stop;
}

function nextKubernetes(state: ClusterState, space: SearchSpace): KubernetesPoint | undefined {
  const requested = space.requestedKubernetes;
  const lowest = state.kubernetes[0];
  const highest = state.kubernetes.at(-1);
  if (requested === undefined || lowest === undefined || highest === undefined) return undefined;
  if (state.kubernetes.length === 1 && lowest === requested) return undefined;
  if (space.request.abandonsMinor === true) return requested;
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
  /** Empty if every member keeps its minor. */
  readonly etcd: readonly EtcdChange[];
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
 * requires `downgrade` and goes one minor at a time.
 */
export function talosMoves(state: ClusterState, space: SearchSpace): readonly TalosMove[] {
  if (space.requestedTalos === undefined) return [];
  const violation = violationOf(state);
  const legal: TalosMove[] = [];
  for (const to of space.talosStops) {
    const context = { to, state, space };
    for (const moving of [...upTo(context), downTo(context, violation)]) {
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

/** The groups whose route has this stop, each with the version that it should reach. */
function groupsVia({ to, state, space }: MoveContext): readonly (readonly [Group, TalosPoint])[] {
  const found: (readonly [Group, TalosPoint])[] = [];
  for (const group of state.groups) {
    const target = targetOf(group, space);
    if (target && space.talosRoutes.get(target)?.has(to)) found.push([group, target]);
  }
  return found;
}

/**
 * A node takes part in its last hop, and in a hop to a later minor. One that already runs the minor waits and saves a
 * reboot, unless the hop exists only for such nodes: to avoid a bad edge. For an edge of etcd, the control plane is enough.
 */
function upTo(context: MoveContext): readonly Moving[] {
  const { to } = context;
  const waiting = groupsVia(context).filter(
    ([{ talos, waitsForImage }, target]) =>
      to.rank <= target.rank &&
      (talos.rank < to.rank || (talos === target && to === target && waitsForImage)),
  );
  const needing = waiting.filter(([{ talos }, target]) => to === target || talos.minor < to.minor);
  const groups = (needing.length > 0 ? needing : waiting).map(([group]) => group);
  const members = waiting.flatMap(([group, target]) =>
    needing.length === 0 && isControlPlane(group) && target.entry.etcd !== to.entry.etcd
      ? group
      : [],
  );
  return [groups, members.length < groups.length ? members : []]
    .filter((each) => each.length > 0)
    .map((each) => ({ groups: each, isDowngrade: false }));
}

/** A downgrade to the request. An unsupported cluster may go lower if that moves it closer to the support matrix. */
function downTo(context: MoveContext, violation: number): Moving | undefined {
  const { to, state, space } = context;
  if (!space.request.allow.includes("downgrade")) return undefined;
  const above = groupsVia(context).filter(([{ talos }]) => talos.rank > to.rank);
  const all = above.map(([group]) => group);
  const requested = above.flatMap(([group, target]) => (to.rank >= target.rank ? group : []));
  const isNearer =
    violation > 0 &&
    requested.length < all.length &&
    violationOf(withTalos(state, new Set(all), to)) < violation;
  const groups = isNearer ? all : requested;
  return groups.length === 0 ? undefined : { groups, isDowngrade: true };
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
        bootsOn(to, group),
    ) &&
    keepsEtcdCompatible(etcdChanges(groups, to), state) &&
    violationOf({ talos: [...state.talos, to], kubernetes: state.kubernetes }) <= violation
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
    etcd: etcdChanges(groups, to),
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
export function edgeApplies(
  edge: BadRelease,
  groups: readonly Group[],
  context: MoveContext,
): boolean {
  if (edge.effect === "avoid-kubernetes-upgrade") return false;
  const { to, state, space } = context;
  const takesEdge = (group: Group) => space.takesEdge(edge, group, to);
  const { cluster } = edge;
  switch (cluster) {
    case "any":
      return groups.some(takesEdge);
    case "etcd-members": {
      const older = olderMembers(etcdChanges(groups, to), state);
      // An entry without `etcd` also covers workers, so that clusters saved with one keep their plan.
      const isByTalos = edge.etcd === undefined && older.length > 0 && groups.some(takesEdge);
      return isByTalos || older.some((group) => coversMember(edge, group, context));
    }
    case "legacy-path":
    case "ghcr-installer":
    case "install-extensions":
    case "user-volumes":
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
  if (hasOneMember(state) && etcdChanges(groups, to).length > 0) found.push("etcd-minor-crossing");
  return [...new Set([...found, ...avoided.flatMap(({ hazard }) => hazard ?? [])])];
}

function hasOneMember({ groups }: ClusterState): boolean {
  const members = groups.filter(isControlPlane).reduce((sum, { count }) => sum + count, 0);
  return members === 1;
}

function isControlPlane({ role }: Group): boolean {
  return role === "controlplane";
}
