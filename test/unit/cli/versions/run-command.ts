import type { CommandResult } from "../../../../cli/command-line/command";
import { executeCommandLine } from "../../../../cli/command-line/run-command-line";
import { plainTerminal } from "../../../../cli/command-line/terminal";
import { versionsCommand } from "../../../../cli/commands/versions";
import type { SurveyAsJson } from "../../../../cli/versions/survey-json";

/** Runs `versions` with these space-separated arguments. */
export function runVersions(directory: string, line: string): Promise<CommandResult> {
  const program = { commands: [versionsCommand], version: "0.0.0" };
  return executeCommandLine(["versions", ...line.split(" ")], program, plainTerminal(directory));
}

export async function versionsJson(directory: string, line: string): Promise<SurveyAsJson> {
  return JSON.parse((await runVersions(directory, `${line} --json`)).stdout) as SurveyAsJson;
}

/** An advisory for a `supportMatrix` file. */
export function advisory(code: string, fields: object): object {
  const texts = { message: "It breaks.", remedy: "Fix it.", source: `https://example.org/${code}` };
  return { code, severity: "warning", ...texts, ...fields };
}
