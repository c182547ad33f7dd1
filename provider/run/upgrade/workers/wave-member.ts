import type { UpgradeNode } from "../../../model/plan";
import type { WorkloadRef } from "../../../workloads/workload";

/** A worker whose turn has begun, with what it ran at that time. Its drain takes that away. */
export interface WaveMember {
  readonly change: UpgradeNode;
  /** The workloads that had their last ready replica on it. */
  readonly last: readonly WorkloadRef[];
  /** Its drain stops one of those replicas before a replacement is ready. */
  readonly pausesWorkloads: boolean;
  /** Its `statefulGroups`. */
  readonly groups: ReadonlySet<string>;
}

export function nodesOf(wave: readonly WaveMember[]): readonly string[] {
  return wave.map(({ change }) => change.node);
}
