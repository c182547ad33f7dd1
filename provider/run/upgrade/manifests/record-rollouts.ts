import { isSameWorkload, talosAddOns } from "../../../model/changes/kubernetes-change";
import type { Fields } from "../../../model/fields";
import { replicaCounts } from "../../../model/kubernetes-objects";
import { disables } from "../../../model/node";
import type { WorkloadRollout } from "../../../model/unresolved";
import { unlessPortError } from "../../../ports";
import { withRetry } from "../../../verify/wait-for";
import { type ShippedWorkload, shippedWorkloads } from "../../../workloads/shipped-workloads";
import { mountedConfigMaps, revisionOf, templateOf } from "../../../workloads/templates";
import type { WorkloadRef } from "../../../workloads/workload";
import type { RunState } from "../../job/run-state";

export function recordedRollouts({
  hopRecord,
}: Pick<RunState, "hopRecord">): readonly WorkloadRollout[] {
  return hopRecord.current?.kubernetes?.rollouts ?? [];
}

/** The workloads in the manifests that Talos serves now. Throws UpgradeError CLUSTER_CALL_FAILED. */
export async function readShippedWorkloads(run: RunState): Promise<readonly ShippedWorkload[]> {
  const { ports, manifestAccess } = run;
  if (manifestAccess === undefined) return talosAddOns;
  const request = () => manifestAccess.talos.manifests();
  const manifests = await withRetry(ports, { what: "Talos' manifests", request });
  return shippedWorkloads(manifests);
}

/** Undefined if the object does not exist, or may not be read. Throws PortError. */
export async function readObject(
  { ports }: RunState,
  { apiVersion = "apps/v1", kind, namespace, name }: WorkloadRef,
): Promise<Fields | undefined> {
  const objects = ports.kubernetes.objects({ apiVersion, kind, namespace, name });
  return (await unlessPortError(objects, "not-permitted"))?.[0];
}

/**
 * Call before the manifests are applied. A workload that an earlier attempt has changed keeps its first record.
 *
 * @throws UpgradeError CLUSTER_CALL_FAILED.
 */
export async function recordRevisions(
  run: RunState,
  workloads: readonly ShippedWorkload[],
): Promise<void> {
  const request = async (): Promise<readonly WorkloadRollout[]> => {
    await noteRollouts(run);
    return Promise.all(workloads.map((workload) => readRollout(run, workload)));
  };
  const what = "the workloads of Talos' manifests to be read";
  run.hopRecord.amendKubernetes({ rollouts: await withRetry(run.ports, { what, request }) });
}

async function readRollout(run: RunState, workload: ShippedWorkload): Promise<WorkloadRollout> {
  const earlier = recordedRollouts(run).find((each) => isSameWorkload(each, workload));
  if (earlier?.after !== undefined) return { ...earlier, ...workload };
  const live = await readObject(run, workload);
  const isOfTalos = isTalosAddOn(run, workload);
  if (live === undefined) return { ...workload, isOfTalos, unavailable: 0 };
  const template = templateOf(live);
  const before = revisionOf(template);
  if (isOfTalos) {
    const configMaps = await readConfigMaps(run, template);
    run.progress.savedAddOns.set(before.digest, { template, configMaps });
  }
  const { desired, ready } = replicaCounts(workload.kind, live);
  return { ...workload, isOfTalos, before, unavailable: Math.max(0, desired - ready) };
}

/** A user who has disabled one of Talos' add-ons may ship another under its name. */
function isTalosAddOn(
  { snapshot }: Pick<RunState, "snapshot">,
  workload: ShippedWorkload,
): boolean {
  const { name } = talosAddOns.find((each) => isSameWorkload(each, workload)) ?? {};
  if (name === undefined) return false;
  return name === "kube-flannel" || !snapshot.nodes.some((node) => disables(node, name));
}

export function configMapReference(name: string): WorkloadRef {
  return { apiVersion: "v1", kind: "ConfigMap", namespace: "kube-system", name };
}

/** Those that a template of one of Talos' add-ons mounts, and that exist. Throws PortError. */
export async function readConfigMaps(run: RunState, template: Fields): Promise<readonly Fields[]> {
  const reads = mountedConfigMaps(template).map((name) =>
    readObject(run, configMapReference(name)),
  );
  return (await Promise.all(reads)).filter((each) => each !== undefined);
}

/** Records which workloads have a new template by now. Throws PortError. */
export async function noteRollouts(run: RunState): Promise<void> {
  const rollouts = recordedRollouts(run).map(async (rollout) => {
    const live = await readObject(run, rollout);
    const after = live && revisionOf(templateOf(live));
    if (after === undefined || after.digest === rollout.before?.digest) return rollout;
    return { ...rollout, after };
  });
  run.hopRecord.amendKubernetes({ rollouts: await Promise.all(rollouts) });
}
