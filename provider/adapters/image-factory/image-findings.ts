import { configSetCommand } from "../../errors/commands";
import { msg } from "../../errors/message";
import { type Finding, type Severity } from "../../model/plan";
import { parseImageReference } from "../../model/images";
import { highestVersion, minorOf, type Version } from "../../model/version";
import type { PlannedImage } from "./planned-images";

/** Eight characters are enough to distinguish schematics. */
export function shortId(id: string): string {
  return `${id.slice(0, 8)}…`;
}

export function imageMissing({ image, nodes }: PlannedImage): Finding {
  const names = nodes.map(({ name }) => name);
  return {
    code: "image-missing",
    severity: "blocker",
    node: onlyName(names),
    message: `Image ${image} for ${listed(names)} does not exist.`,
    remedy: "Check the version, schematic and registry, or push the image to its registry.",
  };
}

export function versionMissing(
  factory: string,
  version: Version,
  known: readonly Version[],
): Finding {
  const newest = newestPatch(version, known);
  return {
    code: "talos-version-missing",
    severity: "blocker",
    message: `Image Factory ${factory} does not have Talos ${version}.`,
    remedy:
      newest === undefined
        ? `Request a Talos version that https://${factory}/versions lists.`
        : msg`Set talosVersion: "${newest}", the latest good ${minorOf(version)} release at the factory: ${configSetCommand("talosVersion", newest)}.`,
  };
}

export function versionBroken(
  factory: string,
  version: Version,
  known: readonly Version[],
): Finding {
  return {
    ...versionMissing(factory, version, known),
    code: "talos-version-broken",
    message: `Image Factory ${factory} marks Talos ${version} as broken and does not build it.`,
  };
}

/** Adapts the finding to an intermediate hop, where changing talosVersion would not help. */
export function asIntermediate(finding: Finding, version: Version): Finding {
  const minor = minorOf(version);
  return {
    ...finding,
    remedy: `The upgrade passes through Talos ${minor}. If your supportMatrix file names ${minor}, set its latest to a patch that the factory lists. Otherwise add a patch of ${minor} to the factory.`,
  };
}

/** The latest known patch release of the same minor version. */
export function newestPatch(version: Version, known: readonly Version[]): Version | undefined {
  return highestVersion(known.filter((other) => minorOf(other) === minorOf(version)));
}

export function patchNewer(version: Version, newest: Version): Finding {
  return {
    code: "talos-patch-newer",
    recommendedTalos: newest,
    severity: "note",
    message: `Talos ${minorOf(version)} has a newer patch release than ${version}: ${newest}.`,
    remedy: msg`Set talosVersion: "${newest}" to get its fixes: ${configSetCommand("talosVersion", newest)}.`,
  };
}

export function schematicUnknown(factory: string, id: string): Finding {
  return {
    code: "schematic-unknown",
    severity: "blocker",
    message: `Image Factory ${factory} does not have schematic ${id}.`,
    remedy:
      "Set schematic to its content instead of schematicId, so that it is uploaded. Or set factory to the host that has it.",
  };
}

export function schematicNew(factory: string, id: string): Finding {
  return {
    code: "schematic-new",
    severity: "note",
    message: `Image Factory ${factory} does not have schematic ${id} yet.`,
    remedy: "No action is needed: pulumi up uploads it before the first change.",
  };
}

export function extensionMissing(image: PlannedImage, extensions: readonly string[]): Finding {
  const names = image.nodes.map(({ name }) => name);
  return {
    code: "extension-missing",
    severity: "blocker",
    node: onlyName(names),
    message: `Image Factory does not have ${listed(extensions)} for Talos ${image.version}, required by ${listed(names)} in ${image.image}.`,
    remedy:
      "Request a Talos version that has them, or a schematic without them. If only the requested version has them, upgrade with the old schematic first.",
  };
}

/**
 * An overlay holds a board's firmware, boot loader and device tree (siderolabs/sbc-raspberrypi,
 * siderolabs/sbc-rockchip).
 */
export function overlayLost(loss: {
  readonly nodes: readonly string[];
  readonly runs: string;
  readonly target: string;
  readonly next: string | undefined;
}): Finding {
  const { nodes, runs, target, next = "none" } = loss;
  return {
    code: "overlay-lost",
    severity: "blocker",
    node: onlyName(nodes),
    message: `${listed(nodes)} would lose overlay ${runs} and then not boot: ${target} has ${next}.`,
    remedy: `Give these boards, and no other machine, a schematic with overlay ${runs}.`,
  };
}

