import { currentHost, type Progress } from "../environment";
import { findRealTools, getRealTools } from "./real-tools";
import { parseScenario, usage } from "./scenario";
import { runRehearsal } from "./run-rehearsal";
import { runStorage } from "./run-storage";
import { runInMemory } from "./run-in-memory";
import { runWithRealTools } from "./run-with-real-tools";

/** `npm run demo`. Returns the exit code, which is 0 only if the simulator confirms the result. */
export async function main(
  commandLine: readonly string[],
  print: (text: string) => void,
): Promise<number> {
  const scenario = parseScenario(commandLine);
  const installed = await findRealTools(scenario, currentHost());
  const run = runners[scenario.name];
  if (installed.kind === "found") return run(scenario, { tools: installed, print });
  const installing = inBackground((progress) => getRealTools(scenario, currentHost(progress)));
  print(
    "pulumi and talosctl are not installed yet. While they are being installed, the scenario runs IN MEMORY:\n",
  );
  const exitCode = await runInMemory(scenario, print);
  print(
    "\nThat run was in memory. The same scenario follows with the real pulumi and talosctl, once they are installed:",
  );
  const tools = await installing.finish(print);
  if (tools.kind === "found") return run(scenario, { tools, print });
  print(`${tools.reason}\n\nOnly the in-memory scenario was run.`);
  return exitCode;
}

const runners = { upgrade: runWithRealTools, storage: runStorage, rehearse: runRehearsal };

const heartbeatMs = process.stdout.isTTY ? 10_000 : 60_000;

interface BackgroundTask<Result> {
  /** Waits for the result, and prints progress from now on. */
  finish(print: (line: string) => void): Promise<Result>;
}

/** Starts work at once. It prints nothing until `finish` is called. */
function inBackground<Result>(
  work: (progress: Progress) => Promise<Result>,
): BackgroundTask<Result> {
  let print: (line: string) => void = () => undefined;
  let current: string | undefined;
  const progress: Progress = {
    note: (line) => {
      print(line);
    },
    step: async (title, step) => {
      current = title;
      print(`${title} …`);
      const result = await step();
      print(`${title}: done`);
      current = undefined;
      return result;
    },
  };
  const result = work(progress);
  // `finish` reports a failure.
  result.catch(() => undefined);
  return {
    finish: async (listener) => {
      print = listener;
      if (current !== undefined) print(`${current} …`);
      const started = Date.now();
      const heartbeat = setInterval(() => {
        const seconds = Math.round((Date.now() - started) / 1000);
        print(`${current ?? "installing tools"}: still running after ${seconds} s`);
      }, heartbeatMs);
      return result.finally(() => {
        clearInterval(heartbeat);
      });
    },
  };
}

async function runCli(): Promise<void> {
  const print = (text: string) => process.stdout.write(`${text}\n`);
  try {
    process.exitCode = await main(process.argv.slice(2), print);
  } catch (error) {
    print(`${error instanceof Error ? error.message : String(error)}\n\n${usage}`);
    process.exitCode = 1;
  }
}

if (require.main === module) void runCli();
