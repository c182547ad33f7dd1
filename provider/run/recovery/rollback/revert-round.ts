import { hasCode, reasonOf, type UpgradeError } from "../../../errors/upgrade-error";
import { patchChanges } from "../../../model/changes/hop-changes";
import { isKubeProxy } from "../../../model/changes/kubernetes-change";
import { parseVersion } from "../../../model/version";
import { describeWorkload } from "../../../workloads/workload";
import { configureKubeProxy } from "../../upgrade/manifests/apply-manifests";
import { type RestorableRollout, restoreAddOn } from "../../upgrade/manifests/restore-add-ons";
import { awaitRollouts } from "../../upgrade/manifests/verify-rollouts";
import type { RunState } from "../../job/run-state";
import { emptyRound, type Round } from "./kubernetes-suspects";
import { noteRefusal } from "./outcomes";
import { type PatchedNode, revertPatch } from "./revert-patch";

interface Reverted<Done> {
  readonly done: Done;
  /** Present if a node does not run its previous images either. No further node is reverted then. */
  readonly problem?: UpgradeError | undefined;
}

/** @throws UpgradeError CLUSTER_CALL_FAILED, RUN_STOPPED, LEASE_LOST. */
export async function revertRound(run: RunState, round: Round): Promise<Reverted<Round>> {
  // Everything else needs a control plane that works.
  const hasControlPlaneFailed = patchChanges(run.hopRecord.current, "control-plane").some(
    ({ hasFailed }) => hasFailed,
  );
  const first = await revertPatches(run, hasControlPlaneFailed ? round.controlPlane : []);
  if (first.problem !== undefined)
    return { ...first, done: { ...emptyRound, controlPlane: first.done } };

  const addOns = await restoreAddOns(run, round.addOns);
  await restoreConfiguredProxy(run, round);
  const kubelets = await revertPatches(run, round.kubelets);
  const done = { controlPlane: first.done, addOns, kubelets: kubelets.done };
  if (kubelets.problem !== undefined || first.done.length === round.controlPlane.length)
    return { ...kubelets, done };

  // Without kube-proxy, pods would keep sending requests to an API server that restarts.
  await awaitRollouts(run, addOns);
  const last = await revertPatches(run, round.controlPlane);
  return { ...last, done: { ...done, controlPlane: last.done } };
}

async function revertPatches(
  run: RunState,
  patches: readonly PatchedNode[],
): Promise<Reverted<readonly PatchedNode[]>> {
  for (const [index, each] of patches.entries()) {
    const problem = await revertPatch(run, each);
    if (problem !== undefined) return { done: patches.slice(0, index + 1), problem };
  }
  return { done: patches };
}

/** Returns those that are restored. The others, such as for lack of a permission, must not hold up the nodes. */
async function restoreAddOns(
  run: RunState,
  addOns: readonly RestorableRollout[],
): Promise<readonly RestorableRollout[]> {
  const restored: RestorableRollout[] = [];
  for (const addOn of addOns) {
    try {
      await restoreAddOn(run, addOn);
      restored.push(addOn);
    } catch (error) {
      if (!hasCode(error, "CLUSTER_CALL_FAILED")) throw error;
      noteRefusal(run, describeWorkload(addOn), reasonOf(error).replace(/\.$/, ""));
    }
  }
  return restored;
}

/** talosctl sets that image even where kube-proxy is disabled. */
async function restoreConfiguredProxy(
  run: RunState,
  { addOns, controlPlane }: Round,
): Promise<void> {
  const [, tag = ""] = addOns.find(isKubeProxy)?.before.images[0]?.split(/[:@]/) ?? [];
  const previous = parseVersion(tag) ?? controlPlane[0]?.part.from;
  if (previous === undefined) return;
  run.progress.restoredVersions.add(previous);
  await configureKubeProxy(run, previous, { onlyFrom: run.hopRecord.current?.kubernetes?.to });
}
