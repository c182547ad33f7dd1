import { join } from "node:path";
import { z } from "zod";
import { parseJson } from "../model/fields";
import type { ReportedRun, UpgradeReport } from "../model/state";
import type { Files } from "../ports";
import { FileError } from "../ports/file-error";
import { fileLimits } from "../ports/file-limits";
import { type ClusterDirectory, directoriesOf, isReportName, rehearsalPath } from "./cluster-files";
import { parseSummary } from "../state/legacy-text";
import type { UpgradeError } from "../errors/upgrade-error";
import { render } from "../errors/render";
import { explain } from "../errors/catalogue";

const time = z.string().refine((text) => !Number.isNaN(Date.parse(text)));
const system = z.looseObject({
  talosVersion: z.string(),
  kubeletVersion: z.string(),
  schematic: z.string(),
});

const backup = z.looseObject({
  path: z.string(),
  size: z.number(),
  places: z.array(z.string()).optional(),
  proof: z.string().optional(),
  problem: z.string().optional(),
});

const tally = z.looseObject({
  total: z.number(),
  workloads: z.array(z.looseObject({ name: z.string(), count: z.number() })),
});

const schema = z.looseObject({
  version: z.literal(1),
  cluster: z.string(),
  clusterUid: z.string(),
  project: z.string().optional(),
  runs: z
    .array(
      z.looseObject({
        began: time,
        ended: time.optional(),
        by: z.string(),
        problem: z.string().optional(),
        summary: z.string().optional(),
        code: z.string().optional(),
        toolVersion: z.string().optional(),
        trace: z.array(z.string()).optional(),
      }),
    )
    .min(1),
  to: z.looseObject({
    talosVersion: z.string().nullable(),
    kubernetesVersion: z.string().nullable(),
  }),
  nodes: z.array(
    z.looseObject({
      name: z.string(),
      role: z.enum(["controlplane", "worker"]),
      before: system,
      after: system.nullable(),
      requestedTalosVersion: z.string().optional(),
      installedTalosVersion: z.string().optional(),
    }),
  ),
  tracks: z.array(
    z.looseObject({
      of: z.enum(["cluster", "node", "workload"]),
      name: z.string(),
      stretches: z.array(
        z.looseObject({
          does: z.string(),
          from: time,
          until: time.optional(),
          why: z.string().optional(),
          waitedMs: z.number().optional(),
        }),
      ),
    }),
  ),
  evictions: tally.optional(),
  switchovers: tally.optional(),
  checks: z.array(z.looseObject({ name: z.string(), skipped: z.string().optional() })),
  backup: backup.nullable(),
  backups: z
    .array(backup.partial({ size: true }).extend({ beforeUpgrade: z.boolean() }))
    .optional(),
  warnings: z.array(z.string()),
});

/** Undefined if the value is not a report of this version. */
export function readReport(value: unknown): UpgradeReport | undefined {
  return schema.safeParse(value).data as UpgradeReport | undefined;
}

/** A file of the backup directory that is named like a report. */
export interface ReportFile {
  readonly path: string;
  /** Undefined if the file is damaged, too large or unreadable. */
  readonly report: UpgradeReport | undefined;
}

/**
 * The reports in a directory, newest first: all, or those that may be this cluster's. Throws if it cannot be listed.
 */
export async function* reportFiles(
  directory: string,
  files: Pick<Files, "list" | "readText">,
  clusterUid?: string,
): AsyncGenerator<ReportFile> {
  const found = (await files.list(directory)).filter(({ name }) => isReportName(name, clusterUid));
  for (const { name } of found.toReversed()) {
    const path = join(directory, name);
    yield { path, report: await readReportFile(path, files) };
  }
}

async function readReportFile(
  path: string,
  files: Pick<Files, "readText">,
): Promise<UpgradeReport | undefined> {
  try {
    return readReport(parseJson((await files.readText(path, fileLimits.report)) ?? ""));
  } catch (error) {
    // One bad file, perhaps another cluster's, must not hide the others.
    if (error instanceof FileError) return undefined;
    throw error;
  }
}

/** The cluster's newest report, with its path. Throws if a directory cannot be listed. */
export async function newestReportFile(
  location: ClusterDirectory,
  files: Pick<Files, "list" | "readText">,
): Promise<{ readonly path: string; readonly report: UpgradeReport } | undefined> {
  const { clusterUid } = location;
  for (const directory of directoriesOf(location))
    for await (const { path, report } of reportFiles(directory, files, clusterUid))
      if (report?.clusterUid === clusterUid) return { path, report };
  return undefined;
}

export async function newestReport(
  ...search: Parameters<typeof newestReportFile>
): Promise<UpgradeReport | undefined> {
  return (await newestReportFile(...search))?.report;
}

/**
 * The cluster's last rehearsal, if it had the same target versions. The `rehearsal.json` of 0.2.0 never counts: nothing
 * in it or next to it shows which cluster was rehearsed.
 */
export async function rehearsalOf(
  { clusterUid, to }: Pick<UpgradeReport, "clusterUid" | "to">,
  directory: string,
  files: Pick<Files, "readText">,
): Promise<UpgradeReport | undefined> {
  const report = await readReportFile(rehearsalPath({ directory, clusterUid }), files);
  const isSame =
    report?.clusterUid === clusterUid &&
    report.to.talosVersion === to.talosVersion &&
    report.to.kubernetesVersion === to.kubernetesVersion;
  return isSame ? report : undefined;
}

/** Sorted by when each was last written; equals keep their order. State and directory can each be behind the other. */
export function newestFirst<Item extends { readonly report: UpgradeReport }>(
  items: readonly Item[],
): readonly Item[] {
  const timeOf = ({ report }: Item): number => {
    const last = report.runs.at(-1);
    return Date.parse(last?.ended ?? last?.began ?? "");
  };
  return items.toSorted((left, right) => timeOf(right) - timeOf(left));
}

/** The runs, with the error of each resumed one reduced to one line: its advice has been followed. */
export function withoutStaleAdvice(runs: readonly ReportedRun[]): ReportedRun[] {
  return runs.map((run, index) => {
    if (index === runs.length - 1 || run.problem === undefined) return run;
    const { summary = parseSummary(run), ...rest } = run;
    return { ...rest, problem: summary };
  });
}

/** An error in one line, without its advice. */
export function summarizeError({ code, values, explanation }: UpgradeError): string {
  const why = render(explanation).replaceAll("\n", " ");
  // The reason of RUN_STOPPED repeats its title.
  return code === "RUN_STOPPED"
    ? `${why} (${code})`
    : `${explain(code, values).title} Why: ${why} (${code})`;
}

/** Whether the last run completed without an error. */
export function isDone({ runs }: Pick<UpgradeReport, "runs">): boolean {
  const last = runs.at(-1);
  return last?.ended !== undefined && last.problem === undefined;
}
