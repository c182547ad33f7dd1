import { constants } from "node:fs";
import { access, stat } from "node:fs/promises";
import { join } from "node:path";
import { redactOutput } from "../../errors/redact";
import type { CommandOptions, CommandResult } from "../../ports";
import { withTimeout } from "../../ports/waiting";

/** A command to run without a shell. */
export interface Program {
  readonly path: string;
  readonly arguments: readonly string[];
  /** Its complete environment. */
  readonly environment: Readonly<Record<string, string>>;
  /** Working directory. Defaults to that of this process. */
  readonly directory?: string;
  /** Text for its standard input, which keeps a secret out of the process list. Not with `supervision`. */
  readonly input?: string | undefined;
  /** If set, the child and its descendants exit with this process, even after SIGKILL. Costs about 30 ms. */
  readonly supervision?: Supervision;
}

/** What to remove if this process is killed while the child runs. */
export interface Supervision {
  readonly secretsDirectory?: string;
}

export interface ChildOptions extends CommandOptions {
  /** Time from SIGINT to SIGKILL, 10000 by default. */
  readonly graceMs?: number;
  /** How long after the deadline to wait for a child that cannot be killed, 60000 by default. */
  readonly killWaitMs?: number;
  /** Returns stdout complete and unredacted. The caller must never log it. */
  readonly hasSecretOutput?: boolean;
}

export interface ChildResult extends CommandResult {
  /** Node's error code, if the child could not be started. */
  readonly notStarted: string | undefined;
}

/** A directory in PATH may be on a network file system that hangs. */
const statTimeoutMs = 10_000;

/** Whether the path is an executable file. */
export async function isExecutable(path: string): Promise<boolean> {
  try {
    await withTimeout(statTimeoutMs, access(path, constants.X_OK));
    return (await withTimeout(statTimeoutMs, stat(path))).isFile();
  } catch {
    return false;
  }
}

/** Time allowed for reading the remaining output after the child exits. */
const readingMs = 1_000;

/** The longest delay of a Node.js timer, about 25 days. */
const maxTimerMs = 2 ** 31 - 1;

/**
 * Runs a command to completion. At the deadline it is interrupted, then killed. Failures are returned, not thrown.
 * Secrets are redacted from the output.
 */
export async function runChild(program: Program, options: ChildOptions): Promise<ChildResult> {
  // Loaded lazily: execa takes almost as long to load as the rest of a preview, and many previews run no command.
  const { execa } = await import("execa");
  const { signal, onLine, graceMs = 10_000, killWaitMs = 60_000 } = options;
  // execa rejects a fraction, and a delay that is too long for a timer. A hook's timeout can be either.
  const deadlineMs = Math.min(Math.ceil(options.deadlineMs), maxTimerMs - killWaitMs);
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
    // Zero would disable the timeout.
    timeout: Math.max(1, deadlineMs),
    cancelSignal: signal,
    killSignal: "SIGINT",
  });
  // A descendant in another process group may hold the streams open forever.
  child.nodeChildProcess.once("exit", () => {
    const release = () => [child.stdout, child.stderr].forEach((stream) => stream.destroy());
    setTimeout(() => setImmediate(release), readingMs).unref();
  });
  // Even SIGKILL cannot end a process that is blocked on a dead disk, and execa would wait forever.
  const end = await withTimeout(deadlineMs + killWaitMs, child).catch(() => undefined);
  const isInterrupted = end === undefined || end.timedOut || end.isCanceled;
  return {
    notStarted:
      child.pid === undefined
        ? (end?.code ?? "")
        : supervisorErrorCode(end?.exitCode, stderr.text()),
    exitCode: isInterrupted ? undefined : end.exitCode,
    signal: end?.signal ?? (end?.isCanceled === true ? "SIGINT" : undefined),
    timedOut: end?.timedOut ?? true,
    stdout: stdout.text(),
    stderr: stderr.text(),
    durationMs: Math.round(performance.now() - startedAt),
  };
}

/**
 * Runs a command on this process's terminal, without a deadline, because it may prompt. Returns its exit code, or
 * Node's error code if it cannot be started.
 */
export async function runOnTerminal(
  program: Pick<Program, "path" | "arguments" | "environment">,
): Promise<Pick<ChildResult, "exitCode" | "notStarted">> {
  const { execa } = await import("execa");
  const { exitCode, code } = await execa(program.path, program.arguments, {
    env: program.environment,
    extendEnv: false,
    stdio: "inherit",
    reject: false,
  });
  return { exitCode, notStarted: code };
}

// The supervisor kills the child itself. It is only killed if it fails to do so within this margin.
const supervisorMarginMs = 5_000;

/** Launches the command directly, or through the supervisor, which terminates it when its own stdin closes. */
function launchOf({ path, arguments: args, input, supervision }: Program, graceMs: number) {
  // Windows has no process groups, and terminates child processes itself.
  if (supervision === undefined || process.platform === "win32") {
    const stdin = input === undefined ? ({ stdin: "ignore" } as const) : { input };
    const settings = { ...stdin, forceKillAfterDelay: graceMs };
    return { file: path, argv: args, settings };
  }
  const { secretsDirectory = "" } = supervision;
  const supervisor = join(__dirname, "supervisor.js");
  return {
    file: process.execPath,
    argv: [supervisor, String(graceMs), secretsDirectory, path, ...args],
    // A separate session, so that signals from Pulumi or a terminal do not end the supervisor before its child.
    settings: {
      stdin: "pipe",
      detached: true,
      forceKillAfterDelay: graceMs + supervisorMarginMs,
    } as const,
  };
}

/** The error code that the supervisor prints if it cannot start the command. */
function supervisorErrorCode(exitCode: number | undefined, stderr: string): string | undefined {
  if (exitCode !== 126) return undefined;
  return /^supervisor: cannot start: (?<code>\w*)$/m.exec(stderr)?.groups?.["code"];
}

/** Characters kept of each stream. */
const outputLimit = 64 * 1024;

/** Passes non-empty lines to `onLine` as they arrive, and keeps the tail of the stream. */
function watchLines(onLine: ChildOptions["onLine"], keepsAll = false) {
  let kept = "";
  function* transform(line: unknown): Generator<unknown> {
    const text = String(line);
    kept += text;
    if (kept.length > 2 * outputLimit && !keepsAll) kept = redactedTail(kept);
    if (text.trim() !== "") onLine?.(redactOutput(text.trimEnd()));
    yield line;
  }
  return {
    watch: { transform, preserveNewlines: true },
    text: () => (keepsAll ? kept : redactedTail(kept)),
  };
}

/** Redacts before truncating, because a truncated secret would not be recognized. */
function redactedTail(output: string): string {
  return redactOutput(output).slice(-outputLimit);
}
