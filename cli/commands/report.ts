import { isAbsolute, relative } from "node:path";
import { parseJson } from "../../provider/model/fields";
import { resolvePath } from "../../provider/model/home-directory";
import { printable } from "../../provider/model/text";
import { FileError } from "../../provider/ports/file-error";
import { describeLimit, fileLimits } from "../../provider/ports/file-limits";
import { systemFiles } from "../../provider/adapters/system/files";
import type {
  CommandResult,
  Command,
  ParsedArguments,
  PreparedCommand,
} from "../command-line/command";
import type { Terminal } from "../command-line/terminal";
import { anyVersions } from "../lease";
import type { StackSource } from "../plan/find-stack";
import { stackFlags } from "../plan/stack-flags";
import type { ReportWithRehearsal } from "../report/describe-report";
import type { FoundReport } from "../report/find-report";

export const reportCommand: Command = {
  name: "report",
  summary: "show the report of the last upgrade: nodes, durations, waits, checks and backup",
  positional: {
    name: "file",
    description: `a report or the output of pulumi stack export, up to ${describeLimit(fileLimits.stateExport)}; default: the stack's newest report`,
  },
  flags: {
    ...stackFlags,
    directory: { kind: "text", description: "backup directory; default: the stack's" },
    page: { kind: "text", description: "write the report to this file as an HTML page" },
    json: { kind: "switch", description: "print JSON on one line" },
  },
  examples: [
    ["report", "of the selected stack"],
    ["report --stack production", "of another stack"],
    ["report --page upgrade.html", "as an HTML page"],
    ["report state.json", "after pulumi stack export --file state.json, on any machine"],
  ],
  exitCodes: "0 if the upgrade finished, 2 if it did not, 1 if there is no report or on failure.",
  prepare,
};

async function prepare(given: ParsedArguments, terminal: Terminal): Promise<PreparedCommand> {
  const { directory } = terminal;
  const file = given.positional;
  if (file !== undefined)
    return {
      kind: "ready",
      run: () =>
        reportFromFile(resolvePath(directory, file), given, terminal).catch(handleFileError),
    };
  const directoryFlag = given.texts.get("directory");
  const namesStack = given.texts.has("stack") || given.texts.has("stack-file");
  if (directoryFlag !== undefined && !namesStack)
    return {
      kind: "ready",
      run: () =>
        reportFromDirectory(
          { directory: resolvePath(directory, directoryFlag) },
          given,
          terminal,
        ).catch(handleFileError),
    };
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
  if (read.kind === "invalid") return read;
  const backups =
    directoryFlag === undefined
      ? read.request.backupDirectory
      : resolvePath(directory, directoryFlag);
  return {
    kind: "ready",
    run: () =>
      reportFromDirectory({ directory: backups, source }, given, terminal).catch(handleFileError),
  };
}

async function reportFromDirectory(
  { directory, source }: { readonly directory: string; readonly source?: StackSource | undefined },
  given: ParsedArguments,
  terminal: Terminal,
): Promise<CommandResult> {
  // Loaded on demand, because they import the report schema.
  const { rehearsalOf } = await import("../../provider/report/report.js");
  const { findReports } = await import("../report/find-report.js");
  const { readStack } = await import("../report/read-stack.js");
  const wanted = await readStack(source, given, terminal);
  if (wanted.kind === "empty") return refused("The stack has no resources, so it has no report.");
  const stack = wanted.kind === "stack" ? wanted.stack : undefined;
  const isInProject = wanted.kind === "stack" && isInside(wanted.projectDirectory, directory);
  const [newest, ...others] = await findReports({ directory, stack, isInProject }, systemFiles);
  if (newest === undefined) {
    const ofStack = stack === undefined ? "" : ` of stack ${stack.name}`;
    return refused(
      `There is no report${ofStack} in ${directory}.\nIf it was upgraded on another machine, run: pulumi stack export --file state.json\nThen run: pulumi-talos-upgrade report state.json`,
    );
  }
  const { report } = newest;
  const rehearsal = await rehearsalOf(report, directory, systemFiles);
  return {
    ...(await renderReport({ report, rehearsal }, given, terminal)),
    stderr: noteOn(others),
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

async function reportFromFile(
  file: string,
  given: ParsedArguments,
  terminal: Terminal,
): Promise<CommandResult> {
  const text = await systemFiles.readText(file, fileLimits.stateExport);
  if (text === undefined) return refused(`${file}: there is no such file.`);
  const { readReport } = await import("../../provider/report/report.js");
  const { stackInState } = await import("../report/find-report.js");
  const value = parseJson(text);
  const report = readReport(value) ?? stackInState(value)?.reports[0];
  return report === undefined
    ? refused(`${file} does not contain an upgrade report.`)
    : renderReport({ report, rehearsal: undefined }, given, terminal);
}

/** A file that is too large, unreadable or unwritable is reported as an ordinary error, not as a crash. */
function handleFileError(error: unknown): CommandResult {
  if (!(error instanceof FileError)) throw error;
  return refused(`${error.message.replace(/^c/, "C")}.`);
}

function refused(reason: string): CommandResult {
  return { exitCode: 1, stdout: "", stderr: `${reason}\n` };
}

async function renderReport(
  { report: stored, rehearsal }: ReportWithRehearsal,
  { texts, switches }: ParsedArguments,
  terminal: Terminal,
): Promise<CommandResult> {
  const { isDone, withoutStaleAdvice } = await import("../../provider/report/report.js");
  // Reports written by 0.2.0 store the full error of every run.
  const report = { ...stored, runs: withoutStaleAdvice(stored.runs) };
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
