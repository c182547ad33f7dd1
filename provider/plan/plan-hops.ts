import { render } from "../errors/render";
import type { Node } from "../model/node";
import {
  type Hop,
  type Refusal,
  type UpgradeKubernetes,
  type UpgradeNode,
  rebootedNames,
} from "../model/plan";
import type { SupportMatrix } from "../model/releases";
import type { Hazard, Request } from "../model/request";
import type { ClusterSnapshot } from "../model/snapshot";
import { compareVersions, type Version, isOlder } from "../model/version";
import { builtInMatrix } from "../releases/matrix";
import { withEtcdChanges } from "./etcd-changes";
import { hasControlPlaneDowntime } from "./etcd-refusals";
import { expectedSchematic, extensionsToRestore } from "./fallbacks";
import { sortHazards } from "./refusal";
import { installerImage } from "./images/installer-image";
import {
  imageReader,
  type InstalledImage,
  lostExtensions,
  readImage,
} from "./images/lost-extensions";
import type { PathHop } from "./path/search-space";
import { desiredSystem } from "../model/desired-system";
import { needsLegacyPath, requestedNodes, waitsForImage, inGroups } from "./requested";
import { withEtcdHazards } from "./reboot-refusals";
import { withReboots } from "./reboots";
import { finishes, versionOnTheWay } from "./pending-installations";
import type { PendingInstallation } from "../model/fallback";
import { groupBy } from "../model/text";
import { allows } from "../model/allow";

interface PlannedHops {
  readonly hops: readonly Hop[];
  /** At most one per node without a usable installer image, deduplicated. */
  readonly refusals: readonly Refusal[];
}

/** The accumulator of `planHops`: the requested nodes as they are before the next hop, and the results so far. */
interface PlanState {
  readonly nodes: readonly Node[];
  readonly hops: readonly Hop[];
  readonly refusals: ReadonlyMap<string, Refusal>;
  readonly readImage: (reference: string) => InstalledImage;
}

/** Adds the changes to each hop of the path. `from` is the version that a node runs after the previous hops. */
export function planHops(path: readonly PathHop[], context: PlanInput): PlannedHops {
  const start: PlanState = {
    nodes: requestedNodes(context.snapshot, context.request),
    hops: [],
    refusals: new Map(),
    readImage: imageReader(),
  };
  const { hops, refusals } = path.reduce(
    (state, hop) =>
      hop.kind === "kubernetes"
        ? addKubernetesHop(state, hop, context)
        : addTalosHop(state, hop, context),
    start,
  );
  const { snapshot, matrix = builtInMatrix } = context;
  return {
    hops: withEtcdChanges(withReboots(hops, context), snapshot, matrix).map((hop) =>
      withEtcdHazards(hop, snapshot, matrix),
    ),
    refusals: deduplicate([...refusals.values()]),
  };
}

/** The due reboots, for when no upgrade may start. One that needs more checks than a plain reboot waits with the upgrade. */
export function planUngated(context: PlanInput): Hop | undefined {
  const [hop] = planHops([], context).hops;
  const fallen = context.snapshot.nodes.filter(({ fallback }) => fallback).map(({ name }) => name);
  const isPlain = (change: Hop["changes"][number]): boolean =>
    "node" in change && change.etcd === undefined && !fallen.includes(change.node);
  return hop && { ...hop, changes: hop.changes.filter(isPlain) };
}

function addKubernetesHop(state: PlanState, path: PathHop, context: PlanInput): PlanState {
  const changes = [planKubernetes(path, context.request)];
  const hazards = hopHazards({ path, changes }, new Map(), context);
  return { ...state, hops: [...state.hops, { ...path, hazards, changes }] };
}

