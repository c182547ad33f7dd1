import { clusterWideChange } from "../../../model/changes/kubernetes-change";
import { fieldsOf } from "../../../model/fields";
import { groupBy } from "../../../model/text";
import { failureReason } from "../../../workloads/failing-pods";
import { isServing, needsEviction, type PodFacts } from "../../../workloads/pod";
import { controllerOf, templateKey } from "../../../workloads/workload";
import { hasChangedKubernetes } from "../../job/hop/begun-hop";
import { clusterNow } from "../../job/cluster-time";
import type { RunState, KnownFacts } from "../../job/run-state";
import { newCachedReads } from "../../cluster/workloads/cached-reads";
import { isTemplateExcused } from "../../cluster/workloads/excuses";
import { nodesRunningChange, nodesWithChange, unchangedNodes } from "../../job/hop/changed-nodes";
import { isFirstStart } from "../../cluster/workloads/start-times";
import { historyOf } from "../../cluster/workloads/pod-history";

/** Call with all active pods, and the names of the changed nodes. Throws PortError. */
export async function trackTemplates(
  run: RunState,
  pods: readonly PodFacts[],
  hosts: ReadonlySet<string>,
): Promise<void> {
  const { hopRecord, changes, workloads } = run;
  const now = clusterNow(run);
  // These are not observed while they are contained, or while a repair is about to replace their version.
  const changed = new Set([...hosts, ...(changes.begun.length === 0 ? nodesWithChange(run) : [])]);
  // A fault of the control plane or an add-on may have shown only after the last run had stopped.
  if (
    hopRecord.current?.kind === "kubernetes" &&
    clusterWideChange(hopRecord.current) !== undefined
  )
    for (const { name } of run.snapshot.nodes) changed.add(name);
  const noControls = changes.begun.length === 0 ? nodesRunningChange(run) : changed;
  const notWorking: string[] = [];
  for (const [template, siblings] of groupBy(pods, templateKey)) {
    if (workloads.observe(siblings, now, { hasChangedKubernetes: hasChangedKubernetes(run) }))
      for (const pod of siblings) run.workloads.noteStartTime(pod, run.request.drain.waitMs);
    if (run.regressions.ofPod(siblings[0]) !== undefined) continue;
    // Later, a pod may also fail because a node that it needs is down.
    if (changes.begun.length === 0) {
      const isControl = (pod: PodFacts): boolean =>
        pod.node !== "" &&
        (changed.has(pod.node) ? run.workloads.predatesUpgrade(pod) : !noControls.has(pod.node));
      if (siblings.filter(isControl).some((pod) => failureReason(pod, now) !== undefined)) {
        workloads.noteUnhealthy(template);
        if (hopRecord.current === undefined) run.workloads.store(siblings[0], { wasBroken: true });
      }
      const exposed = siblings.find(({ node }) => changed.has(node));
      if (exposed !== undefined && workloads.isUnknown(template))
        workloads.presume(template, await workedInEarlierRun(run, exposed));
    }
    if (isTemplateExcused(run, siblings[0])) notWorking.push(template);
  }
  workloads.noteFailingTemplates(notWorking);
}

/** A killed run may not have seen the failure. It has recorded what was failing already, so any other template of that time worked. */
async function workedInEarlierRun(run: RunState, pod: PodFacts): Promise<boolean> {
  const { failingTemplates, kubernetes } = run.hopRecord.current ?? {};
  if (failingTemplates?.includes(templateKey(pod)) || pod.controller === undefined) return false;
  // A counter-test will show whether this is true.
  if (needsEviction(pod) && unchangedNodes(run).length > 0 && kubernetes === undefined) return true;
  if (failingTemplates === undefined) return false;
  const recordedAt = Math.max(
    kubernetes?.at ?? -Infinity,
    ...run.changes.own.flatMap(({ before }) => before?.at ?? []),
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

/** False if the unready ones among these pods of one template are extra, like a standby or a new replica. */
export function lacksReadyPods(
  run: Pick<RunState, "unresolved" | "workloads">,
  siblings: readonly [PodFacts, ...PodFacts[]],
): boolean {
  const template = templateKey(siblings[0]);
  // A resumed run has counted what was left after the failure.
  if (run.workloads.hasFailedLate(siblings[0])) return true;
  if (run.unresolved.hopAtStart?.regressions?.some(({ subject }) => subject === template))
    return true;
  const ready = siblings.filter((pod) => isServing(pod) && !pod.isDetached);
  return ready.length < (run.workloads.readyCount(template) ?? 1);
}

/** A standby becomes ready within this time of its predecessor's demotion. */
const takeoverMs = 60_000;

/** Whether a running pod has lost its readiness between two jobs, so that this job has never counted it as ready. */
export function hasFailedBetweenJobs(
  run: KnownFacts,
  pod: PodFacts,
  siblings: readonly PodFacts[],
): boolean {
  if (run.unresolved.hopAtStart === undefined || isFirstStart(pod)) return false;
  const hasTakenOver = ({ ready, readyChangedAt = Infinity }: PodFacts): boolean =>
    ready && Math.abs(readyChangedAt - (pod.readyChangedAt ?? 0)) < takeoverMs;
  const mayBeStandby = needsEviction(pod) && siblings.some(hasTakenOver);
  return historyOf(run, pod).wasReadyMs === undefined && !mayBeStandby;
}
