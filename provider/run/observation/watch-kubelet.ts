import { getOrCreate } from "../../model/memoize";
import { startWait } from "../../model/progress-event";
import { describeDuration } from "../../model/text";
import { withRetry } from "../../verify/wait-for";
import { isActive, type PodFacts } from "../../workloads/pod";
import { templateKey } from "../../workloads/workload";
import { isDeleted } from "../drain/cordon";
import { isApplicationPod } from "../kubernetes/choose-canary";
import { perRun, type RunState } from "../run-state";
import { throwIfStopped } from "../stopping";
import { requireChangedNodesHealthy } from "./observe-changes";
import { updatePatch } from "../kubernetes/patch-images";

const intervalMs = 2_000;
/** The first kubelet also gets time for a fault that does not show at once. */
const delayedFaultMs = 30_000;
/** For the kubelet to report the result of a probe. */
const reportMs = 3_000;
/** A kubelet repeats a failed report after this time. Its API server may have restarted. */
const resyncMs = 10_000;
const maxProbeMs = 300_000;

/** By Kubernetes version, the templates whose pods have kept working under its kubelet. */
const provenTemplates = perRun(() => new Map<string, Set<string>>());

/** How much longer a new kubelet must run until these pods would show a fault. `proven` is undefined for the first kubelet. */
export function watchDuration(
  pods: readonly PodFacts[],
  proven: ReadonlySet<string> | undefined,
  runningMs = 0,
): number {
  const delayMs = proven === undefined ? delayedFaultMs : 0;
  const durations = pods
    .filter((pod) => !pod.isMirror && proven?.has(templateKey(pod)) !== true)
    .map((pod) => {
      const probeMs = Math.min(pod.probeFailureMs ?? 0, maxProbeMs);
      return probeMs + reportMs + (isApplicationPod(pod) ? delayMs : 0);
    });
  const totalMs = Math.max(delayMs, ...durations);
  return Math.max(totalMs - runningMs, Math.min(totalMs, resyncMs + reportMs));
}

/**
 * Observes the pods that have kept running through the restart of a node's kubelet. They stay ready until their probes
 * have failed several times, so a node that looks healthy right away proves nothing. `runningMs` is how long they have
 * already run under it.
 *
 * @throws UpgradeError RUN_STOPPED, and those of `requireChangedNodesHealthy`.
 */
export async function watchKubelet(run: RunState, node: string, runningMs = 0): Promise<void> {
  const { clock, reporter } = run.ports;
  const version = run.progress.hop?.to ?? "";
  const pods = await readPods(run, node);
  const until = clock.now() + watchDuration(pods, provenTemplates(run).get(version), runningMs);
  const wait = { node, what: "its pods to stay ready under the new kubelet" };
  const endWait = startWait(reporter, wait);
  try {
    await requireChangedNodesHealthy(run, { stage: "ending" });
    for (let left = until - clock.now(); left > 0; left = until - clock.now()) {
      if (run.stopping.signal.aborted) throwIfStopped(run, `while it observed ${node}`);
      reporter.emit({
        kind: "waiting",
        wait,
        reason: `${describeDuration(left)} left`,
        isTimer: true,
      });
      await clock.sleep(Math.min(intervalMs, left));
      await requireChangedNodesHealthy(run, { stage: "ending" });
    }
  } finally {
    endWait();
  }
  // A node that was removed meanwhile has not shown that the kubelet works.
  if (await isDeleted(run.ports.kubernetes, node)) return;
  updatePatch(run, node, { kind: "kubelet", isWatched: true });
  const proven = getOrCreate(provenTemplates(run), version, () => new Set<string>());
  const remaining = new Set((await readPods(run, node)).map(({ uid }) => uid));
  for (const pod of pods) if (remaining.has(pod.uid)) proven.add(templateKey(pod));
}

async function readPods({ ports }: RunState, node: string): Promise<readonly PodFacts[]> {
  const request = () => ports.kubernetes.podsOnNode(node);
  return (await withRetry(ports, { node, what: "its pods to be listed", request })).filter(
    isActive,
  );
}
