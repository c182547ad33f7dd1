import { createHash } from "node:crypto";
import { dirname, join } from "node:path";
import type { Files } from "../../ports";

export function cacheFilePath(directory: string, key: string): string {
  return join(directory, `${createHash("sha256").update(key).digest("hex").slice(0, 16)}.json`);
}

/** Writes the data as JSON. Never throws. */
export async function writeCacheFile(files: Files, path: string, data: object): Promise<void> {
  try {
    await files.makeDirectory(dirname(path), 0o700);
    await files.writeText(path, JSON.stringify(data), 0o600);
  } catch {
    // CI containers often have a read-only home directory.
  }
}
