import { needsEviction, type PodFacts } from "./pod";
import { templateKey } from "./workload";

/** The first kubelet also gets time for a fault that does not show at once. */
const delayedFaultMs = 30_000;
/** For the kubelet to report the result of a probe. */
const reportMs = 3_000;
/** A kubelet repeats a failed report after this time. Its API server may have restarted. */
const resyncMs = 10_000;
const maxProbeMs = 300_000;

/** The watch of a later kubelet whose pods have probes with Kubernetes' defaults. */
export const defaultWatchMs = 30_000 + reportMs;

/** Whether the pod is one of the user's. Those of the system often use neither the pod network nor volumes. */
export function isApplicationPod(pod: PodFacts): boolean {
  return needsEviction(pod) && pod.namespace !== "kube-system";
}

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
