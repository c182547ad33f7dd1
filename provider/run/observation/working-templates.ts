import {
  begunRollouts,
  clusterWideChange,
  isSameWorkload,
} from "../../model/changes/kubernetes-change";
import { fieldsOf } from "../../model/fields";
import { groupBy } from "../../model/text";
import { failureReason, isCrashLooping } from "../../workloads/failing-pods";
import { isServing, lastStartedAt, needsEviction, type PodFacts } from "../../workloads/pod";
import { controllerOf, templateKey, workloadOf } from "../../workloads/workload";
import { hasChangedKubernetes } from "../begun-hop";
import { clusterNow } from "../cluster-time";
import { findPodRegression } from "../failure/regressions";
import { hasFailedLate, hasTemplateExpired } from "../late-failures";
import { perRun, type RunState } from "../run-state";
import { newCachedReads } from "../workloads/cached-reads";
import { predatesUpgrade, recordTemplate, unsteadinessOf } from "../workloads/earlier-problems";
import { recordStartTime } from "../workloads/start-times";
import { nodesRunningChange, nodesWithChange, unchangedNodes } from "./changed-nodes";
import { minSteadyMs } from "./pod-symptoms";

/** By `templateKey`. */
const memory = perRun(() => ({
  /** How many pods were ready when one was first seen working. Any other template is the user's new rollout. */
  readyCounts: new Map<string, number>(),
  /** A pod has failed without the change, so a failure with it proves nothing. */
  unhealthy: new Set<string>(),
  /** Whether a template that already fails when a hop is resumed has worked before that hop. */
  presumed: new Map<string, boolean>(),
  /** Those that had pods before the run first changed Kubernetes. */
  initial: new Set<string>(),
}));

/** Call with all active pods, and the names of the changed nodes. Throws PortError. */
export async function trackTemplates(
  run: RunState,
  pods: readonly PodFacts[],
  hosts: ReadonlySet<string>,
): Promise<void> {
  const { progress } = run;
  const { readyCounts, unhealthy, presumed, initial } = memory(run);
  const now = clusterNow(run);
  // These are not observed while they are contained, or while a repair is about to replace their version.
  const changed = new Set([...hosts, ...(progress.begun.length === 0 ? nodesWithChange(run) : [])]);
  // A fault of the control plane or an add-on may have shown only after the last run had stopped.
  if (
    progress.recordedHop?.kind === "kubernetes" &&
    clusterWideChange(progress.recordedHop) !== undefined
  )
    for (const { name } of run.snapshot.nodes) changed.add(name);
  const noControls = progress.begun.length === 0 ? nodesRunningChange(run) : changed;
  const notWorking: string[] = [];
  for (const [template, siblings] of groupBy(pods, templateKey)) {
    if (!hasChangedKubernetes(run)) initial.add(template);
    if (!readyCounts.has(template) && siblings.some((pod) => worksSteadily(pod, now))) {
      readyCounts.set(template, siblings.filter(isServing).length);
      for (const pod of siblings) recordStartTime(run, pod);
    }
    if (findPodRegression(run, siblings[0]) !== undefined) continue;
    // Later, a pod may also fail because a node that it needs is down.
    if (progress.begun.length === 0) {
      const isControl = (pod: PodFacts): boolean =>
        pod.node !== "" &&
        (changed.has(pod.node) ? predatesUpgrade(run, pod) : !noControls.has(pod.node));
      if (siblings.filter(isControl).some((pod) => failureReason(pod, now) !== undefined)) {
        unhealthy.add(template);
        if (progress.recordedHop === undefined)
          recordTemplate(run, siblings[0], { wasBroken: true });
      }
      const exposed = siblings.find(({ node }) => changed.has(node));
      if (exposed !== undefined && !readyCounts.has(template) && !presumed.has(template))
        presumed.set(template, await workedInEarlierRun(run, exposed));
    }
    if (!wasHealthy(run, siblings[0])) notWorking.push(template);
  }
  progress.failingTemplates = notWorking;
}

