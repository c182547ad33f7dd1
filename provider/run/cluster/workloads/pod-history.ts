import { lastStartedAt, type PodFacts } from "../../../workloads/pod";
import { clusterNow } from "../../job/cluster-time";
import type { KnownFacts } from "../../job/run-state";
import type { PodHistory } from "../../job/owners/pod-histories";

export function historyOf(
  { pods, ports }: Pick<KnownFacts, "pods" | "ports">,
  pod: PodFacts,
): PodHistory {
  return pods.of(pod, ports.clock.now());
}

/** How long the run has seen the pod with its current readiness and restart count. */
export function unchangedMs(run: KnownFacts, pod: PodFacts): number {
  return run.ports.clock.now() - historyOf(run, pod).since;
}

/** How long the pod has been ready without a restart, also before the run saw it. */
export function workingMs(run: KnownFacts, pod: PodFacts): number {
  if (!pod.ready) return 0;
  const since = Math.max(lastStartedAt(pod) ?? -Infinity, pod.readyChangedAt ?? -Infinity);
  return Math.max(unchangedMs(run, pod), clusterNow(run) - since);
}
