import {
  componentNames,
  isSameVersion,
  type VersionHistory,
  type ComponentVersion,
  blamedVersions,
} from "../model/gate";
import type { Finding, Planned } from "../model/plan";
import { isUpgrade } from "../model/target-versions";
import type { Unresolved } from "../model/unresolved";

/**
 * Warns of each planned version that has failed on this cluster, or was rolled back. After a requested rollback, only the
 * stack's history remembers that. The retry of an unfinished update has a warning of its own.
 */
export function failedVersionFindings(
  { plan }: Planned,
  { begun }: Pick<Unresolved, "begun">,
  history: VersionHistory | undefined,
): readonly Finding[] {
  return plan.hops.flatMap(({ kind: component, to: version, changes }): Finding[] => {
    if (component === "reboot" || !changes.some(isUpgrade) || begun[component] === version)
      return [];
    const rejected = blamedVersions(history).find(isSameVersion({ component, version }));
    // A version that the cluster has run since is only being installed on new nodes.
    const hasRunSince = history?.[component].some((record) => record.version === version);
    if (rejected === undefined || hasRunSince === true) return [];
    return [
      {
        code: "version-failed-before",
        severity: "warning",
        message: `${componentNames[component]} ${version} was tried on this cluster before: ${rejected.reason}.`,
        remedy: "Unless you have fixed the cause, request another release.",
      },
    ];
  });
}

/** Drops the notes that recommend a release which has failed on this cluster. */
export function withoutFailedRecommendations(
  findings: readonly Finding[],
  failed: readonly ComponentVersion[],
): readonly Finding[] {
  return findings.filter(
    ({ recommendedTalos: version }) =>
      version === undefined || !failed.some(isSameVersion({ component: "talos", version })),
  );
}
