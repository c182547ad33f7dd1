import type { ConfiguredComponent } from "../node";
import type { PatchPart } from "./parts";

/** What differs between the patches of a Kubernetes hop, as far as it needs no request. */
interface PatchTraits {
  /** Its name in progress lines and hooks. */
  readonly component: "kubelet" | "control plane";
  /** The image that stands for the patch where a change has only one. */
  readonly mainImage: ConfiguredComponent;
  /** Whose pods it can break. A patch that concerns one node is observed there, and followed by a soak period. */
  readonly scope: "node" | "cluster";
}

export const patchTraits: Readonly<Record<PatchPart["kind"], PatchTraits>> = {
  kubelet: { component: "kubelet", mainImage: "kubelet", scope: "node" },
  "control-plane": { component: "control plane", mainImage: "kube-apiserver", scope: "cluster" },
};

/** Undefined for a change that is no patch. */
export function scopeOf(
  patch: Pick<PatchPart, "kind"> | undefined,
): PatchTraits["scope"] | undefined {
  return patch && patchTraits[patch.kind].scope;
}
