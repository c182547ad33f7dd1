import { buffer } from "node:stream/consumers";
import { reasonOf } from "../../errors/upgrade-error";
import type { BackupPorts } from "../../ports";
import { withinDeadline } from "../../ports/waiting";
import { digestOfBytes, once, readBack } from "../content";
import type { Encrypt } from "../encryption/encrypt";
import { encryptedSuffix } from "../file-names";
import { type BackupStore, withStore } from "../ports";
import {
  type BackupStorage,
  nameOf,
  type StoreSetting,
  storesOf,
} from "../../model/backup-settings";

type EvidencePorts = Pick<BackupPorts, "files" | "backupStores" | "clock" | "reporter">;

interface Evidence {
  /** From `evidenceName`. */
  readonly name: string;
  /** Secret. */
  readonly text: string;
  /** Absolute path of the backup directory. */
  readonly directory: string;
  readonly storage: Pick<BackupStorage, "stores">;
  readonly encrypt: Encrypt;
}

const storeMs = 20_000;

/**
 * Adds a node's logs to a backup in each store, or else to the backup directory. No manifest lists them, because stored
 * files are never rewritten. Returns their locations, and warns of each store that fails.
 *
 * @throws EncryptionError before anything is written.
 */
export async function storeEvidence(ports: EvidencePorts, evidence: Evidence): Promise<string[]> {
  const name = `${evidence.name}${encryptedSuffix}`;
  const clear = Buffer.from(evidence.text);
  const { chunks } = await evidence.encrypt({ size: clear.length, chunks: once(clear) });
  const bytes = await buffer(copyChunks(chunks));
  const storeIn = async (setting: StoreSetting): Promise<string[]> => {
    const storing = withStore(ports.backupStores, setting, async (store) => {
      await writeUnlessStored(ports, store, name, bytes);
      return [store.placeOf(name)];
    });
    return withinDeadline(ports.clock, storeMs, storing).catch((error: unknown) => {
      ports.reporter.warn(`Cannot store ${name} in ${nameOf(setting)}: ${reasonOf(error)}`);
      return [];
    });
  };
  const locations = (await Promise.all(storesOf(evidence).map(storeIn))).flat();
  if (locations.length > 0 || evidence.storage.stores.length === 0) return locations;
  return storeIn({ kind: "folder", directory: evidence.directory });
}

/** A cipher may reuse the memory of its chunks. */
async function* copyChunks(chunks: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array> {
  for await (const chunk of chunks) yield Buffer.from(chunk);
}

/** A retry keeps the first logs of a boot, which are the closest to the failure. */
async function writeUnlessStored(
  ports: EvidencePorts,
  store: BackupStore,
  name: string,
  bytes: Uint8Array,
): Promise<void> {
  // Credentials may allow writing but not listing.
  const stored = await store.list().catch(() => []);
  if (stored.some((file) => file.name === name)) return;
  await store.write(name, once(bytes), { size: bytes.length });
  try {
    await readBack(ports, store, { name, ...digestOfBytes(bytes) });
  } catch (error) {
    await store.remove(name).catch(() => undefined);
    throw error;
  }
}
