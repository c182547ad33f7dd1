// The one kubelet that a Kubernetes hop changes if it leaves the others to the Talos hop. No later drain of the hop moves
// pods to its node, and only now is that kubelet the one change on which they can fail.
import type { NodePatch } from "../../../model/changes/parts";
import { cordonAnnotation } from "../../../model/node";
import { withRetry } from "../../../verify/wait-for";
import { readNode, withoutExclusion } from "../../cluster/cordon/cordon";
import { pendingKubernetes } from "../../job/progress";
import type { RunState } from "../../job/run-state";
import { verifyNodeParts } from "./change-kubelet";
import { settleService } from "./containment";
import type { NodeTurn } from "./node-turn";
import { returnToService, verify } from "./return-to-service";
import { attractNewPods } from "./try-new-pods";
import { finishKubeletWatches, openKubeletWatch } from "./watch-kubelet";

/** Whether the turn that begins now is that of such a kubelet. */
export function isLoneKubelet(run: Pick<RunState, "planned" | "plannedHop">): boolean {
  return pendingKubernetes(run)?.deferred?.triesFirst === true;
}

/**
 * Verifies the node, has it start pods of applications, and returns it to service. `runningMs` is the age of its kubelet.
 *
 * @throws UpgradeError of `verify`, `attractNewPods` and `verifyNodeParts`.
 */
export async function verifyLoneKubelet(
  turn: NodeTurn,
  { node, isDrained }: NodePatch,
  runningMs: number,
): Promise<void> {
  const { run } = turn;
  const verification = isDrained ? await verify(turn) : undefined;
  const isExcluded = isDrained && (await admitPods(run, node));
  try {
    await openKubeletWatch(run, node, isDrained ? 0 : runningMs);
    await attractNewPods(run, node, { isExcluded, meanwhile: () => finishKubeletWatches(run) });
  } catch (error) {
    if (isDrained) await settleService(turn, false);
    throw error;
  }
  if (verification !== undefined) await returnToService(turn, verification);
  await verifyNodeParts(turn);
}

/**
 * Makes a drained node schedulable, and returns whether it is still excluded from the load balancers. Its annotation stays,
 * so that a run which follows a kill restores the rest.
 */
async function admitPods({ ports, progress }: RunState, node: string): Promise<boolean> {
  const request = async (): Promise<boolean> => {
    const facts = await readNode(ports.kubernetes, node);
    if (facts.annotations[cordonAnnotation] === "false")
      await ports.kubernetes.patchNode(node, { unschedulable: false, annotations: {} });
    return withoutExclusion(facts) !== undefined;
  };
  const isExcluded = await withRetry(ports, { node, what: "it to be uncordoned", request });
  progress.nodes.returnToService(node);
  return isExcluded;
}
