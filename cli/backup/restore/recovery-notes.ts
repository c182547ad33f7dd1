import type { FoundBackups } from "../../../provider/backup/archive/find-backups";
import type { BackupManifest } from "../../../provider/backup/manifest";
import { counted } from "../../../provider/model/text";
import { isOlder, minorDistance, type Version } from "../../../provider/model/version";
import { describeUnread } from "../../../provider/backup/archive/describe-unread";

/** The lowest versions that the control-plane nodes are configured with. Undefined if they cannot be read. */
export interface RunningVersions {
  readonly talosVersion: Version | undefined;
  readonly kubernetesVersion: Version | undefined;
}

/** What a restore does not undo, for the operator to read before running it. One paragraph per entry. */
export function describeLimits(
  manifest: Pick<BackupManifest, "versions"> | undefined,
  { talosVersion: talos, kubernetesVersion: kubernetes }: RunningVersions,
): readonly string[] {
  const notes = [
    "A restore does not undo an upgrade: the nodes keep their Talos and Kubernetes versions and their machine configurations. The snapshot does not contain the data of volumes.",
  ];
  if (manifest === undefined) return notes;
  const then = manifest.versions;
  if (kubernetes !== undefined && isOlder(then.kubernetes, kubernetes)) {
    const difference = `The snapshot is from Kubernetes ${then.kubernetes}, but the control plane stays on ${kubernetes}.`;
    notes.push(
      minorDistance(then.kubernetes, kubernetes) > 0
        ? `${difference} A finished minor upgrade cannot be undone. Keep kubernetesVersion at ${kubernetes}: after the restore, pulumi up upgrades what was in etcd again, such as kube-proxy.`
        : `${difference} To go back, request ${then.kubernetes} after the restore, and check the preview.`,
    );
  }
  if (talos !== undefined && isOlder(then.talos, talos))
    notes.push(
      `The snapshot is from Talos ${then.talos}, but the control plane stays on ${talos}. After the restore, the preview says whether it can go back.`,
    );
  return notes;
}

/** Says if the cluster has a newer backup than the chosen one, or may have. */
export function describeNewer(
  manifest: Pick<BackupManifest, "takenAt"> | undefined,
  { backups, unread }: Pick<FoundBackups, "backups" | "unread">,
): readonly string[] {
  const notes = unread.map((each) => `${describeUnread(each)}. A newer backup may be there.`);
  const newer = backups.filter((each) => each.manifest.takenAt > (manifest?.takenAt ?? -Infinity));
  const [newest] = newer;
  if (newest === undefined) return notes;
  const count = new Set(newer.map(({ base }) => base)).size;
  const lead =
    manifest === undefined
      ? `The snapshot's age is unknown, and this cluster has ${counted(count, "verified backup")}.`
      : `THIS IS NOT THE NEWEST BACKUP: this cluster has ${counted(count, "newer one")}.`;
  const takenAt = new Date(newest.manifest.takenAt).toISOString();
  return [`${lead} The newest was taken ${takenAt}: ${newest.snapshotLocation}`, ...notes];
}
