import { readObject, configMapReference, noteRollouts, recordedRollouts } from "./record-rollouts";
import type { Version } from "../../../model/version";
import { type RunState, requireControlPlaneNode } from "../../job/run-state";
import {
  kubeProxyWorkload,
  isKubeProxy,
  isSameWorkload,
} from "../../../model/changes/kubernetes-change";
import { canPause, isPausedByRun, paused, isRolling } from "./paused-rollout";
import {
  hasImageVersion,
  revisionOf,
  templateOf,
  withImage,
  withTemplate,
  mountedConfigMaps,
  withAddedAnnotations,
} from "../../../workloads/templates";
import { isLive, type LiveRun } from "../kubernetes/saved-edits";
import { restoreEditsNow } from "../kubernetes/keep-edits";
import { imageAt } from "../../../model/changes/kubernetes-images";
import {
  writeAsTalos,
  resumeKubeProxy,
  isRestorable,
  restoreIfPossible,
  setKubeProxyImage,
} from "./restore-add-ons";
import { callFailedError, withRetry } from "../../../verify/wait-for";
import { fieldsOf, type Fields } from "../../../model/fields";
import { requireRollouts } from "./verify-rollouts";
import { lowestVersion } from "../../../model/version";
import { hopPolicy } from "../../job/hop/hop-policy";

/** talosctl adds it to what it applies. An apply without it would remove it. */
const inventoryAnnotation = "config.k8s.io/owning-inventory";

export interface TrialTemplate {
  readonly version: Version;
  /** Talos' manifests will not be applied, so only the image changes. */
  readonly isHeld: boolean;
}

/**
 * Pauses the DaemonSet kube-proxy with the template that the hop leaves it with. Call it within `keepingEdits`. Returns
 * false if there is nothing to try.
 *
 * @throws PortError; UpgradeError CLUSTER_CALL_FAILED until Talos has rendered the version.
 */
export async function pauseWithNewTemplate(
  run: RunState,
  { version, isHeld }: TrialTemplate,
): Promise<boolean> {
  const live = await readObject(run, kubeProxyWorkload);
  if (live === undefined || !canPause(live)) return false;
  if (!isPausedByRun(live) && hasImageVersion(revisionOf(templateOf(live)), version)) return false;
  if (isLive(run) && !isHeld) {
    await applyPaused(run, live, version);
    await restoreEditsNow(run);
  } else {
    const image = imageAt(requireControlPlaneNode(run), "kube-proxy", version);
    const template = withImage(templateOf(live), "kube-proxy", image);
    await writeAsTalos(run, kubeProxyWorkload, paused(withTemplate(live, template)));
  }
  return true;
}

async function applyPaused(run: LiveRun, live: Fields, version: Version): Promise<void> {
  const { kubernetes } = run.ports;
  const manifests = await run.manifestAccess.talos.manifests();
  const shipped = manifests.find(isKubeProxy)?.object ?? {};
  if (!hasImageVersion(revisionOf(templateOf(shipped)), version))
    throw callFailedError(`Talos' manifests do not have kube-proxy ${version}`);
  // This changes nothing, but fails without the permission that ending the pause needs.
  await writeAsTalos(run, kubeProxyWorkload, live);
  // Talos 1.14 names them after their content, so the old pods keep their own.
  for (const reference of mountedConfigMaps(templateOf(shipped)).map(configMapReference)) {
    const configMap = manifests.find((each) => isSameWorkload(each, reference));
    if (configMap !== undefined && (await readObject(run, reference)) === undefined)
      await kubernetes.applyAsTalos(configMap.object);
  }
  const inventory = fieldsOf(fieldsOf(live["metadata"])["annotations"])[inventoryAnnotation];
  const annotations = inventory === undefined ? {} : { [inventoryAnnotation]: inventory };
  await kubernetes.applyAsTalos(paused(withAddedAnnotations(shipped, annotations)));
}

/** The DaemonSet kube-proxy, if a run has left it paused. Throws UpgradeError CLUSTER_CALL_FAILED. */
export async function findPausedProxy(run: RunState): Promise<Fields | undefined> {
  if (run.snapshot.kubeProxy.length === 0) return undefined;
  const request = () => readObject(run, kubeProxyWorkload);
  const live = await withRetry(run.ports, { what: "the DaemonSet kube-proxy to be read", request });
  return live !== undefined && isPausedByRun(live) ? live : undefined;
}

/**
 * Restores a kube-proxy that an earlier run has left paused, unless this run tries its version again. A node that reboots
 * would start the untried template.
 *
 * @throws UpgradeError CLUSTER_CALL_FAILED, LEASE_LOST, ROLLOUT_FAILED, RUN_STOPPED.
 */
export async function undoUnfinishedTrial(run: RunState, continued?: Version): Promise<void> {
  const live = await findPausedProxy(run);
  if (live === undefined) return;
  // Someone has rolled it out, and only the annotation is left.
  if (isRolling(live)) return resumeKubeProxy(run);
  if (continued !== undefined && hasImageVersion(revisionOf(templateOf(live)), continued)) return;
  await withRetry(run.ports, { what: "the rollouts to be read", request: () => noteRollouts(run) });
  const rollout = recordedRollouts(run).filter(isRestorable).find(isKubeProxy);
  if (rollout === undefined || !(await restoreIfPossible(run, rollout)))
    await restoreOldestImage(run);
  // A repair may have to fix the control plane first.
  if (rollout !== undefined && hopPolicy(run).verifiesEarlierRunsFirst)
    await requireRollouts(run, [rollout]);
}

/** Without a record, only the other nodes' pods show what ran before. */
async function restoreOldestImage(run: RunState): Promise<void> {
  const version = lowestVersion(run.snapshot.kubeProxy.map((each) => each.version));
  if (version === undefined) return;
  await setKubeProxyImage(run, imageAt(requireControlPlaneNode(run), "kube-proxy", version));
  run.progress.notes.add(`kube-proxy was rolled back to ${version}`);
}
