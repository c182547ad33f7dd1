import { createHash } from "node:crypto";
import semver from "semver";
import { isExtensionMissing } from "../defects/passive-defects";
import { isImageMissing } from "../faults/install-faults";
import type { InstalledSystem, SimulatedCluster, SimulatedExtension } from "../types";
import { factoryVersions, isKubernetesRelease, talosReleases } from "./releases";
import {
  builtExtensions,
  factoryHosts,
  officialName,
  replacementOf,
  storedSchematics,
} from "./schematics";

export function isFactoryRepository(repository: string): boolean {
  return /^(?:[A-Za-z-]+-)?installer(?:-secureboot)?\/[0-9a-f]{64}$/.test(repository);
}

/** An image lookup in a registry. */
interface ImageQuery {
  /** Such as `metal-installer/3765…` or `siderolabs/installer`. */
  readonly repository: string;
  readonly tag: string;
  /** The registry in the image reference. Undefined matches any registry. */
  readonly registry: string | undefined;
}

/** Whether a simulated registry has the image, and no fault hides it. */
export function isPublished(sim: SimulatedCluster, query: ImageQuery): boolean {
  const references = registriesFor(sim, query).map(
    (host) => `${host}/${query.repository}:${query.tag}`,
  );
  if (references.some((reference) => isImageMissing(sim, reference))) return false;
  return references.some((reference) => findImage(sim, reference) !== undefined);
}

/** CoreDNS 1.14.3, which Talos 1.12.8 ships, is the one image without a build for arm64. */
export function architecturesOf(reference: string): readonly string[] {
  return reference.endsWith("coredns/coredns:v1.14.3") ? ["amd64"] : ["amd64", "arm64"];
}

/** The registry defaults to the one implied by the repository. The factory serves all of its hosts. */
function registriesFor(sim: SimulatedCluster, { repository, registry }: ImageQuery): string[] {
  const factories = [...factoryHosts(sim)];
  if (isFactoryRepository(repository)) {
    return registry === undefined || factories.includes(registry) ? factories : [registry];
  }
  return [registry ?? (repository.startsWith("siderolabs/") ? "ghcr.io" : "registry.k8s.io")];
}

/** The image that a reference resolves to. */
export type RegistryImage =
  | {
      readonly kind: "installer";
      readonly system: Omit<InstalledSystem, "extraKernelArgs">;
      readonly secureBoot: boolean;
    }
  | { readonly kind: "kubernetes"; readonly component: string; readonly version: string }
  | { readonly kind: "other" };

/** SHA-256 of the empty customization: the factory's image without extensions. */
export const emptySchematic = "376567988ad370138ad8b2698212367b8edcb69b5fd68c80be1f2ec7d603b4ba";

const kubernetesComponents = new Set(
  "kube-apiserver kube-controller-manager kube-scheduler kube-proxy".split(" "),
);

/** Resolves a reference. Returns undefined if the registry has no such image. */
export function findImage(sim: SimulatedCluster, reference: string): RegistryImage | undefined {
  const parts = /^([^/]+)\/([^:@]+):([^:@/]+)(?:@sha256:[0-9a-f]{64})?$/.exec(reference);
  const [, host, path, tag] = parts ?? [];
  if (host === undefined || path === undefined || tag === undefined) return undefined;
  if (isImageMissing(sim, withoutDigest(reference))) return undefined;
  const build = customBuilds.get(sim)?.get(`${host}/${path}`);
  if (build !== undefined) return findCustomBuild(build, { tag, reference }, sim);
  if (host === "ghcr.io") return findInGithub(sim, { path, tag, image: reference });
  if (host === "registry.k8s.io") return findInKubernetes(sim, path, tag);
  if (host === "quay.io" || host === "docker.io" || path.endsWith("/etcd"))
    return { kind: "other" };
  // A private registry can hold the Kubernetes images under any path.
  const component = path.split("/").at(-1) ?? "";
  if (kubernetesComponents.has(component) || component === "kubelet")
    return findInKubernetes(sim, component, tag);
  return findInFactory(sim, { host, path, tag, reference });
}

/** What every installer in the repository of a custom build contains. */
export interface CustomBuild extends Pick<InstalledSystem, "extensions" | "overlay"> {
  readonly versionSuffix: string;
  /** What its image tags append to the release, such as `-rpi5`. */
  readonly tagSuffix: string;
}

const customBuilds = new WeakMap<SimulatedCluster, Map<string, CustomBuild>>();

/** Publishes a custom build of every Talos release in a repository such as `ghcr.io/talos-rpi5/installer`. */
export function publishCustomBuild(
  sim: SimulatedCluster,
  repository: string,
  build: CustomBuild,
): void {
  customBuilds.set(sim, new Map(customBuilds.get(sim)).set(repository, build));
}

