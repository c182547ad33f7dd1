import semver from "semver";
import type { Role } from "../../model/node";
import type { Hop, Refusal } from "../../model/plan";
import type { Hazard } from "../../model/request";
import type { Version } from "../../model/version";
import type {
  BadRelease,
  KubernetesMinor,
  NodeTrait,
  SupportMatrix,
  TalosMinor,
} from "../../model/releases";
import {
  currentMember,
  type EtcdSettings,
  memberAfterBoot,
  memberAfterKubernetesUpgrade,
  type PlannedMember,
} from "../../releases/etcd-versions";
import {
  affectsKubernetes,
  isBetween,
  kubernetesMinorOf,
  intermediateVersion,
  talosMinorOf,
} from "../../releases/matrix";
import type { WayBack } from "../../model/unresolved";
import { type AllowFields, entryInForce } from "../../model/allow";

/** A version in the search, parsed once so that the search compares only numbers. */
interface Point<Entry> {
  readonly version: Version;
  /** Its index among all versions of this search, in ascending order. */
  readonly rank: number;
  /** 13 of 1.13.4. */
  readonly minor: number;
  readonly entry: Entry;
}

export type TalosPoint = Point<TalosMinor>;
export type KubernetesPoint = Point<KubernetesMinor>;

/** The constant inputs of a search: the request and every version that a path can include. */
export interface SearchSpace {
  readonly request: PathRequest;
  readonly talos: ReadonlyMap<Version, TalosPoint>;
  readonly kubernetes: ReadonlyMap<Version, KubernetesPoint>;
  /** Undefined if the request does not change it. */
  readonly requestedTalos: TalosPoint | undefined;
  readonly requestedKubernetes: KubernetesPoint | undefined;
  /** By the version that nodes should reach, their possible hop targets: itself, and the newest patch of other minors. */
  readonly talosRoutes: ReadonlyMap<TalosPoint, ReadonlySet<TalosPoint>>;
  /** The hop targets of all routes, ascending. */
  readonly talosStops: readonly TalosPoint[];
  readonly kubernetesStops: ReadonlyMap<number, KubernetesPoint>;
  readonly edges: readonly BadRelease[];
  /** Whether a node with these versions takes an edge when it moves to `to`. */
  readonly takesEdge: (
    edge: BadRelease,
    node: { readonly talos: TalosPoint; readonly kubernetes: readonly KubernetesPoint[] },
    to: TalosPoint,
  ) => boolean;
}

/** The support matrix must contain every requested and running minor. */
export function buildSearchSpace(
  request: PathRequest,
  matrix: SupportMatrix,
  edges: readonly BadRelease[] = matrix.badReleases,
): SearchSpace {
  const targets = [request.talos, ...versionOverrides(request).map(({ version }) => version)];
  const talos = pointsOf(
    [
      ...request.nodes.map((node) => node.talos),
      ...targets,
      ...matrix.talos.map(intermediateVersion),
    ],
    (version) => talosMinorOf(matrix, version),
  );
  const kubernetes = pointsOf(
    [
      ...request.nodes.flatMap((node) => node.kubernetes),
      request.kubernetes,
      ...matrix.kubernetes.map(intermediateVersion),
    ],
    (version) => kubernetesMinorOf(matrix, version),
  );
  const requestedTalos = request.talos === undefined ? undefined : talos.get(request.talos);
  const requestedKubernetes =
    request.kubernetes === undefined ? undefined : kubernetes.get(request.kubernetes);
  const talosRoutes = new Map(
    targets
      .flatMap((version) => talos.get(version ?? "") ?? [])
      .map((target) => [target, new Set(stopsOf(matrix.talos, talos, target).values())]),
  );
  return {
    request,
    talos,
    kubernetes,
    requestedTalos,
    requestedKubernetes,
    talosRoutes,
    talosStops: ascending([...talosRoutes.values()].flatMap((stops) => [...stops])),
    kubernetesStops: stopsOf(matrix.kubernetes, kubernetes, requestedKubernetes),
    edges,
    takesEdge: memoizeEdges(),
  };
}

