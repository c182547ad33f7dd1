import { isDeepStrictEqual } from "node:util";
import { kubeProxyWorkload } from "../../model/changes/kubernetes-change";
import { type Fields, fieldsOf, listOf } from "../../model/fields";
import { metadataOf } from "../../model/kubernetes-objects";
import { templateHashLabel } from "../../model/surge";
import { listed } from "../../model/text";
import type { TemplateRevision, WorkloadRollout } from "../../model/unresolved";
import { callFailedError, withRetry } from "../../verify/wait-for";
import { describeWorkload, type WorkloadRef } from "../../workloads/workload";
import type { RunState } from "../run-state";
import { configMapReference, findSavedAddOn, readConfigMaps, readObject } from "./record-rollouts";
import {
  mountedConfigMaps,
  revisionOf,
  templateOf,
  withImage,
  withTemplate,
} from "../../workloads/templates";
import { isPausedByRun, resumed } from "./paused-rollout";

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
 * Gives the add-on its previous pod template, unless someone has installed other images since.
 *
 * @throws UpgradeError CLUSTER_CALL_FAILED, LEASE_LOST.
 */
export async function restoreAddOn(run: RunState, rollout: RestorableRollout): Promise<void> {
  const name = describeWorkload(rollout);
  const request = async (): Promise<void> => {
    const live = await readObject(run, rollout);
    if (live === undefined) return;
    const { digest, images } = revisionOf(templateOf(live));
    if (digest === rollout.before.digest || !isDeepStrictEqual(images, rollout.after?.images))
      return;
    const saved = findSavedAddOn(run, rollout.before.digest);
    const previous = saved?.template ?? (await findRevision(run, rollout, live));
    if (previous === undefined) throw callFailedError(`${name} has no previous revision`);
    for (const configMap of saved?.configMaps ?? []) await restoreConfigMap(run, configMap);
    const template = await withoutPrunedVolumes(run, previous, templateOf(live));
    await writeAsTalos(run, rollout, resumed(withTemplate(live, template)));
    run.ports.reporter.warn(`Rolling back ${describeRestored(rollout)}`);
    run.progress.notes.push(`${name} was rolled back to ${listed(rollout.before.images)}`);
  };
  await withRetry(run.ports, { what: `${name} to be restored`, request });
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

/** Ends a pause that this run or an earlier one has set. Throws UpgradeError CLUSTER_CALL_FAILED, LEASE_LOST. */
export function resumeKubeProxy(run: RunState): Promise<void> {
  const request = async (): Promise<void> => {
    const live = await readObject(run, kubeProxyWorkload);
    if (live !== undefined && isPausedByRun(live))
      await writeAsTalos(run, kubeProxyWorkload, resumed(live));
  };
  return withRetry(run.ports, { what: "the rollout of kube-proxy to be resumed", request });
}

/** Under any other field manager, the next upgrade would keep the change as a user's edit. */
export function writeAsTalos(
  { ports }: RunState,
  { apiVersion = "apps/v1", kind }: WorkloadRef,
  object: Fields,
): Promise<void> {
  return ports.kubernetes.replaceObject({ ...object, apiVersion, kind }, "talos");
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

/** An old CoreDNS would otherwise load the new Corefile. */
async function restoreConfigMap(run: RunState, previous: Fields): Promise<void> {
  const reference = configMapReference(metadataOf(previous, "name"));
  const live = await readObject(run, reference);
  if (live === undefined || isDeepStrictEqual(live["data"], previous["data"])) return;
  await writeAsTalos(run, reference, { ...live, data: previous["data"] });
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
