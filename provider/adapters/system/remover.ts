import { rmSync } from "node:fs";

/**
 * A process of its own that removes a folder, its only argument, when its standard input closes, which the system
 * does for us however we end, also by SIGKILL.
 */
function removeAtTheEnd(folder: string): void {
  // In a session of its own only we end it.
  for (const signal of ["SIGINT", "SIGTERM", "SIGHUP"] as const)
    process.on(signal, () => undefined);
  process.stdin.resume();
  process.stdin.once("close", () => {
    rmSync(folder, { recursive: true, force: true });
    process.exit(0);
  });
}

const [, , folder] = process.argv;
if (folder !== undefined) removeAtTheEnd(folder);
