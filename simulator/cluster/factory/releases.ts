import semver from "semver";
import { memoize } from "../../../provider/model/memoize";
import { talosMinors } from "../talos-minors";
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

const builtInTalos = Object.values(talosMinors)
  .map(({ latest }) => latest)
  .join(" ");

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

const stableTalos = Object.values(talosMinors).filter(({ latest }) => !latest.includes("-"));

/** Kubernetes release lines that a stable Talos accepts, and a patch that none of them will reach. */
const builtInKubernetes = {
  oldest: Math.min(...stableTalos.map(({ kubernetes: [from] }) => from)),
  newest: Math.max(...stableTalos.map(({ kubernetes: [, before] }) => before - 1)),
  patches: 25,
};

export function isKubernetesRelease(sim: SimulatedCluster, version: string): boolean {
  const { oldest, newest, patches } = builtInKubernetes;
  const { major, minor, patch } = new semver.SemVer(version);
  if (major === 1 && minor >= oldest && minor <= newest && patch <= patches) return true;
  return withEarlierPatches(sim.options.releases?.kubernetes?.join(" ") ?? "").includes(version);
}
