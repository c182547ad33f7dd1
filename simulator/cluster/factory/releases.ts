import semver from "semver";
import { remembered } from "../../../provider/model/memoize";
import type { World } from "../types";

/** How the image factory differs from one that offers every release. */
export interface FactoryState {
  /** Releases that appeared after the world was created. */
  readonly published?: readonly string[];
  /** Releases that it lacks, like a self-hosted factory on a partial mirror. */
  readonly missing?: readonly string[];
  /** Neither listed nor built (image-factory internal/artifacts/versions.go). */
  readonly broken?: readonly string[];
  /** An older factory ignores `?broken=true`. */
  readonly ignoresBrokenQuery?: boolean;
}

const factoryStates = new WeakMap<World, FactoryState>();

/** Replaces the given fields from now on. */
export function changeFactory(world: World, change: FactoryState): void {
  factoryStates.set(world, { ...factoryStates.get(world), ...change });
}

/** The newest patch of each minor of siderolabs/talos in December 2026. */
const builtInTalos = "1.7.7 1.8.4 1.9.6 1.10.9 1.11.6 1.12.12 1.13.14 1.14.8 1.15.0-beta.1";

/** Versions separated by spaces, each with the patches before it, ascending. Every image pull needs this list. */
const withEarlierPatches = remembered(100, (versions): readonly string[] => {
  const all = versions
    .split(" ")
    .filter(Boolean)
    .flatMap((version) => {
      const { major, minor, patch } = new semver.SemVer(version);
      const earlier = Array.from({ length: patch }, (_, each) => [major, minor, each].join("."));
      return [...earlier, version];
    });
  return semver.sort([...new Set(all)]);
});

/** Every Talos release that the registries have, ascending. Without a world, those built in. */
export function talosReleases(world?: World): readonly string[] {
  const added = world?.options.releases?.talos ?? [];
  const published = (world && factoryStates.get(world)?.published) ?? [];
  return withEarlierPatches([builtInTalos, ...added, ...published].join(" "));
}

/** `GET /versions`: the releases that the factory builds. */
export function factoryVersions(world: World): readonly string[] {
  const { missing = [], broken = [] } = factoryStates.get(world) ?? {};
  return talosReleases(world).filter((each) => !missing.includes(each) && !broken.includes(each));
}

/** `GET /versions?broken=true` (image-factory internal/frontend/http/meta.go). */
export function brokenVersions(world: World): readonly string[] {
  const { broken = [], ignoresBrokenQuery = false } = factoryStates.get(world) ?? {};
  return ignoresBrokenQuery ? factoryVersions(world) : broken;
}

/** Kubernetes release lines that Talos 1.7 to 1.14 accept, and a patch that none of them will reach. */
const builtInKubernetes = { oldest: 25, newest: 37, patches: 25 };

export function isKubernetesRelease(world: World, version: string): boolean {
  const { oldest, newest, patches } = builtInKubernetes;
  const { major, minor, patch } = new semver.SemVer(version);
  if (major === 1 && minor >= oldest && minor <= newest && patch <= patches) return true;
  return withEarlierPatches(world.options.releases?.kubernetes?.join(" ") ?? "").includes(version);
}
