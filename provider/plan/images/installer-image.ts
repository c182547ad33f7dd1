import { configSetCommand, shellQuote } from "../../errors/config-command";
import {
  formatImageReference,
  formatInstallerName,
  type ImageReference,
  installerNameIn,
  parseImageReference,
  parseInstallerName,
  parseInstallerPath,
  schematicIn,
  vanillaSchematic,
} from "../../model/images";
import { lockMark, type Node } from "../../model/node";
import type { Refusal } from "../../model/plan";
import type { Request } from "../../model/request";
import { isAtLeastMinor, parseBuildVersion, type Version } from "../../model/version";
import { owedSchematic } from "../fallbacks";
import { refuse } from "../refusal";

import { extensionsLost, keepingExtensions } from "./lost-extensions";

/** The public installer, not published from Talos 1.14 on (v1.14.0-rc.1 hack/release.toml). */
const publicInstaller: ImageReference = {
  registry: "ghcr.io",
  repository: "siderolabs/installer",
  tag: undefined,
  digest: undefined,
};

/** The requested schematic, given by id or inside the installer image; undefined to keep each node's own. */
export function requestedSchematic(
  request: Pick<Request, "schematicId" | "installerImage">,
): string | undefined {
  return request.schematicId ?? schematicIn(request.installerImage ?? "");
}

/**
 * The image that brings a node to a Talos version. Unless the request says otherwise it keeps the schematic
 * (extensions, kernel arguments, a board's overlay), platform, Secure Boot and registry. A refusal if the node
 * would lose extensions without `generic-image` in `allow`, or would not boot. A custom build is replaced by an
 * official one only through `installerImage`.
 */
export function installerImage(node: Node, request: Request, to: Version): string | Refusal {
  const image = chooseImage(node, request, to);
  return typeof image === "string" ? keepingExtensions(node, image, request) : image;
}

function chooseImage(node: Node, request: Request, to: Version): string | Refusal {
  if (request.installerImage !== undefined) {
    const image = givenImage(request.installerImage, request, to);
    return typeof image === "string" ? bootingImage(node, image) : image;
  }
  if (node.buildSuffix !== undefined) return customBuildImage(node, request, to);
  const schematic = request.schematicId ?? owedSchematic(node) ?? node.schematic?.id;
  if (schematic !== undefined) {
    return factoryImage({ family: factoryFamily(node, request.factory, to), schematic, to });
  }
  const image = plainImage(node, request, to);
  // What a registry of one's own holds cannot be told, only that the node does not say where its extensions come from.
  const isRisky = node.extensions.length > 0 && !request.allow.includes("generic-image");
  if (!isRisky || typeof image !== "string") return image;
  return extensionsLost({ node, image, held: [], request });
}

/**
 * The next image of a custom build: from the factory that built it, or from the repository in the machine
 * configuration. An official image may lack the kernel or overlay that the machine needs to boot.
 */
function customBuildImage(node: Node, request: Request, to: Version): string | Refusal {
  const schematic = request.schematicId ?? owedSchematic(node) ?? node.schematic?.id;
  const family = factoryFamily(node, request.factory, to);
  const hasOwnFactory = [node.schematic?.factory ?? publicFactory, family.registry].every(
    (host) => host !== publicFactory,
  );
  if (schematic !== undefined && hasOwnFactory) return factoryImage({ family, schematic, to });
  const own = ownInstaller(node);
  // A mirror keeps the path of the official image.
  const isCustom = own !== undefined && !own.repository.endsWith(publicInstaller.repository);
  if (isCustom && request.schematicId === undefined) return formatImageReference(retag(own, to));
  const official = `${family.registry ?? publicFactory}/${family.path}/${schematic ?? vanillaSchematic}`;
  return refuseCustomBuild(node, request, { own: isCustom ? own : undefined, official });
}

function refuseCustomBuild(
  node: Node,
  request: Request,
  { own, official }: { readonly own: ImageReference | undefined; readonly official: string },
): Refusal {
  const image =
    own === undefined
      ? "<registry>/<repository>"
      : formatImageReference({ ...own, tag: undefined, digest: undefined });
  // These arguments cannot be combined with installerImage.
  const conflicts = [
    ...(request.schematicId === undefined
      ? []
      : [request.schematic === undefined ? "schematicId" : "schematic"]),
    ...(request.factory === undefined ? [] : ["factory"]),
  ];
  const setImage = (value: string): string =>
    [
      ...conflicts.map((name) => `pulumi config rm ${name}`),
      configSetCommand("installerImage", value),
    ].join(" && ");
  const patch = shellQuote(JSON.stringify({ machine: { install: { image } } }));
  const values = {
    node: node.name,
    runs: `v${node.talosVersion}${node.buildSuffix ?? ""}`,
    custom: setImage(image),
    // A requested schematic overrides what the machine configuration names.
    patch:
      request.schematicId === undefined
        ? `talosctl patch machineconfig -n ${node.address} -p ${patch}`
        : "",
    official: setImage(official),
    skip: `kubectl annotate node ${node.name} ${lockMark}=custom-build && ${configSetCommand("upgradeType", "os")}`,
  };
  return refuse({ code: "INSTALLER_CUSTOM_BUILD", values });
}

