import { UpgradeError } from "../../errors/upgrade-error";
import type { Planned } from "../../model/plan";
import type { Request } from "../../model/request";
import type { ClusterSnapshot } from "../../model/snapshot";
import { assertKnownCluster } from "../../observe/identity";
import { PortError, type Reporter } from "../../ports";
import type { Stopping } from "../../ports/external";
import { outwaitHolder } from "../../lease/claim-lease";
import { toUpgradeError } from "../../run/run-result";
import { stopError } from "../../run/stopping";
import { type EarlierRuns, observeAfterRuns } from "../../lease/earlier-runs";
import type { Dependencies, OpenCluster } from "../dependencies";
import { type PatchChoice, runPatches } from "./choose-patches";
import { isRefusedForConcurrentRun, mayBeAtWork } from "./explain-concurrent-run";
import { planFor } from "./preview";
import type { StoredState } from "./outputs";

/** What a run is going to plan for. */
interface Planning extends Bystander {
  readonly cluster: Pick<OpenCluster, "leases" | "journals" | "observe">;
  readonly stored: StoredState | undefined;
}

/** What a run knows when it begins. */
interface Outlook extends Pick<PatchChoice, "matrix" | "patches"> {
  readonly snapshot: ClusterSnapshot;
  readonly earlier: EarlierRuns;
  /** Undefined also where state tells of another cluster. */
  readonly stored: StoredState | undefined;
  readonly planned: Planned;
}

type Means = Pick<Dependencies, "clock" | "leaseClock" | "files" | "images" | "patchCache">;

/**
 * Observes and plans. Where the plan is refused for what another run's work brings about, that run comes first: it is
 * waited for, or refused, as the lease asks for it, and then the cluster is observed again.
 *
 * @throws UpgradeError of the observation, CLUSTER_CHANGED, and of `outwaitHolder`.
 */
export async function planWhenIdle(planning: Planning, dependencies: Means): Promise<Outlook> {
  for (;;) {
    const outlook = await observeAndPlan(planning, dependencies);
    if (!isRefusedForConcurrentRun(outlook.planned)) return outlook;
    try {
      if (!(await outwaitWorking(planning, dependencies))) return outlook;
    } catch (error) {
      if (!isRestless(error)) throw error;
      // A node that stays away when its upgrader is long dead is the plan's own reason to refuse.
      const last = await observeAndPlan(planning, dependencies);
      if (!isRefusedForConcurrentRun(last.planned)) throw error;
      return last;
    }
  }
}

function isRestless(error: unknown): boolean {
  return error instanceof UpgradeError && error.code === "LEASE_TAKEOVER_UNSAFE";
}

async function observeAndPlan(planning: Planning, dependencies: Means): Promise<Outlook> {
  const { files } = dependencies;
  const { request, cluster } = planning;
  const { leases, journals } = cluster;
  const { snapshot, earlier } = await observeAfterRuns(request, { leases, journals, files }, () =>
    cluster.observe(),
  );
  const liveUid = snapshot.clusterUid;
  assertKnownCluster({ storedUid: planning.stored?.clusterUid, liveUid, allow: request.allow });
  const stored = ofCluster(liveUid, planning.stored);
  const areHooksLeft = earlier.records.some(({ areHooksOpen }) => areHooksOpen);
  const left = { stored: stored?.fallbacks, recorded: earlier.nodes, areHooksLeft };
  const { matrix, patches } = await runPatches(
    { snapshot, request, records: earlier.records },
    dependencies,
  );
  const planned = await planFor(snapshot, request, { files, matrix, ...left });
  return { snapshot, earlier, stored, planned, matrix, patches };
}

/** What is stored of another cluster, in whose place this one was built, says nothing of this one. */
function ofCluster(uid: string, stored: StoredState | undefined): StoredState | undefined {
  return stored?.clusterUid === undefined || stored.clusterUid === uid ? stored : undefined;
}

/** False where no other run was at work, as far as we may know. */
async function outwaitWorking(planning: Planning, dependencies: Means): Promise<boolean> {
  const { request, cluster } = planning;
  const clock = dependencies.leaseClock ?? dependencies.clock;
  try {
    const found = await cluster.leases.read(request.lease);
    if (found === undefined || !mayBeAtWork(found, { clock, request })) return false;
    return await outwaitOthers(planning, dependencies, request.lease.waitMs);
  } catch (error) {
    if (!(error instanceof PortError)) throw toUpgradeError(error);
    if (error.kind === "not-permitted") return false;
    const values = { api: "Kubernetes API", reason: error.message };
    throw new UpgradeError("CLUSTER_UNREACHABLE", { values, cause: error });
  }
}

/** A run that has no lease, since it has changed nothing so far. */
export interface Bystander {
  readonly request: Request;
  readonly cluster: Pick<OpenCluster, "leases" | "observe">;
  readonly progress: Reporter;
  readonly stopping: Stopping;
}

/**
 * Waits until no other run changes the cluster, and for a live one at most `waitMs`. Gives whether there was one.
 *
 * @throws what `outwaitHolder` throws.
 */
export function outwaitOthers(
  { request, cluster, progress: reporter, stopping }: Bystander,
  { clock, leaseClock = clock }: Pick<Dependencies, "clock" | "leaseClock">,
  waitMs: number,
): Promise<boolean> {
  return outwaitHolder(
    { leases: cluster.leases, clock: leaseClock, reporter },
    {
      request: { ...request.lease, waitMs },
      observe: () => cluster.observe(),
      restMs: request.timeouts.nodeMs,
      interruption: () => stopError({ stopping }, "before it changed anything"),
    },
  );
}
