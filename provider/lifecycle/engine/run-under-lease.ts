import { type Plan } from "../../model/plan";
import type { ScopedRequest } from "../../model/request";
import type { StepDurations, UpgradeReport } from "../../model/state";
import type { ProgressEvent } from "../../model/progress-event";
import { hopDuration, paceDuring } from "../../plan/lines/estimate";
import { type Overview, progressLine } from "../../plan/lines/progress-line";
import { rowNames } from "../../plan/lines/row-names";
import { type Ports, type Talosctl, type Reporter } from "../../ports";
import type { Stopping } from "../../ports/external";
import type { RunResult } from "../../run/job/run-result";
import { withKubernetesEndpoint } from "../connect/endpoint-for-talosctl";
import { withAccess } from "../connect/program-access";
import { readDurations } from "../connect/durations-file";
import { type ActivityTracker } from "../../report/activity";
import { clusterDirectoryOf, talosctlLogPath } from "../../report/cluster-files";
import { neededBackups } from "../../state/read-state";
import { type LeasedRun, withLease } from "./with-lease";
import type { Dependencies, OpenCluster, Progress } from "../connect/dependencies";
import { type GateCheck } from "./gate-check";
import { recordReport, type ReportRecorder } from "./record-report";
import { type InitialPlan } from "./plan-when-idle";
import { planUpgrade } from "./plan-upgrade";
import { findUncheckedImages } from "./preflight-upgrade";
import { saveProfile } from "./save-profile";
import { stagedFindings } from "../../preflight/staged-findings";
import { sentOnLease } from "../../run/job/notify/sent-failures";
import { type ReleaseFirst } from "./release-first";
import type { UpgradeRun } from "../../run/job/run-state";
import type { RunLog } from "../../adapters/system/run-log";

/** An upgrade that has passed every check which needs no Lease. */
interface ApprovedUpgrade extends InitialPlan {
  readonly request: ScopedRequest;
  readonly cluster: OpenCluster;
  readonly progress: Progress;
  readonly activity: ActivityTracker;
  readonly stopping: Stopping;
  readonly gateCheck: GateCheck;
  readonly plan: Plan;
  readonly addedMs?: number | undefined;
  /** Its `stopping` applies to changes of the cluster, so it also respects the maintenance windows. */
  readonly release: ReleaseFirst;
}

interface LeasedUpgrade extends ApprovedUpgrade {
  readonly leased: LeasedRun;
  readonly talosctl: Talosctl;
  readonly log: RunLog | undefined;
  readonly durations: StepDurations;
  readonly uncheckedImages: readonly string[];
}

type ReportedResult = RunResult & { readonly report: UpgradeReport };

/** Gets talosctl and the Lease, and executes the plan. */
export async function runUnderLease(
  upgrade: ApprovedUpgrade,
  dependencies: Dependencies,
): Promise<ReportedResult> {
  const { request, snapshot, plan, cluster } = upgrade;
  const location = clusterDirectoryOf(request, snapshot.clusterUid);
  const durations = await readDurations(location, dependencies.files);
  const uncheckedImages = await findUncheckedImages({ plan, snapshot }, dependencies);
  const log = dependencies.openRunLog?.(talosctlLogPath(location));
  const prepared = { ...upgrade, durations, uncheckedImages, log };
  const running = dependencies.withTalosctl(
    { request, snapshot, talos: cluster.talos, talosEndpoints: cluster.talosEndpoints },
    (talosctl) =>
      withLease(upgrade, dependencies, (leased) =>
        runAndReport({ ...prepared, talosctl, leased }, dependencies),
      ),
  );
  return running.finally(() => log?.end());
}

async function runAndReport(
  upgrade: LeasedUpgrade,
  dependencies: Dependencies,
): Promise<ReportedResult> {
  const { request, snapshot, plan, release } = upgrade;
  // A factory stores schematics permanently, so a run that may not start uploads none.
  if (release.stopping.reason() === undefined)
    await dependencies.publishSchematic({ plan, request, snapshot });
  const display = await openDisplay(upgrade, dependencies);
  const { pace = 1 } = dependencies.clock;
  if (pace < 1)
    display.recorder.reporter.warn(
      `PULUMI_TALOS_UPGRADE_PACE shortens this run's waits to ${Math.round(pace * 100)} %. Unset it unless this is the sandbox.`,
    );
  const result = await dependencies.run(assembleRun(upgrade, display, dependencies));
  return { ...result, report: await display.recorder.end(result) };
}

