import { isAbsolute, relative } from "node:path";
import { shellCommand } from "../../provider/errors/shell-commands";
import { pulumiCommand } from "../../provider/errors/commands";
import { msg } from "../../provider/errors/message";
import { renderScreen } from "../../provider/errors/screen";
import { parseJson } from "../../provider/model/fields";
import { resolvePath } from "../../provider/model/home-directory";
import { printable } from "../../provider/model/text";
import { directoriesOf } from "../../provider/report/cluster-files";
import { FileError } from "../../provider/ports/file-error";
import { describeLimit, fileLimits } from "../../provider/ports/file-limits";
import { systemFiles } from "../../provider/adapters/system/files";
import type {
  CommandResult,
  Command,
  ParsedArguments,
  PreparedCommand,
} from "../command-line/command";
import { failureDocument, gfm } from "../command-line/markdown";
import type { Terminal } from "../command-line/terminal";
import { anyVersions } from "../lease";
import type { StackSource } from "../plan/find-stack";
import { stackFlags } from "../plan/stack-flags";
import type { ReportWithRehearsal } from "../report/describe-report";
import type { FoundReport, StackIdentity } from "../report/find-report";
import { hasRunSince } from "../report/report-result";

export const reportCommand: Command = {
  name: "report",
  summary: "show the report of the last upgrade: nodes, durations, waits, checks and backup",
  positional: {
    name: "file",
    isOptional: true,
    description: `a report or the output of pulumi stack export, up to ${describeLimit(fileLimits.stateExport)}; default: the stack's newest report`,
  },
  flags: {
    ...stackFlags,
    directory: { kind: "text", description: "backup directory; default: the stack's" },
    page: {
      kind: "text",
      value: "file",
      description: "write the report to this file as an HTML page",
    },
    json: { kind: "switch", description: "print JSON on one line" },
    markdown: { kind: "switch", description: "print a summary for a CI job, also on failure" },
    prometheus: { kind: "switch", description: "print metrics in the Prometheus text format" },
    since: {
      kind: "text",
      value: "time",
      description:
        "ignore upgrades with no run since this time: ISO 8601 with a zone, or Unix seconds",
    },
  },
  // Metrics that vanish after a job without an upgrade would silence the alerts.
  exclusive: [
    ["json", "markdown", "prometheus", "page"],
    ["prometheus", "since"],
  ],
  examples: [
    ["report", "of the selected stack"],
    ["report --stack production", "of another stack"],
    ["report --page upgrade.html", "as an HTML page"],
    ["report --markdown --since 2026-01-03T22:00:00Z", "what a CI job that started then did"],
    ["report --prometheus", "for a Pushgateway or the textfile collector"],
    ["report state.json", "after pulumi stack export --file state.json, on any machine"],
  ],
  exitCodes:
    "0 if the upgrade finished, 2 if it did not, 1 if there is no report or on failure. With --markdown or --prometheus, 1 on failure and otherwise 0.",
  prepare,
  failureAsMarkdown: (message, { texts }) => unreadableAsMarkdown(message, texts),
};

function unreadableAsMarkdown(message: string, texts: ParsedArguments["texts"]): string {
  return failureDocument(
    gfm`Cannot read the report`,
    texts.get("stack") ?? texts.get("stack-file"),
    gfm`**The result of the upgrade is not known** here. See the log of the update.`,
    message,
  );
}

/** The last report of each cluster, newest first. */
interface Lookup {
  readonly found: readonly FoundReport[];
  /** What to say if there is none. */
  readonly whyNone: string;
  readonly stack?: Pick<StackIdentity, "name" | "project"> | undefined;
  /** The backup directories, which may also hold rehearsals. */
  readonly directories?: readonly string[];
  readonly source?: StackSource | undefined;
}

/** A file that was named, but cannot be used. */
interface Unusable {
  readonly problem: string;
}

