import { clusterCommand } from "../../errors/shell-commands";
import { protectedExtensions, type AllowFields } from "../../model/allow";
import { chain, configRemoveCommand, configSetCommand } from "../../errors/commands";
import { type Message, msg } from "../../errors/message";
import { installerPatch } from "../../model/configuration-patch";
import {
  formatImageReference,
  formatInstallerName,
  type ImageReference,
  installerNameIn,
  parseImageReference,
  parseInstallerName,
  parseInstallerPath,
  vanillaSchematic,
} from "../../model/images";
import { lockAnnotation, type Node } from "../../model/node";
import type { Refusal } from "../../model/plan";
import type { Request } from "../../model/request";
import { isAtLeastMinor, parseBuildVersion, type Version } from "../../model/version";
import { expectedSchematic } from "../fallbacks";
import { forOverride, refuse } from "../refusal";
import { type DesiredSystem, desiredSystem } from "../../model/desired-system";
import { extensionsLost, checkExtensions } from "./lost-extensions";
import { machineConfigCommand, machinePatchCommand } from "../../model/lossy-talosctl";

/** The public installer, not published from Talos 1.14 on (v1.14.0-rc.1 hack/release.toml). */
const publicInstaller: ImageReference = {
  registry: "ghcr.io",
  repository: "siderolabs/installer",
  tag: undefined,
  digest: undefined,
};

/** What decides the image of one node. */
type ImageRequest = DesiredSystem & AllowFields & Pick<Request, "factory">;

/**
 * The installer image that upgrades a node to a Talos version. Unless the request overrides them, the node keeps its
 * schematic (extensions, kernel arguments, board overlay), platform, Secure Boot and registry. Returns a refusal if the
 * node would not boot, or would lose extensions that `allow` does not name. Only `installerImage` can replace a
 * custom build with an official one.
 */
export function installerImage(node: Node, request: Request, to: Version): string | Refusal {
  const desired = desiredSystem(node, request);
  const chosen = chooseImage(
    node,
    { ...desired, factory: request.factory, allow: request.allow, allowScope: request.allowScope },
    to,
  );
  const image = typeof chosen === "string" ? checkExtensions(node, chosen, request) : chosen;
  return typeof image === "string" ? image : forOverride(image, desired.from.image);
}

/** What Talos reports of a node's system. */
export type InstalledNode = Pick<
  Node,
  | "address"
  | "talosVersion"
  | "buildSuffix"
  | "platform"
  | "secureBoot"
  | "bootedWithUki"
  | "bootedSigned"
  | "schematic"
  | "extensions"
  | "install"
>;

/** The installer of the system that the node runs now; undefined if only its owner can know it. */
export function runningInstaller(node: InstalledNode): string | undefined {
  const { talosVersion: to, schematic, buildSuffix, extensions } = node;
  if (buildSuffix !== undefined) return undefined;
  if (schematic !== undefined)
    return factoryImage({
      family: factoryFamily(node, undefined, to),
      schematic: schematic.id,
      to,
    });
  const image = plainImage({ ...node, name: node.address }, { factory: undefined }, to);
  return typeof image === "string" && extensions.length === 0 ? image : undefined;
}

function chooseImage(node: Node, request: ImageRequest, to: Version): string | Refusal {
  if (request.installerImage !== undefined) {
    const image = requestedImage(request.installerImage, request, to);
    return typeof image === "string" ? checkSecureBoot(node, image) : image;
  }
  if (node.buildSuffix !== undefined) return customBuildImage(node, request, to);
  const schematic = request.schematicId ?? expectedSchematic(node) ?? node.schematic?.id;
  if (schematic !== undefined) {
    return factoryImage({ family: factoryFamily(node, request.factory, to), schematic, to });
  }
  const image = plainImage(node, request, to);
  // The node has extensions but no schematic. The contents of a private installer are unknown, so assume the worst.
  const isRisky =
    protectedExtensions(
      request,
      node.extensions.map(({ name }) => name),
    ).length > 0;
  if (!isRisky || typeof image !== "string") return image;
  return extensionsLost({ node, image, held: [], request });
}

/**
 * The next image of a custom build: from the factory that built it, or from the repository in the machine
 * configuration. An official image may lack the kernel or overlay that the machine needs to boot.
 */
