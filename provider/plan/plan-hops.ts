import type { Node } from "../model/node";
import type { Hop, Refusal, UpgradeKubernetes, UpgradeNode } from "../model/plan";
import type { SupportMatrix } from "../model/releases";
import type { Hazard, Request } from "../model/request";
import type { ClusterSnapshot } from "../model/snapshot";
import { compareVersions, minorDistance, type Version } from "../model/version";
import { builtInMatrix } from "../releases/matrix";
import { hasControlPlaneDowntime } from "./etcd-refusals";
import { owedExtensions, owedSchematic } from "./fallbacks";
import { inOrder } from "./refusal";
import { installerImage } from "./images/installer-image";
import {
  imageReader,
  type InstalledImage,
  lostExtensions,
  readImage,
} from "./images/lost-extensions";
import type { PathHop } from "./path/search-space";
import { type HopUp, takesMinor } from "./path/moves";
import { needsLegacyPath, requestedNodes, waitsForImage } from "./requested";

interface PlannedHops {
  readonly hops: readonly Hop[];
  /** Nodes for which no installer image can be told: one a node, and none twice. */
  readonly refusals: readonly Refusal[];
}

/** The requested nodes in their order, as they are when a hop begins, and what was found out on the way. */
interface PathSummary {
  readonly nodes: readonly Node[];
  readonly hops: readonly Hop[];
  readonly refusals: ReadonlyMap<string, Refusal>;
  readonly readImage: (reference: string) => InstalledImage;
}

/** Each hop of the path with what it changes, where `from` is what a node runs after the hops before. */
export function planHops(path: readonly PathHop[], setting: PlanSetting): PlannedHops {
  const start: PathSummary = {
    nodes: requestedNodes(setting.snapshot, setting.request),
    hops: [],
    refusals: new Map(),
    readImage: imageReader(),
  };
  const { hops, refusals } = path.reduce(
    (journey, hop) =>
      hop.kind === "kubernetes"
        ? goKubernetes(journey, hop, setting)
        : goTalos(journey, hop, setting),
    start,
  );
  return { hops, refusals: withoutRepeats([...refusals.values()]) };
}

function goKubernetes(journey: PathSummary, path: PathHop, setting: PlanSetting): PathSummary {
  const changes = [planKubernetes(path, setting.request)];
  const hazards = hopHazards({ path, changes }, new Map(), setting);
  return { ...journey, hops: [...journey.hops, { ...path, hazards, changes }] };
}

function goTalos(journey: PathSummary, hop: PathHop, setting: PlanSetting): PathSummary {
  const { request, matrix = builtInMatrix } = setting;
  const isDowngrade = hop.hazards.includes("downgrade");
  const able = journey.nodes.filter(({ name }) => !journey.refusals.has(name));
  const planned = planNodes(able, request, { to: hop.to, isDowngrade });
  const refusals = new Map([...journey.refusals, ...planned.refusals]);
  if (planned.changes.length === 0) return { ...journey, refusals };
  const before = new Map(able.map((node) => [node.name, node]));
  const changes = new Map(planned.changes.map((change) => [change.node, change]));
  const hazards = hopHazards({ path: hop, changes: planned.changes }, before, setting);
  return {
    ...journey,
    nodes: journey.nodes.map((node) => {
      const change = changes.get(node.name);
      if (change === undefined) return node;
      return nodeAfter(node, change, { request, read: journey.readImage });
    }),
    hops: [
      ...journey.hops,
      { ...hop, hazards, changes: withReplacedExtensions(planned.changes, hop.to, matrix) },
    ],
    refusals,
  };
}

function withReplacedExtensions(
  changes: readonly UpgradeNode[],
  to: Version,
  { talos }: SupportMatrix,
): readonly UpgradeNode[] {
  const replacedExtensions = talos
    .flatMap((entry) => entry.replacedExtensions ?? [])
    .filter(({ since }) => compareVersions(to, since) >= 0);
  if (replacedExtensions.length === 0) return changes;
  return changes.map((change) => ({ ...change, replacedExtensions }));
}

function planKubernetes({ from, to }: PathHop, { allow }: Request): UpgradeKubernetes {
  return { kind: "upgrade-kubernetes", from, to, prune: allow.includes("prune-manifests") };
}

/** A wrong argument is told once, however many nodes it concerns. */
function withoutRepeats(refusals: readonly Refusal[]): Refusal[] {
  return [...new Map(refusals.map((refusal) => [refusal.message, refusal])).values()];
}

/** What the plan is made for. */
export interface PlanSetting {
  readonly snapshot: ClusterSnapshot;
  readonly request: Request;
  /** The bundled release data by default. */
  readonly matrix?: SupportMatrix;
}