/** With its own tag, else the version's. Hops before the last get their version's tag, without the digest. */
function givenImage(
  text: string,
  { talosVersion }: Pick<Request, "talosVersion">,
  to: Version,
): string | Refusal {
  const reference = parseImageReference(text);
  const last = talosVersion ?? to;
  const problem =
    reference === undefined ? "it is not an image reference" : tagProblem(reference, last);
  if (reference === undefined || problem !== undefined) {
    const values = {
      image: text,
      problem: problem ?? "",
      ...(reference && mended(reference, last)),
    };
    return refuse({ code: "INSTALLER_IMAGE_WRONG", values });
  }
  if (to !== last) return formatImageReference(retag(reference, to));
  return formatImageReference({ ...reference, tag: reference.tag ?? `v${to}` });
}

/** What to write in the place of a reference that `tagProblem` complains of. */
function mended(reference: ImageReference, version: Version): { cause: string; right: string } {
  const { tag, digest } = reference;
  const right = retag(reference, version);
  return tag === undefined
    ? { cause: "digest-alone", right: formatImageReference({ ...right, digest }) }
    : { cause: digest === undefined ? "tag" : "digest", right: formatImageReference(right) };
}

/**
 * The image, unless the node's firmware would refuse it. The installer does not check: from Talos 1.10 on it
 * replaces the signed kernel and boot loader (v1.10.0 pkg/imager/out.go, bootloader/sdboot/sdboot.go), and there is
 * no way back.
 */
function bootingImage(node: Node, image: string): string | Refusal {
  const reference = parseImageReference(image);
  const isUnsigned =
    reference !== undefined && (isPublic(reference) || isUnsignedFactoryImage(reference));
  if (!node.secureBoot || !isUnsigned) return image;
  const values = { node: node.name, image };
  return refuse({ code: "INSTALLER_UNSIGNED", values });
}

/** An image for a node without schematic and extensions: its own registry's, else the public one. */
function plainImage(node: Node, request: Request, to: Version): string | Refusal {
  const own = ownInstaller(node);
  if (request.factory === undefined && own !== undefined && !isPublic(own)) {
    return formatImageReference(retag(own, to));
  }
  if (takesSigned(node) && request.factory === undefined) {
    return refuse({ code: "INSTALLER_UNKNOWN", values: { node: node.name, to } });
  }
  const isPublished = !isAtLeastMinor(to, 14);
  if (request.factory === undefined && isPublished && !wouldBecomeMetal(node, to)) {
    return formatImageReference(retag(publicInstaller, to));
  }
  const family = factoryFamily(node, request.factory, to);
  return factoryImage({ family, schematic: vanillaSchematic, to });
}

/**
 * From Talos 1.10 on the kernel image in the public installer names the platform `metal` (v1.10.0
 * hack/release.toml, pkg/imager/profile/default.go; home-operations/tuppr#228 and #237). GRUB gets the real
 * platform (cmd/installer/pkg/install/install.go) unless it takes the image's arguments.
 */
function wouldBecomeMetal({ platform, bootedWithUki, install }: Node, to: Version): boolean {
  const takesArgumentsOfImage = bootedWithUki || install.grubUseUkiCmdline;
  return platform !== "metal" && takesArgumentsOfImage && isAtLeastMinor(to, 10);
}

/** `.machine.install.image`, unless it names a factory image, which this node does not run. */
function ownInstaller(node: Node): ImageReference | undefined {
  const reference = parseImageReference(node.install.image ?? "");
  const isBuilt = reference !== undefined && parseInstallerPath(reference).schematic !== undefined;
  return isBuilt ? undefined : reference;
}

function isPublic(reference: ImageReference): boolean {
  return (
    reference.registry === publicInstaller.registry &&
    reference.repository === publicInstaller.repository
  );
}

/** What `git describe` appends. It names one commit, so no other release has it. */
const commitSuffix = /-\d+-g[0-9a-f]+\b|-dirty\b/g;

