// Kubernetes keeps earlier pod templates, but no earlier ConfigMaps. An old add-on may not start with its new settings.
import { isDeepStrictEqual } from "node:util";
import { readObject, recordedRollouts, configMapReference, noteRollouts } from "./record-rollouts";
import { readManifests } from "../kubernetes/keep-edits";
import type { RunState } from "../../job/run-state";
import { isLive, readSaved, writeSaved, type SavedObject } from "../kubernetes/saved-edits";
import { withRetry } from "../../../verify/wait-for";
import { unlessPortError } from "../../../ports";
import type { WorkloadRollout } from "../../../model/unresolved";
import type { Fields } from "../../../model/fields";
import { metadataOf } from "../../../model/kubernetes-objects";
import { withAddedAnnotations, templateOf, withTemplate } from "../../../workloads/templates";
import { describeWorkload } from "../../../workloads/workload";
import { foreignManagers, ownsPath } from "../../../model/managed-fields";
import { clusterNow } from "../../job/cluster-time";

/** They share the 256 KiB of the Lease's annotations with the edits and the run record. */
const maxBytes = 16 * 1_024;

/** Saves the ConfigMaps of Talos' add-ons that the manifests are about to change. Throws UpgradeError CLUSTER_CALL_FAILED. */
export async function saveAddOnSettings(run: RunState): Promise<void> {
  if (!isLive(run)) return;
  const shipped = (await readManifests(run)).filter(
    ({ kind, namespace }) => kind === "ConfigMap" && namespace === "kube-system",
  );
  const changing = recordedRollouts(run)
    .flatMap((rollout) => settingsInMemory(run, rollout))
    .filter(({ name, previous }) =>
      shipped.some(
        (each) => each.name === name && !isDeepStrictEqual(each.object["data"], previous?.data),
      ),
    )
    .filter((each) => Buffer.byteLength(JSON.stringify(each)) <= maxBytes);
  if (changing.length === 0) return;
  const request = async (): Promise<void> => {
    const earlier = await readSaved(run, "previous");
    const kept = earlier.filter(({ name }) => !changing.some((each) => each.name === name));
    await writeSaved(run, "previous", [...kept, ...changing]);
  };
  await withRetry(run.ports, { what: "the settings of Talos' add-ons to be saved", request });
}

/** Call when the upgrade has succeeded. If this fails, the next upgrade removes them. */
export async function forgetAddOnSettings(run: RunState): Promise<void> {
  if (isLive(run)) await unlessPortError(writeSaved(run, "previous", []));
}

/** The add-on's ConfigMaps that Talos has changed and no user has edited, with their previous data. Throws PortError. */
export async function findChangedSettings(
  run: RunState,
  rollout: WorkloadRollout,
): Promise<readonly Fields[]> {
  const stored = isLive(run) ? await readSaved(run, "previous") : [];
  // After a kill, this run may have read what the manifests had changed already.
  const all = [
    ...settingsInMemory(run, rollout),
    ...stored.filter(({ previous }) => previous?.digest === rollout.before?.digest),
  ];
  const changed: Fields[] = [];
  for (const [name, data] of new Map(all.map((each) => [each.name, each.previous?.data]))) {
    const live = await readObject(run, configMapReference(name));
    if (live === undefined || isDeepStrictEqual(live["data"], data)) continue;
    const isEdited = foreignManagers(live).some((manager) => ownsPath(manager, ["f:data"]));
    if (!isEdited) changed.push({ ...live, data });
  }
  return changed;
}

function settingsInMemory(
  run: Pick<RunState, "progress">,
  { before }: WorkloadRollout,
): readonly SavedObject[] {
  if (before === undefined) return [];
  const { digest } = before;
  return (run.progress.savedAddOns.get(digest)?.configMaps ?? []).map((configMap) => ({
    ...configMapReference(metadataOf(configMap, "name")),
    apiVersion: "v1",
    edits: [],
    previous: { digest, data: configMap["data"] },
  }));
}

/**
 * Flannel reads its ConfigMap only at its start. If nothing else of it has changed, this does what `kubectl rollout restart`
 * does, so that faulty settings show in this hop and not at some later reboot. CoreDNS reloads its own. Throws PortError.
 */
export async function restartForNewSettings(run: RunState): Promise<void> {
  for (const rollout of recordedRollouts(run)) {
    const { isOfTalos, kind, after } = rollout;
    if (!isOfTalos || kind !== "DaemonSet" || after !== undefined) continue;
    if ((await findChangedSettings(run, rollout)).length === 0) continue;
    const live = await readObject(run, rollout);
    if (live === undefined) continue;
    const now = new Date(clusterNow(run)).toISOString();
    const template = withAddedAnnotations(templateOf(live), {
      "kubectl.kubernetes.io/restartedAt": now,
    });
    await run.ports.kubernetes.replaceObject({
      ...withTemplate(live, template),
      apiVersion: "apps/v1",
      kind,
    });
    run.ports.reporter.info(
      `Restarting ${describeWorkload(rollout)}, because its ConfigMap has changed.`,
    );
    await noteRollouts(run);
  }
}
