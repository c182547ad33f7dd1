// Workloads that began to fail only hours after an unfinished run. Its change is then the less likely cause.
import { groupBy } from "../../../model/text";
import { isCrashLooping } from "../../../workloads/failing-pods";
import { hasFailedLongAfter } from "../../../workloads/past-failures";
import { isActive, type PodFacts } from "../../../workloads/pod";
import { templateKey, workloadKey, workloadName, workloadOf } from "../../../workloads/workload";
import { nodesWithChange, unchangedNodes } from "../../job/hop/changed-nodes";
import { hopPolicy } from "../../job/hop/hop-policy";
import { clusterNow, toClusterTime } from "../../job/cluster-time";
import type { KnownFacts, RunState } from "../../job/run-state";

/**
 * Call with the pods of all nodes, before the run's first change. What fails only on changed nodes stays under observation
 * for as long as there are unchanged nodes to protect. Any other late failure counts as broken before.
 */
export function noteLateFailures(run: RunState, all: readonly PodFacts[]): void {
  const { workloads } = run;
  const pods = all.filter(isActive);
  const failing = pods.filter((pod) => !pod.ready || isCrashLooping(pod, clusterNow(run)));
  const failingTemplates = new Set(failing.map(templateKey));
  for (const pod of pods.filter((each) => workloads.hasFailedLate(each)))
    if (!failingTemplates.has(templateKey(pod))) workloads.store(pod, { hasFailedLate: undefined });

  const changed = nodesWithChange(run);
  const hasUnchangedNodes = unchangedNodes(run).length > 0;
  for (const [key, siblings] of groupBy(failing, (pod) => workloadKey(workloadOf(pod)))) {
    if (!siblings.every((pod) => isLate(run, pod))) continue;
    workloads.noteLateWorkload(key);
    if (hasUnchangedNodes && siblings.every(({ node }) => changed.has(node)))
      for (const pod of siblings) workloads.store(pod, { hasFailedLate: true });
    else expire(run, siblings);
  }
}

function isLate(run: KnownFacts, pod: PodFacts): boolean {
  const { startedAt, failure } = run.unresolved;
  // The job that it has stopped is the last one by now. A repair must bring it back.
  if (run.workloads.hasFailedLate(pod)) return hopPolicy(run).excused === undefined;
  if (startedAt === undefined) return false;
  const lastRunAt = toClusterTime(run, startedAt);
  // After a failure, someone may have replaced a pod that has never recovered.
  const since = failure === undefined ? lastRunAt : Math.max(lastRunAt, pod.createdAt ?? 0);
  return hasFailedLongAfter(pod, since, clusterNow(run));
}

function expire(run: RunState, pods: readonly [PodFacts, ...PodFacts[]]): void {
  for (const pod of pods) run.workloads.expire(pod);
  if (run.hopRecord.current === undefined) return;
  run.ports.reporter.warn(
    `${workloadName(pods[0])} began to fail more than six hours after the last run of this upgrade. Whether the upgrade is the cause is not tested, and the run does not wait for it.`,
  );
}
