import { type ChildProcess, spawn } from "node:child_process";
import { randomInt } from "node:crypto";
import { once } from "node:events";
import { createWriteStream } from "node:fs";
import { createServer, type Server } from "node:net";
import { killOnExit } from "./exit-with-parent";

/** A real server process that can be killed and restarted along with its simulated machine. */
export interface RealProcess {
  /** Starts it unless it is running, on request from another binary. */
  readonly start: (program?: string) => void;
  /** Kills it, and resolves when it has exited. */
  readonly kill: () => Promise<void>;
  /** Suspends it with SIGSTOP. It keeps its connections but does not respond. */
  readonly freeze: () => void;
  readonly thaw: () => void;
  readonly isRunning: () => boolean;
  readonly isFrozen: () => boolean;
  /** How often it has been started so far. */
  readonly starts: () => number;
}

interface ProgramStart {
  readonly program: string;
  readonly arguments: readonly string[];
  /** Its output is appended to this file. */
  readonly logPath: string;
}

interface Running {
  readonly child: ChildProcess;
  readonly gone: Promise<void>;
}

/** Does not start the process yet. Once started, it is killed when this process exits for any reason. */
export function realProcess(command: ProgramStart): RealProcess {
  let running: Running | undefined;
  let starts = 0;
  let isFrozen = false;
  return {
    start: (program = command.program) => {
      if (running !== undefined) return;
      const child = spawnLogged({ ...command, program });
      starts += 1;
      isFrozen = false;
      const started = { child, gone: untilExit(child) };
      running = started;
      void started.gone.then(() => {
        if (running === started) running = undefined;
      });
    },
    kill: async () => {
      running?.child.kill("SIGKILL");
      await running?.gone;
    },
    freeze: () => {
      isFrozen = running?.child.kill("SIGSTOP") ?? false;
    },
    thaw: () => {
      running?.child.kill("SIGCONT");
      isFrozen = false;
    },
    isRunning: () => running !== undefined,
    isFrozen: () => isFrozen && running !== undefined,
    starts: () => starts,
  };
}

function spawnLogged({ program, arguments: argv, logPath }: ProgramStart): ChildProcess {
  const log = createWriteStream(logPath, { flags: "a", mode: 0o600 });
  const child = spawn(program, argv, { stdio: ["ignore", "pipe", "pipe"], env: {} });
  child.stdout.pipe(log, { end: false });
  child.stderr.pipe(log, { end: false });
  child.once("close", () => log.end());
  return child;
}

/** Also resolves if the process failed to spawn. The caller's readiness check then fails. */
async function untilExit(child: ChildProcess): Promise<void> {
  const cancelWatchdog = child.pid === undefined ? undefined : killOnExit(child.pid);
  try {
    await once(child, "exit");
  } catch {
    return;
  } finally {
    cancelWatchdog?.();
  }
}

const maxAttempts = 1_000;

/** Below the ephemeral port range (Linux: from 32768), so that no connection takes the port of a stopped server. */
const lowest = 20_000;

const beyond = 32_000;

/** Finds `count` distinct free loopback ports. */
export async function freePorts(count: number): Promise<readonly number[]> {
  const taken = new Map<number, Server>();
  for (let tries = 0; taken.size < count; tries += 1) {
    if (tries === maxAttempts) throw new Error("No free port was found.");
    const port = randomInt(lowest, beyond);
    const server = await listenOn(port);
    if (server !== undefined) taken.set(port, server);
  }
  await Promise.all([...taken.values()].map((server) => once(server.close(), "close")));
  return [...taken.keys()];
}

async function listenOn(port: number): Promise<Server | undefined> {
  const server = createServer();
  server.listen(port, "127.0.0.1");
  try {
    await once(server, "listening");
    return server;
  } catch {
    return undefined;
  }
}