/** The hazards of a hop: those of its way, and those of what it does to these nodes, by name as they are before it. */
function hopHazards(
  hop: { readonly path: PathHop; readonly changes: Hop["changes"] },
  nodes: ReadonlyMap<string, Node>,
  { snapshot, request }: PlanSetting,
): readonly Hazard[] {
  const { path, changes } = hop;
  const mayLose = changes.some(
    (change) =>
      change.kind !== "upgrade-kubernetes" &&
      mayLoseExtensions(change, nodes.get(change.node), request),
  );
  const prunes = changes.some((change) => change.kind === "upgrade-kubernetes" && change.prune);
  return inOrder([
    ...path.hazards,
    ...(hasControlPlaneDowntime(changes, snapshot) ? (["control-plane-downtime"] as const) : []),
    ...(mayLose ? (["generic-image"] as const) : []),
    ...(prunes ? (["prune-manifests"] as const) : []),
  ]);
}

/**
 * Its image lacks extensions that it runs, or the image's contents are unknown. An image that the user names and the
 * installer of a custom build are trusted to contain them.
 */
function mayLoseExtensions(
  { image }: UpgradeNode,
  node: Node | undefined,
  request: Request,
): boolean {
  if (node === undefined || node.extensions.length === 0) return false;
  const isNamed = request.installerImage !== undefined || node.buildSuffix !== undefined;
  const isUnknown = !isNamed && readImage(image).schematic === undefined;
  return isUnknown || lostExtensions(node, image, request).length > 0;
}

/** A move of Talos, as far as it decides which nodes take part. */
interface HopTarget {
  readonly to: Version;
  readonly isDowngrade: boolean;
}

interface PlannedNodes {
  readonly changes: readonly UpgradeNode[];
  /** Nodes for which no installer image can be told, by name; they are not among the changes. */
  readonly refusals: ReadonlyMap<string, Refusal>;
}

/**
 * The nodes that take part in a move. A new schematic comes with a node's first move, or with the move to the
 * requested version if it runs that already: it never reboots for the schematic alone if a later move would do.
 */
export function planNodes(nodes: readonly Node[], request: Request, move: HopTarget): PlannedNodes {
  const changes: UpgradeNode[] = [];
  const refusals = new Map<string, Refusal>();
  const places = placesOf(nodes, move.to);
  const hop = hopUp(places, move.to, request);
  for (const node of nodes) {
    if (!takesPart(node, places.get(node.talosVersion), { request, move, hop })) continue;
    const image = installerImage(node, request, move.to);
    if (typeof image === "string") changes.push(planNode(node, image, move.to));
    if (typeof image !== "string") refusals.set(node.name, image);
  }
  return { changes, refusals };
}

/** The node after the change, as far as the next changes depend on it. */
function nodeAfter(
  node: Node,
  { to, image }: UpgradeNode,
  { request, read = readImage }: { readonly request: Request; readonly read?: typeof readImage },
): Node {
  const { schematic: id, registry } = read(image);
  const lost = node.extensions.length === 0 ? [] : lostExtensions(node, image, request);
  const kept = node.schematic?.id === id ? node.schematic : undefined;
  const schematic = id === undefined ? undefined : (kept ?? { id, factory: registry });
  return {
    ...node,
    talosVersion: to,
    schematic,
    extensions: node.extensions.filter(({ name }) => !lost.includes(name)),
    fallback: undefined,
    install: { ...node.install, image },
  };
}

/** Each version compared once with the target: negative below, zero on it, positive above. */
function placesOf(nodes: readonly Node[], to: Version): ReadonlyMap<Version, number> {
  const versions = new Set(nodes.map(({ talosVersion }) => talosVersion));
  return new Map([...versions].map((version) => [version, compareVersions(version, to)]));
}

function hopUp(places: ReadonlyMap<Version, number>, to: Version, request: Request): HopUp {
  const below = [...places].flatMap(([version, place]) => (place < 0 ? [minor(version)] : []));
  const isLast = to === request.talosVersion;
  return { minor: minor(to), lowestMinor: Math.min(...below), isLast };
}

function minor(version: Version): number {
  return minorDistance("1.0.0", version);
}

function takesPart(
  node: Node,
  place = 0,
  { request, move, hop }: { request: Request; move: HopTarget; hop: HopUp },
): boolean {
  if (move.isDowngrade) return place > 0;
  if (place !== 0) return place < 0 && takesMinor(minor(node.talosVersion), hop);
  return move.to === request.talosVersion && waitsForImage(node, request);
}

function planNode(node: Node, image: string, to: Version): UpgradeNode {
  const owed = owedSchematic(node);
  const lost = owedExtensions(node);
  return {
    kind: node.role === "controlplane" ? "upgrade-control-plane-node" : "upgrade-worker",
    node: node.name,
    address: node.address,
    from: node.talosVersion,
    to,
    image,
    legacy: needsLegacyPath(node),
    ...(owed === undefined ? {} : { owedSchematic: owed }),
    ...(lost === undefined ? {} : { owedExtensions: lost }),
  };
}
