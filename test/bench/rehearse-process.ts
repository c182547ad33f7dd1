import { executeCommandLine } from "../../cli/command-line/run-command-line";
import { openTerminal } from "../../cli/command-line/terminal";
import { rehearseCommand } from "../../cli/commands/rehearse";
import type { RehearsalAsJson } from "../../cli/rehearse/rehearsal-json";

export interface MeasuredRehearsal {
  readonly rehearsal: RehearsalAsJson;
  /** Of all threads. */
  readonly cpuMs: number;
}

/** Runs `rehearse --json` in the directory named by the first argument, with the other arguments as its flags. */
async function main(): Promise<void> {
  const [directory = ".", ...flags] = process.argv.slice(2);
  const terminal = openTerminal({ directory, variables: process.env, stdout: {}, stderr: {} });
  const program = { commands: [rehearseCommand], version: "" };
  const { stdout } = await executeCommandLine(["rehearse", "--json", ...flags], program, terminal);
  const { user, system } = process.cpuUsage();
  const measured: MeasuredRehearsal = {
    rehearsal: JSON.parse(stdout) as RehearsalAsJson,
    cpuMs: (user + system) / 1_000,
  };
  // API clients leave timers behind.
  process.stdout.write(JSON.stringify(measured), () => process.exit(0));
}

void main();
