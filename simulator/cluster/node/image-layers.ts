import type { KubernetesObject } from "../object-store";
import type { SimulatedNode } from "../types";

const unpacked = new WeakMap<SimulatedNode, Set<string>>();

/** containerd keeps the layers of a pod's images in EPHEMERAL, which reboots and upgrades preserve. */
export function keepLayers(node: SimulatedNode, { spec }: KubernetesObject): void {
  const images = unpacked.get(node) ?? new Set();
  const { containers = [] } = spec as { readonly containers?: readonly { image: string }[] };
  for (const { image } of containers) images.add(image);
  unpacked.set(node, images);
}

/** Whether a pod has run the image on this node, so that a pull has nothing to download. */
export function hasLayers(node: SimulatedNode, image: string): boolean {
  return unpacked.get(node)?.has(image) === true;
}
