import { type ChildProcess, spawn } from "node:child_process";
import { removeSharedDirectory } from "./remove-shared-directory";

/**
 * Runs as a separate process between the provider and a command, and terminates the command when stdin closes. The
 * operating system closes stdin however the parent exits, including SIGKILL. The supervisor leads its own session, so
 * only the parent can stop it, and exits with the command's exit code or signal. It avoids execa, which is slow to load.
 *
 * Arguments: the grace period after SIGINT in milliseconds; the secrets directory to remove if the parent dies (or an
 * empty string); the executable; its arguments. If the command cannot be started,
 * prints the error code and exits with 126.
 */
function supervise([graceText = "", secrets = "", path = "", ...args]: readonly string[]): void {
  const interrupt = (): void => {
    terminateWithin(child, "SIGINT", Number(graceText));
  };
  // Install the handlers first. Otherwise an early signal would terminate the supervisor and orphan the command.
  for (const signal of ["SIGINT", "SIGTERM", "SIGHUP"] as const) process.on(signal, interrupt);
  // Its own process group, so that its descendants can be terminated with it.
  const child = spawn(path, args, { stdio: ["ignore", "inherit", "inherit"], detached: true });
  child.once("error", (error) => {
    console.error(`supervisor: cannot start: ${"code" in error ? String(error.code) : ""}`);
    process.exit(126);
  });
  child.once("exit", (code, signal) => {
    void terminateLeftovers(child).then(() => {
      exitLikeChild(code, signal);
    });
  });
  process.stdin.resume();
  process.stdin.once("close", () => {
    removeSharedDirectory(secrets);
    // Remove it again after the command exits, because talosctl recreates a missing talosconfig and its
    // directory (Talos v1.13 pkg/machinery/client/config/config.go, Open).
    child.prependOnceListener("exit", () => {
      removeSharedDirectory(secrets);
    });
    terminateWithin(child, "SIGTERM", orphanGraceMs);
  });
}

/** Grace period for the command after the parent has died. */
const orphanGraceMs = 1_000;

/** Gives leftover processes in the group, such as `tee`, time to exit, then terminates them so they change nothing later. */
async function terminateLeftovers(child: ChildProcess): Promise<void> {
  for (const signal of ["SIGTERM", "SIGKILL"] as const) {
    const until = performance.now() + orphanGraceMs;
    while (performance.now() < until) {
      if (!signalGroup(child, 0)) return;
      await new Promise((resolve) => setTimeout(resolve, 20));
    }
    signalGroup(child, signal);
  }
}

/** With no grace period, sends SIGKILL immediately so that the command cannot react. */
function terminateWithin(child: ChildProcess, signal: NodeJS.Signals, graceMs: number): void {
  signalGroup(child, graceMs === 0 ? "SIGKILL" : signal);
  setTimeout(() => {
    signalGroup(child, "SIGKILL");
  }, graceMs);
}

/** Returns whether the group still has a process. Signal 0 only checks. */
function signalGroup({ pid }: ChildProcess, signal: NodeJS.Signals | 0): boolean {
  if (pid === undefined) return false;
  try {
    return process.kill(-pid, signal);
  } catch {
    return false;
  }
}

function exitLikeChild(code: number | null, signal: NodeJS.Signals | null): void {
  if (signal === null) process.exit(code ?? 1);
  for (const each of ["SIGINT", "SIGTERM", "SIGHUP"] as const) process.removeAllListeners(each);
  process.kill(process.pid, signal);
}

supervise(process.argv.slice(2));
