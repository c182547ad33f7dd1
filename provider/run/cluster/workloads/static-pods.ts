import { unlessPortError } from "../../../ports";
import type { PodFacts } from "../../../workloads/pod";
import type { RunState } from "../../job/run-state";

/** Call just before a control-plane node reboots. */
export async function recordStaticPods(run: RunState, node: string): Promise<void> {
  run.inFlight.noteStaticPods(node, await readStaticPods(run, node));
}

/** Whether to believe Kubernetes that the node's static pods are ready, although Talos does not report that yet. */
export async function isTalosLagging(run: RunState, node: string): Promise<boolean> {
  if (!run.inFlight.hasStaticPods(node)) return false;
  const pods = await readStaticPods(run, node);
  return run.inFlight.isTalosLagging(node, pods, run.ports.clock.now());
}

async function readStaticPods({ ports }: RunState, node: string): Promise<readonly PodFacts[]> {
  const pods = await unlessPortError(ports.kubernetes.podsOnNode(node));
  return pods?.filter(({ isMirror }) => isMirror) ?? [];
}
