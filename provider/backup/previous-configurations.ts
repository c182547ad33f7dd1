import type { ClusterSnapshot } from "../model/snapshot";
import type { BackupState } from "../model/state";
import { baseOfSnapshot, configurationName, encryptedSuffix, isEncrypted } from "./file-names";
import type { BackupStorage } from "../model/backup-settings";

/** An earlier backup may lack the configuration that a staged one replaces, or have an older one. */
export function reusableAgeMs(
  { maxAgeMs }: Pick<BackupStorage, "maxAgeMs">,
  { nodes }: Pick<ClusterSnapshot, "nodes">,
): number | undefined {
  return nodes.some(({ staged }) => staged) ? undefined : maxAgeMs;
}

/** Machine configurations never leave this machine unencrypted. */
export function keepsConfigurations({ stores, encryption }: BackupStorage): boolean {
  return (
    encryption !== undefined || stores.length === 0 || stores.some(({ kind }) => kind === "folder")
  );
}

/** Where the backup has the machine configuration of a node of its subject. Undefined if it has none. */
export function configurationLocation(backup: BackupState, node: string): string | undefined {
  const { places = [backup.path] } = backup;
  const place = places.find((each) => isEncrypted(each) || !each.includes("://")) ?? "";
  const base = baseOfSnapshot(place);
  return base && `${configurationName(base, node)}${isEncrypted(place) ? encryptedSuffix : ""}`;
}
