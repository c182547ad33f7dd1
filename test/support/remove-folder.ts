import { rmSync } from "node:fs";

const mostAttempts = 20;

/**
 * Removes a folder in which a program that is about to end may still write. Node's own retries remove only the files that
 * they found at first (Node 20, lib/internal/fs/rimraf.js).
 */
export function removeFolder(folder: string): void {
  for (let attempt = 1; ; attempt += 1) {
    try {
      rmSync(folder, { recursive: true, force: true, maxRetries: 1, retryDelay: 500 });
      return;
    } catch (error) {
      if (attempt === mostAttempts) throw error;
    }
  }
}