/** A second installer would delete a node's running system, so a pending installation gets a hop of its own first. */
function addTalosHop(state: PlanState, path: PathHop, context: PlanInput): PlanState {
  const { moving: _, ...hop } = path;
  const moving = state.nodes.filter(takesPartIn(path, context.request));
  const changed = new Set(state.hops.flatMap(({ changes }) => rebootedNames(changes)));
  const unchanged = moving.filter(({ name }) => !changed.has(name));
  const byNextVersion = groupBy(
    unchanged,
    (node) => pendingVersion(node, hop.to, context) ?? hop.to,
  );
  let next = state;
  for (const [to, nodes] of byNextVersion) {
    if (to === hop.to) continue;
    const reason = "an unfinished run has installed it";
    const pending: PathHop = { kind: "talos", from: hop.from, to, reason, hazards: hop.hazards };
    next = addHopOfNodes(next, pending, nodes, context);
  }
  return addHopOfNodes(next, hop, moving, context);
}

/** The image is derived from the request, so that an annotation cannot choose what a node runs. */
function pendingVersion(node: Node, to: Version, context: PlanInput): Version | undefined {
  const installation = context.bootable?.find((each) => each.node === node.name);
  if (installation === undefined) return undefined;
  const version = versionOnTheWay(installation, { from: node.talosVersion, to });
  if (version === undefined) return undefined;
  const image = installerImage(node, context.request, version);
  return typeof image === "string" && finishes({ image }, installation) ? version : undefined;
}

function addHopOfNodes(
  state: PlanState,
  hop: PathHop,
  nodes: readonly Pick<Node, "name">[],
  context: PlanInput,
): PlanState {
  const { request, matrix = builtInMatrix } = context;
  const names = new Set(nodes.map(({ name }) => name));
  const eligible = state.nodes.filter(({ name }) => !state.refusals.has(name));
  const moving = eligible.filter(({ name }) => names.has(name));
  const isRollback = moving.some(({ talosVersion }) => isOlder(hop.to, talosVersion));
  const planned = planNodes(isRollback ? suspectsFirst(moving, context) : moving, request, hop.to);
  const refusals = new Map([...state.refusals, ...planned.refusals]);
  if (planned.changes.length === 0) return { ...state, refusals };
  const before = new Map(eligible.map((node) => [node.name, node]));
  const changes = new Map(planned.changes.map((change) => [change.node, change]));
  const hazards = hopHazards({ path: hop, changes: planned.changes }, before, context);
  return {
    ...state,
    nodes: state.nodes.map((node) => {
      const change = changes.get(node.name);
      if (change === undefined) return node;
      return nodeAfter(node, change, { request, read: state.readImage });
    }),
    hops: [
      ...state.hops,
      { ...hop, hazards, changes: withReplacedExtensions(planned.changes, hop.to, matrix) },
    ],
    refusals,
  };
}