function pointsOf<Entry>(
  versions: readonly (Version | undefined)[],
  entryOf: (version: Version) => Entry | undefined,
): ReadonlyMap<Version, Point<Entry>> {
  const distinct = [...new Set(versions.filter((version) => version !== undefined))];
  const parsed = distinct.map((version) => ({ version, order: new semver.SemVer(version) }));
  const sorted = parsed.toSorted((left, right) => left.order.compare(right.order));
  const points = sorted.flatMap(({ version, order: { minor } }, rank) => {
    const entry = entryOf(version);
    return entry === undefined ? [] : [{ version, rank, minor, entry }];
  });
  return new Map(points.map((point) => [point.version, point]));
}

function stopsOf<Entry extends { readonly minor: string; readonly latest: Version }>(
  entries: readonly Entry[],
  points: ReadonlyMap<Version, Point<Entry>>,
  requested: Point<Entry> | undefined,
): ReadonlyMap<number, Point<Entry>> {
  const stops = entries.flatMap((entry) => {
    if (requested?.entry === entry) return [requested];
    const point = points.get(intermediateVersion(entry) ?? "");
    return point === undefined ? [] : [point];
  });
  return new Map(stops.map((stop) => [stop.minor, stop]));
}

/** Semver range checks are expensive, and a search repeats the same few. */
function memoizeEdges(): SearchSpace["takesEdge"] {
  const known = new Map<string, boolean>();
  return (edge, { talos, kubernetes }, to) => {
    const components = kubernetes.map(({ version }) => version);
    const key = [edge.code, talos.version, to.version, ...components].join(" ");
    const result =
      known.get(key) ??
      (isBetween(edge, talos.version, to.version) && affectsKubernetes(edge, components));
    known.set(key, result);
    return result;
  };
}

/** The properties of a node that affect the path. */
export interface PathNode {
  /** For messages only. */
  readonly name?: string;
  readonly role: Role;
  readonly talos: Version;
  /** Kubelet, static pods and kube-proxy pod of this node, in this order. */
  readonly kubernetes: readonly Version[];
  /** Whether the request upgrades its Talos. False for nodes that are locked or not selected. */
  readonly isRequested: boolean;
  /** The version that it should reach instead of the request's. Only requested nodes have one. */
  readonly override?: VersionOverride | undefined;
  /** It needs an image even at the requested version: for another schematic, or for lost extensions. */
  readonly waitsForImage: boolean;
  /** Traits that known bad edges depend on, sorted. */
  readonly traits: readonly NodeTrait[];
  /** Of a control-plane node. By default it runs the etcd of its Talos release. */
  readonly etcd?: EtcdSettings;
}

interface VersionOverride {
  readonly version: Version;
  /** In `overrides`, for messages. */
  readonly index: number;
}

/** One override for each version that any of them requests, in the order of `overrides`. */
export function versionOverrides({
  nodes,
}: Pick<PathRequest, "nodes">): readonly VersionOverride[] {
  const all = nodes.flatMap(({ override }) => override ?? []).toSorted((a, b) => b.index - a.index);
  const first = new Map(all.map((override) => [override.version, override]));
  return [...first.values()].toSorted((a, b) => a.index - b.index);
}

export function writtenAllow({ allow, written }: PathRequest): AllowFields {
  return written ?? { allow: allow.map(entryInForce) };
}