/**
 * The same image of another version. The tag keeps its form, with or without `v` and with a vendor's suffix. The
 * digest goes, since it names one version.
 */
export function retag(reference: ImageReference, to: Version): ImageReference {
  const { tag: written = "" } = reference;
  const { release, suffix = "" } = parseBuildVersion(written) ?? {};
  const prefix = release === undefined || written.startsWith("v") ? "v" : "";
  const tag = `${prefix}${to}${release === to ? suffix : suffix.replace(commitSuffix, "")}`;
  return { ...reference, tag, digest: undefined };
}

/** Why a given reference is none of that version, a clause; undefined where it is, or is without tag and digest. */
export function tagProblem({ tag, digest }: ImageReference, version: Version): string | undefined {
  if (tag === undefined) {
    return digest === undefined ? undefined : "a digest alone does not show the version";
  }
  return parseBuildVersion(tag)?.release === version ? undefined : `its tag is not v${version}`;
}

/** v1.14.0-rc.1 pkg/images/images.go. */
const publicFactory = "factory.talos.dev";

/** A factory's registry and the path in front of the schematic, such as `metal-installer`. */
interface FactoryFamily {
  readonly registry: string | undefined;
  readonly path: string;
}

function factoryImage(parts: {
  readonly family: FactoryFamily;
  readonly schematic: string;
  readonly to: Version;
}): string {
  return formatImageReference({
    registry: parts.family.registry,
    repository: `${parts.family.path}/${parts.schematic}`,
    tag: `v${parts.to}`,
    digest: undefined,
  });
}

/**
 * Where a node's factory images come from: its own `.machine.install.image`, else the factory that built the
 * running image, else the public one. A requested factory replaces the registry, and does not know a mirror's own
 * names (image-factory internal/frontend/http/registry.go).
 */
function factoryFamily(node: Node, factory: string | undefined, to: Version): FactoryFamily {
  const own = ownFamily(node);
  if (own === undefined) {
    return {
      registry: factory ?? node.schematic?.factory ?? publicFactory,
      path: ownName(node),
    };
  }
  const name = fittingName(own.parts.at(-1) ?? "", node, to);
  if (factory === undefined) {
    return { registry: own.registry, path: [...own.parts.slice(0, -1), name].join("/") };
  }
  const isFactoryName = parseInstallerName(name) !== undefined;
  return { registry: factory, path: isFactoryName ? name : ownName(node) };
}

function ownName(node: Node): string {
  return formatInstallerName({ platform: node.platform, secureBoot: takesSigned(node) });
}

/**
 * Whether a node gets signed images. Any sign counts: a firmware in setup mode enforces nothing, but its disks may
 * be sealed to the measurements of a signed image.
 */
function takesSigned({ secureBoot, bootedSigned, install }: Node): boolean {
  const written = parseImageReference(install.image ?? "");
  const isWritten = written !== undefined && installerNameIn(written)?.secureBoot === true;
  return secureBoot || bootedSigned || isWritten;
}

/**
 * Registry and path of `.machine.install.image`, if it has the running schematic or is a mirror's: an upgrade never
 * rewrites it.
 */
function ownFamily({ install, schematic }: Node) {
  const reference = parseImageReference(install.image ?? "");
  if (reference === undefined || schematic === undefined) return undefined;
  const path = parseInstallerPath(reference);
  const isMirror = path.schematic !== undefined && path.parts.length > 1;
  const carriesOwn = isMirror || (path.schematic === schematic.id && path.parts.length > 0);
  return carriesOwn ? { registry: reference.registry, parts: path.parts } : undefined;
}

/** Whether an image is a factory's, and its name says that it is not signed for Secure Boot. */
function isUnsignedFactoryImage(reference: ImageReference): boolean {
  return installerNameIn(reference)?.secureBoot === false;
}

/**
 * Keeps the written name while it fits the machine. `installer` means metal (image-factory
 * internal/frontend/http/registry.go), and from Talos 1.10 on an image is made for one platform (v1.10.0
 * hack/release.toml). An image for another platform or without the signature does not boot. A mirror's own name
 * stays.
 */
function fittingName(written: string, node: Node, to: Version): string {
  const name = parseInstallerName(written);
  if (name === undefined) return written;
  const platformFits =
    name.platform === undefined
      ? node.platform === "metal" || !isAtLeastMinor(to, 10)
      : name.platform === node.platform;
  const fits = platformFits && name.secureBoot === takesSigned(node);
  return fits ? written : ownName(node);
}
