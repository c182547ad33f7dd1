import { join } from "node:path";
import type { BackupPorts, FileFacts } from "../../ports";
import { reasonOf } from "../../errors/upgrade-error";
import {
  baseOfLocation,
  isWorkingFile,
  leftoverAgeMs,
  type NamedCluster,
  unfinishedKindOf,
  unfinishedKinds,
} from "../file-names";
import { byName } from "../../model/text";

/** A cluster's backup directory. */
interface CleanupTarget extends NamedCluster {
  /** Absolute path. */
  readonly directory: string;
  /** Base names of the backups that an unfinished run may need. Called only if there is something to remove. */
  readonly needed: () => Promise<readonly string[]>;
}

type CleanupPorts = Pick<BackupPorts, "files" | "clock" | "reporter">;

/**
 * Removes older failed snapshots before a new one is taken, so that repeated failures do not fill the disk. Keeps the
 * newest of each kind. Logs a warning if removal fails.
 */
export function removeFailedSnapshots(ports: CleanupPorts, target: CleanupTarget): Promise<void> {
  return clear(ports, target, {
    what: "unfinished snapshots",
    why: "it never became a backup, and a newer failed snapshot is kept",
    choose: (files) =>
      unfinishedKinds.flatMap((kind) =>
        files
          .filter(({ name }) => unfinishedKindOf(name, target) === kind)
          .toSorted(byName)
          .slice(0, -1),
      ),
  });
}

/**
 * Removes files left by killed runs, and unverified snapshots, once they are a day old. Call it only when a newer
 * backup exists: until then even a partial file may be all there is. Logs a warning if removal fails.
 */
export function removeLeftovers(ports: CleanupPorts, target: CleanupTarget): Promise<void> {
  return clear(ports, target, {
    what: "files left by killed runs",
    why: "it never became a backup, and a newer backup exists",
    choose: (files, now) =>
      files.filter(
        ({ name, modified }) => now - modified >= leftoverAgeMs && isWorkingFile(name, target),
      ),
  });
}

interface CleanupRule {
  readonly what: string;
  readonly why: string;
  readonly choose: (files: readonly FileFacts[], now: number) => readonly FileFacts[];
}

async function clear(
  { files, clock, reporter }: CleanupPorts,
  { directory, needed }: CleanupTarget,
  { what, why, choose }: CleanupRule,
): Promise<void> {
  try {
    const chosen = choose(await files.list(directory), clock.now());
    const kept = chosen.length === 0 ? [] : await needed();
    for (const { name } of chosen) {
      if (kept.includes(baseOfLocation(name) ?? "")) continue;
      await files.remove(join(directory, name));
      reporter.info(`Removed ${name} from ${directory}: ${why}.`);
    }
  } catch (error) {
    reporter.warn(`Cannot remove ${what} from ${directory}: ${reasonOf(error)}`);
  }
}
