import { join } from "node:path";
import { z } from "zod";
import { parseJson } from "../../model/fields";
import type { Files } from "../../ports";
import { cacheFilePath, writeCacheFile } from "./cache-files";

const schema = z.object({
  at: z.number(),
  leaseTransitions: z.number(),
  versions: z.record(z.string(), z.string()),
});

/** What a preview saw, and its time of day. The versions are keyed by `versionKey`. */
type Previewed = z.infer<typeof schema>;

/** Pulumi previews and updates in separate processes, so a file connects the two. Best effort: no method throws. */
export interface PreviewedVersions {
  write(key: string, previewed: Previewed): Promise<void>;
  /** Reads and removes the entry: a preview belongs to one update. */
  take(key: string): Promise<Previewed | undefined>;
}

export function previewedVersions(cacheDirectory: string, files: Files): PreviewedVersions {
  const directory = join(cacheDirectory, "previews");
  const pathOf = (key: string): string => cacheFilePath(directory, key);
  return {
    write: (key, previewed) => writeCacheFile(files, pathOf(key), previewed),
    take: async (key) => {
      try {
        const text = await files.readText(pathOf(key));
        if (text === undefined) return undefined;
        await files.remove(pathOf(key));
        return schema.safeParse(parseJson(text)).data;
      } catch {
        return undefined;
      }
    },
  };
}
