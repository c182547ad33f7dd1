import { UpgradeError } from "../../../errors/upgrade-error";
import { patchChanges } from "../../../model/changes/hop-changes";
import {
  begunRollouts,
  clusterWideChange,
  isSameWorkload,
} from "../../../model/changes/kubernetes-change";
import { controlPlaneNames } from "../../../model/node";
import type { Regression } from "../../../model/regression";
import { listed, nameOf } from "../../../model/text";
import { isOlder } from "../../../model/version";
import { provenMs } from "../../../model/watches";
import { failureReason, slowLoopMs } from "../../../workloads/failing-pods";
import { hasFailedLongAfter, isUnreadySince } from "../../../workloads/past-failures";
import { isActive, type PodFacts } from "../../../workloads/pod";
import { minSteadyMs } from "../../../workloads/pod-symptoms";
import {
  isSystemTemplate,
  templateKey,
  workloadName,
  workloadOf,
} from "../../../workloads/workload";
import { checksFailedError } from "../../cluster/checks/checks";
import { awaitPods, unsteadiness } from "../../cluster/workloads/await-pods";
import { workingMs } from "../../cluster/workloads/pod-history";
import { mayBeSlow } from "../../cluster/workloads/start-times";
import { isOverruled } from "../../job/allow/overruling";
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
 * @throws UpgradeError ROLLOUT_FAILED, CHECKS_FAILED, CHANGED_NODE_UNHEALTHY, CLUSTER_CALL_FAILED, RUN_STOPPED.
 */
export async function checkRemainingFailures(run: RunState): Promise<void> {
  await requireSteadyControlPlane(run, await listPodsWithRetry(run, {}, "watch"));
  const pods = await listPodsWithRetry(run, {}, "watch");
  const failing = pods.filter((pod) => isFailing(run, pod));
  const rollouts = begunRollouts(run.hopRecord.current?.kubernetes).filter((rollout) =>
    failing.some((pod) => isSameWorkload(workloadOf(pod), rollout)),
  );
  await requireRollouts(run, rollouts);
  for (const pod of pods.filter((each) => hasFailedSinceKubernetes(run, each)))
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

function isFailing(run: RunState, pod: PodFacts): boolean {
  if (!isActive(pod) || exemptionOf(run.request, pod) !== undefined) return false;
  return failureReason(pod, clusterNow(run)) !== undefined;
}

/** A component in a crash loop passes the checks between two exits. */
async function requireSteadyControlPlane(run: RunState, pods: readonly PodFacts[]): Promise<void> {
  const hop = isOverruled(run, "control-plane-components") ? undefined : run.hopRecord.current;
  const patched = patchChanges(hop, "control-plane").flatMap(({ node }) =>
    controlPlaneNames.map((name) => `kube-system/${name}-${node}`),
  );
  const what = "the new control plane to keep running";
  // The reboot of its node is no exit of its own.
  const steadyMs = (pod: PodFacts): number =>
    patched.includes(nameOf(pod)) && !run.changes.upgraded.has(pod.node) ? slowLoopMs(pod) : 0;
  const isExiting = (pod: PodFacts): boolean =>
    isFailing(run, pod) || workingMs(run, pod) < steadyMs(pod);
  const problem = await awaitPods(run, {
    what,
    deadlineMs: run.request.timeouts.verifyMs + Math.max(0, ...pods.map(steadyMs)),
    problemOf: (pod) =>
      patched.includes(nameOf(pod)) && isExiting(pod)
        ? `pod ${nameOf(pod)} keeps exiting`
        : undefined,
  });
  if (problem !== undefined) throw checksFailedError({ what }, problem.reason, "");
}

/** A pod that begins to fail on a node that waits for its turn passes every comparison, as broken before. */
function hasFailedSinceKubernetes(run: RunState, pod: PodFacts): boolean {
  const { workloads, hopRecord } = run;
  const { at } = clusterWideChange(hopRecord.current) ?? {};
  if (at === undefined || workloads.storedFor(templateKey(pod)) !== undefined) return false;
  const now = clusterNow(run);
  const isOverdue = isActive(pod) && pod.node !== "" && isUnreadySince(pod, now - provenMs);
  if (!isFailing(run, pod) && (!isOverdue || mayBeSlow(run, pod))) return false;
  if (workloads.predatesUpgrade(pod) || hasFailedLongAfter(pod, at, now)) return false;
  return workloads.templateOf(pod).worked !== "never" && !isSystemTemplate(templateKey(pod));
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
      problemOf: (pod) => {
        if (templateKey(pod) !== subject || exemptionOf(run.request, pod)) return undefined;
        if (isFailing(run, pod)) return `pod ${nameOf(pod)} keeps failing`;
        return unsteadiness(run, pod, steadyMs);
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
