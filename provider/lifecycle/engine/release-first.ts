import type { Planned, Refusal } from "../../model/plan";
import type { Request } from "../../model/request";
import type { ClusterSnapshot } from "../../model/snapshot";
import { onlyReleases } from "../../plan/recovery";
import type { Stopping } from "../../ports/external";

interface Obstacles {
  readonly request: Request;
  /** What the preflight checks have found against the hops. */
  readonly blockers?: readonly Refusal[] | undefined;
  /** Without the maintenance windows. */
  readonly stopping: Stopping;
}

export interface ReleaseFirst {
  /** The part of a plan that may run now. */
  readonly allowed: (planned: Planned, snapshot: ClusterSnapshot) => Planned;
  /** Ignores the maintenance windows for as long as the latest plan only releases nodes. */
  readonly stopping: Stopping;
}

/**
 * A closed maintenance window and a preflight blocker keep nodes from going down. Neither is a reason to keep a healthy
 * node out of service, so they take effect once the contained nodes are released.
 */
export function releaseFirst(
  { request, blockers = [], stopping }: Obstacles,
  withinWindows: Stopping,
): ReleaseFirst {
  const isWindowClosed = withinWindows.reason()?.cause === "window-closed";
  let isReleasing = false;
  return {
    allowed: (planned, snapshot) => {
      if (!isWindowClosed && blockers.length === 0) return planned;
      const release = onlyReleases(planned.plan, { snapshot, request });
      isReleasing = release !== undefined;
      if (release !== undefined) return release;
      if (blockers.length === 0) return planned;
      return { kind: "refused", refusals: blockers, plan: planned.plan };
    },
    stopping: { ...withinWindows, reason: () => (isReleasing ? stopping : withinWindows).reason() },
  };
}

/** The release that an update can make although the preflight checks have found blockers, if there is one. */
export function releaseDespiteBlockers(
  { planned, snapshot }: { readonly planned: Planned; readonly snapshot: ClusterSnapshot },
  request: Request,
): Planned | undefined {
  return planned.kind === "plan" ? onlyReleases(planned.plan, { snapshot, request }) : undefined;
}
