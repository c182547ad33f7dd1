import { addToAllow } from "../../errors/commands";
import { msg } from "../../errors/message";
import { type Finding, isRebootOnly, type Hop, type Severity } from "../../model/plan";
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
import { desiredSystem, desiredVersions } from "../../model/desired-system";
import { machineConfigCommand } from "../../model/lossy-talosctl";
import { allows } from "../../model/allow";
import { isOnWayOut } from "../way-out";

/**
 * Image settings in the machine configuration that `upgrade-k8s` would overwrite. It writes one repository for all
 * nodes, with the plain version as the tag (v1.9 to v1.14 pkg/cluster/kubernetes/talos_managed.go).
 */
export function overriddenImages(facts: Facts): readonly Finding[] {
  const { plan, snapshot, request } = facts;
  if (kubernetesMoves(plan).length === 0) return [];
  const { nodes } = snapshot;
  // talosctl keeps -fat and -slim from 1.9.6 on (pkg/cluster/kubernetes/kubelet.go). Any patch of a minor may be used.
  const isKubeletSuffixKept = [
    ...talosVersionsOf(snapshot),
    ...desiredVersions(nodes, request),
  ].some((version) => isAtLeastMinor(version, 10));
  const sources = groupBy(imageSources(nodes), ({ component }) => component);
  return [
    ...droppedTags(nodes, { isKubeletSuffixKept, severity: severityIn(facts, "kubernetes") }),
    ...[...sources].flatMap(([component, ofComponent]) =>
      ofComponent.length > 1
        ? [differingSources(component, ofComponent, talosVersionsOf(snapshot))]
        : [],
    ),
  ];
}

/** For a problem of the component's first hop. */
function severityIn(facts: Facts, kind: Hop["kind"]): Severity {
  const hop = facts.plan.hops.find((each) => each.kind === kind);
  return isOnWayOut(facts, hop) ? "warning" : "blocker";
}

function differingSources(
  component: string,
  sources: readonly ImageSource[],
  talosVersions: readonly Version[],
): Finding {
  const descriptions = sources.map(({ repository, nodes }) => `${repository} on ${listed(nodes)}`);
  const message = `The nodes pull the ${component} image from different repositories: ${descriptions.join("; ")}.`;
  if (component === "kubelet") {
    const remedy = "No action is needed: each node keeps its repository.";
    return { code: "kubelet-image-overridden", severity: "note", message, remedy };
  }
  return {
    code: "component-image-overridden",
    severity: "blocker",
    message: `${message} talosctl upgrade-k8s would set the same one on all of them.`,
    remedy: msg`Set the same repository in the machine configuration of each of these nodes: ${machineConfigCommand("edit", talosVersions, "-n <address>")}.`,
  };
}

/** A digest identifies a single version, and a tag suffix, as in `v1.34.1-fat`, selects a different image. */
function droppedTags(
  nodes: readonly Node[],
  {
    isKubeletSuffixKept,
    severity,
  }: { readonly isKubeletSuffixKept: boolean; readonly severity: Severity },
): readonly Finding[] {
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
  const suffixed = having(({ tag = "" }, component) => {
    const isKept = isKubeletSuffixKept && component === "kubelet";
    const rest = isKept ? tag.replace(/-(?:fat|slim)$/, "") : tag;
    return /^v[\d.]+-(?!(?:alpha|beta|rc)\.\d+$)/.test(rest);
  });
  return [
    ...(pinned.length === 0 ? [] : [droppedDigest(pinned)]),
    ...(suffixed.length === 0 ? [] : [droppedSuffix(suffixed, severity)]),
  ];
}

function droppedDigest(names: readonly string[]): Finding {
  return {
    code: "kubernetes-digest-dropped",
    severity: "note",
    node: names.length === 1 ? names[0] : undefined,
    message: `The machine configuration of ${listed(names)} pins Kubernetes images by digest. A digest identifies a single version, so upgrade-k8s sets the new images by tag only.`,
    remedy: "To pin the new images too, add their digests after the upgrade.",
  };
}

