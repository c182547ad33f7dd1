import { cliCommand } from "../../provider/errors/commands";
import { type Message, msg, renderJson } from "../../provider/errors/message";
import { UpgradeError } from "../../provider/errors/upgrade-error";
import type { Dependencies } from "../../provider/lifecycle/connect/dependencies";
import type { Request } from "../../provider/model/request";
import { systemFiles } from "../../provider/adapters/system/files";
import type { CommandResult } from "../command-line/command";
import type { Terminal } from "../command-line/terminal";
import { wrapLine } from "../../provider/errors/wrap";
import { openStackCluster } from "../plan/stored-cluster";
import { describeSurvey } from "./describe-survey";
import type { Query } from "./read-flags";
import { surveyCluster, surveyHypothetical } from "./subjects";
import { isRefused, type Option, type Survey } from "./survey";
import { surveyAsJson } from "./survey-json";
import { type Level, requestFor } from "./targets";
import { describeWritten, type Written, writeStackVersions } from "./write-stack-file";

interface RunOptions {
  readonly asJson: boolean;
  readonly isOffline: boolean;
  readonly terminal: Terminal;
}

export async function runVersions(query: Query, options: RunOptions): Promise<CommandResult> {
  const survey = await surveyFor(query, options);
  if (query.kind !== "live" || query.write === undefined) return respond(survey, options);
  const option = optionToWrite(survey, query.write.level);
  const written = await writeStackVersions(query.write.target, versionsOf(option, query.request));
  return respond(survey, options, { option, written });
}

async function surveyFor(query: Query, { isOffline }: RunOptions): Promise<Survey> {
  // Loaded only here: `--from --offline` needs no network client.
  const load = async (): Promise<Dependencies> =>
    (await import("../../provider/lifecycle.js")).dependencies;
  const images = isOffline ? undefined : (await load()).images;
  if (query.kind !== "live")
    return surveyHypothetical(query.cluster, { files: systemFiles, images });
  const dependencies = await load();
  const stack = query.write === undefined ? undefined : query.stack;
  const openCluster: Dependencies["openCluster"] = (request) =>
    openStackCluster(request, stack, dependencies);
  return surveyCluster(query.request, { ...dependencies, images, openCluster }, query.history);
}

/** Throws PLAN_REFUSED. */
export function optionToWrite({ rows, isComplete }: Survey, level: Level): Option {
  const refuse = (reason: Message): UpgradeError => {
    const list = msg`--write ${level} has no versions to set. ${reason}`;
    return new UpgradeError("PLAN_REFUSED", { values: { list } });
  };
  const row = rows.find((each) => each.level === level);
  if (row?.kind === "none") throw refuse(row.reason);
  if (row === undefined || !isComplete)
    throw refuse("A node cannot be read, and it may run a newer version than the others.");
  const [failed] = row.failed;
  if (failed !== undefined)
    throw refuse(
      msg`${row[failed]} was rolled back or has failed on this cluster, and some nodes run it. For the way back, see: ${cliCommand("status")}`,
    );
  const hold = row.refusals.find(({ code }) => code === "NODE_FELL_BACK_BEFORE");
  if (hold !== undefined) throw refuse(hold.message);
  if (row.isHeld)
    throw refuse(
      `No node would get Talos ${row.talos}. First remove what keeps them back: nodes, nodeSelector, overrides or locks.`,
    );
  return row;
}

function versionsOf(option: Option, request: Request): Written["versions"] {
  const { talosVersion, kubernetesVersion } = requestFor(request, option);
  return { ...(talosVersion && { talosVersion }), ...(kubernetesVersion && { kubernetesVersion }) };
}

function respond(
  survey: Survey,
  { asJson, terminal }: RunOptions,
  write?: { readonly option: Option; readonly written: Written },
): CommandResult {
  const exitCode = write === undefined ? exitCodeOf(survey) : 0;
  if (asJson) {
    const stdout = `${renderJson(surveyAsJson(survey, write?.written), terminal.target.stack)}\n`;
    return { exitCode, stdout, stderr: "" };
  }
  const columns = Math.min(terminal.columns, 80);
  const result = write && describeWrite(write.option, write.written);
  const lines = (result ?? []).flatMap((line) => wrapLine(line, columns, 2));
  const table = describeSurvey(write ? onlyRow(survey, write.option) : survey, {
    paint: terminal.stdout,
    columns,
    stack: terminal.target.stack,
  });
  return { exitCode, stdout: result ? `${table}\n${lines.join("\n")}\n` : table, stderr: "" };
}

/** One row cannot show that the cluster is up to date, so the result counts as incomplete. */
function onlyRow(survey: Survey, row: Option): Survey {
  return { ...survey, rows: [row], notYet: [], isComplete: false };
}

function describeWrite(option: Option, written: Written): readonly string[] {
  return [
    ...describeWritten(written),
    ...(isRefused(option)
      ? ["pulumi up refuses these versions until you resolve the items above."]
      : []),
  ];
}

function exitCodeOf({ rows, isComplete }: Survey): CommandResult["exitCode"] {
  const options = rows.filter((row) => row.kind === "option");
  if (options.some(({ hops }) => hops > 0)) return 2;
  if (rows.at(-1)?.kind === "none" || options.some(({ isBlocked }) => isBlocked)) return 1;
  // An unreadable node that blocks nothing is being upgraded by another run.
  return isComplete ? 0 : 2;
}
