import { mkdtemp, open, rm, statfs, writeFile } from "node:fs/promises";
import { freemem, tmpdir } from "node:os";
import { basename, join } from "node:path";
import { createHash, randomFillSync } from "node:crypto";
import { DeleteObjectCommand } from "@aws-sdk/client-s3";
import type { S3Setting } from "../../provider/backup/settings";
import { type S3Server, startS3Server } from "../unit/provider/backup/stores/s3-server";
import { buildEtcdDatabase } from "../support/bbolt-builder";
import type { BackupTask, MeasuredBackup } from "./backup-process";
import { runProgram } from "./programs";
import type { Table } from "./table";

const rounds = 3;
const megabyte = 1_000_000;
const leastThroughput = 0.7;
const mostMemory = 150;

/** Copies the file to the place of the backup, for comparison. Returns milliseconds. */
interface Copying {
  readonly program: string;
  readonly copy: (path: string, folder: string) => Promise<number>;
}

/** A way to store a backup. */
interface Keeping {
  readonly name: string;
  readonly copying: Copying;
  readonly task: (folder: string) => Pick<BackupTask, "store" | "recipients">;
  readonly environment?: NodeJS.ProcessEnv;
}

/** Milliseconds of every round, by name. */
type Rounds = ReadonlyMap<string, readonly number[]>;

/**
 * Compares backups (proven, stored and read back) with `sha256sum` and a plain copy to the same place. The
 * fastest round counts.
 */
export async function measureBackups({
  backupMebibytes,
}: {
  readonly backupMebibytes: number;
}): Promise<readonly Table[]> {
  const folder = await mkdtemp(join(tmpdir(), "talos-upgrade-bench-"));
  const server = await startS3Server(await storeDirectory(backupMebibytes));
  try {
    const path = join(folder, "snapshot");
    await writeSnapshotFile(path, backupMebibytes);
    const keepings = await allKeepings(server);
    const copyings = [...new Set(keepings.map(({ copying }) => copying))];
    const copied = new Map<string, number[]>();
    const kept = new Map<string, MeasuredBackup[]>();
    for (let round = 0; round < rounds; round += 1) {
      const { milliseconds: sum } = await runProgram("sha256sum", [path]);
      for (const { program, copy } of copyings) {
        const both = sum + (await copy(path, folder));
        copied.set(program, [...(copied.get(program) ?? []), both]);
      }
      for (const keeping of keepings) {
        const measured = await keep(keeping, path, folder);
        kept.set(keeping.name, [...(kept.get(keeping.name) ?? []), measured]);
      }
    }
    return [tableOf(backupMebibytes, { keepings, copied, kept })];
  } finally {
    await server.close();
    await rm(folder, { recursive: true, force: true });
  }
}

/**
 * In memory if there is room: a real S3 server is another machine and does not slow down our disk. It needs
 * twice the space while it joins the parts.
 */
async function storeDirectory(backupMebibytes: number): Promise<string> {
  const inMemory = "/dev/shm";
  try {
    const { bavail, bsize } = await statfs(inMemory);
    const needed = 3 * backupMebibytes * 1_048_576;
    return bavail * bsize >= needed && freemem() >= 2 * needed ? inMemory : tmpdir();
  } catch {
    return tmpdir();
  }
}

async function allKeepings(server: S3Server): Promise<readonly Keeping[]> {
  const { generateX25519Identity, identityToRecipient } = await import("age-encryption");
  const recipient = await identityToRecipient(await generateX25519Identity());
  const inFolder = (folder: string) =>
    ({ kind: "folder", directory: join(folder, "kept") }) as const;
  const copying = { program: "cp", copy: copyInFolder };
  return [
    {
      name: "in a folder",
      copying,
      task: (folder) => ({ store: inFolder(folder), recipients: [] }),
    },
    {
      name: "in a folder, encrypted",
      copying,
      task: (folder) => ({ store: inFolder(folder), recipients: [recipient] }),
    },
    ...(await inS3(server, recipient)),
  ];
}

/** Each round has its own prefix. Its objects are deleted with the server. */
async function inS3(server: S3Server, recipient: string): Promise<readonly Keeping[]> {
  const setting = await server.newBucket();
  const { accessKeyId, secretAccessKey } = server.credentials;
  const copying = { program: "curl", copy: copyIntoBucket(server, setting) };
  const environment = { AWS_ACCESS_KEY_ID: accessKeyId, AWS_SECRET_ACCESS_KEY: secretAccessKey };
  const keeping = (name: string, recipients: readonly string[]): Keeping => ({
    name,
    copying,
    task: (folder) => ({ store: { ...setting, prefix: basename(folder) }, recipients }),
    environment,
  });
  return [keeping("in S3 on this machine", []), keeping("in S3, encrypted", [recipient])];
}

