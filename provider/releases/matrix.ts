import semver from "semver";
import type {
  BadRelease,
  KubernetesMinor,
  MatrixAdditions,
  Minor,
  MinorRange,
  SupportMatrix,
  TalosMinor,
} from "../model/releases";
import { highestVersion, isInRange, minorOf, type Version } from "../model/version";
import releases from "./releases.json";

/** The release data that this package ships. */
export const builtInMatrix: SupportMatrix = bundled();

/** Does not validate, so that no preview pays for it. A test checks that the schema gives the same result. */
function bundled(): SupportMatrix {
  const rangeOf = ({ from, to }: { from: string; to: string }): MinorRange => ({
    from: minorNumber({ minor: from }),
    to: minorNumber({ minor: to }),
  });
  return {
    updated: releases.updated,
    talos: releases.talos.map((entry) => ({
      ...entry,
      hosts: rangeOf(entry.hosts),
      kubernetes: rangeOf(entry.kubernetes),
      coveredUpTo: entry.latest,
    })),
    kubernetes: releases.kubernetes.map((entry) => ({ ...entry, coveredUpTo: entry.latest })),
    badReleases: releases.badReleases.map((entry) => ({ from: "*", cluster: "any", ...entry })),
    advisories: releases.advisories.map((entry) => ({ component: "talos", from: "*", ...entry })),
  } as unknown as SupportMatrix;
}

/**
 * Merges a user's entries into the matrix. An entry for a known minor overrides only the fields that it sets, so a file
 * that predates a field does not disable a check. An entry with a known code replaces the bundled one.
 */
export function extendMatrix(builtIn: SupportMatrix, additions: MatrixAdditions): SupportMatrix {
  const { updated = "" } = additions;
  return {
    updated: updated > builtIn.updated ? updated : builtIn.updated,
    talos: mergeMinors(builtIn.talos, additions.talos),
    kubernetes: mergeMinors(builtIn.kubernetes, additions.kubernetes),
    badReleases: mergeByCode(builtIn.badReleases, additions.badReleases),
    advisories: mergeByCode(builtIn.advisories, additions.advisories),
  };
}

function mergeMinors<Entry extends Minor>(
  known: readonly Entry[],
  added: readonly Entry[] = [],
): Entry[] {
  const byMinor = new Map(known.map((entry) => [entry.minor, entry]));
  for (const entry of added) {
    const old = byMinor.get(entry.minor);
    const coveredUpTo = highestVersion([old, entry].flatMap((each) => each?.coveredUpTo ?? []));
    byMinor.set(entry.minor, { ...old, ...entry, ...(coveredUpTo && { coveredUpTo }) });
  }
  return [...byMinor.values()].toSorted((left, right) => minorNumber(left) - minorNumber(right));
}

function mergeByCode<Entry extends { readonly code: string }>(
  known: readonly Entry[],
  added: readonly Entry[] = [],
): Entry[] {
  return [...new Map([...known, ...added].map((entry) => [entry.code, entry])).values()];
}

/** 13 for the minor `1.13`. */
export function minorNumber({ minor }: Pick<Minor, "minor">): number {
  return Number(minor.split(".")[1]);
}

/** The entry for the minor of a Talos version; undefined if the matrix does not know it. */
export function talosMinorOf(matrix: SupportMatrix, version: Version): TalosMinor | undefined {
  const wanted = minorOf(version);
  return matrix.talos.find(({ minor }) => minor === wanted);
}

/** The entry for the minor of a Kubernetes version; undefined if the matrix does not know it. */
export function kubernetesMinorOf(
  matrix: SupportMatrix,
  version: Version,
): KubernetesMinor | undefined {
  const wanted = minorOf(version);
  return matrix.kubernetes.find(({ minor }) => minor === wanted);
}

/** Compares only the minor, as Talos does. A pre-release counts as its release. */
export function acceptsKubernetes(talos: TalosMinor, kubernetes: Version): boolean {
  return hasMinor(talos.kubernetes, kubernetes);
}

/** Whether the installer of a Talos minor supports upgrading or downgrading a node from the `host` version. */
export function installsOver(target: TalosMinor, host: Version): boolean {
  return hasMinor(target.hosts, host);
}

function hasMinor({ from, to }: MinorRange, version: Version): boolean {
  const minor = semver.minor(version);
  return semver.major(version) === 1 && minor >= from && minor <= to;
}

/** The target of an intermediate hop in this minor. Undefined if no stable release is known. */
export function intermediateVersion(entry: Pick<Minor, "latest">): Version | undefined {
  return isPreRelease(entry.latest) ? undefined : entry.latest;
}

export function isPreRelease(version: Version): boolean {
  return semver.prerelease(version) !== null;
}

/** Whether a bad release or an advisory covers a hop between these versions, whatever the cluster. */
export function isBetween(
  ranges: Pick<BadRelease, "from" | "to">,
  from: Version,
  to: Version,
): boolean {
  return isInRange(from, ranges.from) && isInRange(to, ranges.to);
}

/** Whether a bad release affects a node that runs these versions of Kubernetes. */
export function affectsKubernetes(release: BadRelease, kubernetes: readonly Version[]): boolean {
  const { kubernetes: range } = release;
  return range === undefined || kubernetes.some((version) => isInRange(version, range));
}
