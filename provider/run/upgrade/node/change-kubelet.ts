import { UpgradeError } from "../../../errors/upgrade-error";
import type { NodePatch } from "../../../model/changes/parts";
import { isOlder } from "../../../model/version";
import { awaitKubelet } from "../kubernetes/await-kubelet";
import { applyPatch, preparePatch } from "../kubernetes/patch-images";
import { watchKubelet } from "./watch-kubelet";
import { requireRecovery } from "../../cluster/workloads/workload-baseline";
import type { NodeTurn } from "./node-turn";
import { requireImage } from "../../cluster/images/pull-image";
import { awaitStaticPods, restartsStaticPods } from "../kubernetes/await-components";
import { requirePodNetwork } from "../manifests/data-path";
import { requirePatchKept } from "../../job/hop/other-writers";

/**
 * Gives the node its new kubelet, and waits until that runs. Returns the time from which it did.
 *
 * @throws UpgradeError KUBERNETES_NOT_UPGRADED, VERSIONS_CHANGED, and those of `requireImage` and `preparePatch`.
 */
export async function restartKubelet(turn: NodeTurn, change: NodePatch): Promise<number> {
  const { run } = turn;
  // The nodes that were drained before this one may have had no pod to probe until now.
  if (change.isDrained) await requirePodNetwork(run);
  return applyKubelet(turn, change);
}

/** Like `restartKubelet`, without the check of the other nodes. */
export async function applyKubelet(turn: NodeTurn, change: NodePatch): Promise<number> {
  const { run } = turn;
  // Talos stops the old kubelet before it pulls the new one (v1.13.0 …/controllers/k8s/kubelet_service.go).
  await requireImage(run, change, turn.deadlineMs);
  const node = await preparePatch(run, turn.node, change);
  turn.change = { ...turn.change, address: node.address };
  // Its pods keep running, so they are compared with their state under the old kubelet.
  if (!change.followsBoot) await run.analysis.startObservation(run, node.name);
  await applyPatch(run, node, change);
  turn.hasBooted = true;
  const problem = await awaitKubelet(run, { ...change, address: node.address });
  const startedAt = run.ports.clock.now();
  const missing = problem?.reason ?? (await awaitStaticPods(run, node, change.part));
  if (missing === undefined) {
    if (restartsStaticPods(node, change.part)) await run.analysis.acceptStaticPods(run, node.name);
    return startedAt;
  }
  await requirePatchKept(run, node, change);
  const outcome = `the machine configuration of ${node.name} was patched`;
  const values = { from: change.from, to: change.to, outcome, missing, address: node.address };
  throw new UpgradeError("KUBERNETES_NOT_UPGRADED", { values });
}

/**
 * Requires that the pods and devices that have stayed on the node keep working.
 *
 * @throws UpgradeError of `watchKubelet` and `requireRecovery`.
 */
export async function verifyRemainingPods(turn: NodeTurn, runningMs: number): Promise<void> {
  const { run, change } = turn;
  if (isOlder(change.from, change.to)) await watchKubelet(run, change.node, runningMs);
  await verifyNodeParts(turn);
}

/** Requires the node's pod network and its devices. Throws UpgradeError of `requirePodNetwork` and `requireRecovery`. */
export async function verifyNodeParts({ run, change }: NodeTurn): Promise<void> {
  await requirePodNetwork(run, change.node);
  // Every device plugin has to register again.
  const isSteady = (): Promise<boolean> => Promise.resolve(true);
  await requireRecovery(run, [change.node], "NODE_HAS_LESS", { isNodeOnly: true, isSteady });
}
