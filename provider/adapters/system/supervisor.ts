import { type ChildProcess, spawn } from "node:child_process";
import { rmSync } from "node:fs";

/**
 * Stands between us and a program, as a process of its own: ends the program when its standard input closes, which
 * the system does for us however we end, also by SIGKILL. It leads a session of its own, so that only we can end it,
 * and ends as the program does: with its exit code or by its signal. It starts the program without execa, which
 * would take longer to load than all of this.
 *
 * Arguments: the milliseconds that the program has after an interrupt; the folder of secrets and the file that the
 * program is writing, to be removed when we are gone (or empty); the program, its arguments. Exits with 126 where
 * the program cannot be started, and says why.
 */
function supervise([
  graceText = "",
  secrets = "",
  unfinished = "",
  path = "",
  ...given
]: readonly string[]): void {
  const interrupt = (): void => {
    endWithin(child, "SIGINT", Number(graceText));
  };
  // Before the program runs: a signal that comes before they stand ends this process alone, and the program would go
  // on.
  for (const signal of ["SIGINT", "SIGTERM", "SIGHUP"] as const) process.on(signal, interrupt);
  // The leader of its own group: whatever it starts ends with it.
  const child = spawn(path, given, { stdio: ["ignore", "inherit", "inherit"], detached: true });
  child.once("error", (error) => {
    console.error(`supervisor: cannot start: ${"code" in error ? String(error.code) : ""}`);
    process.exit(126);
  });
  child.once("exit", (code, signal) => {
    void endTheRest(child).then(() => {
      endAsTheChild(code, signal);
    });
  });
  process.stdin.resume();
  process.stdin.once("close", () => {
    remove(secrets);
    // Once more when the program has ended: until then it writes on, and talosctl makes a talosconfig that is
    // missing, empty, with its folder (Talos v1.13 pkg/machinery/client/config/config.go, Open).
    child.prependOnceListener("exit", () => {
      remove(secrets);
      remove(unfinished);
    });
    endWithin(child, "SIGTERM", orphanGraceMs);
  });
}

/** How long a program has to end once we are gone. */
const orphanGraceMs = 1_000;

/**
 * Processes that a program leaves in its group may end by themselves, as `tee` does. Then they are ended, so that
 * they change nothing later.
 */
async function endTheRest(child: ChildProcess): Promise<void> {
  for (const signal of ["SIGTERM", "SIGKILL"] as const) {
    const until = performance.now() + orphanGraceMs;
    while (performance.now() < until) {
      if (!signalGroup(child, 0)) return;
      await new Promise((resolve) => setTimeout(resolve, 20));
    }
    signalGroup(child, signal);
  }
}

function remove(path: string): void {
  if (path !== "") rmSync(path, { recursive: true, force: true });
}

/** Where the program has no time, it gets no signal that it could answer either. */
function endWithin(child: ChildProcess, signal: NodeJS.Signals, graceMs: number): void {
  signalGroup(child, graceMs === 0 ? "SIGKILL" : signal);
  setTimeout(() => {
    signalGroup(child, "SIGKILL");
  }, graceMs);
}

/** Gives whether a process is left in it; signal 0 only asks. */
function signalGroup({ pid }: ChildProcess, signal: NodeJS.Signals | 0): boolean {
  if (pid === undefined) return false;
  try {
    return process.kill(-pid, signal);
  } catch {
    return false;
  }
}

function endAsTheChild(code: number | null, signal: NodeJS.Signals | null): void {
  if (signal === null) process.exit(code ?? 1);
  for (const each of ["SIGINT", "SIGTERM", "SIGHUP"] as const) process.removeAllListeners(each);
  process.kill(process.pid, signal);
}

supervise(process.argv.slice(2));
