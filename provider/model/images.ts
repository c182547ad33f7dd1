import { type ConfiguredComponent, disables, type KubernetesImages, type Node } from "./node";
import { memoize } from "./memoize";
import { parseBuildVersion, type Version } from "./version";
import { groupBy } from "./text";

/** The parts of a container image reference, as written. */
export interface ImageReference {
  /** Host with its port, such as `factory.talos.dev` or `registry.local:5000`; undefined when none is written. */
  readonly registry: string | undefined;
  /** Path below the registry, such as `metal-installer/3765…`. */
  readonly repository: string;
  readonly tag: string | undefined;
  /** Such as `sha256:…`. */
  readonly digest: string | undefined;
}

const component = "[a-z0-9]+(?:(?:\\.|_|__|-+)[a-z0-9]+)*";
const repositoryPattern = new RegExp(`^${component}(?:/${component})*$`);
const registryPattern = /^(?:[A-Za-z0-9-]+(?:\.[A-Za-z0-9-]+)*|\[[0-9a-fA-F:]+\])(?::\d{1,5})?$/;
const tagPattern = /^\w[\w.-]{0,127}$/;
const digestPattern = /^[a-z0-9]+(?:[+._-][a-z0-9]+)*:[0-9a-fA-F]{32,}$/;

/**
 * Parses a reference by the grammar of distribution/reference; undefined if it is invalid. The first path component
 * is a registry if it contains a dot or a colon or is `localhost`, so that a port is not parsed as a tag.
 */
export const parseImageReference = memoize(1_000, (text): ImageReference | undefined => {
  const [named, digest, ...rest] = text.trim().split("@");
  if (named === undefined || rest.length > 0) return undefined;
  if (digest !== undefined && !digestPattern.test(digest)) return undefined;
  const { registry, path } = splitRegistry(named);
  if (registry !== undefined && !registryPattern.test(registry)) return undefined;
  const [repository, tag, ...more] = path.split(":");
  if (repository === undefined || more.length > 0) return undefined;
  if (!repositoryPattern.test(repository)) return undefined;
  if (tag !== undefined && !tagPattern.test(tag)) return undefined;
  return { registry, repository, tag, digest };
});

export function formatImageReference(reference: ImageReference): string {
  const registry = reference.registry === undefined ? "" : `${reference.registry}/`;
  const tag = reference.tag === undefined ? "" : `:${reference.tag}`;
  const digest = reference.digest === undefined ? "" : `@${reference.digest}`;
  return `${registry}${reference.repository}${tag}${digest}`;
}

function splitRegistry(named: string): { registry: string | undefined; path: string } {
  const slash = named.indexOf("/");
  const first = slash === -1 ? "" : named.slice(0, slash);
  const isRegistry = /[.:]/.test(first) || first === "localhost";
  return isRegistry
    ? { registry: first, path: named.slice(slash + 1) }
    : { registry: undefined, path: named };
}

/**
 * The repository of an installer image, at a factory `<platform>-installer[-secureboot]/<schematic>` (image-factory
 * docs/api.md).
 */
interface InstallerPath {
  /** The parts before the schematic, such as `metal-installer`; more than one behind a proxy or mirror. */
  readonly parts: readonly string[];
  /** Undefined if the image does not come from a factory. */
  readonly schematic: string | undefined;
}

/** A parsed Image Factory installer name. */
interface InstallerName {
  /** Undefined in `installer`, which means metal (image-factory internal/frontend/http/registry.go). */
  readonly platform: string | undefined;
  /** Signed for Secure Boot. */
  readonly secureBoot: boolean;
}

export function isSchematicId(text: string): boolean {
  return /^[0-9a-f]{64}$/.test(text);
}

export function parseInstallerPath({
  repository,
}: Pick<ImageReference, "repository">): InstallerPath {
  const parts = repository.split("/");
  const last = parts.at(-1) ?? "";
  return isSchematicId(last)
    ? { parts: parts.slice(0, -1), schematic: last }
    : { parts, schematic: undefined };
}

/** The schematic that an installer image is built from; undefined where its reference names none. */
export function schematicIn(image: string): string | undefined {
  return installerContents(image).schematic;
}

/** Whether it is Sidero Labs' installer without a schematic, or a mirror of it. It has no extensions and no overlay. */
export function isStockInstaller(image: string): boolean {
  return parseImageReference(image)?.repository.endsWith("siderolabs/installer") === true;
}

/** Parses a name such as `metal-installer-secureboot`; undefined for a mirror's custom name. */
export function parseInstallerName(name: string): InstallerName | undefined {
  const match = /^(?:(?<platform>.+)-)?installer(?<secure>-secureboot)?$/.exec(name);
  if (match === null) return undefined;
  const { platform, secure } = match.groups ?? {};
  return { platform, secureBoot: secure !== undefined };
}