async function prepare(given: ParsedArguments, terminal: Terminal): Promise<PreparedCommand> {
  const { directory } = terminal;
  const since = readTime(given.texts.get("since"));
  const reason = "must be a time such as 2026-01-03T22:00:00Z, or Unix seconds";
  const sinceErrors = Number.isNaN(since) ? [{ property: "--since", reason }] : [];
  const ready = (lookUp: () => Promise<Lookup | Unusable>): PreparedCommand => {
    if (sinceErrors.length > 0) return { kind: "invalid", validationErrors: sinceErrors };
    const run = (): Promise<CommandResult> =>
      lookUp()
        .then((lookup) => show(lookup, since, given, terminal))
        .catch((error: unknown) => show(fileProblem(error), since, given, terminal));
    return { kind: "ready", run };
  };
  const file = given.positional;
  if (file !== undefined) return ready(() => findInFile(resolvePath(directory, file)));
  const directoryFlag = given.texts.get("directory");
  const namesStack = given.texts.has("stack") || given.texts.has("stack-file");
  if (directoryFlag !== undefined && !namesStack)
    return ready(() =>
      findInDirectory({ directory: resolvePath(directory, directoryFlag) }, given, terminal),
    );
  // Loaded on demand, because they import the argument schema.
  const { findStack } = await import("../plan/find-stack.js");
  const { readRequestFrom } = await import("../plan/plan-request.js");
  const search = {
    ...terminal,
    files: systemFiles,
    isStackWanted: true,
    settings: directoryFlag === undefined ? ["backup"] : [],
    // No cluster is contacted.
    defaults: { ...anyVersions, talosconfig: "none" },
  };
  const source = await findStack(given, search);
  const read = await readRequestFrom(source, given, search);
  if (read.kind === "invalid")
    return { kind: "invalid", validationErrors: [...sinceErrors, ...read.validationErrors] };
  const { backupDirectory, previousBackupDirectory } = read.request;
  const backups =
    directoryFlag === undefined
      ? { directory: backupDirectory, previousDirectory: previousBackupDirectory }
      : { directory: resolvePath(directory, directoryFlag) };
  return ready(() => findInDirectory({ ...backups, source }, given, terminal));
}

/** NaN if invalid. A time without a zone would depend on the machine, and one in milliseconds would hide every run. */
function readTime(text: string | undefined): number | undefined {
  if (text === undefined) return undefined;
  if (/^\d{9,10}$/.test(text)) return Number(text) * 1000;
  return /^\d{4}-\d\d-\d\dT[\d:.]+(?:Z|[+-]\d\d:?\d\d)$/.test(text) ? Date.parse(text) : NaN;
}

interface ReportSearch {
  readonly directory: string;
  readonly previousDirectory?: string | undefined;
  readonly source?: StackSource | undefined;
}

async function findInDirectory(
  { directory, previousDirectory, source }: ReportSearch,
  given: ParsedArguments,
  terminal: Terminal,
): Promise<Lookup> {
  // Loaded on demand, because they import the report schema.
  const { findReports } = await import("../report/find-report.js");
  const { readStack } = await import("../report/read-stack.js");
  const wanted = await readStack(source, given, terminal);
  if (wanted.kind === "empty") {
    const whyNone = "The stack has no resources, so it has no report.";
    return { found: [], whyNone, stack: wanted.stack, source };
  }
  const stack = wanted.kind === "stack" ? wanted.stack : undefined;
  const isInProject = wanted.kind === "stack" && isInside(wanted.projectDirectory, directory);
  const found = await findReports(
    { directory, previousDirectory, stack, isInProject },
    systemFiles,
  );
  const ofStack = stack === undefined ? "" : ` of stack ${stack.name}`;
  const whyNone = msg`There is no report${ofStack} in ${directory}.\nIf it was upgraded on another machine, run: ${pulumiCommand("stack", "export", "--file", "state.json")}\nThen run: ${shellCommand`npx --no-install pulumi-talos-upgrade report state.json`}`;
  const directories = directoriesOf({ directory, previousDirectory });
  return {
    found,
    whyNone: renderScreen(whyNone, terminal.target.stack),
    stack,
    directories,
    source,
  };
}

function isInside(parent: string, directory: string): boolean {
  const path = relative(parent, directory);
  return !path.startsWith("..") && !isAbsolute(path);
}

function noteOn(others: readonly FoundReport[]): string {
  if (others.length === 0) return "";
  const lines = others.map(({ report, path = "in the stack's state" }) => {
    const by = report.runs.at(-1)?.by ?? "";
    return `  ${printable(`${report.cluster} (${by}): ${path}`)}\n`;
  });
  return `This is the newest report. Other clusters have reports too:\n${lines.join("")}`;
}

