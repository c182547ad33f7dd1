import { join } from "node:path";
import { runChild, runOnTerminal } from "../../../provider/adapters/system/run-child";
import { isStoredName } from "../../../provider/backup/file-names";
import type { BackupStores } from "../../../provider/backup/ports";
import { lineOf } from "../../../provider/model/text";
import type { Files } from "../../../provider/ports";
import type { KeySources } from "../restore/find-keys";
import { nameAt, textOf } from "../restore/location";
import { openDecryption, readStored, unreadable, wrapReadErrors } from "../restore/read-file";
import type { PlannedSnapshot } from "./plan";
import { transferMs } from "./restore";
import type { CheckedSnapshot } from "./restore-etcd";

export interface SnapshotPorts {
  readonly files: Files;
  readonly backupStores: BackupStores;
  readonly defaultKeys: Pick<KeySources, "readKeyFile" | "readClusterKey">;
  /** A private directory. Nothing is written anywhere else. */
  readonly directory: string;
  readonly variables: Readonly<Record<string, string>>;
}

/** Downloads, decrypts and checks the snapshot. Throws BACKUP_UNREADABLE and BACKUP_STORE_UNUSABLE. */
export function getSnapshot(
  ports: SnapshotPorts,
  snapshot: PlannedSnapshot,
): Promise<CheckedSnapshot> {
  return wrapReadErrors(snapshot.location, async () => {
    const stored = await download(ports, snapshot);
    if (!(await ports.files.size(stored)))
      throw unreadable(snapshot.location, "it does not exist, or is empty");
    return check(ports, snapshot, await decrypt(ports, snapshot, stored));
  });
}

/** Returns the path of the file as it is stored. */
async function download(ports: SnapshotPorts, snapshot: PlannedSnapshot): Promise<string> {
  const { location } = snapshot;
  const { endpoint, region, pathStyle } = snapshot.bucket;
  if (location.kind === "file") return location.path;
  const path = join(ports.directory, "download");
  if (location.kind === "web") {
    const url = location.isSigned ? ports.variables["SNAPSHOT_URL"] : location.url;
    if (!url) throw unreadable(location, "its URL is signed: set SNAPSHOT_URL to the full URL");
    // In a configuration file on stdin, because other users of the machine can see the command line.
    const input = `url = ${JSON.stringify(url)}\n`;
    const flags = ["--fail", "--location", "--globoff", "--no-progress-meter", "--config", "-"];
    await runTool(ports, snapshot, { path: "curl", args: [...flags, "--output", path], input });
  } else if (isStoredName(nameAt(location))) {
    const content = readStored(ports, { location, bucket: { endpoint, region, pathStyle } });
    await ports.files.writeStream(path, content, 0o600);
  } else {
    // Another tool's snapshot can have a name that our S3 store refuses.
    const args = [
      ...["s3", "cp"],
      ...(endpoint === undefined ? [] : ["--endpoint-url", endpoint]),
      ...(region === undefined ? [] : ["--region", region]),
      ...[textOf(location), path],
    ];
    await runTool(ports, snapshot, { path: "aws", args });
  }
  return path;
}

interface Tool {
  readonly path: string;
  readonly args: readonly string[];
  readonly input?: string;
}

async function runTool(
  { variables: environment }: SnapshotPorts,
  { location }: PlannedSnapshot,
  { path, args, input }: Tool,
): Promise<void> {
  const program = { path, arguments: args, input, environment };
  const { notStarted, exitCode, timedOut, stderr } = await runChild(program, {
    deadlineMs: transferMs,
  });
  if (exitCode === 0) return;
  if (notStarted !== undefined) throw unreadable(location, `downloading it needs ${path} on PATH`);
  throw unreadable(location, `${path} failed: ${timedOut ? "it timed out" : lineOf(stderr)}`);
}

/** Returns the path of the decrypted file. */
async function decrypt(
  ports: SnapshotPorts,
  { location, encryption }: PlannedSnapshot,
  stored: string,
): Promise<string> {
  const { files, defaultKeys, variables: environment } = ports;
  if (encryption.kind === "none") return stored;
  const path = join(ports.directory, "snapshot");
  if (encryption.kind === "default-keys" || encryption.kind === "identity") {
    const identity =
      encryption.kind === "identity" ? await files.readText(encryption.path) : undefined;
    if (encryption.kind === "identity" && identity === undefined)
      throw unreadable(location, `the identity file ${encryption.path} does not exist`);
    const keys = { ...defaultKeys, identity, passphrase: undefined };
    const read = (): AsyncIterable<Uint8Array> => files.stream(stored);
    const decryption = await openDecryption(ports, read, { location, keys });
    await files.writeStream(path, decryption(read()), 0o600);
    return path;
  }
  const identity = encryption.kind === "passphrase" ? [] : ["--identity", encryption.path];
  const args = ["--decrypt", ...identity, "--output", path, stored];
  const { exitCode, notStarted } = await runOnTerminal({
    path: "age",
    arguments: args,
    environment,
  });
  if (exitCode === 0) return path;
  const reason = notStarted === undefined ? "age failed" : "decrypting it needs age on PATH";
  throw unreadable(location, reason);
}

/** etcd would reject a damaged snapshot only after the old data has been removed. */
async function check(
  { files }: SnapshotPorts,
  { location, sha256, isDatabaseCopy }: PlannedSnapshot,
  path: string,
): Promise<CheckedSnapshot> {
  const bytes = (await files.size(path)) ?? 0;
  if (sha256 !== undefined && (await files.sha256(path, bytes)) !== sha256)
    throw unreadable(location, "its checksum differs from the one in its manifest");
  if (isDatabaseCopy) return { path, bytes, hasChecksum: false };
  const length = Math.max(0, bytes - checksumBytes);
  const checksum = Buffer.from(await files.readBytes(path, length, checksumBytes)).toString("hex");
  if (checksum === (await files.sha256(path, length))) return { path, bytes, hasChecksum: true };
  throw unreadable(
    location,
    "it does not end with its checksum, so it is damaged or incomplete. To restore a copy of etcd's database file, generate the script for a local, unencrypted file",
  );
}

const checksumBytes = 32;
