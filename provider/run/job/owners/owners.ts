import type { WorkWait } from "../../../model/unresolved";
import { Absences } from "./absences";
import { ApiServers } from "./api-servers";
import { BaselineAnnotations } from "./baseline-annotations";
import { Changes } from "./changes";
import { CrashLoops } from "./crash-loops";
import type { HopRecord } from "./hop-record";
import { JobSummary } from "./job-summary";
import { NodeAddresses } from "./node-addresses";
import { NodeComparisons } from "./node-comparisons";
import { PodHistories } from "./pod-histories";
import { Regressions } from "./regressions";
import { RepairScope } from "./repair-scope";
import { Turns } from "./turns";
import { WaitingTaints } from "./waiting-taints";
import { Waits } from "./waits";
import { WorkInFlight } from "./work-in-flight";
import { WorkloadHistory } from "./workload-history";

/** The objects that own the facts of a run. Each says what it stores, and none knows of the run. */
export interface Owners {
  readonly hopRecord: HopRecord;
  readonly changes: Changes;
  readonly workloads: WorkloadHistory;
  readonly pods: PodHistories;
  readonly regressions: Regressions;
  readonly repair: RepairScope;
  readonly addresses: NodeAddresses;
  readonly apiServers: ApiServers;
  readonly comparisons: NodeComparisons;
  readonly crashLoops: CrashLoops;
  readonly baselineAnnotations: BaselineAnnotations;
  readonly turns: Turns;
  readonly waits: Waits;
  readonly inFlight: WorkInFlight;
  readonly taints: WaitingTaints;
  readonly absences: Absences;
  readonly summary: JobSummary;
}

export function createOwners(
  hopRecord: HopRecord,
  workWaits: readonly WorkWait[] | undefined,
): Owners {
  return {
    hopRecord,
    changes: new Changes(hopRecord),
    workloads: new WorkloadHistory(hopRecord),
    pods: new PodHistories(),
    regressions: new Regressions(hopRecord),
    repair: new RepairScope(hopRecord.current),
    addresses: new NodeAddresses(),
    apiServers: new ApiServers(hopRecord.current?.respondingServers),
    comparisons: new NodeComparisons(),
    crashLoops: new CrashLoops(),
    baselineAnnotations: new BaselineAnnotations(),
    turns: new Turns(),
    waits: new Waits(workWaits),
    inFlight: new WorkInFlight(),
    taints: new WaitingTaints(),
    absences: new Absences(),
    summary: new JobSummary(),
  };
}
