import { currentHost, type Progress } from "../environment";
import { findRealTools, getRealTools } from "./real-tools";
import { parseScenario, usage } from "./scenario";
import { tellRehearsal } from "./run-rehearsal";
import { tellStorage } from "./run-storage";
import { tellInMemory } from "./run-in-memory";
import { tellWithRealTools } from "./run-with-real-tools";

/** `npm run demo`: returns the exit code, 0 only if the sandbox itself confirms the result. */
export async function main(
  commandLine: readonly string[],
  say: (text: string) => void,
): Promise<number> {
  const scenario = parseScenario(commandLine);
  const here = await findRealTools(scenario, currentHost());
  const tellReal = tellers[scenario.name];
  if (here.kind === "found") return tellReal(scenario, { tools: here, say });
  const coming = meanwhile((progress) => getRealTools(scenario, currentHost(progress)));
  say("The real pulumi and talosctl are not here yet. While they come, the story IN MEMORY:\n");
  const exitCode = await tellInMemory(scenario, say);
  say(
    "\nThat was in memory. The same with the real pulumi and the real talosctl, once they are here:",
  );
  const tools = await coming.finish(say);
  if (tools.kind === "found") return tellReal(scenario, { tools, say });
  say(`${tools.reason}\n\nSo it stays at the story in memory.`);
  return exitCode;
}

const tellers = { upgrade: tellWithRealTools, storage: tellStorage, rehearse: tellRehearsal };

const heartbeatMs = 10_000;

/** Work in the background of a story. */
interface Meanwhile<Result> {
  /** Waits for the result, and prints progress from now on. */
  finish(say: (line: string) => void): Promise<Result>;
}

/** Starts work at once. It prints nothing until `finish` is called. */
export function meanwhile<Result>(
  work: (progress: Progress) => Promise<Result>,
): Meanwhile<Result> {
  let say: (line: string) => void = () => undefined;
  let current: string | undefined;
  const progress: Progress = {
    note: (line) => {
      say(line);
    },
    step: async (title, step) => {
      current = title;
      say(`${title} …`);
      const result = await step();
      say(`${title}: done`);
      current = undefined;
      return result;
    },
  };
  const result = work(progress);
  // `finish` reports a failure.
  result.catch(() => undefined);
  return {
    finish: async (listener) => {
      say = listener;
      if (current !== undefined) say(`${current} …`);
      const started = Date.now();
      const heartbeat = setInterval(() => {
        const seconds = Math.round((Date.now() - started) / 1000);
        say(`${current ?? "the tools"}: still at it after ${seconds} s`);
      }, heartbeatMs);
      return result.finally(() => {
        clearInterval(heartbeat);
      });
    },
  };
}

async function runAsProgram(): Promise<void> {
  const say = (text: string) => process.stdout.write(`${text}\n`);
  try {
    process.exitCode = await main(process.argv.slice(2), say);
  } catch (error) {
    say(`${error instanceof Error ? error.message : String(error)}\n\n${usage}`);
    process.exitCode = 1;
  }
}

if (require.main === module) void runAsProgram();