/** The start, the target and the allowed hazards of a path. */
export interface PathRequest {
  readonly nodes: readonly PathNode[];
  /** Undefined if Talos is not upgraded. */
  readonly talos: Version | undefined;
  /** Undefined if Kubernetes is not upgraded. */
  readonly kubernetes: Version | undefined;
  readonly allow: readonly Hazard[];
  /** The argument `allow`, for advice that adds to it. Default: the hazards. */
  readonly written?: AllowFields;
  /** Present after a failure. The component that has failed is repaired first. */
  readonly failedUpdate?: WayBack;
  /** The API servers that have begun a new minor may return from it. Default: false. */
  readonly abandonsMinor?: boolean;
  /** The length of `overrides`, for advice that adds one. Default: 0. */
  readonly overrideCount?: number;
  /** Absent unless a component is so far ahead of the control plane that one hop cannot reach its version. */
  readonly realignment?: Realignment;
  /** The version of a Kubernetes hop that a run has begun. It is finished before Talos changes. */
  readonly begunKubernetes?: Version | undefined;
  /** The nodes that `rebootIfStaged` would otherwise reboot before a Kubernetes hop. */
  readonly staged?: readonly Pick<PathNode, "role" | "talos">[];
}

/** The first Kubernetes hop of a cluster whose control plane was reverted. */
export interface Realignment {
  /** The minor that the API servers reach next: 34 for 1.34. */
  readonly minor: number;
  /** It takes a kubelet or a static pod back. kube-proxy has no state, so it may go back. */
  readonly isDowngrade: boolean;
}

/** A hop without the nodes' images and names. */
export interface PathHop extends Pick<
  Hop,
  "kind" | "from" | "to" | "reason" | "clauses" | "hazards"
> {
  /** The nodes of a Talos hop, by their role, the version that they run and the one that they should reach. */
  readonly moving?: readonly {
    readonly role: Role;
    readonly from: Version;
    readonly target: Version;
  }[];
}

export type Path =
  | { readonly kind: "path"; readonly hops: readonly PathHop[] }
  | {
      readonly kind: "refused";
      readonly refusals: readonly Refusal[];
      /** The path as far as it is known, for display. */
      readonly hops: readonly PathHop[];
    };

/** Nodes that are identical in everything that affects the path. */
export interface Group {
  readonly role: Role;
  readonly talos: TalosPoint;
  /** The distinct versions of its components, ascending. */
  readonly kubernetes: readonly KubernetesPoint[];
  readonly isRequested: boolean;
  readonly override?: TalosPoint | undefined;
  readonly waitsForImage: boolean;
  readonly traits: readonly NodeTrait[];
  /** Undefined for workers. */
  readonly etcd: PlannedMember | undefined;
  readonly count: number;
}

/** The Talos version that a group should reach; undefined if it keeps its own. */
export function targetOf(
  { isRequested, override }: Group,
  { requestedTalos }: Pick<SearchSpace, "requestedTalos">,
): TalosPoint | undefined {
  return isRequested ? (override ?? requestedTalos) : undefined;
}

/** What all nodes run: a multiset. */
export interface ClusterState {
  readonly groups: readonly Group[];
  /** Equal for equal states. */
  readonly key: string;
  /** Each version that runs anywhere, ascending. */
  readonly talos: readonly TalosPoint[];
  readonly kubernetes: readonly KubernetesPoint[];
}

/** The state of the nodes. Versions that are not in the search space are omitted. */
export function stateOf(nodes: readonly PathNode[], space: SearchSpace): ClusterState {
  return buildState(
    nodes.flatMap((node) => {
      const talos = space.talos.get(node.talos);
      if (talos === undefined) return [];
      const kubernetes = node.kubernetes.map((version) => space.kubernetes.get(version));
      const { role, isRequested, override, waitsForImage, traits } = node;
      return [
        {
          role,
          talos,
          kubernetes: ascending(kubernetes.filter((point) => point !== undefined)),
          isRequested,
          ...(override && { override: space.talos.get(override.version) }),
          waitsForImage,
          traits,
          etcd: role === "controlplane" ? currentMember(node.etcd ?? {}, talos) : undefined,
          count: 1,
        },
      ];
    }),
  );
}

/** The state after the groups in `moving` are upgraded, which also installs the requested schematic. */
export function withTalos(
  state: ClusterState,
  moving: ReadonlySet<Group>,
  talos: TalosPoint,
): ClusterState {
  return buildState(
    state.groups.map((group) => (moving.has(group) ? afterUpgrade(group, talos) : group)),
  );
}

