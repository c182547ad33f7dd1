import { fieldsOf, listOf, parseJson } from "../../provider/model/fields";
import type { UpgradeReport } from "../../provider/model/state";
import { systemFiles } from "../../provider/system/files";
import type { Answer, Command, Given, Prepared } from "../command-line/command";
import type { Terminal } from "../command-line/terminal";
import { anyVersions } from "../lease";
import { stackFlags } from "../plan/stack-flags";
import type { ToldUpgrade } from "../report/describe-report";
import { resolvePath } from "../../provider/model/home-directory";

export const reportCommand: Command = {
  name: "report",
  summary: "show how the last upgrade went: nodes, times, waits, checks and backup",
  positional: {
    name: "file",
    means: "a report, or what pulumi stack export printed; default: the newest of the stack",
  },
  flags: {
    ...stackFlags,
    directory: { kind: "text", means: "folder of the backups; default: that of the stack" },
    page: { kind: "text", means: "write it as a page for browsers and paper to this file" },
    json: { kind: "switch", means: "print JSON on one line" },
  },
  examples: [
    ["report", "in the folder of your Pulumi program"],
    ["report --page upgrade.html", "to show around"],
    ["report state.json", "after pulumi stack export --file state.json, on any machine"],
  ],
  prepare,
};

async function prepare(given: Given, terminal: Terminal): Promise<Prepared> {
  const { directory } = terminal;
  const file = given.positional;
  if (file !== undefined)
    return {
      kind: "ready",
      answer: () => answerFrom(resolvePath(directory, file), given, terminal),
    };
  const folder = given.texts.get("directory");
  if (folder !== undefined)
    return {
      kind: "ready",
      answer: () => answerIn(resolvePath(directory, folder), given, terminal),
    };
  // Loaded only here, because it takes the schema of all arguments.
  const { readRequest } = await import("../plan/plan-request.js");
  const read = await readRequest(given, {
    ...terminal,
    files: systemFiles,
    isStackWanted: true,
    settings: ["backup"],
    // No cluster is asked.
    defaults: { ...anyVersions, talosconfig: "none" },
  });
  if (read.kind === "mistakes") return read;
  const { backupDirectory } = read.request;
  return { kind: "ready", answer: () => answerIn(backupDirectory, given, terminal) };
}

async function answerIn(folder: string, given: Given, terminal: Terminal): Promise<Answer> {
  // Loaded only here, because it takes a schema.
  const { newestReport, rehearsalOf } = await import("../../provider/record/report.js");
  const report = await newestReport(folder, systemFiles);
  if (report !== undefined) {
    const rehearsal = await rehearsalOf(report, folder, systemFiles);
    return answer({ report, rehearsal }, given, terminal);
  }
  return refused(
    `No upgrade has left a report in ${folder}. Write --directory, or take it from state: pulumi stack export --file state.json, then report state.json.`,
  );
}

async function answerFrom(file: string, given: Given, terminal: Terminal): Promise<Answer> {
  const text = await systemFiles.readText(file);
  if (text === undefined) return refused(`${file}: there is no such file.`);
  const { readReport } = await import("../../provider/record/report.js");
  const report = reportIn(parseJson(text), readReport);
  return report === undefined
    ? refused(`${file} holds no report of an upgrade.`)
    : answer({ report, rehearsal: undefined }, given, terminal);
}

/** As it is, or from the outputs of the first resource that has one. */
function reportIn(
  value: unknown,
  readReport: (value: unknown) => UpgradeReport | undefined,
): UpgradeReport | undefined {
  const report = readReport(value);
  if (report !== undefined) return report;
  const { resources } = fieldsOf(fieldsOf(value)["deployment"]);
  const found = listOf(resources).map(({ outputs }) => readReport(fieldsOf(outputs)["report"]));
  return found.find((each) => each !== undefined);
}

function refused(reason: string): Answer {
  return { exitCode: 1, stdout: "", stderr: `${reason}\n` };
}

async function answer(
  told: ToldUpgrade,
  { texts, switches }: Given,
  terminal: Terminal,
): Promise<Answer> {
  if (switches.has("json"))
    return { exitCode: 0, stdout: `${JSON.stringify(told.report)}\n`, stderr: "" };
  const file = texts.get("page");
  if (file !== undefined) {
    const { reportPage } = await import("../report/report-page.js");
    const path = resolvePath(terminal.directory, file);
    await systemFiles.writeText(path, reportPage(told), 0o600);
    return { exitCode: 0, stdout: `${path}\n`, stderr: "" };
  }
  const { describeReport } = await import("../report/describe-report.js");
  return { exitCode: 0, stdout: describeReport(told, terminal), stderr: "" };
}