/** The installer name of a factory image; undefined for other images and for a mirror's custom name. */
export function installerNameIn(reference: ImageReference): InstallerName | undefined {
  const { parts, schematic } = parseInstallerPath(reference);
  return schematic === undefined ? undefined : parseInstallerName(parts.at(-1) ?? "");
}

export function formatInstallerName({ platform, secureBoot }: InstallerName): string {
  const prefix = platform === undefined ? "" : `${platform}-`;
  return `${prefix}installer${secureBoot ? "-secureboot" : ""}`;
}

/** What an installer image contains, judging by its reference. */
interface InstallerContents {
  readonly version: Version | undefined;
  readonly schematic: string | undefined;
}

/** Version and schematic in `…/<schematic id>:v1.13.0`, without a vendor's suffix such as `-rk3588`. */
export function installerContents(image: string): InstallerContents {
  const reference = parseImageReference(image);
  return {
    version: parseBuildVersion(reference?.tag ?? "")?.release,
    schematic: reference && parseInstallerPath(reference).schematic,
  };
}

/** Whether the node runs the image. False if the reference has no version. */
export function runsImage(node: Pick<Node, "talosVersion" | "schematic">, image: string): boolean {
  const { version, schematic } = installerContents(image);
  if (version !== node.talosVersion) return false;
  return schematic === undefined || schematic === node.schematic?.id;
}

/**
 * Maps the names that running extensions report to their current names (image-factory internal/profile/profile.go,
 * ExtensionNameAlias).
 */
const renamed: ReadonlyMap<string, string> = new Map([
  ["v4l-uvc", "v4l-uvc-drivers"],
  ["usb-modem", "usb-modem-drivers"],
  ["gasket", "gasket-driver"],
  ["talos-vmtoolsd", "vmtoolsd-guest-agent"],
  ["xe-guest-utilities", "xen-guest-agent"],
  ["nvidia-fabricmanager", "nvidia-fabric-manager"],
  ["i915-ucode", "i915"],
  ["amdgpu-firmware", "amdgpu"],
]);

/**
 * One name for an extension, reported as `iscsi-tools` and listed as `siderolabs/iscsi-tools`. NVIDIA's driver
 * branches `-lts`, `-production` and `-new-feature` replace each other.
 */
export function extensionName(text: string): string {
  const plain = plainExtensionName(text).replace(/-(?:lts|production|new-feature)$/, "");
  return renamed.get(plain) ?? plain;
}

/** The setting of a schematic that has its `listed` extensions and the `running` ones, under their names at the factory. */
export function mergedExtensions(listed: readonly string[], running: readonly string[]): string {
  const added = running.map((name) => `siderolabs/${renamed.get(name) ?? name}`);
  return `officialExtensions: [${[...listed, ...added].join(", ")}]`;
}

/** Without its publisher, and with only the characters that an entry of `allow` can have. */
export function plainExtensionName(extension: string): string {
  return withoutPublisher(extension).replace(/[^\w.-]/g, "-");
}

/** `iscsi-tools` for `siderolabs/iscsi-tools`. */
export function withoutPublisher(extension: string): string {
  return extension.split("/").at(-1) ?? extension;
}

/** An extension for which the image factory installs another one, under the same schematic. */
export interface ReplacedExtension {
  /** Without the publisher, such as `nonfree-kmod-nvidia-lts`. */
  readonly name: string;
  readonly replacement: string;
  /** The first Talos version whose images have the replacement. */
  readonly since: Version;
}

/** The extension that an image contains when its schematic lists this one. */
export function afterReplacement(
  name: string,
  replaced: readonly ReplacedExtension[] = [],
): string {
  return replaced.find((each) => each.name === withoutPublisher(name))?.replacement ?? name;
}

/**
 * Entries that are not real extensions: the schematic (image-factory internal/artifacts/schematic.go), the kernel
 * module index (v1.14.0-rc.1 internal/pkg/extensions/kernel_modules.go) and an image's machine configuration
 * (pkg/imager/embed.go).
 */
export const virtualExtensions: readonly string[] = ["schematic", "modules.dep", "embedded-config"];

/** The names in the first list, as written there, for which the second has neither the extension nor its replacement. */
export function extensionsWithout(
  names: readonly string[],
  others: readonly string[],
  replaced?: readonly ReplacedExtension[],
): readonly string[] {
  const held = new Set(others.map(extensionName));
  // Earlier releases have stored `embedded-config` among the extensions that a node must have.
  for (const name of virtualExtensions) held.add(name);
  return names.filter((name) =>
    [name, afterReplacement(name, replaced)].every((each) => !held.has(extensionName(each))),
  );
}

