import { readDurations } from "../../provider/lifecycle/connect/durations-file";
import { type Preview, previewUpgrade } from "../../provider/lifecycle/engine/preview";
import type { Dependencies } from "../../provider/lifecycle/connect/dependencies";
import { firstWindow } from "../../provider/model/maintenance-window";
import type { Request } from "../../provider/model/request";
import { voterCount } from "../../provider/plan/etcd-refusals";
import { addedDuration, paceOf, planDuration } from "../../provider/plan/lines/estimate";
import { timeOfDay } from "../../provider/ports";
import { newestReport } from "../../provider/report/report";
import type { Arguments } from "../plan/stack-file";
import { calibrate } from "./calibrate";
import { type ClusterCopy, readCopy } from "./cluster-copy";
import { probeExternal } from "./probe-external";
import type { Preflight } from "./verdict";
import { clusterDirectoryOf } from "../../provider/report/cluster-files";

/** The settings of the upgrade, parsed and as the user wrote them. */
export interface Settings {
  readonly request: Request;
  readonly given: Arguments;
}

interface LiveCluster {
  readonly clusterUid: string;
  readonly preflight: Preflight;
  /** Undefined if the plan is refused or has no hop. */
  readonly copy: ClusterCopy | undefined;
}

/** Runs the preflight checks of a preview, tests the notifications, and copies the cluster for the simulator. */
export async function readCluster(
  settings: Settings,
  dependencies: Dependencies,
): Promise<LiveCluster> {
  const { request } = settings;
  const preview = await previewUpgrade(request, dependencies);
  const { snapshot, planned, findings } = preview;
  const { clusterUid } = snapshot;
  const location = clusterDirectoryOf(request, clusterUid);
  const durations = await readDurations(location, dependencies.files);
  const windowMinutes = firstWindow(request.maintenanceWindows, timeOfDay(dependencies.clock));
  const preflight: Preflight = {
    refusals: planned.kind === "refused" ? planned.refusals : [],
    findings,
    tried: [],
    etcdVoters: voterCount(snapshot),
    planEstimateMs:
      planDuration(planned.plan, { snapshot, request, durations }) + addedDuration(findings),
    windowMs: windowMinutes === undefined ? null : windowMinutes * 60_000,
  };
  if (planned.kind === "refused" || planned.plan.hops.length === 0)
    return { clusterUid, preflight, copy: undefined };

  const { copy, tried } = await inspect(preview, settings, dependencies);
  const calibrated = await calibrate(copy, {
    durations: paceOf({ snapshot, request, durations }).durations,
    report: await newestReport(location, dependencies.files).catch(() => undefined),
  });
  return {
    clusterUid,
    preflight: { ...preflight, tried },
    copy: { ...copy, durations: calibrated },
  };
}

async function inspect(
  { snapshot, planned, matrix }: Preview,
  { request, given }: Settings,
  dependencies: Dependencies,
): Promise<{ readonly copy: ClusterCopy } & Pick<Preflight, "tried">> {
  const cluster = await dependencies.openCluster(request);
  try {
    const { name, kubernetes } = cluster;
    const now = timeOfDay(dependencies.clock);
    const [copy, tried] = await Promise.all([
      readCopy(cluster, { snapshot, plan: planned.plan, request, given, matrix }),
      probeExternal(request, { cluster: name, now, kubernetes, external: dependencies.external }),
    ]);
    return { copy, tried };
  } finally {
    cluster.close();
  }
}