/** Where a run's progress goes: the terminal, the Lease and the report. */
interface Display {
  readonly recorder: ReportRecorder;
  readonly showPlan: (remaining: Plan) => void;
}

async function openDisplay(upgrade: LeasedUpgrade, dependencies: Dependencies): Promise<Display> {
  const { request, snapshot, plan, durations, progress, activity, leased } = upgrade;
  let overview = "";
  const notifyChanged = leased.publishProgress(() => {
    const { headline, rows, active } = activity.current();
    return { overview, doing: headline, rows, active: [...active.keys()] };
  });
  const rows = rowNames(plan, snapshot.nodes);
  progress.addRows?.(rows);
  const show = (next: Overview | undefined): void => {
    if (next === undefined) return;
    overview = next.text;
    progress.overview(next.text, next.count);
  };
  const onEvent = (event: ProgressEvent): void => {
    if (event.kind === "phase-started") notifyChanged();
    if (event.kind === "node-upgraded") show(line.onUpgraded(event));
  };
  const recorder = await openReport(upgrade, onEvent, dependencies);
  const lastHop = leased.state.unresolved.hopAtStart;
  const pace = paceDuring(plan, { snapshot, request, durations, lastHop });
  const line = progressLine({
    plan,
    snapshot,
    found: recorder.nodes,
    estimate: (hop) => hopDuration(hop, pace),
    addedMs: upgrade.addedMs ?? 0,
  });
  return {
    recorder,
    showPlan: (remaining) => {
      activity.setPlan(remaining, [...rows.keys()]);
      show(line.onPlan(remaining));
    },
  };
}

function openReport(
  { request, snapshot, cluster, activity, stored, leased }: LeasedUpgrade,
  onEvent: Reporter["emit"],
  dependencies: Dependencies,
): Promise<ReportRecorder> {
  const reporter: Reporter = {
    ...activity.reporter,
    emit: (event) => {
      activity.reporter.emit(event);
      onEvent(event);
    },
  };
  const earlier = { unfinished: leased.state.unfinished, stored: stored?.report };
  const current = { request, snapshot, cluster: cluster.name, holder: leased.holder, reporter };
  return recordReport({ ...earlier, ...current }, dependencies);
}

function assemblePorts(
  { cluster, talosctl, log }: LeasedUpgrade,
  reporter: Reporter,
  { clock, files, restorations, backupStores, external }: Dependencies,
): Ports {
  return {
    talosctl: withKubernetesEndpoint(talosctl, cluster),
    talos: cluster.talos,
    kubernetes: cluster.kubernetes,
    clock,
    files,
    restorations,
    backupStores,
    external: withAccess(external, cluster.readAccess),
    reporter: { ...reporter, ...(log && { detail: log.write }) },
  };
}

function assembleRun(
  upgrade: LeasedUpgrade,
  { recorder, showPlan }: Display,
  dependencies: Dependencies,
): UpgradeRun {
  const { request, cluster, matrix, progress, gateCheck, release, leased } = upgrade;
  return {
    ports: leased.guard(assemblePorts(upgrade, recorder.reporter, dependencies)),
    request,
    stopping: release.stopping,
    record: {
      note: (event) => {
        if (event.kind === "backed-up") recorder.noteBackup(event.backup);
        leased.note(event);
      },
      flush: leased.flush,
    },
    unresolved: leased.state.unresolved,
    uncheckedImages: upgrade.uncheckedImages,
    durations: upgrade.durations,
    gate: gateCheck,
    stack: dependencies.stack,
    toolVersion: dependencies.toolVersion,
    clusterName: cluster.name,
    talosAuthority: cluster.talosAuthority,
    sentFailures: sentOnLease(cluster.leases, request),
    manifestAccess: {
      ...cluster.inspection,
      leases: cluster.leases,
      registry: dependencies.images?.registry,
    },
    endpointAddresses: cluster.endpointAddresses,
    endpoints: cluster.endpoints?.(),
    checkStaged: (snapshot, plan) =>
      stagedFindings({ talos: cluster.talos, snapshot, plan, matrix, request }),
    neededBackups: () => neededBackups(leased.state),
    observe: (focus) => cluster.observe(undefined, focus),
    plan: async (snapshot) => {
      const live = { snapshot, request, state: leased.stateAt(snapshot), matrix };
      const pending = await planUpgrade(live, dependencies.files);
      const planned = release.allowed(gateCheck.allowed(pending, snapshot), snapshot);
      showPlan(planned.plan);
      return planned;
    },
    updateProfile: (path, versions) =>
      saveProfile({ path, versions }, { request, progress }, dependencies),
  };
}
