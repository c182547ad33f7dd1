// What was wrong with the workloads before a change, and therefore says nothing about it.
import type { UnsteadyTemplate } from "../../model/regression";
import { groupBy } from "../../model/text";
import { isCrashLooping } from "../../workloads/failing-pods";
import { exitsAsBefore, findUnsteadiness, hasFailedLongAfter } from "../../workloads/past-failures";
import { isActive, type PodFacts } from "../../workloads/pod";
import { isSystemTemplate, templateKey, workloadKey, workloadOf } from "../../workloads/workload";
import { recordHopFacts } from "../begun-hop";
import { perRun, type RunState } from "../run-state";
import { clusterNow, toClusterTime } from "../cluster-time";

const memory = perRun(() => ({
  isRead: false,
  /** The `workloadKey` of what has failed only long after an unfinished run. */
  expired: new Set<string>(),
  /** The UIDs of their failing pods. */
  expiredPods: new Set<string>(),
}));

/** Call with the pods of all nodes, before the run's first change. Later calls have no effect. */
export function noteEarlierProblems(run: RunState, all: readonly PodFacts[]): void {
  if (memory(run).isRead || run.progress.begun.length > 0) return;
  memory(run).isRead = true;
  const pods = all.filter(isActive);
  noteExpiredEvidence(run, pods);
  const { recordedHop: hop } = run.progress;
  const now = clusterNow(run);
  const found = new Map(hop?.unsteadyTemplates?.map((each) => [each.template, each]));
  // Once a run has changed something, that may be what the pods' status shows.
  const unaffected = hop === undefined ? pods : [];
  for (const neighbours of groupBy(unaffected, ({ node }) => node).values()) {
    for (const pod of neighbours) {
      const template = templateKey(pod);
      const unsteadiness = findUnsteadiness(pod, neighbours, now);
      if (unsteadiness === undefined || isSystemTemplate(template)) continue;
      found.set(template, { ...found.get(template), ...unsteadiness, template });
    }
  }
  run.progress.unsteadyTemplates = found;
}

function noteExpiredEvidence(run: RunState, pods: readonly PodFacts[]): void {
  const { startedAt: localStart, failure } = run.unresolved;
  if (localStart === undefined) return;
  const startedAt = toClusterTime(run, localStart);
  const now = clusterNow(run);
  // After a failure, someone may have replaced a pod that has never recovered.
  const since = ({ createdAt = 0 }: PodFacts): number =>
    failure === undefined ? startedAt : Math.max(startedAt, createdAt);
  const failing = pods.filter((pod) => !pod.ready || isCrashLooping(pod, now));
  for (const [key, siblings] of groupBy(failing, (pod) => workloadKey(workloadOf(pod)))) {
    if (!siblings.every((pod) => hasFailedLongAfter(pod, since(pod), now))) continue;
    memory(run).expired.add(key);
    for (const { uid } of siblings) memory(run).expiredPods.add(uid);
  }
}

/** Whether the workload with this `workloadKey` has worked for long after the last run, and was failing before this one. */
export function hasExpired(run: RunState, workload: string): boolean {
  return memory(run).expired.has(workload);
}

/** The same for one pod, whose working siblings are still observed. */
export function hasPodExpired(run: RunState, { uid }: PodFacts): boolean {
  return memory(run).expiredPods.has(uid);
}

export function unsteadinessOf(
  { progress }: RunState,
  pod: PodFacts,
): UnsteadyTemplate | undefined {
  return progress.unsteadyTemplates?.get(templateKey(pod));
}

/** Whether the pod kept exiting before the upgrade, and does no worse now. */
export function isAsUnsteadyAsBefore(run: RunState, pod: PodFacts): boolean {
  const { runMs } = unsteadinessOf(run, pod) ?? {};
  return runMs !== undefined && exitsAsBefore(pod, runMs, clusterNow(run));
}

/** Records that a counter-test has seen the pod's template fail on an unchanged node. No later job tests it again. */
export function recordFailureWithoutChange(run: RunState, pod: PodFacts): void {
  const template = templateKey(pod);
  if (isSystemTemplate(template)) return;
  const all = (run.progress.unsteadyTemplates ??= new Map<string, UnsteadyTemplate>());
  all.set(template, { ...all.get(template), template, failsWithoutChange: true });
  recordHopFacts(run, { unsteadyTemplates: [...all.values()] });
}
