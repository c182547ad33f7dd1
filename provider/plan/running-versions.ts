import { imagePatch, installerPatch, joinPatches } from "../model/configuration-patch";
import { effectiveImages } from "../model/configured-versions";
import { installerContents } from "../model/images";
import type { Node } from "../model/node";
import { lowestVersion, type Version } from "../model/version";
import { type InstalledNode, runningInstaller } from "./images/installer-image";

/** What Talos alone reports about a node that has a machine configuration. */
export type ConfiguredNode = InstalledNode & Pick<Node, "role" | "configuration">;

/** What a node's next machine configuration needs, so that applying it changes no version. */
export interface NodeVersions {
  /** The installer of the system that it runs, with its schematic. Empty if that cannot be determined. */
  readonly installerImage: string;
  /** A strategic merge patch with its Kubernetes images and its installer. Empty if it has none of them. */
  readonly patch: string;
}

/** The configuration that a patch will be merged into. */
export type StoredConfiguration = Pick<Node, "role" | "install" | "configuration">;

/**
 * Talos rejects a component that is in two documents, so each image goes where `stored` has that component. An image that
 * the node has not configured gets the cluster's version. `node` is undefined for a machine in maintenance mode.
 */
export function nodeVersions(
  node: ConfiguredNode | undefined,
  stored: StoredConfiguration,
  clusterVersion: Version | undefined,
  kubeletVersion: Version | undefined = clusterVersion,
): NodeVersions {
  const installerImage = (node && runningInstaller(node)) ?? "";
  const images = new Map(node && effectiveImages(node));
  for (const [component, image] of effectiveImages(stored)) {
    const version = component === "kubelet" ? kubeletVersion : clusterVersion;
    if (!images.has(component) && version !== undefined)
      images.set(component, withVersion(image, version));
  }
  const patches = [
    ...[...images].map(([component, image]) => imagePatch(stored, component, image)),
    // A configuration without an installer, as in a container, gets none.
    stored.install.image && installerImage ? installerPatch(stored, installerImage) : undefined,
  ].filter((patch) => patch !== undefined);
  return { installerImage, patch: joinPatches(patches) };
}

/** Keeps a variant such as `-fat`. A digest belongs to one version, and would override the tag. */
function withVersion(image: string, version: Version): string {
  const changed = image.replace(/:v\d+\.\d+\.\d+(?:-(?:alpha|beta|rc)\.\d+)?/, `:v${version}`);
  return changed === image ? image : changed.replace(/@.*/, "");
}

/** The versions for a node that joins. Its kubelet must not be newer than any API server. */
export function versionsForNewNodes(nodes: readonly ConfiguredNode[]): {
  readonly talosVersion: Version | undefined;
  readonly kubernetesVersion: Version | undefined;
} {
  return {
    talosVersion: lowestVersion(nodes.map(({ talosVersion }) => talosVersion)),
    kubernetesVersion:
      lowestConfigured(nodes, "kube-apiserver") ?? lowestConfigured(nodes, "kubelet"),
  };
}

/** While a hop is unfinished or its kubelets are rolled back, a node that joins must not get the untested kubelet. */
export function kubeletForNewNodes(nodes: readonly ConfiguredNode[]): Version | undefined {
  return lowestConfigured(nodes, "kube-apiserver", "kubelet");
}

function lowestConfigured(
  nodes: readonly ConfiguredNode[],
  ...components: readonly string[]
): Version | undefined {
  const images = nodes.flatMap(effectiveImages).filter(([name]) => components.includes(name));
  return lowestVersion(images.flatMap(([, image]) => installerContents(image).version ?? []));
}
