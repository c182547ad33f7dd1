import { isInPlace } from "../../../model/changes/parts";
import { isServing, type PodFacts } from "../../../workloads/pod";
import { describeWorkload, workloadName } from "../../../workloads/workload";
import type { WaveMember } from "./wave-member";

export interface PauseView {
  /** The nodes whose pods have left them. */
  readonly drained: ReadonlySet<string>;
  /** The nodes that are cordoned for their turns. */
  readonly inFlight: ReadonlySet<string>;
  readonly pods: readonly PodFacts[];
}

/**
 * Whether a workload is down, or about to be, because of one of these workers. No other worker starts meanwhile: the
 * replacement could land on it and be evicted again, and its pods may depend on that workload.
 */
export function isAnyPaused(
  wave: readonly WaveMember[],
  { drained, inFlight, pods }: PauseView,
): boolean {
  const drainers = wave.filter(({ change, last }) => !isInPlace(change) && last.length > 0);
  if (drainers.length === 0) return false;
  const serving = new Set(
    pods.filter((pod) => isServing(pod) && !inFlight.has(pod.node)).map(workloadName),
  );
  return drainers.some(({ change, last, pausesWorkloads }) => {
    if (!drained.has(change.node)) return pausesWorkloads;
    return last.some((workload) => !serving.has(describeWorkload(workload)));
  });
}
