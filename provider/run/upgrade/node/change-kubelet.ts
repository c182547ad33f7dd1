// The kubelet's part of a turn. It comes first, so a node that also gets Talos boots straight into its new kubelet.
import { UpgradeError } from "../../../errors/upgrade-error";
import { isPatch, type NodePatch } from "../../../model/changes/parts";
import { controlPlaneOf } from "../../../model/snapshot";
import { isOlder } from "../../../model/version";
import { requireImage } from "../../cluster/images/pull-image";
import { awaitOwnPods } from "../../cluster/workloads/own-pods";
import { storeBaselines } from "../../cluster/workloads/stored-baselines";
import { requireRecovery } from "../../cluster/workloads/workload-baseline";
import { hasKind, isOfHealth } from "../../job/error-kinds";
import { requirePatchKept } from "../../job/hop/other-writers";
import { toUpgradeError } from "../../job/run-result";
import { warnOfError } from "../../job/warn-of-error";
import { awaitStaticPods, restartsStaticPods } from "../kubernetes/await-components";
import { awaitKubelet } from "../kubernetes/await-kubelet";
import { applyPatch, preparePatch } from "../kubernetes/patch-images";
import { measureKubeletPath, requirePodNetwork } from "../manifests/data-path";
import { hasNotRebooted } from "./fallback";
import { kubeletPatch, type NodeTurn } from "./node-turn";
import { isDueForNewPods, tryNewPods } from "./try-new-pods";
import { awaitNodeReady } from "./verify-node";
import { watchKubelet } from "./watch-kubelet";

/**
 * Gives the node its new kubelet, and waits until that runs. Up to Talos 1.15.0, a reboot can hang while a service is about
 * to start.
 *
 * @throws UpgradeError KUBERNETES_NOT_UPGRADED, VERSIONS_CHANGED, and those of `requireImage` and `preparePatch`.
 */
export async function changeKubelet(turn: NodeTurn, patch: NodePatch): Promise<void> {
  const { run } = turn;
  const isOnlyPart = isPatch(turn.change);
  if (isOnlyPart) await measureNetwork(turn, patch);
  // A Kubernetes hop has stored it. After a kill, the next run would take what the kubelet has broken for broken before.
  else await storeBaselines(run, [patch.node]);
  // Talos stops the old kubelet before it pulls the new one (v1.13.0 …/controllers/k8s/kubelet_service.go).
  await requireImage(run, patch);
  const node = await preparePatch(run, turn.node, patch);
  const { address } = node;
  turn.change = { ...turn.change, address };
  if (isOnlyPart) await run.analysis.recordBaseline(run, node, "kubelet");
  await applyPatch(run, node, patch);
  turn.kubelet = {};
  run.turns.startingKubelets.set(patch.node, run.ports.clock.now());
  const problem = await awaitKubelet(run, { ...patch, address });
  if (problem !== undefined) await throwNotUpgraded(turn, patch, problem.reason);
  run.turns.startingKubelets.delete(patch.node);
  turn.kubelet = { runningSince: run.ports.clock.now() };
  // A reboot restarts them anyway, but the steps before it need an API server.
  if (isOnlyPart || controlPlaneOf(run.snapshot).length === 1) await requireStaticPods(turn, patch);
}

async function measureNetwork({ run }: NodeTurn, patch: NodePatch): Promise<void> {
  await measureKubeletPath(run, patch.node, { needsNewPod: await isDueForNewPods(run, patch) });
  // The nodes that were drained before this one may have had no pod to probe until now.
  if (patch.isDrained) await requirePodNetwork(run);
}

async function requireStaticPods(turn: NodeTurn, patch: NodePatch): Promise<void> {
  const { run } = turn;
  if (!restartsStaticPods(turn.node, patch.part)) return;
  const node = { ...turn.node, address: turn.change.address };
  const missing = await awaitStaticPods(run, node, patch.part);
  if (missing !== undefined) await throwNotUpgraded(turn, patch, missing);
  await run.analysis.verifyChange(run, node.name, "kubelet");
}

async function throwNotUpgraded(turn: NodeTurn, patch: NodePatch, missing: string): Promise<never> {
  const { address } = turn.change;
  await requirePatchKept(turn.run, { ...turn.node, address }, patch);
  const outcome = `the machine configuration of ${patch.node} was patched`;
  const values = { from: patch.from, to: patch.to, outcome, missing, address };
  throw new UpgradeError("KUBERNETES_NOT_UPGRADED", { values });
}

/**
 * For a node in service whose turn has changed only its kubelet. Requires that the pods and devices which have stayed keep
 * working, and on the first nodes that new pods start.
 *
 * @throws UpgradeError of `watchKubelet`, `requirePodNetwork`, `requireRecovery` and `tryNewPods`.
 */
export async function testKubelet(turn: NodeTurn, patch: NodePatch): Promise<void> {
  const { run } = turn;
  const { node, from, to, isDrained } = patch;
  const now = run.ports.clock.now();
  // A drained node gets some of its pods only now.
  const runningMs = isDrained ? 0 : now - (turn.kubelet?.runningSince ?? now);
  if (isOlder(from, to)) await watchKubelet(run, node, runningMs);
  await requireNetworkAndDevices(turn);
  // Only after the watch: before 1.35, a kubelet that has just restarted reports its pods as unready.
  if (await isDueForNewPods(run, patch)) await tryNewPods(run, node);
}

async function requireNetworkAndDevices({ run, node }: NodeTurn): Promise<void> {
  await requirePodNetwork(run, node.name);
  // Every device plugin has to register again.
  const isSteady = (): Promise<boolean> => Promise.resolve(true);
  await requireRecovery(run, [node.name], "NODE_HAS_LESS", { isNodeOnly: true, isSteady });
}

/**
 * Call when a turn has ended between its kubelet and its reboot. Only the node is verified, since another one may be why the
 * turn has ended. Returns the turn's error, which is the kubelet's if that does not work.
 */
export async function verifyWithoutReboot(turn: NodeTurn, error: unknown): Promise<unknown> {
  const { run, node } = turn;
  const patch = kubeletPatch(turn);
  const isOnOldSystem = !turn.hasBooted && hasNotRebooted(error) && !hasKind(error, "out-of-reach");
  if (patch === undefined || !isOnOldSystem) return error;
  try {
    await requireStaticPods(turn, patch);
    await awaitNodeReady(run, patch, "");
    if (await awaitOwnPods(run, node.name)) await requireNetworkAndDevices(turn);
    turn.kubelet = { isVerified: true };
    return error;
  } catch (failure) {
    if (!isOfHealth(failure)) return error;
    warnOfError(run, `${node.name}:`, toUpgradeError(error));
    return failure;
  }
}
