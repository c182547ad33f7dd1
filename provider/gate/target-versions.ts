import type { LeaseRecord } from "../lease/lease-record";
import { type Component, componentNames, components, type TargetVersions } from "../model/gate";
import type { Plan } from "../model/plan";
import { type ClusterSnapshot, kubernetesVersionsOf, talosVersionsOf } from "../model/snapshot";
import { highestVersion, isOlder, type Version } from "../model/version";

/** The newest versions that the plan upgrades to. Rollbacks and changes of the image alone do not count. */
export function targetOf({ hops }: Pick<Plan, "hops">): TargetVersions {
  return highestOf((component) =>
    hops
      .filter(({ kind }) => kind === component)
      .flatMap(({ changes }) => changes.flatMap(({ from, to }) => (isOlder(from, to) ? to : []))),
  );
}

/** The steps that change versions. An upgrade has begun once one of them has. */
export const upgradeSteps: ReadonlySet<string> = new Set([
  "upgrade-kubernetes",
  "upgrade-control-plane-nodes",
  "upgrade-workers",
]);

export type UnfinishedRun = Pick<LeaseRecord, "target" | "step" | "startedAt">;

/**
 * The versions that unfinished runs have begun to install. Earlier releases did not record them, so the newest running
 * versions are used for their runs.
 */
export function begunTarget(
  records: readonly UnfinishedRun[],
  snapshot: ClusterSnapshot,
): TargetVersions {
  const running = { talos: talosVersionsOf, kubernetes: kubernetesVersionsOf };
  return mergeTargets(
    records.map(({ target, step }) => {
      if (target !== undefined || !upgradeSteps.has(step?.name ?? "")) return target ?? {};
      return highestOf((component) => {
        const versions = running[component](snapshot);
        return new Set(versions).size > 1 ? versions : [];
      });
    }),
  );
}

export function mergeTargets(targets: readonly TargetVersions[]): TargetVersions {
  return highestOf((component) => targets.flatMap((target) => target[component] ?? []));
}

/** The versions in `target` that are newer than those in `known`. */
export function newerThan(target: TargetVersions, known: TargetVersions): TargetVersions {
  return highestOf((component) => {
    const [wanted, limit] = [target[component], known[component]];
    return wanted !== undefined && (limit === undefined || isOlder(limit, wanted)) ? [wanted] : [];
  });
}

export function hasVersions(target: TargetVersions): boolean {
  return components.some((component) => target[component] !== undefined);
}

/** `Talos 1.13.0 and Kubernetes 1.35.1`. */
export function describeTarget(target: TargetVersions): string {
  return components
    .flatMap((each) =>
      target[each] === undefined ? [] : `${componentNames[each]} ${target[each]}`,
    )
    .join(" and ");
}

export function highestOf(
  versionsOf: (component: Component) => readonly Version[],
): TargetVersions {
  return Object.fromEntries(
    components.flatMap((component) => {
      const highest = highestVersion([...new Set(versionsOf(component))]);
      return highest === undefined ? [] : [[component, highest]];
    }),
  );
}
