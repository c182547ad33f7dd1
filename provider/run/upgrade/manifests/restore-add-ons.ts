import { isDeepStrictEqual } from "node:util";
import {
  kubeProxyWorkload,
  isSameWorkload,
  isKubeProxy,
} from "../../../model/changes/kubernetes-change";
import { type Fields, fieldsOf, listOf } from "../../../model/fields";
import { metadataOf } from "../../../model/kubernetes-objects";
import { templateHashLabel } from "../../../model/surge";
import { listed } from "../../../model/text";
import type { TemplateRevision, WorkloadRollout } from "../../../model/unresolved";
import { callFailedError, withRetry, type PollResult, waitFor } from "../../../verify/wait-for";
import { describeWorkload, type WorkloadRef, workloadOf } from "../../../workloads/workload";
import type { RunState } from "../../job/run-state";
import {
  configMapReference,
  readConfigMaps,
  readObject,
  recordedRollouts,
} from "./record-rollouts";
import {
  mountedConfigMaps,
  revisionOf,
  templateOf,
  withImage,
  withTemplate,
} from "../../../workloads/templates";
import { isPausedByRun, resumed, pauseNote } from "./paused-rollout";
import { withUpdatesAsApplied } from "../../../model/managed-fields";
import { findChangedSettings } from "./add-on-settings";
import { minSteadyMs } from "../../../workloads/pod-symptoms";

/** A rollout that a run may undo. */
export interface RestorableRollout extends WorkloadRollout {
  readonly before: TemplateRevision;
}

/** A user's add-on is never downgraded: it may have migrated its data or its CRDs. */
export function isRestorable(rollout: WorkloadRollout): rollout is RestorableRollout {
  return rollout.isOfTalos && rollout.before !== undefined && rollout.after !== undefined;
}

/** Such as `Deployment kube-system/coredns to coredns:v1.13.1`. */
export function describeRestored(rollout: RestorableRollout): string {
  return `${describeWorkload(rollout)} to ${listed(rollout.before.images)}`;
}

/**
 * Gives the add-on its previous pod template and ConfigMaps, unless someone has installed other images since.
 *
 * @throws UpgradeError CLUSTER_CALL_FAILED, LEASE_LOST.
 */
export async function restoreAddOn(run: RunState, rollout: RestorableRollout): Promise<void> {
  if (!(await restoreIfPossible(run, rollout)))
    throw callFailedError(`${describeWorkload(rollout)} has no previous revision`);
}

/** Like `restoreAddOn`, but returns false if the previous template is gone. */
export function restoreIfPossible(run: RunState, rollout: RestorableRollout): Promise<boolean> {
  const what = `${describeWorkload(rollout)} to be restored`;
  return withRetry(run.ports, { what, request: () => restoreOnce(run, rollout) });
}

async function restoreOnce(run: RunState, rollout: RestorableRollout): Promise<boolean> {
  const { before, after } = rollout;
  const live = await readObject(run, rollout);
  if (live === undefined) return true;
  const { digest, images } = revisionOf(templateOf(live));
  if (digest === before.digest || !isDeepStrictEqual(images, after?.images)) {
    if (isPausedByRun(live)) await writeAsTalos(run, rollout, resumed(live));
    return true;
  }
  const previous =
    run.progress.savedAddOns.get(before.digest)?.template ??
    (await findRevision(run, rollout, live));
  if (previous === undefined) return false;
  await restoreSettings(run, rollout);
  const template = await withoutPrunedVolumes(run, previous, templateOf(live));
  await writeAsTalos(run, rollout, resumed(withTemplate(live, template)));
  run.ports.reporter.warn(`Rolling back ${describeRestored(rollout)}`);
  run.progress.notes.add(
    `${describeWorkload(rollout)} was rolled back to ${listed(before.images)}`,
  );
  await handOverFields(run, rollout);
  return true;
}

/**
 * `kubectl rollout undo` restores no ConfigMap, so the next run does that for a suspect that has its previous template again.
 *
 * @throws UpgradeError CLUSTER_CALL_FAILED, LEASE_LOST.
 */
export async function completeManualUndo(run: RunState): Promise<void> {
  const suspects = recordedRollouts(run)
    .filter(isRestorable)
    .filter(({ isSuspect }) => isSuspect);
  for (const rollout of suspects) {
    const what = `the settings of ${describeWorkload(rollout)} to be restored`;
    const request = async (): Promise<boolean> => {
      const live = (await readObject(run, rollout)) ?? {};
      const isUndone = revisionOf(templateOf(live)).digest === rollout.before.digest;
      return isUndone && restoreSettings(run, rollout);
    };
    if ((await withRetry(run.ports, { what, request })) && rollout.kind === "DaemonSet")
      await withRetry(run.ports, { what, request: () => restartPods(run, rollout) });
  }
}

/** Its pods may have started with the new settings. Another template would hide that it was undone. */
async function restartPods({ ports }: RunState, workload: WorkloadRollout): Promise<void> {
  const pods = await ports.kubernetes.listPods({});
  for (const pod of pods.filter((each) => isSameWorkload(workloadOf(each), workload))) {
    await ports.kubernetes.evict(pod);
    await ports.clock.sleep(minSteadyMs);
  }
}

