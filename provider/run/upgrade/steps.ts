import type { Step } from "../job/run-state";
import { upgradeControlPlaneNodes, upgradeWorkers } from "./steps/upgrade-nodes";
import { runUserHealthChecks, beginHooks, checkTalosctl, recordVersions } from "./steps/prepare";
import { backUpEtcd } from "./steps/back-up";
import { awaitRecovery } from "./steps/await-recovery";
import { prepareInstallerImages, pullInstallerImages, pullUncheckedImages } from "./steps/images";
import { checkDrains } from "./steps/check-drains";
import { checkHealth } from "./steps/check-health";
import {
  clearFallbacks,
  removeLeftoverTaints,
  restoreAutoscalerAnnotations,
  restoreCordons,
} from "./steps/restore";
import {
  updateProfile,
  updateProfileAfterHop,
  verifyCluster,
  verifyKubernetes,
  verifyTalos,
  verifyControlPlane,
} from "./steps/finish";
import { upgradeKubernetes, applyLeftManifests } from "./steps/upgrade-kubernetes";
import type { Hop } from "../../model/plan";
import { prepareReboots } from "./steps/prepare-reboots";
import { upgradeKubelets } from "./steps/upgrade-kubelets";

/** The steps of an upgrade, in order. */
export const steps = {
  /** Once, before the first hop. */
  first: [
    checkHealth,
    runUserHealthChecks,
    checkDrains,
    pullUncheckedImages,
    recordVersions,
    backUpEtcd,
    prepareReboots,
    beginHooks,
    restoreCordons,
    removeLeftoverTaints,
    restoreAutoscalerAnnotations,
    applyLeftManifests,
    awaitRecovery,
    clearFallbacks,
  ],
  /** For each hop of the plan. A hop upgrades Kubernetes or Talos, or only reboots nodes. */
  eachHop: [
    upgradeKubernetes,
    verifyControlPlane,
    upgradeKubelets,
    verifyKubernetes,
    prepareInstallerImages,
    pullInstallerImages,
    upgradeControlPlaneNodes,
    upgradeWorkers,
    verifyTalos,
    updateProfileAfterHop,
  ],
  /** After a hop that repaired the cluster, for which they were postponed. */
  afterRepair: [restoreCordons, awaitRecovery, clearFallbacks],
  /** Once, after the last hop. */
  last: [verifyCluster, updateProfile, checkTalosctl],
} as const satisfies Readonly<Record<string, readonly Step[]>>;

/** A rollback may take the workers before the control plane. */
export function hopSteps({ changes: [first] }: Hop): readonly Step[] {
  const all: readonly Step[] = steps.eachHop;
  if (first?.kind !== "upgrade-worker") return all;
  return all.toSpliced(
    all.indexOf(upgradeControlPlaneNodes),
    2,
    upgradeWorkers,
    upgradeControlPlaneNodes,
  );
}
