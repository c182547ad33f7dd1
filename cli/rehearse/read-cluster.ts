import { previewUpgrade } from "../../provider/lifecycle/engine/preview";
import type { Joints } from "../../provider/lifecycle/joints";
import {
  type ClusterDirectory,
  readDurations,
} from "../../provider/lifecycle/connect/durations-file";
import type { Request } from "../../provider/model/request";
import { defaultDurations } from "../../provider/plan/lines/estimate";
import { timeOfDay } from "../../provider/ports";
import { newestReport } from "../../provider/record/report";
import type { Arguments } from "../plan/stack-file";
import { calibrated } from "./calibrate";
import { type ClusterCopy, copyCluster } from "./cluster-copy";
import { type Item, itemsOf } from "./describe-rehearsal";
import { tellStory } from "./tell-story";
import { tryOutside } from "./try-outside";

export type ReadCluster =
  | { readonly kind: "refused"; readonly reasons: readonly string[] }
  | { readonly kind: "nothing" }
  | { readonly kind: "read"; readonly copy: ClusterCopy; readonly items: readonly Item[] };

/** Reads a live cluster as a preview does, copies it, and tries what an upgrade will want of others. */
export async function readCluster(
  { request, given }: { readonly request: Request; readonly given: Arguments },
  joints: Joints,
): Promise<ReadCluster> {
  const { snapshot, planned, findings } = await previewUpgrade(request, joints);
  if (planned.kind === "refused")
    return { kind: "refused", reasons: planned.refusals.map(({ message }) => message) };
  if (planned.plan.hops.length === 0) return { kind: "nothing" };
  const cluster = await joints.openCluster(request);
  try {
    const { name, kubernetes, inspection } = cluster;
    const now = timeOfDay(joints.clock);
    const [pods, volumes, budgets, tried] = await Promise.all([
      inspection.kubernetes.pods(),
      inspection.kubernetes.persistentVolumes(),
      kubernetes.budgets(),
      tryOutside(request, { cluster: name, now, kubernetes, outside: joints.outside }),
    ]);
    const copy = copyCluster({
      ...{ cluster: name, snapshot, plan: planned.plan, request, given },
      ...{ pods, budgets, volumes, durations: {} },
    });
    const durations = await durationsLike(
      copy,
      { directory: request.backupDirectory, clusterUid: snapshot.clusterUid },
      joints,
    );
    return { kind: "read", copy: { ...copy, durations }, items: itemsOf({ findings, tried }) };
  } finally {
    cluster.close();
  }
}

async function durationsLike(
  copy: ClusterCopy,
  location: ClusterDirectory,
  { files }: Pick<Joints, "files">,
): Promise<ClusterCopy["durations"]> {
  const report = await newestReport(location.directory, files).catch(() => undefined);
  const measured = await readDurations(location, files);
  const { report: simulated } = await tellStory(copy, { seed: 0, faults: [] });
  // What nobody has measured takes as long as the preview says.
  return calibrated(simulated, { report, durations: { ...defaultDurations, ...measured } });
}
