import { rmSync } from "node:fs";

const maxAttempts = 20;

/**
 * Removes a directory that an exiting process may still write to. Node's own retries remove only the files that they
 * found on the first attempt (Node 20, lib/internal/fs/rimraf.js).
 */
export function removeDirectory(directory: string): void {
  for (let attempt = 1; ; attempt += 1) {
    try {
      rmSync(directory, { recursive: true, force: true, maxRetries: 1, retryDelay: 500 });
      return;
    } catch (error) {
      if (attempt === maxAttempts) throw error;
    }
  }
}
