import { parseImageReference } from "../model/images";
import { isSelected, type LabelSelector, parseLabelSelector } from "../model/kubernetes-objects";
import type { Node } from "../model/node";
import type { ImageChoice, NodeSelection, Request } from "../model/request";
import { apiServerVersionsOf, type ClusterSnapshot, kubernetesVersionsOf } from "../model/snapshot";
import {
  highestVersion,
  isAtLeastMinor,
  lowestVersion,
  minorDistance,
  type Version,
} from "../model/version";
import { expectedSchematic, extensionsToRestore } from "./fallbacks";
import {
  type DesiredSystem,
  desiredSystem,
  isImageChosen,
  requestedSchematic,
  selects,
} from "../model/desired-system";
import type { NodeTrait } from "../model/releases";
import { etcdSettings } from "../releases/etcd-versions";
import type { PathNode, PathRequest, Realignment } from "./path/search-space";
import { byName } from "../model/text";
import { downgradesOnlyFrom } from "./path/downgrades";
import { allowedSubjects, allowedHazards } from "../model/allow";

export function pathRequest(snapshot: ClusterSnapshot, request: Request): PathRequest {
  const proxies = proxyVersions(snapshot);
  const realignment = planRealignment(snapshot);
  let path: PathRequest = {
    nodes: snapshot.nodes.map((node) => ({
      ...pathNode(node, request, proxies.get(node.name) ?? []),
      ...(node.role === "controlplane" && { etcd: etcdSettings(node, snapshot) }),
    })),
    talos: request.talosVersion,
    kubernetes: request.kubernetesVersion,
    allow: allowedHazards(request),
    written: { allow: request.allow, allowScope: request.allowScope },
    ...(realignment && { realignment }),
  };
  if (request.overrides !== undefined) path = { ...path, overrideCount: request.overrides.length };
  const downgradeFrom = allowedSubjects(request, "downgrade-from");
  if (downgradeFrom.length > 0 && downgradesOnlyFrom(downgradeFrom, path))
    path = { ...path, allow: [...path.allow, "downgrade"] };
  const staged = (request.rebootIfStaged ? snapshot.nodes : [])
    .filter((node) => node.staged !== undefined && isRequestedNode(node, request))
    .map(({ role, talosVersion }) => ({ role, talos: talosVersion }));
  return staged.length === 0 ? path : { ...path, staged };
}

/**
 * An old machine configuration takes the control plane back, but not the kube-proxy DaemonSet or the kubelets of other
 * nodes. The API servers must still go one minor at a time, and `upgrade-k8s` sets every component to their version.
 */
function planRealignment(snapshot: ClusterSnapshot): Realignment | undefined {
  const staticPods = snapshot.nodes.flatMap((node) => node.components.map((pod) => pod.version));
  const lowest = lowestVersion(staticPods);
  const apiServer = highestVersion(apiServerVersionsOf(snapshot));
  const highest = highestVersion(kubernetesVersionsOf(snapshot));
  if (lowest === undefined || apiServer === undefined || highest === undefined) return undefined;
  if (minorDistance(lowest, highest) <= 1 || minorDistance(apiServer, highest) === 0)
    return undefined;
  const isPartial = minorDistance(lowest, apiServer) > 0;
  const minor = minorDistance("1.0.0", apiServer) + (isPartial ? 0 : 1);
  const stateful = [...staticPods, ...snapshot.nodes.map((node) => node.kubeletVersion)];
  return { minor, isDowngrade: stateful.some((version) => isAtLeastMinor(version, minor + 1)) };
}

function pathNode(node: Node, request: Request, proxies: readonly Version[]): PathNode {
  const isRequested = isRequestedNode(node, request);
  const desired = desiredSystem(node, request);
  const {
    talosVersion: version,
    from: { talosVersion: index },
  } = desired;
  return {
    name: node.name,
    role: node.role,
    talos: node.talosVersion,
    kubernetes: [node.kubeletVersion, ...node.components.map(({ version }) => version), ...proxies],
    isRequested,
    ...(isRequested && version && index !== undefined && { override: { version, index } }),
    waitsForImage: isRequested && waitsForImage(node, desired),
    traits: traitsOf(node, desired),
  };
}

function proxyVersions(snapshot: ClusterSnapshot): ReadonlyMap<string, readonly Version[]> {
  const versions = new Map<string, Version[]>();
  for (const { node, version } of snapshot.kubeProxy) {
    versions.set(node, [...(versions.get(node) ?? []), version]);
  }
  return versions;
}

