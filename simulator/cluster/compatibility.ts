import semver from "semver";
import { memoize } from "../../provider/model/memoize";
import { type MinorRanges, talosMinors } from "./talos-minors";
import type { AddedReleases, ClusterOptions } from "./types";

function rangesOf(version: string, added: AddedReleases): MinorRanges | undefined {
  const entry = addedMinor(version, added);
  if (entry === undefined) return talosMinors[minor(version)];
  const { hosts, kubernetes } = entry;
  return { host: [hosts.from, hosts.to + 1], kubernetes: [kubernetes.from, kubernetes.to + 1] };
}

function addedMinor(version: string, added: AddedReleases) {
  return added.talosMinors?.find(
    (each) => each.minor === minor(version) && !(each.minor in talosMinors),
  );
}

/** Why the installer of `target` refuses to run on `host`, or undefined. */
export function hostProblem(
  host: string,
  target: string,
  added: AddedReleases = {},
): string | undefined {
  const range = rangesOf(target, added)?.host;
  if (range === undefined) return `upgrades to version ${target} are not supported`;
  if (semver.minor(host) < range[0])
    return `host version ${host} is too old to upgrade to Talos ${target}`;
  if (semver.minor(host) >= range[1])
    return `host version ${host} is too new to downgrade to Talos ${target}`;
  return undefined;
}

function minor(version: string): string {
  return `${String(semver.major(version))}.${String(semver.minor(version))}`;
}

/** Why a Talos release rejects a Kubernetes version, or undefined. */
export function kubernetesProblem(
  talos: string,
  kubernetes: string,
  added: AddedReleases = {},
): string | undefined {
  const range = rangesOf(talos, added)?.kubernetes;
  if (range === undefined) return `compatibility with version ${talos} is not supported`;
  if (semver.minor(kubernetes) < range[0])
    return `version of Kubernetes ${kubernetes} is too old to be used with Talos ${talos}`;
  if (semver.minor(kubernetes) >= range[1])
    return `version of Kubernetes ${kubernetes} is too new to be used with Talos ${talos}`;
  return undefined;
}

/** LifecycleService, ImageService and server-side apply were added in 1.13 (v1.13.0 hack/release.toml). */
export function hasLifecycleApi(talos: string): boolean {
  return semver.minor(talos) >= 13;
}

/** Since v1.12.9 and v1.13.4, `preserve` disables the etcd check of the legacy upgrade. */
export function preserveSkipsEtcdCheck(talos: string): boolean {
  return semver.satisfies(talos, ">=1.12.9 <1.13.0 || >=1.13.4", { includePrerelease: true });
}

/** Since 1.11 the node validates the Kubernetes images of a configuration. Before that, the installer does. */
export function validatesKubernetesImages(talos: string): boolean {
  return semver.minor(talos) >= 11;
}

/** DefaultEtcdVersion from each release that has changed it (pkg/machinery/constants/constants.go of each tag). */
const defaults: readonly (readonly [talos: string, tag: string])[] = [
  ["1.14.9", "v3.7.5"],
  ["1.14.7", "v3.7.4"],
  ["1.14.5", "v3.7.3"],
  ["1.14.3", "v3.7.2"],
  ["1.14.0-0", "3.7.1"],
  ["1.13.10", "v3.6.14"],
  ["1.13.4", "v3.6.12"],
  ["1.13.1", "v3.6.11"],
  ["1.13.0-0", "v3.6.9"],
  ["1.12.12", "v3.6.14"],
  ["1.12.8", "v3.6.11"],
  ["1.12.7", "v3.6.9"],
  ["1.12.5", "v3.6.8"],
  ["1.12.0-0", "v3.6.7"],
  ["1.11.3", "v3.6.5"],
  ["1.11.0-0", "v3.6.4"],
  ["1.10.9", "v3.5.26"],
  ["1.9.6", "v3.5.21"],
  ["1.9.5", "v3.5.19"],
  ["1.9.3", "v3.5.18"],
  ["1.8.4", "v3.5.17"],
];

const bundledTag = memoize(
  100,
  (talosVersion) => defaults.find(([talos]) => semver.gte(talosVersion, talos))?.[1] ?? "v3.5.16",
);

function defaultTag(talosVersion: string, releases: AddedReleases = {}): string {
  const added = addedMinor(talosVersion, releases)?.etcd;
  return added === undefined ? bundledTag(talosVersion) : `v${added}.0`;
}

/** The etcd version of a Talos release, unless the machine configuration overrides the image. */
export function etcdVersion(
  talosVersion: string,
  options: Partial<Pick<ClusterOptions, "etcdImage" | "releases">> = {},
): { server: string; storage: string } {
  const server =
    imageVersion(options.etcdImage ?? "") ??
    defaultTag(talosVersion, options.releases).replace(/^v/, "");
  return { server, storage: server.replace(/\.\d+$/, ".0") };
}

/** The image that the etcd service pulls unless the machine configuration names one (constants.go, EtcdImage). */
export function etcdImage(
  talosVersion: string,
  options: Pick<ClusterOptions, "etcdImage" | "releases">,
): string {
  const minor = semver.minor(talosVersion);
  const repository = minor >= 12 ? "registry.k8s.io/etcd" : "gcr.io/etcd-development/etcd";
  return options.etcdImage ?? `${repository}:${defaultTag(talosVersion, options.releases)}`;
}

/**
 * Whether etcd accepts the flags that Talos passes: `--experimental-…` up to 1.13, removed in etcd 3.7, and
 * `--feature-gates` since 1.14, added in etcd 3.6 (v1.13.9 and v1.14.0-rc.1 …/system/services/etcd.go).
 */
export function etcdAcceptsFlags(
  talosVersion: string,
  options: Pick<ClusterOptions, "etcdImage" | "releases">,
): boolean {
  const { server } = etcdVersion(talosVersion, options);
  return semver.gte(talosVersion, "1.14.0-0")
    ? semver.gte(server, "3.6.0")
    : semver.lt(server, "3.7.0");
}

/** The version after the last `:v` of an image reference, ignoring a digest (v1.12.0 …/v1alpha1_validation.go). */
export const imageVersion = memoize(100, (reference): string | undefined => {
  const [, version] = /.*:v([^@]+)/.exec(reference) ?? [];
  return version === undefined ? undefined : (semver.valid(version) ?? undefined);
});
