import semver from "semver";
import { memoize } from "../../../provider/model/memoize";
import type { SimulatedCluster } from "../types";

/** How the image factory differs from one that offers every release. */
export interface FactoryState {
  /** Releases published after the cluster was created. */
  readonly published?: readonly string[];
  /** Releases that it lacks, like a self-hosted factory on a partial mirror. */
  readonly missing?: readonly string[];
  /** Neither listed nor built (image-factory internal/artifacts/versions.go). */
  readonly broken?: readonly string[];
  /** An older factory ignores `?broken=true`. */
  readonly ignoresBrokenQuery?: boolean;
}

const factoryStates = new WeakMap<SimulatedCluster, FactoryState>();

/** Replaces the given fields from now on. */
export function changeFactory(sim: SimulatedCluster, change: FactoryState): void {
  factoryStates.set(sim, { ...factoryStates.get(sim), ...change });
}

/** The newest patch of each minor of siderolabs/talos in December 2026. */
const builtInTalos = "1.7.7 1.8.4 1.9.6 1.10.9 1.11.6 1.12.12 1.13.14 1.14.8 1.15.0-beta.1";

/** Versions separated by spaces, each with the patches before it, ascending. Every image pull needs this list. */
const withEarlierPatches = memoize(100, (versions): readonly string[] => {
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

/** Every Talos release in the registries, ascending. Without a cluster, only the built-in ones. */
export function talosReleases(sim?: SimulatedCluster): readonly string[] {
  const added = sim?.options.releases?.talos ?? [];
  const published = (sim && factoryStates.get(sim)?.published) ?? [];
  return withEarlierPatches([builtInTalos, ...added, ...published].join(" "));
}

/** `GET /versions`: the releases that the factory builds. */
export function factoryVersions(sim: SimulatedCluster): readonly string[] {
  const { missing = [], broken = [] } = factoryStates.get(sim) ?? {};
  return talosReleases(sim).filter((each) => !missing.includes(each) && !broken.includes(each));
}

/** `GET /versions?broken=true` (image-factory internal/frontend/http/meta.go). */
export function brokenVersions(sim: SimulatedCluster): readonly string[] {
  const { broken = [], ignoresBrokenQuery = false } = factoryStates.get(sim) ?? {};
  return ignoresBrokenQuery ? factoryVersions(sim) : broken;
}

/** Kubernetes release lines that Talos 1.7 to 1.14 accept, and a patch that none of them will reach. */
const builtInKubernetes = { oldest: 25, newest: 37, patches: 25 };

export function isKubernetesRelease(sim: SimulatedCluster, version: string): boolean {
  const { oldest, newest, patches } = builtInKubernetes;
  const { major, minor, patch } = new semver.SemVer(version);
  if (major === 1 && minor >= oldest && minor <= newest && patch <= patches) return true;
  return withEarlierPatches(sim.options.releases?.kubernetes?.join(" ") ?? "").includes(version);
}
