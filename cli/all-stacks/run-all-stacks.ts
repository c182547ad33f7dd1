import { systemClock } from "../../provider/adapters/system/clock";
import { readEnvironment } from "../../provider/adapters/system/environment";
import { exportStack, readUpdates } from "../../provider/adapters/system/export-stack";
import { systemFiles } from "../../provider/adapters/system/files";
import { UpgradeError } from "../../provider/errors/upgrade-error";
import { timeOfDay } from "../../provider/ports";
import type { CommandResult } from "../command-line/command";
import type { Terminal } from "../command-line/terminal";
import { runPulumi } from "../plan/run-pulumi";
import { describeStacks, exitCodeOf } from "./describe-stacks";
import { readAllStacks } from "./read-all-stacks";

/** `status --all-stacks`. Contacts no cluster. Throws STACK_FILE_UNUSABLE if the stacks cannot be listed. */
export async function runAllStacks(asJson: boolean, terminal: Terminal): Promise<CommandResult> {
  const { variables } = readEnvironment(terminal.variables);
  const now = (): number => timeOfDay(systemClock);
  const stacks = await readAllStacks({
    directory: terminal.directory,
    files: systemFiles,
    listStacks: () => listStacks(terminal),
    exportStack: (stack, directory) => exportStack(stack, { directory, variables }),
    readUpdates: (stack, directory, since) => readUpdates(stack, { directory, variables, since }),
    warn: (line) => {
      terminal.progress.line(line);
    },
    now,
  });
  const json = { time: new Date(now()).toISOString(), stacks };
  const stdout = asJson
    ? `${JSON.stringify(json)}\n`
    : describeStacks(stacks, terminal.widths.stdout);
  return { exitCode: exitCodeOf(stacks), stdout, stderr: "" };
}

async function listStacks(terminal: Terminal): Promise<string> {
  const args = ["stack", "ls", "--json", "--fully-qualify-stack-names", "--non-interactive"];
  const { exitCode, stdout, stderr, notStarted } = await runPulumi(args, terminal);
  if (exitCode === 0) return stdout;
  const reason = notStarted === undefined ? stderr.trim() : "pulumi is not on PATH";
  const problem = `pulumi stack ls failed: ${reason || "it timed out"}`;
  throw new UpgradeError("STACK_FILE_UNUSABLE", {
    values: { path: "the project", problem, cause: "all-stacks" },
  });
}