function customBuildImage(node: Node, request: ImageRequest, to: Version): string | Refusal {
  const schematic = request.schematicId ?? expectedSchematic(node) ?? node.schematic?.id;
  const family = factoryFamily(node, request.factory, to);
  const hasOwnFactory = [node.schematic?.factory ?? publicFactory, family.registry].every(
    (host) => host !== publicFactory,
  );
  if (schematic !== undefined && hasOwnFactory) return factoryImage({ family, schematic, to });
  const own = configuredInstaller(node);
  // A mirror keeps the path of the official image.
  const isCustom = own !== undefined && !own.repository.endsWith(publicInstaller.repository);
  if (isCustom && request.schematicId === undefined) return formatImageReference(retag(own, to));
  const official = `${family.registry ?? publicFactory}/${family.path}/${schematic ?? vanillaSchematic}`;
  return refuseCustomBuild(node, request, { own: isCustom ? own : undefined, official });
}

function refuseCustomBuild(
  node: Node,
  request: ImageRequest,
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
  const setImage = (value: string): Message =>
    chain([
      ...conflicts.map((name) => configRemoveCommand(name)),
      configSetCommand("installerImage", value),
    ]);
  const patch = installerPatch(node, image);
  const change =
    patch === undefined
      ? msg`set installer.image to ${image} with ${machineConfigCommand("edit", [node.talosVersion], `-n ${node.address}`)}`
      : machinePatchCommand(node, patch);
  // Talos rejects a new `machine.install` without a disk (v1.15.0 …/v1alpha1_validation.go).
  const lacksSection = patch !== undefined && node.install.impliesUkiCmdline === true;
  const values = {
    node: node.name,
    runs: `v${node.talosVersion}${node.buildSuffix ?? ""}`,
    custom: setImage(image),
    // A requested schematic overrides the image in the machine configuration.
    patch: request.schematicId === undefined && !lacksSection ? change : "",
    official: setImage(official),
    skip: chain([
      clusterCommand`kubectl annotate node ${node.name} ${lockAnnotation}=custom-build`,
      configSetCommand("upgradeType", "os"),
    ]),
  };
  return refuse({ code: "INSTALLER_CUSTOM_BUILD", values });
}

/**
 * Keeps the image's tag, which defaults to the version. Intermediate hops get their own version's tag and no digest.
 */
function requestedImage(
  text: string,
  { installerVersion }: ImageRequest,
  to: Version,
): string | Refusal {
  const reference = parseImageReference(text);
  const last = installerVersion ?? to;
  const problem =
    reference === undefined ? "it is not an image reference" : tagProblem(reference, last);
  if (reference === undefined || problem !== undefined) {
    const values = {
      image: text,
      problem: problem ?? "",
      ...(reference && correctReference(reference, last)),
    };
    return refuse({ code: "INSTALLER_IMAGE_WRONG", values });
  }
  if (to !== last) return formatImageReference(retag(reference, to));
  return formatImageReference({ ...reference, tag: reference.tag ?? `v${to}` });
}

/** The corrected form of a reference that `tagProblem` rejects. */
function correctReference(
  reference: ImageReference,
  version: Version,
): { cause: string; right: string } {
  const { tag, digest } = reference;
  const right = retag(reference, version);
  return tag === undefined
    ? { cause: "digest-alone", right: formatImageReference({ ...right, digest }) }
    : { cause: digest === undefined ? "tag" : "digest", right: formatImageReference(right) };
}

/**
 * Returns the image, or a refusal if Secure Boot would reject it. The installer does not check this: since Talos 1.10
 * it replaces the signed kernel and boot loader (v1.10.0 pkg/imager/out.go, bootloader/sdboot/sdboot.go), so the node
 * cannot roll back.
 */
function checkSecureBoot(node: Node, image: string): string | Refusal {
  const reference = parseImageReference(image);
  const isUnsigned =
    reference !== undefined && (isPublic(reference) || isUnsignedFactoryImage(reference));
  if (!node.secureBoot || !isUnsigned) return image;
  const values = { node: node.name, image };
  return refuse({ code: "INSTALLER_UNSIGNED", values });
}

