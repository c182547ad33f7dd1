import { isLostInUpgrade } from "../../model/fallback";
import type { Planned } from "../../model/plan";
import type { SupportMatrix } from "../../model/releases";
import type { ScopedRequest } from "../../model/request";
import type { ClusterSnapshot } from "../../model/snapshot";
import { makePlan } from "../../plan/make-plan";
import { isOnlyOutage } from "../../plan/outage";
import { withRecoveryFirst } from "../../plan/recovery";
import { refuse } from "../../plan/refusal";
import { withCurrentDowngrades } from "../../plan/unused-allow";
import type { Files } from "../../ports";
import type { UpgradeState } from "../../state/read-state";
import { findCorrectedNodes, suspectNodes } from "../../state/repair";
import { findWayBack } from "../../state/way-back";
import { readDurations } from "../connect/durations-file";
import { readProfileVersions } from "../connect/profile-file";
import { clusterDirectoryOf } from "../../report/cluster-files";

/** Nothing is optional, so that the preview, the run and the CLI cannot plan from different facts. */
interface LiveCluster {
  readonly snapshot: ClusterSnapshot;
  readonly request: ScopedRequest;
  readonly state: Pick<
    UpgradeState,
    | "fallbacks"
    | "rejected"
    | "installations"
    | "rollouts"
    | "rollbacks"
    | "lastHop"
    | "unresolved"
    | "unknownRecord"
  >;
  /** The release data, with the patches that `choosePatches` chose. */
  readonly matrix: SupportMatrix;
}

/** The only caller of `makePlan` for a live cluster. Throws PROFILE_UNUSABLE. */
export async function planUpgrade(
  { snapshot, request, state, matrix }: LiveCluster,
  files: Pick<Files, "list" | "readText">,
): Promise<Planned> {
  const { profile } = request;
  const hop = state.unresolved.hopAtStart;
  const planned = makePlan(snapshot, withCurrentDowngrades(request, snapshot, state.lastHop), {
    ...(profile !== undefined && { profile: await readProfileVersions(profile, files) }),
    matrix,
    durations: await readDurations(clusterDirectoryOf(request, snapshot.clusterUid), files),
    fallbacks: state.fallbacks,
    rejected: state.rejected,
    installations: state.installations,
    rollouts: state.rollouts,
    suspects: suspectNodes(hop),
    corrected: findCorrectedNodes(state.lastHop, snapshot.nodes),
    changed: hop?.nodes,
    areRolloutsUnknown: hop?.areRolloutsUnknown,
    wayBack: findWayBack(state.lastHop, request),
    areHooksPending: state.unresolved.areHooksPending,
    lastHop: state.lastHop,
  });
  // Other refusals were made without the record, so their advice may be wrong.
  if (state.unknownRecord !== undefined) {
    const refusal = refuse({ code: "RUN_RECORD_UNSUPPORTED", values: state.unknownRecord });
    return { kind: "refused", refusals: [refusal], plan: planned.plan };
  }
  const isSettled = !state.unresolved.isUnverified && !state.fallbacks.some(isLostInUpgrade);
  const isRefusedForNothing = isSettled && isOnlyOutage(planned, snapshot, request);
  if (isRefusedForNothing) return { kind: "plan", plan: planned.plan };
  return withRecoveryFirst(planned, { snapshot, request, matrix, rollbacks: state.rollbacks });
}
