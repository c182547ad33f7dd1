import { join } from "node:path";
import type { BackupPorts, FileFacts } from "../../ports";
import { reasonOf } from "../../errors/upgrade-error";
import {
  baseOfPlace,
  isWorkingFile,
  leftoverMs,
  type NamedCluster,
  unfinishedKindOf,
  unfinishedKinds,
} from "../file-names";

/** The backup folder of a cluster. */
interface ClearedFolder extends NamedCluster {
  /** Absolute path. */
  readonly directory: string;
  /** The bases of backups that an unfinished run may need. Called only where something is to be removed. */
  readonly needed: () => Promise<readonly string[]>;
}

type ClearingPorts = Pick<BackupPorts, "files" | "clock" | "reporter">;

/**
 * Removes older snapshots that did not become a backup, before another is taken: else runs that fail one after the
 * other fill the disk. The newest of each kind stays. Warns of what cannot be removed.
 */
export function clearFailed(ports: ClearingPorts, folder: ClearedFolder): Promise<void> {
  return clear(ports, folder, {
    what: "unfinished snapshots",
    why: "it never became a backup, nor did a newer one, which stays",
    choose: (files, now) =>
      unfinishedKinds.flatMap((kind) =>
        files
          .filter(({ name }) => unfinishedKindOf(name, folder) === kind)
          .filter(({ modified }) => kind !== "unproven" || now - modified >= leftoverMs)
          .toSorted((left, right) => (left.name < right.name ? -1 : 1))
          .slice(0, -1),
      ),
  });
}

/**
 * Removes what killed runs left, and snapshots that could not be tried, a day after they were written. Only for when a
 * newer backup stands: until then even half of one may be all there is. Warns of what cannot be removed.
 */
export function clearRemains(ports: ClearingPorts, folder: ClearedFolder): Promise<void> {
  return clear(ports, folder, {
    what: "the leftovers of killed runs",
    why: "it never became a backup, and there is a newer one",
    choose: (files, now) =>
      files.filter(
        ({ name, modified }) => now - modified >= leftoverMs && isWorkingFile(name, folder),
      ),
  });
}

interface Clearing {
  readonly what: string;
  readonly why: string;
  readonly choose: (files: readonly FileFacts[], now: number) => readonly FileFacts[];
}

async function clear(
  { files, clock, reporter }: ClearingPorts,
  { directory, needed }: ClearedFolder,
  { what, why, choose }: Clearing,
): Promise<void> {
  try {
    const chosen = choose(await files.list(directory), clock.now());
    const kept = chosen.length === 0 ? [] : await needed();
    for (const { name } of chosen) {
      if (kept.includes(baseOfPlace(name) ?? "")) continue;
      await files.remove(join(directory, name));
      reporter.info(`Removed ${name} from ${directory}: ${why}.`);
    }
  } catch (error) {
    reporter.warn(`Cannot remove ${what} from ${directory}: ${reasonOf(error)}`);
  }
}
