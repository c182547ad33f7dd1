import { configuredVersion, patchStateOn } from "../model/changes/kubernetes-images";
import { type PatchPart, recordedPatch } from "../model/changes/parts";
import type { Rejection } from "../model/fallback";
import { defaultRepositories, installerContents } from "../model/images";
import type { Node } from "../model/node";
import { type BegunHop, findMachine } from "../model/unresolved";
import { isOlder } from "../model/version";

/** Holds back the part's Kubernetes version, from whichever repository. */
export function patchRejection(node: string, { kind, from, to }: PatchPart): Rejection {
  const image = `${defaultRepositories[kind === "kubelet" ? "kubelet" : "kube-apiserver"]}:v${to}`;
  return { node, kind: "rolled-back", part: kind, image, from, bootId: "", needsOwnName: true };
}

/** The rejection that follows if an operator has reverted a part of the hop, or has removed a node that failed with it. */
export function findOperatorRejection(
  hop: BegunHop | undefined,
  nodes: readonly Node[],
  isPresent: (name: string) => boolean,
): Rejection | undefined {
  if (hop?.kind !== "kubernetes") return undefined;
  for (const changed of hop.nodes) {
    const part = recordedPatch(changed, hop.to);
    if (part === undefined || !isOlder(part.from, part.to)) continue;
    if (!changed.patched?.isApplied) continue;
    const rejection = patchRejection(changed.node, part);
    if (changed.hasFailed && !isPresent(changed.node)) return { ...rejection, kind: "removed" };
    const node = findMachine(changed, nodes);
    if (node === undefined || patchStateOn(part, node) !== "reverted") continue;
    if (changed.hasFailed ?? isControlPlaneAhead(part, nodes)) return rejection;
  }
  return undefined;
}

/** An owner that applies outdated configurations also reverts the API servers, which says nothing about the version. */
function isControlPlaneAhead({ to }: PatchPart, nodes: readonly Node[]): boolean {
  return nodes
    .filter(({ role }) => role === "controlplane")
    .every((node) => configuredVersion(node, "kube-apiserver") === to);
}

/** A hold ends once every kubelet has reached or passed its version. */
export function isKubernetesStillHeld({ image }: Rejection, nodes: readonly Node[]): boolean {
  const { version } = installerContents(image);
  if (version === undefined) return false;
  return nodes.length === 0 || nodes.some(({ kubeletVersion }) => isOlder(kubeletVersion, version));
}
