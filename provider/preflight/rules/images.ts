import type { Finding } from "../../model/plan";
import {
  type ImageReference,
  type ImageSource,
  imageSources,
  installerNameIn,
  parseImageReference,
} from "../../model/images";
import type { Node } from "../../model/node";
import { talosVersionsOf } from "../../model/snapshot";
import { isAtLeastMinor, type Version } from "../../model/version";
import { type Facts, kubernetesMoves, nodeMoves, rebootedNodes } from "../facts";
import { groupBy, listed } from "../../model/text";

/**
 * What `upgrade-k8s` would not keep of the images that machine configurations name. It writes one repository
 * for all nodes, and a tag that is the version alone (v1.9 to v1.14 pkg/cluster/kubernetes/talos_managed.go).
 */
export function overriddenImages({ plan, snapshot, request }: Facts): readonly Finding[] {
  if (kubernetesMoves(plan).length === 0) return [];
  const { nodes } = snapshot;
  // talosctl keeps -fat and -slim from 1.9.6 on (pkg/cluster/kubernetes/kubelet.go). Any patch of a minor may be used.
  const isKubeletSuffixKept = [...talosVersionsOf(snapshot), request.talosVersion].some(
    (version) => version !== undefined && isAtLeastMinor(version, 10),
  );
  const sources = groupBy(imageSources(nodes), ({ component }) => component);
  return [
    ...droppedTags(nodes, isKubeletSuffixKept),
    ...[...sources].flatMap(([component, its]) =>
      its.length > 1 ? [differingSources(component, its)] : [],
    ),
  ];
}

function differingSources(component: string, sources: readonly ImageSource[]): Finding {
  const places = sources.map(({ repository, nodes }) => `${repository} on ${listed(nodes)}`);
  return {
    code: component === "kubelet" ? "kubelet-image-overridden" : "component-image-overridden",
    severity: "blocker",
    node: undefined,
    message: `The nodes take the image of ${component} from different repositories: ${places.join("; ")}. talosctl upgrade-k8s would write the same one on all of them.`,
    remedy:
      "Name the same repository in the machine configuration of each of these nodes: talosctl edit machineconfig -n <address>.",
  };
}

/**
 * A digest names the image of one version, and the end of a tag, as in `v1.34.1-fat`, another image than the
 * version alone.
 */
function droppedTags(nodes: readonly Node[], isKubeletSuffixKept: boolean): readonly Finding[] {
  const having = (isDropped: (image: ImageReference, component: string) => boolean): string[] =>
    nodes
      .filter(({ configuration }) =>
        Object.entries(configuration?.images ?? {}).some(([component, image]) => {
          const parsed = parseImageReference(image);
          return parsed !== undefined && isDropped(parsed, component);
        }),
      )
      .map(({ name }) => name)
      .toSorted();
  const pinned = having(({ digest }) => digest !== undefined);
  const marked = having(({ tag = "" }, component) => {
    const isKept = isKubeletSuffixKept && component === "kubelet";
    const rest = isKept ? tag.replace(/-(?:fat|slim)$/, "") : tag;
    return /^v[\d.]+-(?!(?:alpha|beta|rc)\.\d+$)/.test(rest);
  });
  return [
    ...(pinned.length === 0 ? [] : [droppedDigest(pinned)]),
    ...(marked.length === 0 ? [] : [droppedSuffix(marked)]),
  ];
}

function droppedDigest(names: readonly string[]): Finding {
  return {
    code: "kubernetes-digest-dropped",
    severity: "note",
    node: names.length === 1 ? names[0] : undefined,
    message: `The machine configuration of ${listed(names)} pins images of Kubernetes by digest. A digest fits one version only, so upgrade-k8s writes the new images with a tag and no digest.`,
    remedy: "To pin the new images too, add their digests after the upgrade.",
  };
}

function droppedSuffix(names: readonly string[]): Finding {
  return {
    code: "kubernetes-tag-dropped",
    severity: "warning",
    node: names.length === 1 ? names[0] : undefined,
    message: `The machine configuration of ${listed(names)} names a Kubernetes image whose tag has a suffix. upgrade-k8s replaces it with the standard image of the new version.`,
    remedy:
      "Provide what that image adds through a system extension, such as siderolabs/iscsi-tools, or set the image again after the upgrade.",
  };
}

const mebibyte = 1024 * 1024;

/**
 * What Talos reserves for each of its two images, kernel and initramfs (siderolabs/talos#5097; before Talos
 * 1.0 it was less).
 */
const imageBytes = 500 * mebibyte;

/**
 * With NVIDIA's drivers an image is larger than that (talos#13604); Talos 1.11 reserves twice as much
 * (v1.11.0 hack/release.toml).
 */
