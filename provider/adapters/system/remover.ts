import { writeFile } from "node:fs";
import { removeSharedDirectory } from "./remove-shared-directory";

/**
 * Runs as a separate process and removes the directory given as its argument when stdin closes. The operating system
 * closes stdin however the parent exits, including SIGKILL.
 */
function removeOnParentExit(directory: string): void {
  // Only the parent's exit may end this process.
  for (const signal of ["SIGINT", "SIGTERM", "SIGHUP"] as const)
    process.on(signal, () => undefined);
  process.stdin.resume();
  process.stdin.once("close", () => {
    removeSharedDirectory(directory);
    process.exit(0);
  });
}

const heartbeatMs = 2_000;

/** Updates the file's modification time, and never creates it. The parent cannot, since it may be busy or stopped. */
function keepFresh(heartbeat: string): void {
  setInterval(() => writeFile(heartbeat, ".", { flag: "r+" }, () => undefined), heartbeatMs);
}

const [, , directory, heartbeat] = process.argv;
if (directory !== undefined) removeOnParentExit(directory);
if (heartbeat !== undefined) keepFresh(heartbeat);
