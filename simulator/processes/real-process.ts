import { type ChildProcess, spawn } from "node:child_process";
import { randomInt } from "node:crypto";
import { once } from "node:events";
import { createWriteStream } from "node:fs";
import { createServer, type Server } from "node:net";
import { endWithUs } from "./exit-with-parent";

/** A real server process that can die and come back, as the machine that it stands for does. */
export interface RealProcess {
  /** Starts it where it does not run. */
  readonly start: () => void;
  /** Kills it; resolves when it is gone. */
  readonly kill: () => Promise<void>;
  /** Lets it stand still: it holds its connections and answers nothing. */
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
  /** What it prints goes here, after what an earlier start printed. */
  readonly logPath: string;
}

interface Running {
  readonly child: ChildProcess;
  readonly gone: Promise<void>;
}

/** Starts nothing yet. It ends with us, however we end. */
export function realProcess(how: ProgramStart): RealProcess {
  let running: Running | undefined;
  let starts = 0;
  let isFrozen = false;
  return {
    start: () => {
      if (running !== undefined) return;
      const child = spawnLogged(how);
      starts += 1;
      isFrozen = false;
      const started = { child, gone: untilGone(child) };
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

/** Also where it could not even be started: what it would have served does not come up. */
async function untilGone(child: ChildProcess): Promise<void> {
  const callOff = child.pid === undefined ? undefined : endWithUs(child.pid);
  try {
    await once(child, "exit");
  } catch {
    return;
  } finally {
    callOff?.();
  }
}

const mostTries = 1_000;

/** Below the ports of outgoing connections (Linux: from 32768 on), which could take that of a stopped server. */
const lowest = 20_000;

const beyond = 32_000;

/** So many different free ports of loopback. */
export async function freePorts(count: number): Promise<readonly number[]> {
  const taken = new Map<number, Server>();
  for (let tries = 0; taken.size < count; tries += 1) {
    if (tries === mostTries) throw new Error("No port of this machine is free.");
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
