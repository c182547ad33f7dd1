import { constants } from "node:fs";
import { access, stat } from "node:fs/promises";
import { join } from "node:path";
import { redactOutput } from "../../errors/redact";
import type { CommandOptions, CommandResult } from "../../ports";
import { answerWithin } from "../../ports/waiting";

/** A program to be started without a shell. */
export interface Program {
  readonly path: string;
  readonly arguments: readonly string[];
  /** All variables that it gets. */
  readonly environment: Readonly<Record<string, string>>;
  /** Its working directory; ours by default. */
  readonly directory?: string;
  /**
   * With it, the program and all that it has started end with us, even when we are killed. It costs about 30 ms.
   */
  readonly supervision?: Supervision;
}

/** What is to be removed when we are killed while a program runs. */
export interface Supervision {
  /** A folder. */
  readonly secretsFolder?: string;
  /** What the program has begun to write. */
  readonly unfinishedFile?: string;
}

export interface ChildOptions extends CommandOptions {
  /** From the interrupt until SIGKILL, in milliseconds; 10000 by default. */
  readonly graceMs?: number;
  /** From the deadline until a program that no signal ends is waited for no more, in milliseconds; 60000 by default. */
  readonly patienceMs?: number;
  /** What it prints to stdout is wanted as it is, with its secrets and from the beginning. It must be told to nobody. */
  readonly hasSecretOutput?: boolean;
}

export interface ChildEnd extends CommandResult {
  /** Node's code of the failure, where the system does not start the program. */
  readonly notStarted: string | undefined;
}

/** A folder of PATH may lie on a network disk that is gone: longest look there, in milliseconds. */
const lookMs = 10_000;

/** Whether a file is there that can be started. */
export async function isProgram(path: string): Promise<boolean> {
  try {
    await answerWithin(lookMs, access(path, constants.X_OK));
    return (await answerWithin(lookMs, stat(path))).isFile();
  } catch {
    return false;
  }
}

/** What a program has written before it ended is read by then, in milliseconds. */
const readingMs = 1_000;

/**
 * Runs a program to its end, and interrupts, then kills it at its deadline. However it ended is a value; secrets are
 * removed from its output.
 */
export async function runChild(program: Program, options: ChildOptions): Promise<ChildEnd> {
  // Only now: it takes almost as long to load as all the rest of a preview, and many previews start nothing.
  const { execa } = await import("execa");
  const { deadlineMs, signal, onLine, graceMs = 10_000, patienceMs = 60_000 } = options;
  const { hasSecretOutput = false } = options;
  const { file, argv, settings } = launchOf(program, graceMs);
  const [stdout, stderr] = [watchLines(onLine, hasSecretOutput), watchLines(onLine)];
  const startedAt = performance.now();
  const child = execa(file, argv, {
    ...settings,
    cwd: program.directory,
    env: program.environment,
    extendEnv: false,
    stdout: stdout.watch,
    stderr: stderr.watch,
    buffer: false,
    reject: false,
    // Zero would be no deadline.
    timeout: Math.max(1, deadlineMs),
    cancelSignal: signal,
    killSignal: "SIGINT",
  });
  // A process that it has left in another group may hold its streams open for ever.
  child.once("exit", () => {
    const release = () => [child.stdout, child.stderr].forEach((stream) => stream.destroy());
    setTimeout(() => setImmediate(release), readingMs).unref();
  });
  // Not even SIGKILL ends a program that reads from a disk that is gone: execa would wait for ever.
  const end = await answerWithin(deadlineMs + patienceMs, child).catch(() => undefined);
  const isInterrupted = end === undefined || end.timedOut || end.isCanceled;
  return {
    notStarted:
      child.pid === undefined ? (end?.code ?? "") : toldBySupervisor(end?.exitCode, stderr.text()),
    exitCode: isInterrupted ? undefined : end.exitCode,
    signal: end?.signal ?? (end?.isCanceled === true ? "SIGINT" : undefined),
    timedOut: end?.timedOut ?? true,
    stdout: stdout.text(),
    stderr: stderr.text(),
    durationMs: Math.round(performance.now() - startedAt),
  };
}

// The supervisor kills its program in time; it is killed itself only when it does not.
const supervisorSpareMs = 5_000;

/** The program itself or, where it is supervised, its supervisor, which ends it when its standard input closes. */
function launchOf({ path, arguments: given, supervision }: Program, graceMs: number) {
  // Windows has no process groups, and ends by itself what we have started.
  if (supervision === undefined || process.platform === "win32") {
    const settings = { stdin: "ignore", forceKillAfterDelay: graceMs } as const;
    return { file: path, argv: given, settings };
  }
  const { secretsFolder = "", unfinishedFile = "" } = supervision;
  const supervisor = join(__dirname, "supervisor.js");
  return {
    file: process.execPath,
    argv: [supervisor, String(graceMs), secretsFolder, unfinishedFile, path, ...given],
    // A session of its own: signals to our group, which Pulumi and terminals send, must not end it before its program.
    settings: {
      stdin: "pipe",
      detached: true,
      forceKillAfterDelay: graceMs + supervisorSpareMs,
    } as const,
  };
}

/** What the supervisor says of a program that the system does not start. */
function toldBySupervisor(exitCode: number | undefined, stderr: string): string | undefined {
  if (exitCode !== 126) return undefined;
  return /^supervisor: cannot start: (?<code>\w*)$/m.exec(stderr)?.groups?.["code"];
}

/** Characters kept of each stream. */
const outputLimit = 64 * 1024;

/** Hands out a stream's lines as they come, without empty ones, and keeps the end of its text. */
function watchLines(onLine: ChildOptions["onLine"], isKeptWhole = false) {
  let kept = "";
  function* transform(line: unknown): Generator<unknown> {
    const text = String(line);
    kept += text;
    if (kept.length > 2 * outputLimit && !isKeptWhole) kept = endOf(kept);
    if (text.trim() !== "") onLine?.(redactOutput(text.trimEnd()));
    yield line;
  }
  return {
    watch: { transform, preserveNewlines: true },
    text: () => (isKeptWhole ? kept : endOf(kept)),
  };
}

/** Half a secret would not be known for one, so it is cut last. */
function endOf(output: string): string {
  return redactOutput(output).slice(-outputLimit);
}
