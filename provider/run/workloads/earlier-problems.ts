// What was wrong with the workloads before a change, and therefore says nothing about it.
import { isTestableTemplate, type UnsteadyTemplate } from "../../model/regression";
import { groupBy } from "../../model/text";
import {
  exitsAsBefore,
  failsAsBefore,
  findUnsteadiness,
  isUnreadySince,
} from "../../workloads/past-failures";
import { isActive, type PodFacts } from "../../workloads/pod";
import { isSystemTemplate, templateKey } from "../../workloads/workload";
import { recordHopFacts } from "../begun-hop";
import { clusterNow } from "../cluster-time";
import { nodesRunningChange } from "../observation/changed-nodes";
import type { RunState } from "../run-state";

/** Call with the pods of all nodes. Once an upgrade has changed something, that may be what their status shows. */
export function noteUnsteadyPods(run: RunState, pods: readonly PodFacts[]): void {
  if (run.progress.recordedHop !== undefined) return;
  run.progress.upgradeBeganAt = Math.round(clusterNow(run));
  const changed = nodesRunningChange(run);
  const controls = pods.filter((pod) => isActive(pod) && !changed.has(pod.node));
  for (const neighbours of groupBy(controls, ({ node }) => node).values()) {
    for (const pod of neighbours) {
      const unsteadiness = findUnsteadiness(pod, neighbours, clusterNow(run));
      if (unsteadiness !== undefined && !isSystemTemplate(templateKey(pod)))
        recordTemplate(run, pod, unsteadiness);
    }
  }
}

/** Adds to what all jobs and hops of the upgrade know of the pod's template. */
export function recordTemplate(
  run: RunState,
  pod: PodFacts,
  facts: Omit<UnsteadyTemplate, "template">,
): void {
  const { unsteadyTemplates: all } = run.progress;
  const template = templateKey(pod);
  all.set(template, { ...all.get(template), ...facts, template });
  recordHopFacts(run, { unsteadyTemplates: [...all.values()] });
}

export function unsteadinessOf(
  { progress }: RunState,
  pod: PodFacts,
): UnsteadyTemplate | undefined {
  return progress.unsteadyTemplates.get(templateKey(pod));
}

export function isTestablePod(run: RunState, pod: PodFacts): boolean {
  return isTestableTemplate(unsteadinessOf(run, pod));
}

/** Whether the pod's own condition shows that it was failing before the upgrade. The record may have no room for its template. */
export function predatesUpgrade({ progress }: RunState, pod: PodFacts): boolean {
  const { upgradeBeganAt, kubernetes } = progress.recordedHop ?? {};
  return isUnreadySince(pod, upgradeBeganAt ?? kubernetes?.at ?? -Infinity);
}

/** Whether the pod kept exiting before the upgrade, and does no worse now. */
export function isAsUnsteadyAsBefore(run: RunState, pod: PodFacts): boolean {
  const { runMs } = unsteadinessOf(run, pod) ?? {};
  return runMs !== undefined && exitsAsBefore(pod, runMs, clusterNow(run));
}

/**
 * How long a pod may fail in a way that it has recovered from before; 0 for any other failure. Its status does not show how
 * long that took. By default it gets 30 minutes, and then does worse than before.
 */
export function extraPatienceMs(run: RunState, pod: PodFacts): number {
  const { timeouts, drain } = run.request;
  const before = unsteadinessOf(run, pod);
  if (before === undefined || !isTestableTemplate(before)) return 0;
  if (!failsAsBefore(pod, before, clusterNow(run))) return 0;
  return Math.min(3 * timeouts.recoveryMs, drain.waitMs);
}

/** Records that a counter-test has seen the pod's template fail on an unchanged node. No later job tests it again. */
export function recordFailureWithoutChange(run: RunState, pod: PodFacts): void {
  if (!isSystemTemplate(templateKey(pod))) recordTemplate(run, pod, { failsWithoutChange: true });
}
