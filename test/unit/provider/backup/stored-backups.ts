import { createHash } from "node:crypto";
import type { Message } from "../../../../provider/errors/message";
import { render } from "../../../../provider/errors/render";
import { manifestSuffix } from "../../../../provider/backup/file-names";
import { type BackupManifest, manifestText } from "../../../../provider/backup/manifest";
import type { StoredBackup } from "../../../../provider/backup/archive/read-backups";
import type { BackupSubject } from "../../../../provider/backup/subject";
import {
  backupStoresPort,
  memoryFiles,
  type MemoryFiles,
} from "../../../../simulator/in-process/memory-files";
import { buildManifest } from "../../../support/manifest-builder";
import type { Machine } from "../../../../provider/backup/directory/persistent-directory";
import { inputContext } from "../inputs/minimal-inputs";

export const backupDir = "/srv/backups";

/** An in-memory disk and ports that use it. */
export function disk(now: number) {
  const files = memoryFiles();
  const lines: string[] = [];
  const log = (line: Message): void => void lines.push(render(line));
  return {
    files,
    lines,
    backupStores: backupStoresPort(files),
    clock: { now: () => now, sleep: () => Promise.resolve() },
    reporter: { emit: () => undefined, info: log, warn: log },
  };
}

/** Names of the nodes whose machine configurations a backup has. */
export function controlPlaneIn({ nodes }: Pick<BackupSubject, "nodes">): readonly string[] {
  return nodes.filter(({ role }) => role === "controlplane").map(({ name }) => name);
}

/** Writes a backup and its manifest, with the machine configurations of the `configured` nodes. */
export async function put(
  files: MemoryFiles,
  base: string,
  {
    at = backupDir,
    configured = [],
    ...change
  }: Partial<BackupManifest> & {
    readonly at?: string;
    readonly configured?: readonly string[];
  } = {},
): Promise<void> {
  const content = `etcd of ${base}`;
  const file = {
    size: content.length,
    sha256: createHash("sha256").update(content).digest("hex"),
  };
  const name = `${base}.snapshot`;
  const manifest = buildManifest({
    snapshot: { name, ...file, plain: file },
    machineConfigurations: configured.map((node) => ({
      node,
      name: `${base}.${node}.machine-configuration.yaml`,
      ...file,
    })),
    ...change,
  });
  for (const each of [{ name }, ...manifest.machineConfigurations])
    await files.writeText(`${at}/${each.name}`, content, 0o600);
  await files.writeText(`${at}/${base}${manifestSuffix}`, manifestText(manifest), 0o600);
}

/** A backup as it is read from a store. */
export function stored(base: string, change: Partial<BackupManifest> = {}): StoredBackup {
  return { base, manifest: buildManifest(change), size: 1, isComplete: true };
}

/** A machine outside CI, all of whose directories are writable and persistent. */
export const workstation: Machine = {
  inputContext: () => inputContext,
  assertCanHoldBackups: () => Promise.resolve(),
  missingMount: () => Promise.resolve(undefined),
  readMounts: undefined,
  resolveFile: (path) => Promise.resolve({ path }),
};

/** A control-plane machine configuration with nothing but the key of etcd's CA. */
export function configurationWithKey(content = "the key of etcd's CA"): string {
  const body = Buffer.from(content).toString("base64");
  const pem = `-----BEGIN EC PRIVATE KEY-----\n${body}\n-----END EC PRIVATE KEY-----\n`;
  return `cluster:\n  etcd:\n    ca:\n      key: ${Buffer.from(pem).toString("base64")}\n`;
}
