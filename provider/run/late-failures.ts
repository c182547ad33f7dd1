// Workloads that began to fail only hours after an unfinished run. Its change is then the less likely cause.
import { groupBy } from "../model/text";
import { isCrashLooping } from "../workloads/failing-pods";
import { hasFailedLongAfter } from "../workloads/past-failures";
import { isActive, type PodFacts } from "../workloads/pod";
import { templateKey, workloadKey, workloadName, workloadOf } from "../workloads/workload";
import { clusterNow, toClusterTime } from "./cluster-time";
import { hopPolicy } from "./hop-policy";
import { nodesWithChange, unchangedNodes } from "./observation/changed-nodes";
import { perRun, type RunState } from "./run-state";
import { recordTemplate, unsteadinessOf } from "./workloads/earlier-problems";

const memory = perRun(() => ({
  /** The `workloadKey` of all late failures. */
  workloads: new Set<string>(),
  /** The UIDs of the pods that count as broken before. */
  expiredPods: new Set<string>(),
  /** The `templateKey` of those pods. */
  expiredTemplates: new Set<string>(),
}));

/**
 * Call with the pods of all nodes, before the run's first change. What fails only on changed nodes stays under observation
 * for as long as there are unchanged nodes to protect. Any other late failure counts as broken before.
 */
export function noteLateFailures(run: RunState, all: readonly PodFacts[]): void {
  const pods = all.filter(isActive);
  const failing = pods.filter((pod) => !pod.ready || isCrashLooping(pod, clusterNow(run)));
  const failingTemplates = new Set(failing.map(templateKey));
  for (const pod of pods.filter((each) => hasFailedLate(run, each)))
    if (!failingTemplates.has(templateKey(pod)))
      recordTemplate(run, pod, { hasFailedLate: undefined });

  const changed = nodesWithChange(run);
  const hasUnchangedNodes = unchangedNodes(run).length > 0;
  for (const [key, siblings] of groupBy(failing, (pod) => workloadKey(workloadOf(pod)))) {
    if (!siblings.every((pod) => isLate(run, pod))) continue;
    memory(run).workloads.add(key);
    if (hasUnchangedNodes && siblings.every(({ node }) => changed.has(node)))
      for (const pod of siblings) recordTemplate(run, pod, { hasFailedLate: true });
    else expire(run, siblings);
  }
}

function isLate(run: RunState, pod: PodFacts): boolean {
  const { startedAt, failure } = run.unresolved;
  // The job that it has stopped is the last one by now. A repair must bring it back.
  if (hasFailedLate(run, pod)) return hopPolicy(run).excused === undefined;
  if (startedAt === undefined) return false;
  const lastRunAt = toClusterTime(run, startedAt);
  // After a failure, someone may have replaced a pod that has never recovered.
  const since = failure === undefined ? lastRunAt : Math.max(lastRunAt, pod.createdAt ?? 0);
  return hasFailedLongAfter(pod, since, clusterNow(run));
}

function expire(run: RunState, pods: readonly [PodFacts, ...PodFacts[]]): void {
  for (const pod of pods) {
    memory(run).expiredPods.add(pod.uid);
    memory(run).expiredTemplates.add(templateKey(pod));
  }
  if (run.progress.recordedHop === undefined) return;
  run.ports.reporter.warn(
    `${workloadName(pods[0])} began to fail more than six hours after the last run of this upgrade. Whether the upgrade is the cause is not tested, and the run does not wait for it.`,
  );
}

/** Whether the workload with this `workloadKey` has failed late. A stored baseline then no longer applies to it. */
export function isLateWorkload(run: RunState, workload: string): boolean {
  return memory(run).workloads.has(workload);
}

/** Whether the pod's template has failed late, and is under observation. A rollback does not test it. */
export function hasFailedLate(run: RunState, pod: PodFacts): boolean {
  return unsteadinessOf(run, pod)?.hasFailedLate === true;
}

/** Whether a pod of this one's template counts as broken before. */
export function hasTemplateExpired(run: RunState, pod: PodFacts): boolean {
  return memory(run).expiredTemplates.has(templateKey(pod));
}

/** The same for one pod, whose working siblings are still observed. */
export function hasPodExpired(run: RunState, { uid }: PodFacts): boolean {
  return memory(run).expiredPods.has(uid);
}
