import { type Node, controlPlaneNames } from "../node";
import type { PendingChange, UpgradeKubernetes, UpgradeNode } from "../plan";
import type { Request } from "../request";
import type { ClusterSnapshot } from "../snapshot";
import { lowestVersion, minorDistance, type Version } from "../version";
import { configuredVersion, imageAt, previousKubeletTag, runningTag } from "./kubernetes-images";
import type { NodePatch, PatchPart } from "./parts";
import { patchTraits } from "./patch-traits";

interface Cluster {
  readonly snapshot: Pick<ClusterSnapshot, "nodes">;
  readonly request: Pick<Request, "kubeletDrains">;
}

/** The kubelets that do not run the version yet. */
export function kubeletPatches(to: Version, cluster: Cluster): readonly NodePatch[] {
  return cluster.snapshot.nodes.flatMap((node) => {
    const from = node.kubeletVersion === to ? failedKubeletVersion(node) : node.kubeletVersion;
    if (from === undefined || from === to) return [];
    const previousTags = { kubelet: previousKubeletTag(node, { from, to }) };
    const patch = patchOf(node, { kind: "kubelet", from, to, previousTags });
    return { ...patch, isDrained: needsDrain(from, to, cluster) };
  });
}

/** The kubelets that a Kubernetes hop may change itself. Any of them can be the first. */
export function candidateKubelets(
  { to, deferred }: UpgradeKubernetes,
  cluster: Cluster,
): readonly NodePatch[] {
  const skipped = new Set(deferred === undefined || deferred.triesFirst ? [] : deferred.nodes);
  return kubeletPatches(to, cluster).filter(({ node }) => !skipped.has(node));
}

/** The kubelets that a Kubernetes hop changes itself. A worker stands for the first, which only the run chooses. */
export function ownKubelets(change: UpgradeKubernetes, cluster: Cluster): readonly NodePatch[] {
  const all = candidateKubelets(change, cluster);
  if (change.deferred?.triesFirst !== true) return all;
  const first = all.find(({ kind }) => kind === "upgrade-worker") ?? all[0];
  const deferred = new Set(change.deferred.nodes);
  return all.filter((each) => each === first || !deferred.has(each.node));
}

/** The kubelet that a node gets in its turn of a Talos hop, if any. */
export function deferredParts({ kubelet }: UpgradeNode, node: Node): readonly PatchPart[] {
  if (kubelet === undefined) return [];
  const previousTags = { kubelet: previousKubeletTag(node, kubelet) };
  return [{ kind: "kubelet", ...kubelet, previousTags }];
}

/** A kubelet that does not start leaves the version of its predecessor in the Node. */
function failedKubeletVersion(node: Node): Version | undefined {
  return node.kubernetesReady ? undefined : configuredVersion(node, "kubelet");
}

function needsDrain(from: Version, to: Version, { snapshot, request }: Cluster): boolean {
  if (snapshot.nodes.length === 1 || request.kubeletDrains === "never") return false;
  return request.kubeletDrains === "always" || minorDistance(from, to) !== 0;
}

/** The nodes that these changes may drain for a kubelet alone. */
export function kubeletDrainNames(
  changes: readonly PendingChange[],
  cluster: Cluster,
): readonly string[] {
  const patches = changes
    .filter((change) => change.kind === "upgrade-kubernetes")
    .flatMap((change) => candidateKubelets(change, cluster));
  return [...new Set(patches.filter(({ isDrained }) => isDrained).map(({ node }) => node))];
}

/**
 * The patches of the control-plane components that do not run the version yet, in order. Within a minor, each node has
 * one. Otherwise the skew policy requires two passes, because no component may be newer than an API server.
 */
export function controlPlanePatches(
  to: Version,
  { nodes }: Cluster["snapshot"],
): readonly NodePatch[] {
  // Where a component is down already, no further API server is put at risk.
  const isDown = ({ components }: Node): boolean => components.some(({ ready }) => !ready);
  const ordered = nodes.toSorted((left, right) => Number(isDown(right)) - Number(isDown(left)));
  return passesTo(to, nodes).flatMap((names) =>
    ordered.flatMap((node) => {
      const pending = node.components.filter(
        ({ name, version }) => names.includes(name) && version !== to,
      );
      const from = lowestVersion(pending.map(({ version }) => version));
      if (from === undefined) return [];
      const previousTags = Object.fromEntries(
        pending.map(({ name, version }) => [name, runningTag(node, name, version)]),
      );
      return patchOf(node, { kind: "control-plane", from, to, previousTags });
    }),
  );
}

function passesTo(to: Version, nodes: readonly Node[]): readonly (readonly string[])[] {
  const distances = nodes
    .flatMap(({ components }) => components)
    .filter(({ name }) => name === "kube-apiserver")
    .map(({ version }) => minorDistance(version, to));
  if (distances.every((distance) => distance === 0)) return [controlPlaneNames];
  const passes = [["kube-apiserver"], ["kube-controller-manager", "kube-scheduler"]];
  return distances.some((distance) => distance > 0) ? passes : passes.toReversed();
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
