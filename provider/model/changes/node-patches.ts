import type { Node } from "../node";
import type { PendingChange } from "../plan";
import type { Request } from "../request";
import type { ClusterSnapshot } from "../snapshot";
import { lowestVersion, minorDistance, type Version } from "../version";
import { imageAt, runningTag } from "./kubernetes-images";
import type { NodePatch, PatchPart } from "./parts";
import { patchTraits } from "./patch-traits";

interface Cluster {
  readonly snapshot: Pick<ClusterSnapshot, "nodes">;
  readonly request: Pick<Request, "kubeletDrains">;
}

/** The kubelets that do not run the version yet. */
export function kubeletPatches(to: Version, cluster: Cluster): readonly NodePatch[] {
  const pending = cluster.snapshot.nodes.filter(({ kubeletVersion }) => kubeletVersion !== to);
  return pending.map((node) => {
    const from = node.kubeletVersion;
    const previousTags = { kubelet: runningTag(node, "kubelet", from) };
    const patch = patchOf(node, { kind: "kubelet", from, to, previousTags });
    return { ...patch, isDrained: needsDrain(from, to, cluster) };
  });
}

function needsDrain(from: Version, to: Version, { snapshot, request }: Cluster): boolean {
  if (snapshot.nodes.length === 1 || request.kubeletDrains === "never") return false;
  return request.kubeletDrains === "always" || minorDistance(from, to) !== 0;
}

/** The nodes that these changes drain for a kubelet. */
export function kubeletDrainNames(
  changes: readonly PendingChange[],
  cluster: Cluster,
): readonly string[] {
  const patches = changes
    .filter((change) => change.kind === "upgrade-kubernetes")
    .flatMap(({ to }) => kubeletPatches(to, cluster));
  return [...new Set(patches.filter(({ isDrained }) => isDrained).map(({ node }) => node))];
}

/**
 * One patch for each control-plane node whose components do not run the version yet. None if any runs another minor:
 * the skew policy then puts all API servers first, which is left to talosctl.
 */
export function controlPlanePatches(
  to: Version,
  { nodes }: Cluster["snapshot"],
): readonly NodePatch[] {
  const all = nodes.flatMap(({ components }) => components);
  if (all.some(({ version }) => minorDistance(version, to) !== 0)) return [];
  return nodes.flatMap((node) => {
    const pending = node.components.filter(({ version }) => version !== to);
    const from = lowestVersion(pending.map(({ version }) => version));
    if (from === undefined) return [];
    const previousTags = Object.fromEntries(
      pending.map(({ name, version }) => [name, runningTag(node, name, version)]),
    );
    return patchOf(node, { kind: "control-plane", from, to, previousTags });
  });
}

/** The change that applies a part without a drain. */
export function patchOf(node: Node, part: PatchPart): NodePatch {
  return {
    kind: node.role === "worker" ? "upgrade-worker" : "upgrade-control-plane-node",
    node: node.name,
    address: node.address,
    from: part.from,
    to: part.to,
    image: imageAt(node, patchTraits[part.kind].mainImage, part.to),
    legacy: false,
    part,
    isDrained: false,
  };
}
