import type { Step } from "./run-state";
import { awaitRecovery, upgradeControlPlaneNodes, upgradeWorkers } from "./steps/upgrade-nodes";
import {
  askOwnChecks,
  backUpEtcd,
  beginHooks,
  checkTalosctl,
  recordVersions,
} from "./steps/prepare";
import { prepareInstallerImages, pullInstallerImages } from "./steps/images";
import { checkDrains } from "./steps/check-drains";
import { checkHealth } from "./steps/check-health";
import { clearFallbacks, restoreCordons } from "./steps/restore";
import { updateProfile, verifyCluster, verifyKubernetes, verifyTalos } from "./steps/finish";
import { upgradeKubernetes } from "./steps/upgrade-kubernetes";

/** An upgrade, step by step. These lists are the product. */
export const steps = {
  /** Once, before anything moves. */
  first: [
    checkHealth,
    askOwnChecks,
    checkDrains,
    recordVersions,
    backUpEtcd,
    beginHooks,
    restoreCordons,
    awaitRecovery,
    clearFallbacks,
  ],
  /** For every hop of the plan, until none is left: either Kubernetes moves or Talos does. */
  eachHop: [
    upgradeKubernetes,
    verifyKubernetes,
    prepareInstallerImages,
    pullInstallerImages,
    upgradeControlPlaneNodes,
    upgradeWorkers,
    verifyTalos,
  ],
  /** Once, when everything has moved. */
  last: [verifyCluster, updateProfile, checkTalosctl],
} as const satisfies Readonly<Record<string, readonly Step[]>>;
