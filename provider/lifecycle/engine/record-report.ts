import { basename, dirname, join } from "node:path";
import { traceOf } from "../../errors/crash";
import { render } from "../../errors/render";
import { redact, withoutSecretValues } from "../../errors/redact";
import type { Request } from "../../model/request";
import type { ClusterSnapshot } from "../../model/snapshot";
import type { BackupState, ReportedNode, ReportedRun, UpgradeReport } from "../../model/state";
import { toLiveState } from "../../observe/summary";
import type { Reporter } from "../../ports";
import { clusterDirectoryOf, reportPath } from "../../report/cluster-files";
import {
  isDone,
  newestFirst,
  newestReportFile,
  withoutStaleAdvice,
  summarizeError,
} from "../../report/report";
import { reportedNodes, systemOf } from "../../report/reported-nodes";
import { recordTimeline, type Timeline, timeText } from "../../report/timeline";
import { earlierBackups, type UnfinishedRun, withBackup } from "../../report/upgrade-backups";
import type { RunResult } from "../../run/job/run-result";
import type { Dependencies } from "../connect/dependencies";
import { describeStarter } from "../../model/holder";
import { parseUrn } from "../../model/urn";

interface ReportedUpgrade {
  readonly request: Request;
  /** Name of the cluster. */
  readonly cluster: string;
  readonly snapshot: ClusterSnapshot;
  /** Holder of the Lease. */
  readonly holder: string;
  readonly reporter: Reporter;
  /** What the Lease records of the runs that did not finish. */
  readonly unfinished: readonly UnfinishedRun[];
  /** The report of the previous upgrade, from the state. */
  readonly stored: UpgradeReport | undefined;
}

export interface ReportRecorder extends Pick<Timeline, "reporter"> {
  /** The nodes as the first run of the upgrade found them. */
  readonly nodes: readonly ReportedNode[];
  /** Records the backup as soon as it exists, so that the report of a killed run names it. */
  noteBackup(backup: BackupState | undefined): void;
  /** Records how the run ended, and returns the report. Never throws. */
  end(result: RunResult): Promise<UpgradeReport>;
}

/**
 * Writes the upgrade's report to the backup directory from the first step on, so that a killed run leaves one too.
 * A run that resumes an upgrade continues its report.
 */
export async function recordReport(
  upgrade: ReportedUpgrade,
  {
    files,
    clock,
    stack,
    toolVersion,
  }: Pick<Dependencies, "files" | "clock" | "stack"> & { readonly toolVersion?: string },
): Promise<ReportRecorder> {
  const { request, snapshot, reporter } = upgrade;
  const resumed = await unfinishedReport(upgrade, files);
  const earlier = resumed?.report;
  const run: ReportedRun = {
    began: timeText(clock.now()),
    by: describeStarter(upgrade),
    ...(toolVersion !== undefined && { toolVersion }),
  };
  const runs = withoutStaleAdvice([...(earlier?.runs ?? []), run]);
  const location = clusterDirectoryOf(request, snapshot.clusterUid);
  const path = resumed?.path ?? reportPath(location, runs[0]?.began ?? run.began);
  if (resumed !== undefined) await removePartialFiles(path, files).catch(() => undefined);

  const emit: Reporter["emit"] = (event) => {
    if (event.kind === "phase-started") file.save();
    reporter.emit(event);
  };
  const timeline = recordTimeline({ ...reporter, emit }, clock, earlier, stack);
  timeline.warnings.unshift(...(earlier?.warnings ?? []));
  const report = startReport(upgrade, { earlier, runs, timeline });
  const file = new ReportFile(path, report, files);

  return {
    reporter: timeline.reporter,
    nodes: report.nodes,
    noteBackup: (backup) => {
      if (addBackup(report, backup)) file.save();
    },
    end: async (result) => {
      run.ended = timeText(clock.now());
      if (result.kind === "failed") {
        run.problem = redact(render(result.error.text, stack));
        run.summary = redact(summarizeError(result.error));
        run.code = result.error.code;
        const trace = traceOf(result.error);
        if (trace !== undefined) run.trace = trace;
      }
      addResult(report, result);
      file.save();
      await file.written;
      return report;
    },
  };
}

