import { msg } from "../../errors/message";
import { quoteError, UpgradeError, hasCode } from "../../errors/upgrade-error";
import type { VersionHistory } from "../../model/gate";
import type { Planned } from "../../model/plan";
import type { ClusterSnapshot } from "../../model/snapshot";
import { assertKnownCluster } from "../../observe/identity";
import { PortError, type Reporter } from "../../ports";
import { waitForRelease } from "../../lease/claim-lease";
import { toUpgradeError } from "../../run/job/run-result";
import {
  ifSameCluster,
  readState,
  type RecordSources,
  type UpgradeState,
} from "../../state/read-state";
import type { Dependencies, OpenCluster } from "../connect/dependencies";
import { type PatchChoice, runPatches } from "./choose-patches";
import { isRefusedForConcurrentRun, mayBeActive } from "./explain-concurrent-run";
import type { StoredState } from "./stored-state";
import { planUpgrade } from "./plan-upgrade";
import type { Request, ScopedRequest } from "../../model/request";
import type { Stopping } from "../../ports/external";
import type { LeasePorts, LeaseWait } from "../../lease/await-turn";
import { stopError } from "../../run/job/stopping";
import { withAllowScope } from "../../plan/allow-scope";

/** A run that does not hold the Lease, since it has changed nothing yet. */
export interface WaitingRun {
  readonly request: Request;
  readonly cluster: Pick<OpenCluster, "leases" | "observe">;
  readonly progress: Reporter;
  readonly stopping: Stopping;
}

export type Clocks = Pick<Dependencies, "clock" | "leaseClock">;

interface Planning extends WaitingRun {
  readonly cluster: WaitingRun["cluster"] & RecordSources["cluster"];
  readonly stored: StoredState | undefined;
}

/** What a run knows when it begins. */
export interface InitialPlan extends Pick<PatchChoice, "matrix" | "patches"> {
  /** The request with the entries of `allow` that apply to this upgrade. */
  readonly scoped: ScopedRequest;
  readonly snapshot: ClusterSnapshot;
  readonly state: UpgradeState;
  /** Also undefined if the state belongs to another cluster. */
  readonly stored: StoredState | undefined;
  /** The history in the state, even if that belongs to another cluster. */
  readonly history: VersionHistory | undefined;
  readonly planned: Planned;
}

type PlanningDependencies = Pick<
  Dependencies,
  "clock" | "leaseClock" | "files" | "images" | "patchCache" | "exportStack"
>;

/**
 * Observes and plans. If the plan is refused for a reason that another run may be causing, waits for that run (or
 * fails, depending on the Lease settings) and observes again.
 *
 * @throws UpgradeError from the observation or `waitForRelease`, and CLUSTER_CHANGED.
 */
export async function planWhenIdle(
  planning: Planning,
  dependencies: PlanningDependencies,
): Promise<InitialPlan> {
  for (;;) {
    const initial = await observeAndPlan(planning, dependencies);
    if (initial.state.pause ?? !isRefusedForConcurrentRun(initial.planned)) return initial;
    try {
      if (!(await waitForActiveRun(planning, dependencies))) return initial;
    } catch (error) {
      if (!hasCode(error, "LEASE_TAKEOVER_UNSAFE")) throw error;
      // If a node stays down long after the other run died, report the plan's refusal instead.
      const last = await observeAndPlan(planning, dependencies);
      if (!isRefusedForConcurrentRun(last.planned)) throw error;
      return last;
    }
  }
}

async function observeAndPlan(
  planning: Planning,
  dependencies: PlanningDependencies,
): Promise<InitialPlan> {
  const { files } = dependencies;
  const { request, cluster } = planning;
  const observe = (): Promise<ClusterSnapshot> => cluster.observe();
  const { snapshot, state } = await readState(
    { request, cluster, files },
    observe,
    planning.stored,
  );
  const liveUid = snapshot.clusterUid;
  const scoped = withAllowScope(request, snapshot, state.unresolved.hopAtStart);
  assertKnownCluster({ storedUid: planning.stored?.clusterUid, liveUid, request: scoped });
  const stored = ifSameCluster(planning.stored, snapshot);
  const live = { snapshot, request: scoped, state };
  const { matrix, patches } = await runPatches(live, dependencies);
  const planned = await planUpgrade({ ...live, matrix }, files);
  const history = planning.stored?.versionHistory;
  return { scoped, snapshot, state, stored, history, planned, matrix, patches };
}

/** Returns false if no other run was active, or the Lease may not be read. */
async function waitForActiveRun(
  planning: Planning,
  dependencies: PlanningDependencies,
): Promise<boolean> {
  const { request, cluster } = planning;
  const clock = dependencies.leaseClock ?? dependencies.clock;
  try {
    const found = await cluster.leases.read(request.lease);
    if (found === undefined || !mayBeActive(found, { clock, request })) return false;
    return await waitForOtherRuns(planning, dependencies, request.lease.waitMs);
  } catch (error) {
    if (!(error instanceof PortError)) throw toUpgradeError(error);
    if (error.kind === "not-permitted") return false;
    const values = { api: "Kubernetes API", reason: error.message };
    throw new UpgradeError("CLUSTER_UNREACHABLE", { values, cause: error });
  }
}

/**
 * Waits until no other run is changing the cluster, at most `waitMs` for a live one. Returns whether there was one.
 *
 * @throws what `waitForRelease` throws.
 */
export function waitForOtherRuns(
  run: WaitingRun,
  clocks: Clocks,
  waitMs: number,
): Promise<boolean> {
  const { ports, wait } = leaseWait(run, clocks);
  return waitForRelease(ports, { ...wait, request: { ...wait.request, waitMs } });
}

/** How a run waits for the Lease, whether or not it goes on to acquire it. */
export function leaseWait(
  { request, cluster, progress, stopping }: WaitingRun,
  { clock, leaseClock = clock }: Clocks,
): { readonly ports: LeasePorts; readonly wait: LeaseWait } {
  return {
    ports: { leases: cluster.leases, clock: leaseClock, reporter: progress },
    wait: {
      request: request.lease,
      observe: () => cluster.observe(),
      stabilizeMs: request.timeouts.nodeMs,
      interruption: () => stopError({ stopping }, "before it changed anything"),
    },
  };
}

/**
 * Releases the Lease of a run that died after finishing its work: with nothing pending, no run would ever take it over.
 * Costs one read if there is no holder. A Lease that is renewed meanwhile is left alone. Never throws. Returns whether
 * it is certain that no run is active.
 */
export async function clearDeadLease(idle: WaitingRun, clocks: Clocks): Promise<boolean> {
  try {
    await waitForOtherRuns(idle, clocks, idle.request.lease.durationMs);
    return true;
  } catch (error) {
    if (!isIgnorable(error))
      idle.progress.info(
        msg`Cannot clean up after an earlier run: ${quoteError(toUpgradeError(error))}`,
      );
    return false;
  }
}

/** The holder is alive, or Leases are not accessible. */
function isIgnorable(error: unknown): boolean {
  if (error instanceof UpgradeError) return error.code === "LEASE_HELD";
  return error instanceof PortError && error.kind !== "other";
}