function findCustomBuild(
  { tagSuffix, ...contents }: CustomBuild,
  { tag, reference }: { tag: string; reference: string },
  sim: SimulatedCluster,
): RegistryImage | undefined {
  const talosVersion = talosReleases(sim).find((release) => tag === `v${release}${tagSuffix}`);
  if (talosVersion === undefined) return undefined;
  const image = withoutDigest(reference);
  const system = { ...contents, image, talosVersion, schematicId: undefined, factory: undefined };
  return { kind: "installer", system, secureBoot: false };
}

function findInGithub(
  sim: SimulatedCluster,
  { path, tag, image }: { path: string; tag: string; image: string },
): RegistryImage | undefined {
  if (path.startsWith("siderolabs/flannel")) return { kind: "other" };
  const version = versionOf(tag);
  if (version === undefined) return undefined;
  if (path === "siderolabs/kubelet" && isKubernetesRelease(sim, version))
    return { kind: "kubernetes", component: "kubelet", version };
  // This image is no longer published since 1.14 (v1.14.0-rc.1 hack/release.toml).
  if (
    path !== "siderolabs/installer" ||
    !isAmong(talosReleases(sim), version) ||
    semver.minor(version) >= 14
  )
    return undefined;
  const system = {
    image,
    talosVersion: version,
    schematicId: undefined,
    factory: undefined,
    extensions: [],
  };
  return { kind: "installer", system, secureBoot: false };
}

function versionOf(tag: string): string | undefined {
  return tag.startsWith("v") ? (semver.valid(tag) ?? undefined) : undefined;
}

/** A release implies its pre-releases. */
function isAmong(releases: readonly string[], version: string): boolean {
  return releases.includes(version) || releases.includes(version.replace(/-.*/, ""));
}

function findInKubernetes(
  sim: SimulatedCluster,
  path: string,
  tag: string,
): RegistryImage | undefined {
  // Only 3.7.1 was published without `v` (kubernetes/k8s.io de335e5d15).
  if (path === "etcd" && /^\d[\d.]*$/.test(tag) && tag !== "3.7.1") return undefined;
  if (!kubernetesComponents.has(path) && path !== "kubelet") return { kind: "other" };
  const version = versionOf(tag);
  if (version === undefined || !isKubernetesRelease(sim, version)) return undefined;
  return { kind: "kubernetes", component: path, version };
}

/** The platforms that the image factory builds installers for. */
export const platforms: ReadonlySet<string> = new Set(
  (
    "akamai aws azure cloudstack digital-ocean equinixMetal exoscale gcp hcloud metal nocloud openstack oracle " +
    "scaleway upcloud vmware vultr"
  ).split(" "),
);

/** `<factory>/<platform>-installer[-secureboot]/<schematic>:v…`, or the older `<factory>/installer/…`. */
function findInFactory(
  sim: SimulatedCluster,
  { host, path, tag, reference }: { host: string; path: string; tag: string; reference: string },
): RegistryImage | undefined {
  const [, platform, secureBoot, schematicId] =
    /^(?:([A-Za-z-]+)-)?installer(-secureboot)?\/([0-9a-f]{64})$/.exec(path) ?? [];
  const version = versionOf(tag);
  if (schematicId === undefined || version === undefined || !isAmong(factoryVersions(sim), version))
    return undefined;
  if (platform !== undefined && !platforms.has(platform)) return undefined;
  const known = extensionsOf(sim, { host, schematicId, version });
  if (known === undefined) return undefined;
  const overlay = storedSchematics(sim).get(schematicId)?.overlay;
  const system = {
    ...(overlay === undefined ? {} : { overlay }),
    image: withoutDigest(reference),
    talosVersion: version,
    schematicId,
    factory: host,
    extensions: known,
  };
  return { kind: "installer", system, secureBoot: secureBoot !== undefined };
}

/** The extensions of a schematic, or undefined if the factory lacks one of them for this version. */
function extensionsOf(
  sim: SimulatedCluster,
  { host, schematicId, version }: { host: string; schematicId: string; version: string },
): readonly SimulatedExtension[] | undefined {
  if (!factoryHosts(sim).has(host)) return undefined;
  const stored = storedSchematics(sim).get(schematicId);
  if (stored !== undefined) return builtExtensions(sim, stored.extensions, version);
  const first = sim.schematics.get(schematicId)?.map((extension) => {
    const name = replacementOf(extension.name, version)?.replace("siderolabs/", "");
    return name === undefined ? extension : { ...extension, name };
  });
  const lacks = (name: string): boolean =>
    isExtensionMissing(sim, { extension: officialName(name), talosVersion: version });
  return first?.some(({ name }) => lacks(name)) === true ? undefined : first;
}

/** Replaces the tag with the digest, as in the result of a pull. */
export function pinned(reference: string): string {
  const tagged = withoutDigest(reference);
  return `${tagged.replace(/:[^:/]*$/, "")}@sha256:${createHash("sha256").update(tagged).digest("hex")}`;
}

export function withoutDigest(reference: string): string {
  return reference.replace(/@sha256:[0-9a-f]+$/, "");
}