async function findInFile(file: string): Promise<Lookup | Unusable> {
  const text = await systemFiles.readText(file, fileLimits.stateExport);
  if (text === undefined) return { problem: `${file}: there is no such file.` };
  const { readReport } = await import("../../provider/report/report.js");
  const { newestOfEachCluster, stackInState } = await import("../report/find-report.js");
  const value = parseJson(text);
  const whyNone = `${file} does not contain an upgrade report.`;
  const own = readReport(value);
  if (own !== undefined) return { found: [{ report: own, path: file }], whyNone };
  const stack = stackInState(value);
  if (stack === undefined) return { problem: whyNone };
  const found = newestOfEachCluster(stack.reports.map((report) => ({ report, path: undefined })));
  return { found, whyNone, stack };
}

/** A file that is too large, unreadable or unwritable is reported as an ordinary error, not as a crash. */
function fileProblem(error: unknown): Unusable {
  if (!(error instanceof FileError)) throw error;
  return { problem: `Cannot ${error.action} ${error.path}: ${error.reason}.` };
}

async function show(
  lookup: Lookup | Unusable,
  since: number | undefined,
  given: ParsedArguments,
  terminal: Terminal,
): Promise<CommandResult> {
  const { switches, texts } = given;
  if ("problem" in lookup) {
    const stdout = switches.has("markdown") ? unreadableAsMarkdown(lookup.problem, texts) : "";
    return { ...refused(lookup.problem), stdout };
  }
  const { rehearsalOf, withoutStaleAdvice } = await import("../../provider/report/report.js");
  const { directories = [], stack, whyNone } = lookup;
  // Reports written by 0.2.0 store the full error of every run.
  const found = lookup.found.map(({ report, path }) => ({
    report: { ...report, runs: withoutStaleAdvice(report.runs) },
    path,
  }));
  const reports = found.map(({ report }) => report);
  // Both exit with 0 for a failed upgrade: `report --prometheus && push` must publish exactly that.
  if (switches.has("prometheus")) {
    const { reportsAsMetrics } = await import("../report/report-metrics.js");
    const { readStackExpiry } = await import("../report/read-expiry.js");
    const expiry = lookup.source && (await readStackExpiry(lookup.source, given, terminal));
    return { exitCode: 0, stdout: reportsAsMetrics(reports, stack, expiry), stderr: "" };
  }
  if (switches.has("markdown")) {
    const { reportsAsMarkdown } = await import("../report/report-markdown.js");
    return {
      exitCode: 0,
      stdout: reportsAsMarkdown(reports, since, stack?.name, terminal.target.stack),
      stderr: "",
    };
  }
  const [newest, ...others] = found.filter(
    ({ report }) => since === undefined || hasRunSince(report, since),
  );
  if (newest === undefined)
    return refused(found.length === 0 ? whyNone : "No upgrade has run since the time in --since.");
  const { report } = newest;
  const rehearsals = await Promise.all(
    directories.map((directory) => rehearsalOf(report, directory, systemFiles)),
  );
  const rehearsal = rehearsals.find((each) => each !== undefined);
  return {
    ...(await renderReport({ report, rehearsal }, given, terminal)),
    stderr: noteOn(others),
  };
}

function refused(reason: string): CommandResult {
  return { exitCode: 1, stdout: "", stderr: `${reason}\n` };
}

async function renderReport(
  { report, rehearsal }: ReportWithRehearsal,
  { texts, switches }: ParsedArguments,
  terminal: Terminal,
): Promise<CommandResult> {
  const { isDone } = await import("../../provider/report/report.js");
  const exitCode = isDone(report) ? 0 : 2;
  if (switches.has("json")) return { exitCode, stdout: `${JSON.stringify(report)}\n`, stderr: "" };
  const file = texts.get("page");
  if (file !== undefined) {
    const { reportPage } = await import("../report/report-page.js");
    const path = resolvePath(terminal.directory, file);
    await systemFiles.writeText(path, reportPage({ report, rehearsal }), 0o600);
    return { exitCode, stdout: `${path}\n`, stderr: "" };
  }
  const { describeReport } = await import("../report/describe-report.js");
  return { exitCode, stdout: describeReport({ report, rehearsal }, terminal), stderr: "" };
}
