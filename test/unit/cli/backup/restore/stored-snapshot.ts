import { rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { systemFiles } from "../../../../../provider/adapters/system/files";
import { backupStores } from "../../../../../provider/backup/stores/open-stores";
import { systemClock } from "../../../../../provider/adapters/system/clock";
import { type BackupManifest, manifestText } from "../../../../../provider/backup/manifest";
import { snapshotEtcd } from "../../../../../simulator/cluster/operations/etcd";
import { digestOf } from "../../../../../provider/backup/content";
import { tempDirectory } from "../../../../support/temp-directory";
import { smallCluster } from "../../../simulator/cluster/fixtures/small-cluster";
import { encryptBytes } from "../../../provider/backup/encryption/scenarios";
import { exampleManifest } from "./example-recovery";
import type { KeySources } from "../../../../../cli/backup/restore/find-keys";

/** Real ports, except that every restore fails. */
export const machinePorts = {
  files: systemFiles,
  backupStores: backupStores({ files: systemFiles, clock: systemClock }),
  restorations: {
    assertReady: () => Promise.resolve(),
    restore: () => Promise.resolve({ kind: "failed" as const, reason: "etcd ended with 1" }),
  },
};

export interface StoredSnapshot {
  readonly directory: string;
  /** The plaintext snapshot. */
  readonly file: Uint8Array;
  /** Path of the snapshot as it is stored. */
  readonly path: string;
  readonly manifest: BackupManifest;
  remove(): void;
}

/** Writes a simulated snapshot and its manifest, encrypted if a recipient is given. */
export async function storeSnapshot(recipient?: string): Promise<StoredSnapshot> {
  const dir = tempDirectory();
  const { sim, controlPlane } = smallCluster();
  const file = snapshotEtcd(sim, controlPlane(1));
  const stored = recipient === undefined ? file : await encrypt(file, recipient);
  const name = `demo-1.snapshot${recipient === undefined ? "" : ".age"}`;
  const path = join(dir, name);
  writeFileSync(path, stored, { mode: 0o600 });
  const manifest: BackupManifest = {
    ...exampleManifest,
    etcd: { revision: sim.etcd.revision, keys: undefined },
    encryption: recipient === undefined ? "none" : "age",
    snapshot: { name, ...(await digestOf(once(stored))), plain: await digestOf(once(file)) },
    machineConfigurations: [],
  };
  writeFileSync(join(dir, "demo-1.manifest.json"), manifestText(manifest), { mode: 0o600 });
  const remove = (): void => {
    rmSync(dir, { recursive: true });
  };
  return { directory: dir, file, path, manifest, remove };
}

async function encrypt(file: Uint8Array, recipient: string): Promise<Uint8Array> {
  const to = { recipients: [recipient], passphrase: undefined };
  return encryptBytes(await machinePorts.backupStores.openCipher(), file, to);
}

async function* once(bytes: Uint8Array): AsyncGenerator<Uint8Array> {
  yield await Promise.resolve(bytes);
}

/** A machine without a key file or access to the cluster. */
export function onlyIdentity(identity: string | undefined): KeySources {
  return {
    identity,
    passphrase: undefined,
    readKeyFile: () => Promise.resolve(undefined),
    readClusterKey: () => Promise.reject(new Error("no talosconfig")),
  };
}