/** The traits of a node that known bad edges depend on, sorted. */
export function traitsOf(node: Node, desired: ImageChoice): readonly NodeTrait[] {
  const traits: readonly (readonly [NodeTrait, boolean])[] = [
    ["ghcr-installer", !isImageChosen(desired) && runsGhcrInstaller(node)],
    ["install-extensions", node.configuration?.installsExtensions === true],
    ["legacy-path", needsLegacyPath(node)],
    ["user-volumes", hasUserVolumes(node)],
    ["writes-meta", isLinkedToOmni(node)],
  ];
  return traits.flatMap(([trait, has]) => (has ? [trait] : []));
}

/** A schematic shows that the image came from a factory, regardless of the machine configuration. */
function runsGhcrInstaller({ schematic, install }: Node): boolean {
  const image = parseImageReference(install.image ?? "");
  return (
    schematic === undefined &&
    image?.registry === "ghcr.io" &&
    image.repository.startsWith("siderolabs/")
  );
}

const userVolumeKinds = ["UserVolumeConfig", "ExistingVolumeConfig"];

export function hasUserVolumes({ configuration }: Node): boolean {
  return configuration?.documentKinds.some((kind) => userVolumeKinds.includes(kind)) === true;
}

/** Omni connects to its machines through SideroLink (v1.13.0 pkg/machinery/config/types/siderolink). */
function isLinkedToOmni({ configuration }: Node): boolean {
  return configuration?.documentKinds.includes("SideroLinkConfig") === true;
}

type Selection = NodeSelection & Pick<Request, "nodesAtStart">;

/** Whether the request upgrades the node: it is selected and not locked. */
export function isRequestedNode(node: Node, request: Selection): boolean {
  return node.lock === undefined && selects(request, node, request);
}

/** The nodes that are excluded only because they are locked, sorted by name. */
export function lockedNodes(
  { nodes }: Pick<ClusterSnapshot, "nodes">,
  request: Selection,
): readonly Node[] {
  return nodes
    .filter((node) => node.lock !== undefined && selects(request, node, request))
    .toSorted(byName);
}

/** The requested nodes in upgrade order: control-plane nodes, then workers by group, each sorted by name. */
export function requestedNodes(
  snapshot: ClusterSnapshot,
  request: Selection & Pick<Request, "workerGroups">,
): readonly Node[] {
  const sorted = snapshot.nodes.filter((node) => isRequestedNode(node, request)).toSorted(byName);
  const workers = sorted.filter(({ role }) => role === "worker");
  return [
    ...sorted.filter(({ role }) => role === "controlplane"),
    ...inGroups(workers, request.workerGroups),
  ];
}

export function inGroups(workers: readonly Node[], groups: readonly string[]): readonly Node[] {
  if (groups.length === 0) return workers;
  const groupOf = groupReader(groups);
  const indexes = new Map(workers.map((worker) => [worker.name, groupOf(worker)]));
  const indexOf = ({ name }: Node): number => indexes.get(name) ?? 0;
  return workers.toSorted((left, right) => indexOf(left) - indexOf(right));
}

/**
 * Whether the node needs an image even at the requested version: it runs a different schematic than the one requested
 * or last installed, or it lost extensions.
 */
export function waitsForImage(
  node: Node,
  desired: Pick<DesiredSystem, "schematicId" | "installerImage">,
): boolean {
  const requested = requestedSchematic(desired) ?? givenSchematic(node, desired);
  const hasOther = requested !== undefined && node.schematic?.id !== requested;
  return hasOther || extensionsToRestore(node) !== undefined;
}

function givenSchematic(
  node: Node,
  { installerImage }: Pick<DesiredSystem, "installerImage">,
): string | undefined {
  return installerImage === undefined ? expectedSchematic(node) : undefined;
}

/**
 * The lifecycle path loses `.machine.install.extraKernelArgs` of nodes that boot with GRUB and do not take their kernel
 * arguments from the image (v1.13 and v1.14 documentation, upgrading-talos.mdx; siderolabs/talos#13967).
 */
export function needsLegacyPath(node: Node): boolean {
  const { extraKernelArgs, grubUseUkiCmdline } = node.install;
  return !node.bootedWithUki && extraKernelArgs.length > 0 && !grubUseUkiCmdline;
}

/** Returns the index of a node's group. */
type GroupOf = (node: Pick<Node, "labels">) => number;

/** A worker's group is the index of the first label selector that matches it. Unmatched workers come last. */
export function groupReader(groups: readonly string[]): GroupOf {
  const selectors = groups.map(selectorOf);
  return ({ labels }) => {
    const index = selectors.findIndex((selector) => isSelected(selector, labels));
    return index === -1 ? selectors.length : index;
  };
}

function selectorOf(text: string): LabelSelector | undefined {
  const parsed = parseLabelSelector(text);
  return parsed.kind === "selector" ? parsed.selector : undefined;
}
