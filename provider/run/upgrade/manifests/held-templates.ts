import { msg } from "../../../errors/message";
import { acceptingNames, commandToAllow, isReleased } from "../../../model/allow";
import { isKubeProxy } from "../../../model/changes/kubernetes-change";
import { isTriedAgain, type Rejection } from "../../../model/fallback";
import { listed } from "../../../model/text";
import type { WorkloadRollout } from "../../../model/unresolved";
import { templateRejection } from "../../../state/held-kubernetes";
import { isRollback } from "../../../state/repair";
import { withRetry } from "../../../verify/wait-for";
import { areShipped, type ShippedWorkload } from "../../../workloads/shipped-workloads";
import { revisionOf, templateOf } from "../../../workloads/templates";
import { describeWorkload } from "../../../workloads/workload";
import { hopPolicy } from "../../job/hop/hop-policy";
import { requireControlPlaneNode, type RunState } from "../../job/run-state";
import { readObject, recordedRollouts } from "./record-rollouts";
import { isRestorable, restoreIfPossible } from "./restore-add-ons";

/**
 * Whether the manifests would install a pod template that has failed. Such a template comes with Talos or the machine
 * configuration, so every Kubernetes version would bring it again, the previous one too. A repair restores it here.
 *
 * @throws UpgradeError CLUSTER_CALL_FAILED, LEASE_LOST.
 */
export async function holdFailedTemplates(
  run: RunState,
  workloads: readonly ShippedWorkload[],
): Promise<boolean> {
  const suspects = recordedRollouts(run).filter((each) => each.isSuspect && !isKubeProxy(each));
  if (areShipped(suspects, workloads)) await holdSuspects(run, suspects);

  for (const rejection of [...run.progress.addedHolds, ...(run.unresolved.heldTemplates ?? [])]) {
    if (isReleased(rejection, run.request)) continue;
    // The way back is no occasion for another try.
    const isRetry = isTriedAgain(rejection, run.request) && !isRollback(run.plannedHop);
    if (!isRetry && areShipped(rejection.templates ?? [], workloads)) {
      warnOfHold(run, rejection);
      return true;
    }
    run.record.note({ kind: "rejection-withdrawn", node: rejection.node, image: rejection.image });
  }
  return false;
}

async function holdSuspects(run: RunState, suspects: readonly WorkloadRollout[]): Promise<void> {
  const failed = run.unresolved.hopAtStart?.kubernetes;
  const restorable = hopPolicy(run).startsWithFailedParts ? suspects.filter(isRestorable) : [];
  if (failed === undefined) return;
  if (restorable.length === 0 && (await findUndone(run, suspects)) === undefined) return;
  const rejection = templateRejection(requireControlPlaneNode(run).name, failed, suspects);
  run.record.note({ kind: "rejected", rejection });
  run.progress.addedHolds.push(rejection);
  for (const rollout of restorable) await restoreIfPossible(run, rollout);
}

/** One of these that has its previous template again. Throws UpgradeError CLUSTER_CALL_FAILED. */
export async function findUndone(
  run: RunState,
  rollouts: readonly WorkloadRollout[],
): Promise<WorkloadRollout | undefined> {
  for (const rollout of rollouts) {
    const request = () => readObject(run, rollout);
    const live = await withRetry(run.ports, {
      what: `${describeWorkload(rollout)} to be read`,
      request,
    });
    if ((live && revisionOf(templateOf(live)).digest) === rollout.before?.digest) return rollout;
  }
  return undefined;
}

function warnOfHold({ ports, request }: RunState, rejection: Rejection): void {
  const names = listed((rejection.templates ?? []).map(describeWorkload));
  const accept = commandToAllow(
    request,
    [`retry-fallback:${acceptingNames(rejection)[0]}`],
    "kubernetes",
  );
  ports.reporter.warn(
    msg`Talos' manifests are not applied, except for the image of kube-proxy, because an upgrade has failed with their version of ${names}. To apply them in the next Kubernetes upgrade anyway, run: ${accept}`,
  );
}
