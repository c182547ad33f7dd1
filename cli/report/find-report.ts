import { fieldsOf, listOf, textIn } from "../../provider/model/fields";
import type { UpgradeReport } from "../../provider/model/state";
import type { Files } from "../../provider/ports";
import { newestFirst, readReport, reportFiles } from "../../provider/report/report";

/** What identifies the reports of a stack. */
export interface StackIdentity {
  readonly name: string;
  readonly project: string;
  /** From its state. Empty if that was not read, or if the stack's first run was killed. */
  readonly clusterUids: readonly string[];
  /** Those in its state. */
  readonly reports: readonly UpgradeReport[];
}

/** Reads what `pulumi stack export` prints; undefined for a stack without resources, and for anything else. */
export function stackInState(state: unknown): StackIdentity | undefined {
  const resources = listOf(fieldsOf(fieldsOf(state)["deployment"])["resources"]);
  if (resources.length === 0) return undefined;
  const urn = textIn(resources[0]?.["urn"]) ?? "";
  const [, name = "", project = ""] = /^urn:pulumi:(.+?)::(.+?)::/.exec(urn) ?? [];
  const outputs = resources.map((resource) => fieldsOf(resource["outputs"]));
  // Other resources, such as the stack itself, may export the UID of any cluster.
  const ours = outputs.filter((each) => "schemaVersion" in each);
  return {
    name,
    project,
    clusterUids: ours.flatMap((each) => textIn(each["clusterUid"]) ?? []),
    reports: outputs.flatMap((each) => readReport(each["report"]) ?? []),
  };
}

interface Search {
  readonly directory: string;
  /** The previous default directory, which is next to the stack's program. */
  readonly previousDirectory?: string | undefined;
  /** Undefined to accept the reports of every stack. */
  readonly stack: StackIdentity | undefined;
  /** Whether the directory is inside the stack's project, so that no other project is expected to write there. */
  readonly isInProject: boolean;
}

/** The latest report of each cluster that matches, newest first. Throws if the directory cannot be listed. */
export async function findReports(
  search: Search,
  files: Pick<Files, "list" | "readText">,
): Promise<readonly FoundReport[]> {
  const found: FoundReport[] = [];
  for await (const { path, report } of reportFiles(search.directory, files))
    if (report !== undefined && matches(report, search)) found.push({ report, path });
  if (search.previousDirectory !== undefined) {
    const previous = {
      directory: search.previousDirectory,
      stack: search.stack,
      isInProject: true,
    };
    found.push(...(await findReports(previous, files)));
  }
  found.push(...(search.stack?.reports ?? []).map((report) => ({ report, path: undefined })));
  return newestOfEachCluster(found);
}

/** Newest first. */
export function newestOfEachCluster(found: readonly FoundReport[]): readonly FoundReport[] {
  const byCluster = new Map<string, FoundReport>();
  for (const each of newestFirst(found))
    if (!byCluster.has(each.report.clusterUid)) byCluster.set(each.report.clusterUid, each);
  return [...byCluster.values()];
}

export interface FoundReport {
  readonly report: UpgradeReport;
  /** Undefined for a report from state. */
  readonly path: string | undefined;
}

function matches(report: UpgradeReport, { stack, isInProject }: Search): boolean {
  if (stack === undefined) return true;
  // The Lease, and so the report, keeps 63 characters of the name.
  const suffix = `, stack ${stack.name.slice(0, 63)}`;
  if (!report.runs.some(({ by }) => by.endsWith(suffix))) return false;
  if (report.project !== undefined && report.project !== stack.project) return false;
  if (stack.clusterUids.length > 0) return stack.clusterUids.includes(report.clusterUid);
  // Reports of 0.2.0 name no project, and many projects have a stack called prod.
  return report.project !== undefined || isInProject;
}
