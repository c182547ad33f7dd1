import { unlessPortError } from "../../ports";
import { lastStartedAt, type PodFacts } from "../../workloads/pod";
import type { RunState } from "../job/run-state";

/** Twice the interval at which Talos reads the status of static pods. A longer disagreement is no lag. */
const maxLagMs = 30_000;

/** Call just before a control-plane node reboots. */
export async function recordStaticPods(run: RunState, node: string): Promise<void> {
  const starts = (await readStaticPods(run, node)).map((pod) => lastStartedAt(pod) ?? Infinity);
  run.inFlight.staticPods.set(node, {
    lastStart: starts.length === 0 ? Infinity : Math.max(...starts),
  });
}

/**
 * Whether to believe Kubernetes that the node's static pods are ready, although Talos does not report that yet. A mirror
 * pod keeps its status through a reboot until the kubelet updates it, so all must have started since.
 */
export async function isTalosLagging(run: RunState, node: string): Promise<boolean> {
  const reboot = run.inFlight.staticPods.get(node);
  if (reboot === undefined) return false;
  const pods = await readStaticPods(run, node);
  const isNew = (pod: PodFacts): boolean =>
    pod.ready && (lastStartedAt(pod) ?? 0) > reboot.lastStart;
  if (pods.length === 0 || !pods.every(isNew)) return false;
  const now = run.ports.clock.now();
  return now - (reboot.lagsSince ??= now) <= maxLagMs;
}

async function readStaticPods({ ports }: RunState, node: string): Promise<readonly PodFacts[]> {
  const pods = await unlessPortError(ports.kubernetes.podsOnNode(node));
  return pods?.filter(({ isMirror }) => isMirror) ?? [];
}
