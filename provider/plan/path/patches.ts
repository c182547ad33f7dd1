import semver from "semver";
import type { Minor, SupportMatrix } from "../../model/releases";
import { compareVersions, isInRange, minorOf, type Version } from "../../model/version";
import { affectsKubernetes, isPreRelease } from "../../releases/matrix";

/**
 * Whether a Talos version is stable, and the release data neither forbids, avoids nor blocks it for every cluster.
 * `kubernetes` also rules out releases that are bad only with these Kubernetes versions.
 */
export function isGoodPatch(
  { badReleases, advisories }: SupportMatrix,
  version: Version,
  kubernetes: readonly Version[] = [],
): boolean {
  const excluding = [
    ...badReleases.filter(
      (each) =>
        each.effect !== "note" && each.cluster === "any" && affectsKubernetes(each, kubernetes),
    ),
    ...advisories.filter(
      (each) => each.severity === "blocker" && each.component === "talos" && !each.when,
    ),
  ];
  return (
    !isPreRelease(version) &&
    !excluding.some(({ from, to }) => from === "*" && isInRange(version, to))
  );
}

/** The distinct versions of a minor such as `1.13`, newest first. */
export function patchesOf(minor: string, versions: readonly Version[]): readonly Version[] {
  return [...new Set(versions)]
    .filter((version) => minorOf(version) === minor)
    .toSorted((left, right) => compareVersions(right, left));
}

/** A version and the patches before it, in no order. */
export function withEarlierPatches(version: Version): readonly Version[] {
  const patches = Array.from({ length: semver.patch(version) }, (_, patch) => patch);
  return [...patches.map((patch) => `${minorOf(version)}.${patch}`), version];
}

/** A copy of the matrix in which these versions are the intermediate stops of their minors. */
export function withPatches(
  matrix: SupportMatrix,
  { talos = [], kubernetes = [] }: Partial<Record<"talos" | "kubernetes", readonly Version[]>>,
): SupportMatrix {
  const replace = <Entry extends Minor>(entries: readonly Entry[], patches: readonly Version[]) =>
    entries.map((entry) => ({
      ...entry,
      latest: patchesOf(entry.minor, patches)[0] ?? entry.latest,
    }));
  return {
    ...matrix,
    talos: replace(matrix.talos, talos),
    kubernetes: replace(matrix.kubernetes, kubernetes),
  };
}
