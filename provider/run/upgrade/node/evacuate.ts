import { knownAddOns } from "../../../add-ons/catalogue";
import { willFinish } from "../../../add-ons/match";
import { asWaiting } from "../../../verify/wait-for";
import { isActive, needsEviction } from "../../../workloads/pod";
import { liveScheduler } from "../../cluster/drain/assess";
import { moveFailingPods } from "../../cluster/drain/move-pods";
import type { RunState } from "../../job/run-state";
import { checkDrainAllowed } from "./drain-node";

/**
 * Evicts the pods of contained nodes that the pod network no longer reaches. They are ready, so Services would keep sending
 * them traffic. PDBs and the settings of the drain apply. A failure is only a warning.
 */
export async function evacuateIsolatedNodes(run: RunState): Promise<void> {
  const isolated = run.regressions.judgedNodes("evacuated");
  const contained = isolated.filter((node) => run.progress.nodes.outOfService.has(node));
  for (const node of contained) {
    await evacuate(run, node).catch((error: unknown) => {
      run.ports.reporter.warn(
        `${node}: its unreachable pods were not evicted: ${asWaiting(error).reason}`,
      );
    });
  }
}

async function evacuate(run: RunState, node: string): Promise<void> {
  const { ports, request } = run;
  await checkDrainAllowed(run, node);
  const addOns = knownAddOns(request);
  const evictable = (await ports.kubernetes.podsOnNode(node))
    .filter((pod) => isActive(pod) && needsEviction(pod) && pod.controller !== undefined)
    .filter((pod) => !pod.staysOnNode && !willFinish(addOns, pod));
  if (evictable.length === 0) return;
  const facts = await ports.kubernetes.scheduling();
  const scheduler = liveScheduler({ ...facts, addOns: request.addOns });
  const uids = new Set(evictable.map(({ uid }) => uid));
  const movable = facts.pods.filter(
    (pod) => uids.has(pod.uid) && scheduler.schedulableNodes(pod).some((other) => other !== node),
  );
  await moveFailingPods(run, movable);
}
