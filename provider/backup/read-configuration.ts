import { text as readAll } from "node:stream/consumers";
import { basename, dirname, isAbsolute } from "node:path";
import type { StoreSetting } from "../model/backup-settings";
import type { BackupPorts } from "../ports";
import { withinDeadline } from "../ports/waiting";
import { type BackupSettings, locationsOf } from "./archive/find-backups";
import { readClusterKey } from "./encryption/cluster-key";
import { readPassphrase } from "./encryption/encrypt";
import { isEncrypted } from "./file-names";
import { type Identities, withStore } from "./ports";

type ReadPorts = Pick<BackupPorts, "talos" | "files" | "backupStores" | "clock">;

interface StoredConfiguration {
  /** Path or URL, from `configurationLocation`. */
  readonly location: string;
  readonly request: BackupSettings;
  /** Addresses of the control-plane nodes, which have the cluster's key. */
  readonly controlPlane: readonly string[];
}

const storeMs = 30_000;

/**
 * Reads a machine configuration of a backup from any store that has it. Undefined if none has, or if this job has no
 * key for it, as with `backup.encryption.recipients`. The result is secret. Never rejects.
 */
export async function readStoredConfiguration(
  ports: ReadPorts,
  stored: StoredConfiguration,
): Promise<string | undefined> {
  const { location, request } = stored;
  const name = basename(location);
  const identities = isEncrypted(name) ? await findIdentities(ports, stored) : undefined;
  // The settings may have changed since that backup.
  const recorded: StoreSetting[] = isAbsolute(location)
    ? [{ kind: "folder", directory: dirname(location) }]
    : [];
  for (const setting of [...recorded, ...locationsOf(request)]) {
    const reading = withStore(ports.backupStores, setting, async (store) => {
      if (identities === undefined) return readAll(store.read(name));
      return readAll((await ports.backupStores.openCipher()).decrypt(store.read(name), identities));
    });
    const text = await withinDeadline(ports.clock, storeMs, reading).catch(() => undefined);
    if (text !== undefined) return text;
  }
  return undefined;
}

async function findIdentities(
  ports: ReadPorts,
  { request, controlPlane }: StoredConfiguration,
): Promise<Identities> {
  const { keyPath, encryption } = request.backupStorage;
  const passphrasePath = encryption?.passphrasePath;
  const ofUser = keyPath && (await ports.files.readText(keyPath).catch(() => undefined));
  const clusterKey = await readClusterKey(ports, controlPlane);
  const ofCluster = clusterKey && (await ports.backupStores.openCipher()).identityFrom(clusterKey);
  return {
    identities: [ofUser ?? "", ofCluster ?? ""].join("\n"),
    passphrase:
      passphrasePath && (await readPassphrase(ports.files, passphrasePath).catch(() => undefined)),
  };
}