/** The image for a node without a schematic: from its own registry if it has one, otherwise the public installer. */
function plainImage(
  node: InstalledNode & Pick<Node, "name">,
  request: Pick<ImageRequest, "factory">,
  to: Version,
): string | Refusal {
  const own = configuredInstaller(node);
  if (request.factory === undefined && own !== undefined && !isPublic(own)) {
    return formatImageReference(retag(own, to));
  }
  if (needsSignedImage(node) && request.factory === undefined) {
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
function wouldBecomeMetal(
  { platform, bootedWithUki, install }: InstalledNode,
  to: Version,
): boolean {
  const usesImageArguments = bootedWithUki || install.grubUseUkiCmdline;
  return platform !== "metal" && usesImageArguments && isAtLeastMinor(to, 10);
}

/** `.machine.install.image`, unless it names a factory image, which this node does not run. */
function configuredInstaller(node: InstalledNode): ImageReference | undefined {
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

/** The suffix that `git describe` appends. It identifies one commit, so no other release has it. */
const commitSuffix = /-\d+-g[0-9a-f]+\b|-dirty\b/g;

/**
 * The same image at another version. The tag keeps its format, including the `v` prefix and any vendor suffix. The
 * digest is dropped, because it identifies one version.
 */
export function retag(reference: ImageReference, to: Version): ImageReference {
  const { tag: configured = "" } = reference;
  const { release, suffix = "" } = parseBuildVersion(configured) ?? {};
  const prefix = release === undefined || configured.startsWith("v") ? "v" : "";
  const tag = `${prefix}${to}${release === to ? suffix : suffix.replace(commitSuffix, "")}`;
  return { ...reference, tag, digest: undefined };
}

/**
 * A clause that says why the reference does not match the version. Undefined if it matches, or has no tag or digest.
 */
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
 * The source of a node's factory images, in order of preference: `.machine.install.image`, the factory that built the
 * running image, the public factory. A requested factory replaces the registry, and does not serve a mirror's custom
 * image names (image-factory internal/frontend/http/registry.go).
 */
function factoryFamily(
  node: InstalledNode,
  factory: string | undefined,
  to: Version,
): FactoryFamily {
  const own = configuredFamily(node);
  if (own === undefined) {
    return {
      registry: factory ?? node.schematic?.factory ?? publicFactory,
      path: defaultName(node),
    };
  }
  const name = matchingName(own.parts.at(-1) ?? "", node, to);
  if (factory === undefined) {
    return { registry: own.registry, path: [...own.parts.slice(0, -1), name].join("/") };
  }
  const isFactoryName = parseInstallerName(name) !== undefined;
  return { registry: factory, path: isFactoryName ? name : defaultName(node) };
}

function defaultName(node: InstalledNode): string {
  return formatInstallerName({ platform: node.platform, secureBoot: needsSignedImage(node) });
}

/**
 * Whether a node needs signed images. Any indication counts: firmware in setup mode enforces nothing, but the disk
 * encryption keys may be sealed to the TPM measurements of a signed image.
 */
function needsSignedImage({ secureBoot, bootedSigned, install }: InstalledNode): boolean {
  const configured = parseImageReference(install.image ?? "");
  const isConfigured = configured !== undefined && installerNameIn(configured)?.secureBoot === true;
  return secureBoot || bootedSigned || isConfigured;
}

/**
 * The registry and path of `.machine.install.image`, if it has the running schematic or points to a mirror. Upgrades
 * never update that field, so it may be stale.
 */
function configuredFamily({ install, schematic }: InstalledNode) {
  const reference = parseImageReference(install.image ?? "");
  if (reference === undefined || schematic === undefined) return undefined;
  const path = parseInstallerPath(reference);
  const isMirror = path.schematic !== undefined && path.parts.length > 1;
  const carriesOwn = isMirror || (path.schematic === schematic.id && path.parts.length > 0);
  return carriesOwn ? { registry: reference.registry, parts: path.parts } : undefined;
}

/** Whether the image is a factory image whose name shows that it is not signed for Secure Boot. */
function isUnsignedFactoryImage(reference: ImageReference): boolean {
  return installerNameIn(reference)?.secureBoot === false;
}

/**
 * Keeps the configured image name if it matches the machine. `installer` means metal (image-factory
 * internal/frontend/http/registry.go), and since Talos 1.10 each image is built for one platform (v1.10.0
 * hack/release.toml). An image for another platform, or without the required signature, does not boot. A mirror's
 * custom name is always kept.
 */
function matchingName(configured: string, node: InstalledNode, to: Version): string {
  const name = parseInstallerName(configured);
  if (name === undefined) return configured;
  const platformFits =
    name.platform === undefined
      ? node.platform === "metal" || !isAtLeastMinor(to, 10)
      : name.platform === node.platform;
  const fits = platformFits && name.secureBoot === needsSignedImage(node);
  return fits ? configured : defaultName(node);
}
