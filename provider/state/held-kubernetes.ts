import { allChanges, hasSuspectKubelets } from "../model/changes/hop-changes";
import { configuredVersion, patchStateOn, imageEntries } from "../model/changes/kubernetes-images";
import type { PatchPart } from "../model/changes/parts";
import type { Rejection } from "../model/fallback";
import { defaultRepositories, installerContents } from "../model/images";
import { type Node, disables } from "../model/node";
import {
  type BegunHop,
  findMachine,
  type KubernetesChange,
  type WorkloadRollout,
} from "../model/unresolved";
import { isOlder } from "../model/version";

/** Holds back the part's Kubernetes version, from whichever repository. */
export function patchRejection(
  node: string,
  { kind, from, to }: Pick<PatchPart, "kind" | "from" | "to">,
): Rejection {
  const image = `${defaultRepositories[kind === "kubelet" ? "kubelet" : "kube-apiserver"]}:v${to}`;
  return { node, kind: "rolled-back", part: kind, image, from, bootId: "", needsOwnName: true };
}

/** Holds back the templates that the manifests had for these rollouts. */
export function templateRejection(
  node: string,
  { from, to }: KubernetesChange,
  rollouts: readonly WorkloadRollout[],
): Rejection {
  const templates = rollouts.flatMap(({ kind, namespace, name, shipped }) =>
    shipped === undefined ? [] : { kind, namespace, name, shipped },
  );
  return { ...patchRejection(node, { kind: "control-plane", from, to }), templates };
}

/** The rejection that follows if an operator has reverted a part of the hop, or has removed a node that failed with it. */
export function findOperatorRejection(
  hop: BegunHop | undefined,
  nodes: readonly Node[],
  isPresent: (name: string) => boolean,
): Rejection | undefined {
  if (hop === undefined) return undefined;
  for (const changed of allChanges(hop)) {
    if (changed.kind === "boot" || !changed.patched.isApplied) continue;
    const [part] = changed.parts;
    if (!isOlder(part.from, part.to)) continue;
    const rejection = patchRejection(changed.node, part);
    if (changed.hasFailed && !isPresent(changed.node)) return { ...rejection, kind: "removed" };
    const node = findMachine(changed, nodes);
    if (node === undefined || !hasRevertedComponent(part, node)) continue;
    if (!(changed.hasFailed ?? isControlPlaneAhead(part, nodes))) continue;
    // Talos may be the cause instead, so only the pair of versions is held.
    const isOfPair = part.kind === "kubelet" && hasSuspectKubelets(hop);
    return isOfPair ? { ...rejection, request: { talosVersion: hop.goal.talos } } : rejection;
  }
  return undefined;
}

/** Across a minor the API server stays, so one component is enough. */
function hasRevertedComponent(part: PatchPart, node: Node): boolean {
  return imageEntries(part.previousTags).some(
    ([name, tag]) => patchStateOn({ ...part, previousTags: { [name]: tag } }, node) === "reverted",
  );
}

/** An owner that applies outdated configurations also reverts the API servers, which says nothing about the version. */
function isControlPlaneAhead({ to }: PatchPart, nodes: readonly Node[]): boolean {
  return nodes
    .filter(({ role }) => role === "controlplane")
    .every((node) => configuredVersion(node, "kube-apiserver") === to);
}

/** A hold ends once every component has reached its version. That of templates ends when Talos ships others. */
export function isKubernetesStillHeld(
  { image, templates }: Rejection,
  nodes: readonly Node[],
): boolean {
  const { version } = installerContents(image);
  if (version === undefined) return false;
  if (templates !== undefined || nodes.length === 0) return true;
  const proxies = nodes
    .filter((node) => node.role === "controlplane" && !disables(node, "kube-proxy"))
    .flatMap((node) => configuredVersion(node, "kube-proxy") ?? []);
  const kubelets = nodes.map(({ kubeletVersion }) => kubeletVersion);
  const components = nodes.flatMap((node) => node.components.map((each) => each.version));
  return [...kubelets, ...proxies, ...components].some((each) => isOlder(each, version));
}
