import { componentLocations, imagePatch, installerPatch } from "../model/configuration-patch";
import { effectiveImages } from "../model/configured-versions";
import type { Fields } from "../model/fields";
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
): NodeVersions {
  const installerImage = (node && runningInstaller(node)) ?? "";
  const images = new Map(node && effectiveImages(node));
  for (const [component, image] of effectiveImages(stored))
    if (!images.has(component) && clusterVersion !== undefined)
      images.set(component, withVersion(image, clusterVersion));
  const patches = [
    ...[...images].map(([component, image]) => imagePatch(stored, component, image)),
    // A configuration without an installer, as in a container, gets none.
    stored.install.image && installerImage ? installerPatch(stored, installerImage) : undefined,
  ].filter((patch) => patch !== undefined);
  const main = patches.filter((patch) => !("kind" in patch));
  const documents = [
    ...(main.length === 0 ? [] : [mergeSections(main)]),
    ...patches.filter((patch) => "kind" in patch),
  ];
  return { installerImage, patch: documents.map((each) => JSON.stringify(each)).join("\n---\n") };
}

/** Keeps a variant such as `-fat`. A digest belongs to one version, and would override the tag. */
function withVersion(image: string, version: Version): string {
  const changed = image.replace(/:v\d+\.\d+\.\d+(?:-(?:alpha|beta|rc)\.\d+)?/, `:v${version}`);
  return changed === image ? image : changed.replace(/@.*/, "");
}

function mergeSections(patches: readonly Fields[]): Fields {
  const sections = new Set(Object.values(componentLocations).map(({ section }) => section));
  return Object.fromEntries(
    [...sections].flatMap((section) => {
      const entries = patches.flatMap((patch) => Object.entries((patch[section] ?? {}) as Fields));
      return entries.length === 0 ? [] : [[section, Object.fromEntries(entries)]];
    }),
  );
}

/** The versions for a node that joins. Its kubelet must not be newer than any API server. */
export function versionsForNewNodes(nodes: readonly ConfiguredNode[]): {
  readonly talosVersion: Version | undefined;
  readonly kubernetesVersion: Version | undefined;
} {
  const images = nodes.flatMap(effectiveImages);
  const lowest = (name: string): Version | undefined =>
    lowestVersion(
      images.flatMap(([component, image]) =>
        component === name ? (installerContents(image).version ?? []) : [],
      ),
    );
  return {
    talosVersion: lowestVersion(nodes.map(({ talosVersion }) => talosVersion)),
    kubernetesVersion: lowest("kube-apiserver") ?? lowest("kubelet"),
  };
}