/** The default repositories of `upgrade-k8s` (Talos v1.9 to v1.14 pkg/machinery/constants/constants.go). */
export const defaultRepositories: Readonly<Record<ConfiguredComponent, string>> = {
  kubelet: "ghcr.io/siderolabs/kubelet",
  "kube-apiserver": "registry.k8s.io/kube-apiserver",
  "kube-controller-manager": "registry.k8s.io/kube-controller-manager",
  "kube-scheduler": "registry.k8s.io/kube-scheduler",
  "kube-proxy": "registry.k8s.io/kube-proxy",
};

/** Former names of those repositories (Talos 1.1; Kubernetes, "k8s.gcr.io Image Registry Will Be Frozen"). */
const formerNames = [
  ["ghcr.io/talos-systems/", "ghcr.io/siderolabs/"],
  ["k8s.gcr.io/", "registry.k8s.io/"],
] as const;

/** Nodes that take a component from one repository. */
export interface ImageSource {
  readonly component: ConfiguredComponent;
  readonly repository: string;
  /** Names, sorted. */
  readonly nodes: readonly string[];
}

/** For each component the repositories from which the nodes take it: more than one where they differ. */
export function imageSources(
  nodes: readonly Pick<Node, "name" | "role" | "configuration">[],
): readonly ImageSource[] {
  return (Object.keys(defaultRepositories) as ConfiguredComponent[]).flatMap((component) => {
    if (component === "kube-proxy" && nodes.some((node) => disables(node, component))) return [];
    const runs = nodes.filter(({ role }) => component === "kubelet" || role === "controlplane");
    const repositories = groupBy(runs, ({ configuration }) =>
      repositoryOf(component, configuration?.images[component]),
    );
    return [...repositories].map(([repository, its]) => ({
      component,
      repository,
      nodes: its.map(({ name }) => name).toSorted(),
    }));
  });
}

/** The repository of a component's configured image, under its current name. */
export function repositoryOf(component: ConfiguredComponent, image: string | undefined): string {
  const parsed = parseImageReference(image ?? "");
  if (parsed === undefined) return defaultRepositories[component];
  const { registry, repository } = parsed;
  const name = registry === undefined ? repository : `${registry}/${repository}`;
  const [former, now] = formerNames.find(([old]) => name.startsWith(old)) ?? ["", ""];
  return `${now}${name.slice(former.length)}`;
}

/** The custom repositories, for components on which all nodes agree. */
export function customRepositories(nodes: Parameters<typeof imageSources>[0]): KubernetesImages {
  const sources = groupBy(imageSources(nodes), ({ component }) => component);
  return Object.fromEntries(
    [...sources].flatMap(([component, [source, ...others]]) =>
      others.length > 0 || source.repository === defaultRepositories[source.component]
        ? []
        : [[component, source.repository]],
    ),
  );
}

/** Talos 1.7 added all of these, so every supported talosctl has them (siderolabs/talos#8283). */
const flags: Readonly<Record<ConfiguredComponent, string>> = {
  kubelet: "--kubelet-image",
  "kube-apiserver": "--apiserver-image",
  "kube-controller-manager": "--controller-manager-image",
  "kube-scheduler": "--scheduler-image",
  "kube-proxy": "--proxy-image",
};

/** The flags that make `talosctl upgrade-k8s` keep these repositories. */
export function imageFlags(repositories: KubernetesImages = {}): readonly string[] {
  return Object.entries(repositories).flatMap(([component, repository]) => [
    flags[component as ConfiguredComponent],
    repository,
  ]);
}

/** SHA-256 of `customization: {}` and a newline: the schematic of an image without any customization. */
export const vanillaSchematic = "376567988ad370138ad8b2698212367b8edcb69b5fd68c80be1f2ec7d603b4ba";

/**
 * The name under which Talos stores a pulled image, and which the lifecycle API looks up literally: with its registry,
 * and without its tag if it has a digest (v1.13.0 internal/pkg/containers/image/image.go, Pull).
 */
export function storedName(image: string): string {
  const name = image.replace(/:[^:/@]+@/, "@");
  const [first = "", ...path] = name.split("/");
  if (path.length === 0) return `docker.io/library/${name}`;
  const hasRegistry = /[.:]/.test(first) || first === "localhost";
  return hasRegistry ? name : `docker.io/${name}`;
}

/** Whether one of the names refers to the image. For a pinned image, the same tag is not enough. */
export function namesImage(names: readonly string[], image: string): boolean {
  return names.includes(storedName(image));
}