function droppedSuffix(names: readonly string[], severity: Severity): Finding {
  return {
    code: "kubernetes-tag-dropped",
    severity,
    node: names.length === 1 ? names[0] : undefined,
    message: `The machine configuration of ${listed(names)} names a Kubernetes image whose tag has a suffix. upgrade-k8s replaces it with the standard image of the new version.`,
    remedy:
      "Provide what that image adds through a system extension, such as siderolabs/iscsi-tools, and remove the suffix from the machine configuration.",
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

/** Talos 1.8 reports the size of the file system: 936 of 1000 MiB (v1.8.4 controllers/block/discovery.go). */
const usableShare = 0.9;

/**
 * The boot partition must fit two images, the running one and the new one, or the installer fails with "no space left
 * on device" (talos#12551, talos#8548). That partition is EFI with systemd-boot and BOOT with GRUB (v1.13.0
 * internal/pkg/partition), and neither can grow. Talos does not report its usage.
 */
export function bootPartition(facts: Facts): readonly Finding[] {
  const isAllowed = allows(facts.request, "small-boot-partition");
  const installs = new Set(
    nodeMoves(facts.plan).flatMap((move) => (isRebootOnly(move) ? [] : move.node)),
  );
  const nodes = rebootedNodes(facts).filter(({ name }) => installs.has(name));
  return nodes.flatMap((node) => {
    const label = node.bootedWithUki ? "EFI" : "BOOT";
    const sizes = (facts.volumes.get(node.name) ?? [])
      .filter((volume) => volume.label === label)
      .map(({ sizeBytes }) => sizeBytes);
    // Another disk may have a partition with the same label, so use the largest.
    const size = Math.max(...sizes);
    const neededBytes = 2 * (hasLargeImage(node) ? largeImageBytes : imageBytes);
    if (sizes.length === 0 || size >= neededBytes * usableShare) return [];
    return [bootPartitionFinding(node.name, { label, size, neededBytes }, isAllowed)];
  });
}

function hasLargeImage({ extensions }: Node): boolean {
  return extensions.some(({ name }) => name.includes("nvidia"));
}

function bootPartitionFinding(
  node: string,
  { label, size, neededBytes }: { label: string; size: number; neededBytes: number },
  isAllowed: boolean,
): Finding {
  const remedy =
    "It cannot grow. Give this node a schematic with fewer extensions in overrides, or reset and reinstall it, which erases its data.";
  return {
    code: "boot-partition-small",
    severity: isAllowed ? "warning" : "blocker",
    node,
    message: `Partition ${label} has ${mebibytes(size)} MiB, but two images of this node may need ${mebibytes(neededBytes)} MiB.`,
    remedy: isAllowed
      ? remedy
      : msg`${remedy} If the images fit, ${addToAllow("small-boot-partition")}.`,
  };
}

function mebibytes(bytes: number): number {
  return Math.floor(bytes / mebibyte);
}

/**
 * An installer for a different platform than the node's. The image's kernel command line sets the platform (v1.10.0
 * pkg/imager), so the node would look for its network and machine configuration in the wrong source. Only
 * `installerImage` can cause this.
 */
export function otherPlatform(facts: Facts): readonly Finding[] {
  const { snapshot, plan, request } = facts;
  const severity = severityIn(facts, "talos");
  const moves = nodeMoves(plan).filter(({ to, image }) => image && isAtLeastMinor(to, 10));
  return withInstallerImage(snapshot.nodes, request).flatMap(
    ({ name, platform, bootedWithUki, install }) => {
      // GRUB keeps the running platform, unless it takes the image's arguments (cmd/installer/cmd/installer/install.go).
      const takesImageArguments = (to: Version): boolean =>
        bootedWithUki ||
        install.grubUseUkiCmdline ||
        (install.impliesUkiCmdline === true && isAtLeastMinor(to, 14));
      const image = moves.find(({ node, to }) => node === name && takesImageArguments(to))?.image;
      const reference = parseImageReference(image ?? "");
      const built = reference && installerNameIn(reference);
      if (built === undefined) return [];
      const imagePlatform = built.platform ?? "metal";
      return imagePlatform === platform
        ? []
        : [platformFinding(name, { platform, imagePlatform }, severity)];
    },
  );
}

function withInstallerImage(nodes: readonly Node[], request: Facts["request"]): readonly Node[] {
  return nodes.filter((node) => desiredSystem(node, request).installerImage !== undefined);
}

function platformFinding(
  node: string,
  { platform, imagePlatform }: { readonly platform: string; readonly imagePlatform: string },
  severity: Severity,
): Finding {
  return {
    code: "other-platform",
    severity,
    node,
    message: `This node runs on the platform ${platform}, but installerImage is for ${imagePlatform}. The node may come back without network.`,
    remedy: `Set installerImage to a ${platform}-installer image, or omit it so that each node keeps its own.`,
  };
}

/**
 * An unsigned image for a node that booted a signed one without Secure Boot enforcement. It boots, but cannot unlock
 * disks whose keys are sealed to the TPM measurements of a signed image (v1.13.0 internal/pkg/uki). Only
 * `installerImage` can cause this. If the firmware enforces Secure Boot, the plan is refused instead.
 */
export function unsignedImage(facts: Facts): readonly Finding[] {
  const { snapshot, plan, request } = facts;
  return withInstallerImage(snapshot.nodes, request).flatMap(
    ({ name, secureBoot, bootedSigned }) => {
      const image = nodeMoves(plan).find(({ node, image }) => image && node === name)?.image;
      const reference = parseImageReference(image ?? "");
      const isUnsigned = reference && installerNameIn(reference)?.secureBoot === false;
      if (secureBoot || !bootedSigned || isUnsigned !== true) return [];
      return [
        {
          code: "unsigned-image",
          severity: severityIn(facts, "talos"),
          node: name,
          message:
            "This node booted an image signed for Secure Boot, but installerImage is not signed. Disks sealed to the TPM would stay locked.",
          remedy:
            "Set installerImage to a <platform>-installer-secureboot image, or omit it so that each node keeps its own.",
        },
      ];
    },
  );
}