/** Talos runs an overlay's installer on any machine, and some write a boot loader to the raw disk. */
export function overlayMisplaced(change: {
  readonly nodes: readonly string[];
  readonly target: string;
  readonly overlay: string;
  readonly architecture: string;
}): Finding {
  const { nodes, target, overlay, architecture } = change;
  return {
    code: "overlay-wrong-architecture",
    severity: "blocker",
    node: onlyName(nodes),
    message: `${listed(nodes)} (${architecture}) would get overlay ${overlay} from ${target}. It installs the boot loader of an arm64 board.`,
    remedy:
      "Give these nodes a schematic without an overlay, in overrides if other nodes need one.",
  };
}

/** An image that imager has built reports an official version, and no schematic. */
export function overlayUnknown(nodes: readonly string[], target: string): Finding {
  return {
    code: "overlay-unknown",
    severity: "warning",
    node: onlyName(nodes),
    message: `${listed(nodes)}: ${target} has no overlay, and it is unknown whether these arm64 machines run one. A single-board computer may not boot without it.`,
    remedy:
      "No action is needed for a server with UEFI. For a board, set its own installerImage or a schematic with its overlay, in overrides unless all nodes are that board.",
  };
}

export function schematicsNotCompared(
  nodes: readonly string[],
  target: string,
  severity: Severity,
): Finding {
  return {
    code: "schematics-not-compared",
    severity,
    node: onlyName(nodes),
    message: `${listed(nodes)}: cannot compare the running schematic with ${target}, because one of them cannot be read. A lost overlay, extension or kernel argument may go unnoticed.`,
    remedy: "Compare them yourself before the upgrade. A board does not boot without its overlay.",
  };
}

export function kubernetesMissing(
  version: Version,
  images: readonly string[],
  released: readonly Version[] = [],
): Finding {
  const newest = newestPatch(version, released) ?? version;
  return {
    code: "kubernetes-version-missing",
    severity: "blocker",
    message: `Kubernetes ${version} does not exist. Images not found: ${listed(images)}.`,
    remedy:
      newest === version
        ? "Set kubernetesVersion to a released version."
        : msg`Set kubernetesVersion: "${newest}", the latest known patch release of ${minorOf(version)}: ${configSetCommand("kubernetesVersion", newest)}.`,
  };
}

/** For images from the repositories set in the machine configurations. */
export function ownImagesMissing(version: Version, images: readonly string[]): Finding {
  return {
    code: "kubernetes-image-missing",
    severity: "blocker",
    message: `The registry set in the machine configurations does not have Kubernetes ${version}. Images not found: ${images.join(", ")}.`,
    remedy: "Push these images to the registry, or set kubernetesVersion to a version that it has.",
  };
}

/** One finding for all queries that failed for the same reason. */
export function imagesUnknown(reason: string, subjects: readonly string[]): Finding {
  return {
    code: "image-unknown",
    severity: "note",
    message: `Cannot check the availability of ${listed(subjects)} from this machine: ${reason}.`,
    remedy:
      "No action is needed: the nodes pull it before the first change, and the upgrade stops if they cannot.",
  };
}

/** Notes nodes whose machine configuration pins the installer by digest, which cannot carry over to a new version. */
export function droppedDigests(images: readonly PlannedImage[]): readonly Finding[] {
  const unpinned = images.filter(({ image }) => parseImageReference(image)?.digest === undefined);
  const nodes = unpinned
    .flatMap((image) => image.nodes)
    .filter(({ install }) => isPinned(install.image));
  const names = [...new Set(nodes.map(({ name }) => name))].sort();
  if (names.length === 0) return [];
  return [
    {
      code: "digest-dropped",
      severity: "note",
      node: onlyName(names),
      message: `The machine configuration of ${listed(names)} pins the installer by digest. A digest identifies a single version, so the upgrade uses the tag.`,
      remedy: "To pin the new image too, set installerImage with its tag and digest.",
    },
  ];
}

function isPinned(image: string | undefined): boolean {
  return parseImageReference(image ?? "")?.digest !== undefined;
}

const maxListed = 5;

/** Joins names for a message. A long list is truncated with "and N more". */
export function listed(names: readonly string[]): string {
  const distinct = [...new Set(names)];
  if (distinct.length <= maxListed) return distinct.join(", ");
  const rest = distinct.length - maxListed + 1;
  return `${distinct.slice(0, maxListed - 1).join(", ")} and ${rest} more`;
}

/** The name if there is exactly one, for a finding about a single node. */
export function onlyName(names: readonly string[]): string | undefined {
  return names.length === 1 ? names[0] : undefined;
}