/** Whether the user has deployed the pod's template during the upgrade. It then says nothing about Kubernetes. */
export function isUsersRollout(run: RunState, pod: PodFacts): boolean {
  if (memory(run).initial.has(templateKey(pod))) return false;
  return !begunRollouts(run.progress.recordedHop?.kubernetes).some((each) =>
    isSameWorkload(each, workloadOf(pod)),
  );
}

/** A pod without a probe is also Ready in the moments between its crashes. */
function worksSteadily(pod: PodFacts, now: number): boolean {
  const runningMs = now - (lastStartedAt(pod) ?? -Infinity);
  return isServing(pod) && !isCrashLooping(pod, now) && runningMs >= minSteadyMs;
}

/** A killed run may not have seen the failure. It has recorded what was failing already, so any other template of that time worked. */
async function workedInEarlierRun(run: RunState, pod: PodFacts): Promise<boolean> {
  const { failingTemplates, nodes = [], kubernetes } = run.progress.recordedHop ?? {};
  if (failingTemplates?.includes(templateKey(pod)) || pod.controller === undefined) return false;
  // A counter-test will show whether this is true.
  if (needsEviction(pod) && unchangedNodes(run).length > 0 && kubernetes === undefined) return true;
  if (failingTemplates === undefined) return false;
  const recordedAt = Math.max(
    kubernetes?.at ?? -Infinity,
    ...nodes.flatMap(({ before }) => before?.at ?? []),
  );
  return (await readCreationTime(run, pod)) < recordedAt;
}

/** When the pod's template was created. NaN if that is unknown. */
async function readCreationTime(run: RunState, pod: PodFacts): Promise<number> {
  const { workloads } = newCachedReads(run);
  const controller = controllerOf(pod);
  const hash = pod.labels["controller-revision-hash"];
  // A StatefulSet's label is the whole name of its revision.
  const name = controller.kind === "StatefulSet" ? hash : hash && `${controller.name}-${hash}`;
  const revision =
    name === undefined
      ? undefined
      : await workloads.objectOf({ ...controller, kind: "ControllerRevision", name });
  const template = revision ?? (await workloads.objectOf(controller)) ?? {};
  return Date.parse(String(fieldsOf(template["metadata"])["creationTimestamp"]));
}

/** Whether the pod's template has worked, and has not failed without the change. */
export function wasHealthy(run: RunState, pod: PodFacts): boolean {
  const { readyCounts, unhealthy, presumed } = memory(run);
  const template = templateKey(pod);
  if (hasTemplateExpired(run, pod) && !readyCounts.has(template)) return false;
  if (findPodRegression(run, pod) !== undefined) return true;
  const { failsWithoutChange, wasBroken } = unsteadinessOf(run, pod) ?? {};
  if (failsWithoutChange ?? wasBroken) return false;
  if (run.progress.recordedHop?.kind === "kubernetes" && isUsersRollout(run, pod)) return false;
  return !unhealthy.has(template) && (readyCounts.has(template) || presumed.get(template) === true);
}

/** False if the unready ones among these pods of one template are extra, like a standby or a new replica. */
export function lacksReadyPods(
  run: RunState,
  siblings: readonly [PodFacts, ...PodFacts[]],
): boolean {
  const template = templateKey(siblings[0]);
  // A resumed run has counted what was left after the failure.
  if (hasFailedLate(run, siblings[0])) return true;
  if (run.unresolved.hopAtStart?.regressions?.some(({ subject }) => subject === template))
    return true;
  const ready = siblings.filter((pod) => isServing(pod) && !pod.isDetached);
  return ready.length < (memory(run).readyCounts.get(template) ?? 1);
}

/** Records that the template also fails without the change. */
export function recordUnhealthy(run: RunState, template: string): void {
  memory(run).unhealthy.add(template);
}

export function unhealthyTemplates(run: RunState): readonly string[] {
  return [...memory(run).unhealthy];
}
