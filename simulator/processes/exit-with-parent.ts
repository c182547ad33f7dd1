import { spawn } from "node:child_process";

/**
 * Kills a process when this one exits, even on SIGKILL: a shell waits for EOF on a pipe that only this process holds
 * open. Returns a function that cancels this. Call it once the process has exited, since its PID may be reused.
 */
export function killOnExit(pid: number): () => void {
  const watchdog = spawn("/bin/sh", ["-c", 'read -r nothing; kill -KILL "$0"', String(pid)], {
    // A separate process group, so that Ctrl-C does not kill the watchdog first.
    detached: true,
    stdio: ["pipe", "ignore", "ignore"],
    env: {},
  });
  watchdog.on("error", () => undefined);
  watchdog.unref();
  return () => watchdog.kill("SIGKILL");
}
