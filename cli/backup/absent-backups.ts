import { isAbsolute } from "node:path";
import type { Listing } from "../../provider/backup/archive/read-backups";
import { baseOfLocation } from "../../provider/backup/file-names";
import type { StoredCluster } from "../../provider/gate/stack-state";
import { fieldsOf, textIn } from "../../provider/model/fields";
import type { Files } from "../../provider/ports";

/**
 * Names the backups of the last upgrade that the stack's state records in a directory, but that this machine does not
 * have. Any machine may have run a part of the upgrade.
 */
export async function describeAbsentBackups(
  files: Pick<Files, "size">,
  clusters: readonly Pick<StoredCluster, "outputs">[],
  listings: readonly Listing[],
): Promise<readonly string[]> {
  const listed = listings.flatMap((each) => (each.kind === "listed" ? each.backups : []));
  const recorded = clusters.flatMap(({ outputs }): unknown[] => {
    const { backup, backups } = fieldsOf(outputs["lastUpgrade"]);
    return Array.isArray(backups) ? backups : [backup];
  });
  const lines: string[] = [];
  for (const { path: given, beforeUpgrade } of recorded.map(fieldsOf)) {
    const path = textIn(given);
    if (path === undefined || path.includes("://")) continue;
    // If only the run record knew the backup, the state has just the start of its file names.
    const base = baseOfLocation(path) ?? path;
    if (listed.some((backup) => backup.base === base)) continue;
    if (isAbsolute(path) && (await files.size(path).catch(() => undefined)) !== undefined) continue;
    const which = beforeUpgrade === true ? "from before the last upgrade" : "of the last upgrade";
    lines.push(
      `Not on this machine: ${path}, the backup ${which}. Unless it was deleted, it is on the machine that took it.`,
    );
  }
  return lines;
}
