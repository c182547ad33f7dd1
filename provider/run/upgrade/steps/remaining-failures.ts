import { UpgradeError } from "../../../errors/upgrade-error";
import {
  begunRollouts,
  clusterWideChange,
  isSameWorkload,
} from "../../../model/changes/kubernetes-change";
import type { Regression } from "../../../model/regression";
import { listed, nameOf } from "../../../model/text";
import { isOlder } from "../../../model/version";
import { provenMs } from "../../../model/watches";
import { hasFailedLongAfter, isUnreadySince } from "../../../workloads/past-failures";
import { isActive, type PodFacts, isServing, needsEviction } from "../../../workloads/pod";
import { minSteadyMs } from "../../../workloads/pod-symptoms";
import {
  isSystemTemplate,
  templateKey,
  workloadName,
  workloadOf,
} from "../../../workloads/workload";
import { awaitPods, unsteadiness, isFailingPod } from "../../cluster/workloads/await-pods";
import { mayBeSlow } from "../../cluster/workloads/start-times";
import { clusterNow } from "../../job/cluster-time";
import { listPodsWithRetry } from "../../job/connection/retried-reads";
import { exemptionOf } from "../../job/owners/excuse";
import { isTestable } from "../../job/regressions";
import type { RunState } from "../../job/run-state";
import { requireRollouts } from "../manifests/verify-rollouts";

/**
 * Call once every check has passed. What the upgrade has rolled out must work, whenever it began to fail. Other failing
 * workloads are named, so that "Done" does not vouch for them.
 *
 * @throws UpgradeError ROLLOUT_FAILED, CHANGED_NODE_UNHEALTHY, CLUSTER_CALL_FAILED, RUN_STOPPED.
 */
export async function checkRemainingFailures(run: RunState): Promise<void> {
  const pods = await listPodsWithRetry(run, {}, "watch");
  const failing = pods.filter((pod) => isFailingPod(run, pod));
  const rollouts = begunRollouts(run.hopRecord.current?.kubernetes).filter((rollout) =>
    failing.some((pod) => isSameWorkload(workloadOf(pod), rollout)),
  );
  await requireRollouts(run, rollouts);
  for (const pod of pods.filter((each) => hasFailedSinceKubernetes(run, each, pods)))
    run.workloads.store(pod, { failsWithoutChange: true });
  const recovered = await requireRecoveredWorkloads(run);
  const others = failing
    .filter((pod) => !rollouts.some((rollout) => isSameWorkload(workloadOf(pod), rollout)))
    .filter((pod) => !recovered.includes(templateKey(pod)));
  if (others.length === 0) return;
  const names = listed([...new Set(others.map(workloadName))].toSorted());
  run.ports.reporter.warn(
    `Pods of these workloads are failing, but nothing shows that this upgrade is the cause: ${names}.`,
  );
}

/** A pod that begins to fail on a node that waits for its turn passes every comparison, as broken before. */
function hasFailedSinceKubernetes(run: RunState, pod: PodFacts, all: readonly PodFacts[]): boolean {
  const { workloads, hopRecord } = run;
  const { at } = clusterWideChange(hopRecord.current) ?? {};
  if (at === undefined || workloads.storedFor(templateKey(pod)) !== undefined) return false;
  if (!isFailingPod(run, pod) && !isOverdue(run, pod, all)) return false;
  if (workloads.predatesUpgrade(pod) || hasFailedLongAfter(pod, at, clusterNow(run))) return false;
  return workloads.templateOf(pod).worked !== "never" && !isSystemTemplate(templateKey(pod));
}

function isOverdue(run: RunState, pod: PodFacts, all: readonly PodFacts[]): boolean {
  if (pod.ready || !isActive(pod) || pod.node === "") return false;
  if (isUnreadySince(pod, clusterNow(run) - provenMs) && !mayBeSlow(run, pod)) return true;
  // A reboot makes it look new, but its node's turn has waited for every such pod that was ready before.
  const template = templateKey(pod);
  const readyBefore = needsEviction(pod) ? 0 : (run.workloads.readyCount(template) ?? 0);
  return readyBefore > 0 && countReady(all, template) < readyBefore;
}

function countReady(pods: readonly PodFacts[], template: string): number {
  return pods.filter((pod) => isServing(pod) && templateKey(pod) === template).length;
}

/**
 * The workloads that have failed during the upgrade, and that no signal observes: on a way back, and after a test has
 * cleared the nodes, but not the Kubernetes that they share.
 */
function unobservedFailures(run: RunState): readonly Pick<Regression, "subject" | "steadyMs">[] {
  const { hopAtStart } = run.unresolved;
  // The record may have lost which of them were broken before the upgrade.
  if (hopAtStart && (hopAtStart.isIncomplete || !hopAtStart.failingTemplates)) return [];
  const { to = "", from = to, unsteadyTemplates = [] } = run.hopRecord.current ?? {};
  const ofWayBack = from !== to && isOlder(to, from) ? run.regressions.recorded() : [];
  return [
    ...ofWayBack.filter((each) => each.signal === "pods" && isTestable(run, each)),
    ...unsteadyTemplates
      .filter((each) => each.failsWithoutChange && !each.wasBroken && !each.hasFailedLate)
      .map(({ template }) => ({ subject: template })),
  ];
}

/** Returns their templates. */
async function requireRecoveredWorkloads(run: RunState): Promise<readonly string[]> {
  const failed = unobservedFailures(run);
  for (const { subject, steadyMs = minSteadyMs } of failed) {
    const problem = await awaitPods(run, {
      what: "the workloads that had failed to work again",
      deadlineMs: steadyMs + run.request.timeouts.recoveryMs,
      problemOf: (pod, all) => {
        if (templateKey(pod) !== subject || exemptionOf(run.request, pod)) return undefined;
        if (isFailingPod(run, pod)) return `pod ${nameOf(pod)} keeps failing`;
        if (pod.node !== "") return unsteadiness(run, pod, steadyMs);
        return countReady(all, subject) === 0 ? `pod ${nameOf(pod)} is not scheduled` : undefined;
      },
    });
    if (problem === undefined) continue;
    const { node, namespace } = problem.pod;
    const values = {
      node,
      namespace,
      symptom: problem.reason,
      reason: "a part of the upgrade could not be tested",
    };
    throw new UpgradeError("CHANGED_NODE_UNHEALTHY", { values });
  }
  return failed.map(({ subject }) => subject);
}