/** An apply never removes what an update has added, such as a restored container. A failure does not undo the restore. */
async function handOverFields(run: RunState, workload: WorkloadRef): Promise<void> {
  const poll = async (): Promise<PollResult<undefined>> => {
    const object = withUpdatesAsApplied((await readObject(run, workload)) ?? {}, "talos");
    if (object !== undefined) await writeAsTalos(run, workload, object);
    return { kind: "passed", value: undefined };
  };
  const what = `Talos to own the restored fields of ${describeWorkload(workload)}`;
  await waitFor(run.ports, { what, deadlineMs: 10_000, intervalMs: 1_000, poll });
}

/** Changes only the image of the DaemonSet. Throws UpgradeError CLUSTER_CALL_FAILED, LEASE_LOST. */
export function setKubeProxyImage(run: RunState, image: string): Promise<void> {
  const request = async (): Promise<void> => {
    const live = await readObject(run, kubeProxyWorkload);
    if (live === undefined) return;
    const template = withImage(templateOf(live), "kube-proxy", image);
    await writeAsTalos(run, kubeProxyWorkload, resumed(withTemplate(live, template)));
  };
  return withRetry(run.ports, { what: "the image of kube-proxy to be set", request });
}

/** Gives every node the current template, so call it only after a passed trial. Throws UpgradeError CLUSTER_CALL_FAILED, LEASE_LOST. */
export function resumeKubeProxy(run: RunState): Promise<void> {
  const request = async (): Promise<void> => {
    const live = await readObject(run, kubeProxyWorkload);
    if (live !== undefined && isPausedByRun(live))
      await writeAsTalos(run, kubeProxyWorkload, resumed(live));
  };
  return withRetry(run.ports, { what: "the rollout of kube-proxy to be resumed", request });
}

/** Under any other field manager, the next upgrade would keep the change as a user's edit. */
export async function writeAsTalos(
  { ports, progress: { notes } }: RunState,
  reference: WorkloadRef,
  object: Fields,
): Promise<void> {
  const { apiVersion = "apps/v1", kind } = reference;
  await ports.kubernetes.replaceObject({ ...object, apiVersion, kind }, "talos");
  if (isKubeProxy(reference) && !isPausedByRun(object)) notes.withdraw(pauseNote);
}

/** A newer API server may have added defaults to the template, so its images identify it too. */
async function findRevision(
  { ports }: RunState,
  { kind, namespace, before, after }: RestorableRollout,
  live: Fields,
): Promise<Fields | undefined> {
  const revisionKind = kind === "Deployment" ? "ReplicaSet" : "ControllerRevision";
  const all = await ports.kubernetes.objects({
    apiVersion: "apps/v1",
    kind: revisionKind,
    namespace,
  });
  const templates = (all ?? [])
    .filter(({ metadata }) =>
      listOf(fieldsOf(metadata)["ownerReferences"]).some(
        ({ uid }) => uid === metadataOf(live, "uid"),
      ),
    )
    .toSorted((left, right) => revisionNumber(right) - revisionNumber(left))
    .map(templateIn)
    .filter((template) => revisionOf(template).digest !== after?.digest);
  return (
    templates.find((template) => revisionOf(template).digest === before.digest) ??
    templates.find((template) => isDeepStrictEqual(revisionOf(template).images, before.images))
  );
}

function revisionNumber({ revision, metadata }: Fields): number {
  const annotations = fieldsOf(fieldsOf(metadata)["annotations"]);
  return Number(revision ?? annotations["deployment.kubernetes.io/revision"] ?? 0);
}

/** Without what the controller has added. */
function templateIn(revision: Fields): Fields {
  const { metadata, spec } = templateOf(fieldsOf(revision["data"] ?? revision));
  const { [templateHashLabel]: _hash, ...labels } = fieldsOf(fieldsOf(metadata)["labels"]);
  return { metadata: { ...fieldsOf(metadata), labels }, spec };
}

/** An old CoreDNS would otherwise load the new Corefile. Returns whether any had changed. */
async function restoreSettings(run: RunState, rollout: WorkloadRollout): Promise<boolean> {
  const changed = await findChangedSettings(run, rollout);
  for (const configMap of changed) {
    const reference = configMapReference(metadataOf(configMap, "name"));
    await writeAsTalos(run, reference, configMap);
    run.progress.notes.add(`${describeWorkload(reference)} was restored`);
  }
  return changed.length > 0;
}

/** Talos 1.14 names kube-proxy's ConfigMap after its content, so pruning may have deleted the previous one. */
async function withoutPrunedVolumes(
  run: RunState,
  previous: Fields,
  current: Fields,
): Promise<Fields> {
  const existing = await readConfigMaps(run, previous);
  if (existing.length === mountedConfigMaps(previous).length) return previous;
  return listOf(fieldsOf(previous["spec"])["containers"]).reduce(
    (template, { name, image }) => withImage(template, String(name), String(image)),
    current,
  );
}
