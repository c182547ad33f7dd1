import { installerContents, parseImageReference, repositoryOf } from "../images";
import type { ConfiguredComponent, KubernetesImages, Node } from "../node";
import type { Version } from "../version";
import type { PatchPart } from "./parts";

type Configured = Pick<Node, "configuration">;

export function imageEntries(
  images: KubernetesImages,
): readonly (readonly [ConfiguredComponent, string])[] {
  return Object.entries(images) as [ConfiguredComponent, string][];
}

/** Undefined if the node uses Talos' default image, or one without a version. */
export function configuredVersion(
  { configuration }: Configured,
  component: ConfiguredComponent,
): Version | undefined {
  return installerContents(configuration?.images[component] ?? "").version;
}

/**
 * The image that `talosctl upgrade-k8s` would set, so that it finds nothing to change. It keeps only the kubelet's -fat
 * or -slim suffix (v1.13.0 pkg/cluster/kubernetes/kubelet.go).
 */
export function imageAt(
  node: Configured,
  component: ConfiguredComponent,
  version: Version,
): string {
  const kubelet = component === "kubelet" ? node.configuration?.images.kubelet : undefined;
  const [suffix = ""] = /-(?:fat|slim)(?=@|$)/.exec(kubelet ?? "") ?? [];
  return withTag(node, component, `v${version}${suffix}`);
}

function withTag(
  { configuration }: Configured,
  component: ConfiguredComponent,
  tag: string,
): string {
  return `${repositoryOf(component, configuration?.images[component])}:${tag}`;
}

/** The tag and digest of a component that runs this version. An interrupted run may have configured another already. */
export function runningTag(
  node: Configured,
  component: ConfiguredComponent,
  version: Version,
): string {
  const isConfigured = configuredVersion(node, component) === version;
  const image = isConfigured
    ? node.configuration?.images[component]
    : imageAt(node, component, version);
  return tagOf(image ?? "", version);
}

/**
 * The tag and digest to which a rollback returns a kubelet that reports `from`. A tag need not name the version of its
 * kubelet. Without an image, that version is pinned, because Talos' default changes with Talos.
 */
export function previousKubeletTag(
  node: Pick<Node, "configuration" | "kubernetesReady">,
  { from, to }: Pick<PatchPart, "from" | "to">,
): string {
  const image = node.configuration?.images.kubelet;
  const configured = configuredVersion(node, "kubelet");
  // An earlier run may have set an image that has not started, and the Node then has the version of its predecessor.
  const mayBeOfRun = configured === to || (configured !== undefined && !node.kubernetesReady);
  return image === undefined || mayBeOfRun ? runningTag(node, "kubelet", from) : tagOf(image, from);
}

/** The record needs a tag, which a registry ignores if there is a digest. */
function tagOf(image: string, version: Version): string {
  const { tag, digest } = parseImageReference(image) ?? { tag: `v${version}` };
  return digest === undefined ? (tag ?? "latest") : `${tag ?? `v${version}`}@${digest}`;
}

/** The images that apply the part. */
export function newImages({ previousTags, to }: PatchPart, node: Configured): KubernetesImages {
  return Object.fromEntries(
    imageEntries(previousTags).map(([name]) => [name, imageAt(node, name, to)]),
  );
}

/** The images that revert the part. */
export function previousImages({ previousTags }: PatchPart, node: Configured): KubernetesImages {
  return Object.fromEntries(
    imageEntries(previousTags).map(([name, tag]) => [name, withTag(node, name, tag)]),
  );
}

/**
 * What the node's machine configuration says about the part. `replaced`: someone has set a third version. The running
 * versions would not do, because a component that fails to start reports none.
 */
export function patchStateOn(
  part: PatchPart,
  node: Configured,
): "applied" | "reverted" | "replaced" {
  const states = imageEntries(previousImages(part, node)).map(([component, previous]) => {
    const version = configuredVersion(node, component);
    if (version === part.to) return "applied";
    // The previous tag of a kubelet may name no version, or not the one that it reported.
    if (component === "kubelet" && version === part.from) return "reverted";
    return version === installerContents(previous).version ? "reverted" : "replaced";
  });
  if (states.length === 0 || states.includes("replaced")) return "replaced";
  return states.includes("applied") ? "applied" : "reverted";
}
