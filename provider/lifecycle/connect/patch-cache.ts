import { join } from "node:path";
import { z } from "zod";
import { parseJson } from "../../model/fields";
import { parseVersion } from "../../model/version";
import { type Clock, type Files, timeOfDay } from "../../ports";
import { cacheFilePath, writeCacheFile } from "./cache-files";

/** How long a choice is kept after the last preview that showed it. */
const retentionMs = 7 * 24 * 3_600_000;

const version = z.string().refine((text) => parseVersion(text) === text);

const schema = z.object({
  previewedAt: z.number(),
  patches: z.array(version).readonly(),
  /** Earlier choices that were replaced. Every later preview reports them too, since a refresh prints nothing. */
  dropped: z.array(z.object({ version, reason: z.enum(["broken", "missing", "bad"]) })).readonly(),
});

export type StoredPatches = z.infer<typeof schema>;

export type CachedPatches = Omit<StoredPatches, "previewedAt">;

/** One upgrade of one cluster. */
export interface PatchKey {
  readonly clusterUid: string;
  readonly talosVersion: string | undefined;
  readonly kubernetesVersion: string | undefined;
}

/** The Talos patches that previews chose for intermediate hops. Best effort: no method throws. */
export interface PatchCache {
  read(key: PatchKey): Promise<CachedPatches | undefined>;
  write(key: PatchKey, choice: CachedPatches): Promise<void>;
  /** What this process wrote last, even if the file could not be written. */
  ofThisProcess(key: PatchKey): CachedPatches | undefined;
  pathOf(key: PatchKey): string;
}

export function patchCache(
  cacheDirectory: string,
  { files, clock }: { readonly files: Files; readonly clock: Clock },
): PatchCache {
  const directory = join(cacheDirectory, "patches");
  const written = new Map<string, CachedPatches>();
  const pathOf = ({ clusterUid, talosVersion, kubernetesVersion }: PatchKey): string =>
    cacheFilePath(directory, JSON.stringify([clusterUid, talosVersion, kubernetesVersion]));
  return {
    pathOf,
    ofThisProcess: (key) => written.get(pathOf(key)),
    read: async (key) => {
      const text = await files.readText(pathOf(key)).catch(() => undefined);
      if (text === undefined) return undefined;
      const { data } = schema.safeParse(parseJson(text));
      const isCurrent = data !== undefined && timeOfDay(clock) - data.previewedAt <= retentionMs;
      return isCurrent ? data : undefined;
    },
    write: async (key, choice) => {
      written.set(pathOf(key), choice);
      const stored: StoredPatches = { ...choice, previewedAt: timeOfDay(clock) };
      await writeCacheFile(files, pathOf(key), stored);
    },
  };
}
