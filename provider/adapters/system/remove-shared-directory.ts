import { existsSync, rmSync } from "node:fs";
import { unlessThrown } from "../../errors/unless-thrown";

/** Each attempt removes at least one entry, unless it lacks the permission. Our directories have a few dozen. */
const maxAttempts = 1_000;

/**
 * Removes a directory in which other processes are at work. `rmSync` stops silently at an entry that one of them has
 * removed first, and throws if one has added an entry. Never throws.
 */
export function removeSharedDirectory(path: string): void {
  for (let attempt = 0; attempt < maxAttempts && existsSync(path); attempt += 1)
    unlessThrown(() => rmSync(path, { recursive: true, force: true }));
}
