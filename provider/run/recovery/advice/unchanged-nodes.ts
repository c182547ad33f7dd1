import { unlessPortError } from "../../../ports";
import { isPullFailing, isStalled } from "../../../workloads/failing-pods";
import { isActive, needsEviction, type PodFacts } from "../../../workloads/pod";
import { workloadKey, workloadOf } from "../../../workloads/workload";
import { nodesRunningChange } from "../../job/hop/changed-nodes";
import { clusterNow } from "../../job/cluster-time";
import type { KnownFacts, RunState } from "../../job/run-state";

/** A pod that has been unready for less time may only be starting. */
const startMs = 120_000;

/** Whether pods that a Talos hop was the first to start under new kubelets also fail on nodes with the old Talos. */
export async function failsOnUnchangedNodes(run: RunState): Promise<boolean> {
  const hop = run.hopRecord.current;
  const { workloadBaselines } = run.progress;
  // A Talos hop is recorded only after its first drain.
  const isFirstDrain =
    hop?.kind === "kubernetes" && hop.isUpgrade && run.plannedHop?.kind === "talos";
  const version = isFirstDrain ? hop.to : hop?.afterKubernetes;
  if (hop === undefined || version === undefined) return false;

  // The pod of a counter-test is gone if it was a surge's.
  const hasFailedTest = run.regressions
    .concluded()
    .some(({ subject }) => run.workloads.storedFor(subject)?.failsWithoutChange);
  if (hasFailedTest) return true;

  const changed = isFirstDrain ? new Set() : nodesRunningChange(run);
  const unchanged = run.snapshot.nodes
    .filter(({ name }) => !changed.has(name))
    .filter(({ name, kubernetesReady }) => kubernetesReady && run.changes.of(name) === undefined)
    .map(({ name }) => name);
  const expected = new Set(
    [...workloadBaselines.values()].flatMap(({ ready }) => Object.keys(ready)),
  );
  const pods = (await unlessPortError(run.ports.kubernetes.listPods({}))) ?? [];
  return [...pods, ...run.inFlight.replacements]
    .filter((pod) => unchanged.includes(pod.node) && expected.has(workloadKey(workloadOf(pod))))
    .some((pod) => failsToStart(run, pod));
}

function failsToStart(run: KnownFacts, pod: PodFacts): boolean {
  const { progress } = run;
  if (pod.ready || !isActive(pod) || !needsEviction(pod) || isPullFailing(pod)) return false;
  // A retry finds the victims of the first run among the pods that were unready at its start.
  if (
    progress.verification.kubernetesVersion !== undefined &&
    progress.baseline?.unreadyPods.has(pod.uid)
  )
    return false;
  return isStalled(pod) || clusterNow(run) - (pod.readyChangedAt ?? Infinity) >= startMs;
}