async function copyInFolder(path: string, folder: string): Promise<number> {
  const copy = join(folder, "copy");
  const { milliseconds } = await runProgram("cp", [path, copy]);
  await settle(copy);
  return milliseconds;
}

/** A single request without a checksum: the least that a copy to S3 costs. */
function copyIntoBucket(
  { credentials, client }: S3Server,
  { endpoint, bucket, region }: S3Setting,
): Copying["copy"] {
  return async (path, folder) => {
    const settings = join(folder, "curl-settings");
    const lines = [
      `user = "${credentials.accessKeyId}:${credentials.secretAccessKey}"`,
      `aws-sigv4 = "aws:amz:${region ?? ""}:s3"`,
      `header = "x-amz-content-sha256: UNSIGNED-PAYLOAD"`,
      `noproxy = "*"`,
    ];
    await writeFile(settings, lines.join("\n"), { mode: 0o600 });
    const place = `${endpoint ?? ""}/${bucket}/copy`;
    const argv = ["--config", settings, "--silent", "--show-error", "--fail"];
    const { milliseconds } = await runProgram("curl", [...argv, "--upload-file", path, place]);
    await client.send(new DeleteObjectCommand({ Bucket: bucket, Key: "copy" }));
    return milliseconds;
  };
}

/** Flushes the disk, so that one round does not slow down the next. */
async function settle(path: string): Promise<void> {
  const file = await open(path, "r");
  await file.sync();
  await file.close();
  await rm(path);
}

async function keep(
  { task, environment }: Keeping,
  path: string,
  folder: string,
): Promise<MeasuredBackup> {
  const directory = await mkdtemp(join(folder, "backup-"));
  const wanted: BackupTask = { snapshotPath: path, directory, ...task(directory) };
  const program = join(__dirname, "backup-process.js");
  const argv = [program, JSON.stringify(wanted)];
  const { stdout } = await runProgram(process.execPath, argv, environment);
  await rm(directory, { recursive: true });
  return JSON.parse(stdout) as MeasuredBackup;
}

function tableOf(
  mebibytes: number,
  measured: {
    readonly keepings: readonly Keeping[];
    readonly copied: Rounds;
    readonly kept: ReadonlyMap<string, readonly MeasuredBackup[]>;
  },
): Table {
  const { keepings, copied, kept } = measured;
  const timeAndRate = (ms: number): readonly string[] => [
    `${(ms / 1_000).toFixed(1)} s`,
    `${((mebibytes * 1_000) / ms).toFixed(0)} MiB/s`,
  ];
  const fastestCopy = (program: string): number => Math.min(...(copied.get(program) ?? []));
  const rows = keepings.map(({ name, copying: { program } }) => {
    const runs = kept.get(name) ?? [];
    const fastest = Math.min(...runs.map(({ milliseconds }) => milliseconds));
    const peak = Math.max(...runs.map(({ peakBytes }) => peakBytes)) / megabyte;
    return [
      `proven, kept and read back ${name}`,
      ...timeAndRate(fastest),
      `${(fastestCopy(program) / fastest).toFixed(2)}× ${program} (≥ ${leastThroughput}×)`,
      `${peak.toFixed(0)} MB (< ${mostMemory} MB)`,
    ];
  });
  const baselines = [...copied.keys()].map((program) => [
    `baseline: sha256sum and ${program}`,
    ...timeAndRate(fastestCopy(program)),
  ]);
  return {
    title: `A backup of ${mebibytes} MiB, fastest of ${rounds}`,
    columns: ["", "time", "rate", "rate ÷ baseline's", "peak memory"],
    rows: [...baselines, ...rows],
  };
}

const pieceBytes = 1_048_576;

/** Writes an etcd snapshot of about this size: a small database, unused pages, and the checksum. */
async function writeSnapshotFile(path: string, mebibytes: number): Promise<void> {
  const file = await open(path, "wx", 0o600);
  try {
    const hash = createHash("sha256");
    const write = async (bytes: Uint8Array) => {
      hash.update(bytes);
      await file.write(bytes);
    };
    await write(buildEtcdDatabase(50));
    const piece = Buffer.alloc(pieceBytes);
    for (let written = 0; written < mebibytes; written += 1) {
      await write(randomFillSync(piece));
    }
    await file.write(hash.digest());
    await file.sync();
  } finally {
    await file.close();
  }
}
