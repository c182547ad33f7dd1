import { configSetCommand } from "../../errors/config-command";
import type { Finding } from "../../model/plan";
import { parseImageReference } from "../../model/images";
import { highestVersion, minorOf, type Version } from "../../model/version";
import type { PlannedImage } from "./planned-images";

/** Eight characters are enough to tell schematics apart by eye. */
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
    node: undefined,
    message: `The factory ${factory} has no Talos ${version}.`,
    remedy:
      newest === undefined
        ? `Request a Talos version that https://${factory}/versions lists.`
        : `Write talosVersion: "${newest}", the newest good ${minorOf(version)} that it has: ${configSetCommand("talosVersion", newest)}.`,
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
    message: `The factory ${factory} marks Talos ${version} as broken and does not build it.`,
  };
}

/** The same finding for a version that the plan only passes through, so that talosVersion is not what to change. */
export function asIntermediate(finding: Finding, version: Version): Finding {
  const minor = minorOf(version);
  return {
    ...finding,
    remedy: `The upgrade passes through Talos ${minor}. If your supportMatrix file names ${minor}, set its latest to a patch that the factory lists. Otherwise add a patch of ${minor} to the factory.`,
  };
}

/** Of the same minor. */
export function newestPatch(version: Version, known: readonly Version[]): Version | undefined {
  return highestVersion(known.filter((other) => minorOf(other) === minorOf(version)));
}

export function patchNewer(version: Version, newest: Version): Finding {
  return {
    code: "talos-patch-newer",
    severity: "note",
    node: undefined,
    message: `Talos ${minorOf(version)} has a newer patch than ${version}: ${newest}.`,
    remedy: `Write talosVersion: "${newest}" to get its fixes (${configSetCommand("talosVersion", newest)}).`,
  };
}

export function schematicUnknown(factory: string, id: string): Finding {
  return {
    code: "schematic-unknown",
    severity: "blocker",
    node: undefined,
    message: `The factory ${factory} does not know schematic ${id}.`,
    remedy:
      "Set schematic with its content instead of schematicId, which posts it there. Or set factory to the host that knows it.",
  };
}

export function schematicNew(factory: string, id: string): Finding {
  return {
    code: "schematic-new",
    severity: "note",
    node: undefined,
    message: `The factory ${factory} does not know schematic ${id} yet.`,
    remedy: "Do nothing: pulumi up posts it there before the first change.",
  };
}

export function extensionMissing(image: PlannedImage, extensions: readonly string[]): Finding {
  const names = image.nodes.map(({ name }) => name);
  return {
    code: "extension-missing",
    severity: "blocker",
    node: onlyName(names),
    message: `The factory has no ${listed(extensions)} for Talos ${image.version}, which ${listed(names)} would need in ${image.image}.`,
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
  readonly to: string;
  readonly next: string | undefined;
}): Finding {
  const { nodes, runs, to, next = "none" } = loss;
  return {
    code: "overlay-lost",
    severity: "blocker",
    node: onlyName(nodes),
    message: `${listed(nodes)} would lose overlay ${runs} and then not boot: schematic ${shortId(to)} has ${next}.`,
    remedy: `Set schematic to one with overlay ${runs}. Or leave it out, if your boards need different overlays: each node then keeps its own.`,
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
    node: undefined,
    message: `Kubernetes ${version} does not exist: there is no ${listed(images)}.`,
    remedy:
      newest === version
        ? "Write a released kubernetesVersion."
        : `Write kubernetesVersion: "${newest}", the newest known patch of ${minorOf(version)}: ${configSetCommand("kubernetesVersion", newest)}.`,
  };
}

/** From the repositories that the machine configurations name. */
export function ownImagesMissing(version: Version, images: readonly string[]): Finding {
  return {
    code: "kubernetes-image-missing",
    severity: "blocker",
    node: undefined,
    message: `The registry that the machine configurations name lacks Kubernetes ${version}: there is no ${images.join(", ")}.`,
    remedy: "Push these images there, or write a kubernetesVersion that it has.",
  };
}

/** Everything that one host did not answer, in one finding. */
export function imagesUnknown(reason: string, subjects: readonly string[]): Finding {
  return {
    code: "image-unknown",
    severity: "note",
    node: undefined,
    message: `Cannot check from this machine whether there is ${listed(subjects)}: ${reason}.`,
    remedy:
      "Do nothing: the nodes pull it before the first change, and the upgrade stops there if they cannot.",
  };
}

/** Nodes whose machine configuration pins the installer by a digest, which no other version's image can have. */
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
      message: `The machine configuration of ${listed(names)} pins the installer by digest. A digest fits one version only, so the upgrade uses the tag.`,
      remedy: "To pin the new image too, set installerImage with its tag and digest.",
    },
  ];
}

function isPinned(image: string | undefined): boolean {
  return parseImageReference(image ?? "")?.digest !== undefined;
}

const most = 5;

/** Names for a sentence: all of a few, the first of many with how many more there are. */
export function listed(names: readonly string[]): string {
  const distinct = [...new Set(names)];
  if (distinct.length <= most) return distinct.join(", ");
  const rest = distinct.length - most + 1;
  return `${distinct.slice(0, most - 1).join(", ")} and ${rest} more`;
}

/** The only name, for a finding about one node. */
export function onlyName(names: readonly string[]): string | undefined {
  return names.length === 1 ? names[0] : undefined;
}
