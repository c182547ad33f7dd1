import type { ClusterSnapshot } from "../model/snapshot";
import type { BackupState } from "../model/state";
import {
  baseOfSnapshot,
  configurationName,
  encryptedSuffix,
  type ConfigurationKind,
} from "./file-names";
import type { BackupStorage } from "../model/backup-settings";

/** An earlier backup may lack the configuration that a staged one replaces, or have an older one. */
export function reusableAgeMs(
  { maxAgeMs }: Pick<BackupStorage, "maxAgeMs">,
  { nodes }: Pick<ClusterSnapshot, "nodes">,
): number | undefined {
  return nodes.some(({ staged }) => staged) ? undefined : maxAgeMs;
}

/** Where the backup has the machine configuration of a node of its subject. Undefined if it has none. */
export function configurationLocation(
  { path }: Pick<BackupState, "path">,
  node: string,
  kind: ConfigurationKind = "active",
): string | undefined {
  const base = baseOfSnapshot(path);
  return base && `${configurationName(base, node, kind)}${encryptedSuffix}`;
}