interface ReportStart {
  /** The report that this run continues. */
  readonly earlier: UpgradeReport | undefined;
  readonly runs: UpgradeReport["runs"];
  /** The report shares its lists, which grow during the run. */
  readonly timeline: Timeline;
}

function startReport(
  { request, snapshot, cluster, unfinished }: ReportedUpgrade,
  { earlier, runs, timeline }: ReportStart,
): UpgradeReport {
  const { project } = parseUrn(request.urn);
  return {
    version: 1,
    cluster,
    clusterUid: snapshot.clusterUid,
    ...(project !== undefined && { project }),
    runs,
    to: {
      talosVersion: request.talosVersion ?? null,
      kubernetesVersion: request.kubernetesVersion ?? null,
    },
    nodes: reportedNodes(snapshot, request, earlier?.nodes),
    tracks: timeline.tracks,
    evictions: timeline.evictions,
    switchovers: timeline.switchovers,
    checks: [],
    backup: earlier?.backup ?? null,
    backups: earlierBackups(earlier, unfinished),
    warnings: timeline.warnings,
  };
}

/** Returns whether the backup is new to the report. */
function addBackup(report: UpgradeReport, backup: BackupState | undefined): boolean {
  if (backup === undefined || backup === report.backup) return false;
  report.backup = backup;
  report.backups = withBackup(report.backups ?? [], backup);
  return true;
}

function addResult(report: UpgradeReport, { snapshot, checks, backup }: RunResult): void {
  const liveNodes = new Map(toLiveState(snapshot).nodes.map((node) => [node.name, node]));
  for (const node of report.nodes) {
    const live = liveNodes.get(node.name);
    node.after = live === undefined ? null : systemOf(live);
  }
  report.checks = [...checks];
  addBackup(report, backup);
}

/** Writes a changing report to its file, one write at a time. Saves that wait for the same write share the next one. */
class ReportFile {
  /** Resolves when all saves so far have ended. Never rejects. */
  written = Promise.resolve();
  private isQueued = false;

  constructor(
    private readonly path: string,
    private readonly report: UpgradeReport,
    private readonly files: Dependencies["files"],
  ) {}

  save(): void {
    if (this.isQueued) return;
    this.isQueued = true;
    this.written = this.written.then(() => this.write());
  }

  private async write(): Promise<void> {
    this.isQueued = false;
    const text = `${JSON.stringify(withoutSecretValues(this.report))}\n`;
    // The directory may not exist before the first backup. The outputs also contain the report.
    await this.files.writeText(this.path, text, 0o600).catch(() => undefined);
  }
}

interface ResumedReport {
  readonly report: UpgradeReport;
  /** Undefined if the backup directory has no file of it. */
  readonly path: string | undefined;
}

/** The cluster's latest report, from the backup directory or from state, if its upgrade is unfinished. */
async function unfinishedReport(
  { request, snapshot: { clusterUid }, stored, unfinished }: ReportedUpgrade,
  files: Dependencies["files"],
): Promise<ResumedReport | undefined> {
  if (unfinished.length === 0) return undefined;
  const onDisk = await newestReportFile(clusterDirectoryOf(request, clusterUid), files).catch(
    () => undefined,
  );
  const inState = stored?.clusterUid === clusterUid ? { report: stored } : undefined;
  const candidates = [onDisk, inState].filter((each) => each !== undefined);
  const report = newestFirst(candidates)[0]?.report;
  if (report === undefined || isDone(report)) return undefined;
  const isSameUpgrade = onDisk?.report.runs[0]?.began === report.runs[0]?.began;
  const isWritten = dirname(onDisk?.path ?? "") === request.backupDirectory;
  return { report, path: isSameUpgrade && isWritten ? onDisk?.path : undefined };
}

/** Removes the partial files of a killed run. No other run writes this report while we hold the Lease. */
async function removePartialFiles(path: string, files: Dependencies["files"]): Promise<void> {
  const directory = dirname(path);
  const partialFiles = (await files.list(directory)).filter(({ name }) =>
    name.startsWith(`.${basename(path)}.`),
  );
  for (const { name } of partialFiles) await files.remove(join(directory, name));
}