function afterUpgrade(group: Group, talos: TalosPoint): Group {
  const etcd = group.etcd && memberAfterBoot(group.etcd, talos);
  return { ...group, talos, waitsForImage: false, etcd };
}

/** The state after every component of Kubernetes runs one version. */
export function withKubernetes(state: ClusterState, kubernetes: KubernetesPoint): ClusterState {
  return buildState(
    state.groups.map((group) => ({
      ...group,
      kubernetes: group.kubernetes.length === 0 ? [] : [kubernetes],
      etcd: group.etcd && memberAfterKubernetesUpgrade(group.etcd),
    })),
  );
}

function buildState(groups: readonly Group[]): ClusterState {
  const merged = new Map<string, Group>();
  for (const group of groups) {
    const key = keyOf(group);
    const count = (merged.get(key)?.count ?? 0) + group.count;
    merged.set(key, { ...group, count });
  }
  const sorted = [...merged].toSorted(([left], [right]) => (left < right ? -1 : 1));
  return {
    groups: sorted.map(([, group]) => group),
    key: sorted.map(([key, { count }]) => `${key}*${String(count)}`).join("|"),
    talos: ascending(sorted.map(([, group]) => group.talos)),
    kubernetes: ascending(sorted.flatMap(([, group]) => group.kubernetes)),
  };
}

function keyOf(group: Group): string {
  const flags = [Number(group.isRequested), Number(group.waitsForImage), group.override?.rank];
  const kubernetes = group.kubernetes.map(({ rank }) => rank).join("+");
  const etcd = JSON.stringify(group.etcd ?? "");
  return `${group.role}@${String(group.talos.rank)}@${kubernetes}@${flags.join("")}@${group.traits.join("+")}@${etcd}`;
}

function ascending<Ranked extends { readonly rank: number }>(points: readonly Ranked[]): Ranked[] {
  return [...new Set(points)].toSorted((left, right) => left.rank - right.rank);
}

/** By how many minors the worst running Talos and Kubernetes pair is outside the support matrix. 0 if supported. */
export function violationOf({
  talos,
  kubernetes,
}: Pick<ClusterState, "talos" | "kubernetes">): number {
  const lowest = kubernetes[0];
  const highest = kubernetes.at(-1);
  if (lowest === undefined || highest === undefined) return 0;
  return Math.max(
    0,
    ...talos.map(({ entry }) =>
      Math.max(entry.kubernetes.from - lowest.minor, highest.minor - entry.kubernetes.to),
    ),
  );
}

export function accepts(talos: TalosPoint, kubernetes: KubernetesPoint): boolean {
  const { from, to } = talos.entry.kubernetes;
  return kubernetes.minor >= from && kubernetes.minor <= to;
}

/** Whether a Talos version accepts all Kubernetes components on the nodes of this group. */
export function acceptsOwn(talos: TalosPoint, group: Group): boolean {
  return group.kubernetes.every((kubernetes) => accepts(talos, kubernetes));
}

/**
 * Since Talos 1.11 a node rejects any configuration with a Kubernetes image outside the supported range, so
 * `upgrade-k8s` cannot even update the first image (siderolabs/talos#12398; v1.12.0
 * pkg/machinery/config/types/v1alpha1/v1alpha1_validation.go).
 */
export function acceptsConfiguration(group: Group): boolean {
  return group.talos.minor < 11 || acceptsOwn(group.talos, group);
}

/**
 * Installers up to 1.10 compare the host's Kubernetes with their own range before they write (v1.10.9
 * cmd/installer/pkg/install/preflight.go; gone in v1.11.0), and 1.14 validates the configuration on disk when it boots
 * (v1.14.0-rc.1 internal/app/machined/pkg/controllers/config/acquire.go).
 */
export function bootsOn(talos: TalosPoint, group: Group): boolean {
  const isChecked = talos.minor <= 10 || talos.minor >= 14;
  return !isChecked || acceptsOwn(talos, group);
}