/** Within their role and group. If one is a worker, the workers go first, which undoes the upgrade in reverse. */
function suspectsFirst(
  nodes: readonly Node[],
  { snapshot, request, suspects = [] }: PlanInput,
): readonly Node[] {
  const isSuspect = ({ name }: Node): boolean => suspects.includes(name);
  const sorted = nodes.toSorted(
    (left, right) => Number(isSuspect(right)) - Number(isSuspect(left)),
  );
  const controlPlane = sorted.filter(({ role }) => role === "controlplane");
  const workers = inGroups(
    sorted.filter(({ role }) => role === "worker"),
    request.workerGroups,
  );
  // Of all nodes, so that the order stays when the suspects are done.
  const areWorkersFirst = snapshot.nodes.some((node) => node.role === "worker" && isSuspect(node));
  return areWorkersFirst ? [...workers, ...controlPlane] : [...controlPlane, ...workers];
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

function planKubernetes({ from, to }: PathHop, request: Request): UpgradeKubernetes {
  return { kind: "upgrade-kubernetes", from, to, prune: allows(request, "prune-manifests") };
}

/** An invalid argument is reported once, however many nodes it affects. */
function deduplicate(refusals: readonly Refusal[]): Refusal[] {
  return [...new Map(refusals.map((refusal) => [render(refusal.message), refusal])).values()];
}

/** The inputs of a plan. */
export interface PlanInput {
  readonly snapshot: ClusterSnapshot;
  readonly request: Request;
  /** The bundled release data by default. */
  readonly matrix?: SupportMatrix;
  readonly suspects?: readonly string[] | undefined;
  readonly corrected?: readonly string[] | undefined;
  /** The pending installations that a newer version may follow. Default: none. */
  readonly bootable?: readonly PendingInstallation[];
}

/** The hazards of the path's hop plus those of its changes. `nodes` maps names to their state before the hop. */
function hopHazards(
  hop: { readonly path: PathHop; readonly changes: Hop["changes"] },
  nodes: ReadonlyMap<string, Node>,
  { snapshot, request }: PlanInput,
): readonly Hazard[] {
  const { path, changes } = hop;
  const mayLose = changes.some(
    (change) =>
      change.kind !== "upgrade-kubernetes" &&
      mayLoseExtensions(change, nodes.get(change.node), request),
  );
  const prunes = changes.some((change) => change.kind === "upgrade-kubernetes" && change.prune);
  return sortHazards([
    ...path.hazards,
    ...(hasControlPlaneDowntime(changes, snapshot) ? (["control-plane-downtime"] as const) : []),
    ...(mayLose ? (["generic-image"] as const) : []),
    ...(prunes ? (["prune-manifests"] as const) : []),
  ]);
}

/**
 * Whether the image lacks extensions that the node runs, or has unknown contents. An `installerImage` and the installer
 * of a custom build are trusted to contain them.
 */
function mayLoseExtensions(
  { image }: UpgradeNode,
  node: Node | undefined,
  request: Request,
): boolean {
  if (node === undefined || node.extensions.length === 0) return false;
  const isNamed =
    desiredSystem(node, request).installerImage !== undefined || node.buildSuffix !== undefined;
  const isUnknown = !isNamed && readImage(image).schematic === undefined;
  return isUnknown || lostExtensions(node, image, request).length > 0;
}

interface PlannedNodes {
  readonly changes: readonly UpgradeNode[];
  /** Nodes without a usable installer image, by name. They have no entry in `changes`. */
  readonly refusals: ReadonlyMap<string, Refusal>;
}

/**
 * Whether a node takes part in a hop. A new schematic is installed with a node's first upgrade, to save a reboot. A
 * node that already runs its version gets it in the hop to that version.
 */
function takesPartIn({ to, moving = [] }: PathHop, request: Request): (node: Node) => boolean {
  return (node) => {
    const desired = desiredSystem(node, request);
    return (
      moving.some(
        ({ role, from, target }) =>
          role === node.role && from === node.talosVersion && target === desired.talosVersion,
      ) &&
      (node.talosVersion !== to || waitsForImage(node, desired))
    );
  };
}

/** Plans the upgrade of these nodes to one version. */
export function planNodes(nodes: readonly Node[], request: Request, to: Version): PlannedNodes {
  const changes: UpgradeNode[] = [];
  const refusals = new Map<string, Refusal>();
  for (const node of nodes) {
    const image = installerImage(node, request, to);
    if (typeof image === "string") changes.push(planNode(node, { image, to }, request));
    if (typeof image !== "string") refusals.set(node.name, image);
  }
  return { changes, refusals };
}

/** The node after the change, updated only in the fields that later changes depend on. */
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

function planNode(
  node: Node,
  { image, to }: Pick<UpgradeNode, "image" | "to">,
  request: Request,
): UpgradeNode {
  const { overrides, rebootMode } = desiredSystem(node, request);
  const expected = expectedSchematic(node);
  const lost = extensionsToRestore(node);
  return {
    kind: node.role === "controlplane" ? "upgrade-control-plane-node" : "upgrade-worker",
    node: node.name,
    address: node.address,
    from: node.talosVersion,
    to,
    image,
    legacy: needsLegacyPath(node),
    ...(overrides.length === 0 ? {} : { overrides }),
    ...(rebootMode === undefined ? {} : { rebootMode }),
    ...(expected === undefined ? {} : { expectedSchematic: expected }),
    ...(lost === undefined ? {} : { lostExtensions: lost }),
  };
}