const largeImageBytes = 1_000 * mebibyte;

/**
 * Too little room for two images, the running one and the new one: the installer ends with "no space left on
 * device" (talos#12551, talos#8548). They are on EFI with systemd-boot, on BOOT with GRUB (v1.13.0
 * internal/pkg/partition), and neither ever grows. How full the partition is Talos does not tell.
 */
export function bootPartition(facts: Facts): readonly Finding[] {
  return rebootedNodes(facts).flatMap((node) => {
    const label = node.bootedWithUki ? "EFI" : "BOOT";
    const sizes = (facts.volumes.get(node.name) ?? [])
      .filter((volume) => volume.label === label)
      .map(({ sizeBytes }) => sizeBytes);
    // Another disk may hold one of the same name, so the largest counts.
    const size = Math.max(...sizes);
    const neededBytes = 2 * (hasLargeImage(node) ? largeImageBytes : imageBytes);
    if (sizes.length === 0 || size >= neededBytes) return [];
    return [bootPartitionFinding(node.name, { label, size, neededBytes })];
  });
}

function hasLargeImage({ extensions }: Node): boolean {
  return extensions.some(({ name }) => name.includes("nvidia"));
}

function bootPartitionFinding(
  node: string,
  { label, size, neededBytes }: { label: string; size: number; neededBytes: number },
): Finding {
  return {
    code: "boot-partition-small",
    severity: "warning",
    node,
    message: `Partition ${label} has ${mebibytes(size)} MiB, but two images of this node may need ${mebibytes(neededBytes)} MiB.`,
    remedy:
      "It cannot grow. Use a schematic with fewer extensions, or reset and reinstall the node.",
  };
}

function mebibytes(bytes: number): number {
  return Math.floor(bytes / mebibyte);
}

/**
 * An installer of another platform than the node's. Its kernel command line names its own (v1.10.0
 * pkg/imager), so that the node looks for its network and its configuration where they are not. Only
 * `installerImage` gives a node one.
 */
export function otherPlatform({ snapshot, plan, request }: Facts): readonly Finding[] {
  if (request.installerImage === undefined) return [];
  const moves = nodeMoves(plan).filter(({ to }) => isAtLeastMinor(to, 10));
  return snapshot.nodes.flatMap(({ name, platform, bootedWithUki, install }) => {
    // GRUB keeps the running platform, unless it takes the image's arguments (cmd/installer/cmd/installer/install.go).
    const takesImageArguments = (to: Version): boolean =>
      bootedWithUki ||
      install.grubUseUkiCmdline ||
      (install.impliesUkiCmdline === true && isAtLeastMinor(to, 14));
    const image = moves.find(({ node, to }) => node === name && takesImageArguments(to))?.image;
    const reference = parseImageReference(image ?? "");
    const built = reference && installerNameIn(reference);
    if (built === undefined) return [];
    const meant = built.platform ?? "metal";
    return meant === platform ? [] : [platformFinding(name, { platform, meant })];
  });
}

function platformFinding(
  node: string,
  { platform, meant }: { readonly platform: string; readonly meant: string },
): Finding {
  return {
    code: "other-platform",
    severity: "warning",
    node,
    message: `This node runs on the platform ${platform}, but installerImage is for ${meant}. The node may come back without network.`,
    remedy: `Set installerImage to a ${platform}-installer image, or leave it out: each node then keeps its own.`,
  };
}

/**
 * An unsigned image for a node that has booted a signed one, while its firmware enforces nothing: it starts,
 * and cannot open disks that are sealed to the measurements of a signed one (v1.13.0 internal/pkg/uki). Only
 * `installerImage` gives a node one; where the firmware would refuse it, the plan does.
 */
export function unsignedImage({ snapshot, plan, request }: Facts): readonly Finding[] {
  if (request.installerImage === undefined) return [];
  return snapshot.nodes.flatMap(({ name, secureBoot, bootedSigned }) => {
    const image = nodeMoves(plan).find(({ node }) => node === name)?.image;
    const reference = parseImageReference(image ?? "");
    const isUnsigned = reference && installerNameIn(reference)?.secureBoot === false;
    if (secureBoot || !bootedSigned || isUnsigned !== true) return [];
    return [
      {
        code: "unsigned-image",
        severity: "warning",
        node: name,
        message:
          "This node booted an image signed for Secure Boot, but installerImage is not signed. Disks sealed to the TPM would stay locked.",
        remedy:
          "Set installerImage to a <platform>-installer-secureboot image, or leave it out: each node then keeps its own.",
      },
    ];
  });
}
