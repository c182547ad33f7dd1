import { mkdtemp, open, rm, statfs, writeFile } from "node:fs/promises";
import { freemem, tmpdir } from "node:os";
import { basename, join } from "node:path";
import { createHash, randomFillSync } from "node:crypto";
import { DeleteObjectCommand } from "@aws-sdk/client-s3";
import type { S3Setting } from "../../provider/model/backup-settings";
import { type S3Server, startS3Server } from "../unit/provider/backup/stores/s3-server";
import { buildEtcdDatabase } from "../support/bbolt-builder";
import type { BackupTask, MeasuredBackup } from "./backup-process";
import { runProgram } from "./programs";
import type { Table } from "./table";

const rounds = 3;
const megabyte = 1_000_000;
const maxMemoryMb = 150;

/** The baseline: copies the file to the backup's destination. Returns milliseconds. */
interface Baseline {
  readonly program: string;
  readonly copy: (path: string, workDirectory: string) => Promise<number>;
}

/** A store and encryption setting to measure. */
interface BackupCase {
  readonly name: string;
  readonly baseline: Baseline;
  readonly task: (workDirectory: string) => Pick<BackupTask, "store" | "recipients">;
  readonly environment?: NodeJS.ProcessEnv;
}

/** Milliseconds of every round, by name. */
type Rounds = ReadonlyMap<string, readonly number[]>;

/**
 * Compares backups (verified, stored and read back) with `sha256sum` and a plain copy to the same destination. The
 * fastest round counts.
 */
export async function measureBackups({
  backupMebibytes,
}: {
  readonly backupMebibytes: number;
}): Promise<readonly Table[]> {
  const workDirectory = await mkdtemp(join(tmpdir(), "talos-upgrade-bench-"));
  const server = await startS3Server(await storeDirectory(backupMebibytes));
  try {
    const path = join(workDirectory, "snapshot");
    await writeSnapshotFile(path, backupMebibytes);
    const cases = await allCases(server);
    const copiers = [...new Set(cases.map(({ baseline }) => baseline))];
    const copied = new Map<string, number[]>();
    const results = new Map<string, MeasuredBackup[]>();
    for (let round = 0; round < rounds; round += 1) {
      const { milliseconds: sum } = await runProgram("sha256sum", [path]);
      for (const { program, copy } of copiers) {
        const both = sum + (await copy(path, workDirectory));
        copied.set(program, [...(copied.get(program) ?? []), both]);
      }
      for (const backupCase of cases) {
        const measured = await runBackup(backupCase, path, workDirectory);
        results.set(backupCase.name, [...(results.get(backupCase.name) ?? []), measured]);
      }
    }
    return [tableOf(backupMebibytes, { cases, copied, results })];
  } finally {
    await server.close();
    await rm(workDirectory, { recursive: true, force: true });
  }
}

/**
 * In memory if there is room: a real S3 server is another machine and does not slow down our disk. It needs
 * twice the space while it assembles a multipart upload.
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

async function allCases(server: S3Server): Promise<readonly BackupCase[]> {
  const { generateX25519Identity, identityToRecipient } = await import("age-encryption");
  const recipient = await identityToRecipient(await generateX25519Identity());
  const inDirectory = (workDirectory: string) =>
    ({ kind: "folder", directory: join(workDirectory, "kept") }) as const;
  const baseline = { program: "cp", copy: copyToDirectory };
  return [
    {
      name: "in a directory, encrypted",
      baseline,
      task: (workDirectory) => ({ store: inDirectory(workDirectory), recipients: [recipient] }),
    },
    ...(await inS3(server, recipient)),
  ];
}

/** Each round has its own prefix. Its objects are deleted with the server. */
async function inS3(server: S3Server, recipient: string): Promise<readonly BackupCase[]> {
  const setting = await server.newBucket();
  const { accessKeyId, secretAccessKey } = server.credentials;
  const baseline = { program: "curl", copy: copyIntoBucket(server, setting) };
  const environment = { AWS_ACCESS_KEY_ID: accessKeyId, AWS_SECRET_ACCESS_KEY: secretAccessKey };
  const backupCase = (name: string, recipients: readonly string[]): BackupCase => ({
    name,
    baseline,
    task: (workDirectory) => ({
      store: { ...setting, prefix: basename(workDirectory) },
      recipients,
    }),
    environment,
  });
  return [backupCase("in S3, encrypted", [recipient])];
}

async function copyToDirectory(path: string, workDirectory: string): Promise<number> {
  const copy = join(workDirectory, "copy");
  const { milliseconds } = await runProgram("cp", [path, copy]);
  await flushAndRemove(copy);
  return milliseconds;
}

/** A single request without a checksum: the least that a copy to S3 costs. */
function copyIntoBucket(
  { credentials, client }: S3Server,
  { endpoint, bucket, region }: S3Setting,
): Baseline["copy"] {
  return async (path, workDirectory) => {
    const settings = join(workDirectory, "curl-settings");
    const lines = [
      `user = "${credentials.accessKeyId}:${credentials.secretAccessKey}"`,
      `aws-sigv4 = "aws:amz:${region ?? ""}:s3"`,
      `header = "x-amz-content-sha256: UNSIGNED-PAYLOAD"`,
      `noproxy = "*"`,
    ];
    await writeFile(settings, lines.join("\n"), { mode: 0o600 });
    const url = `${endpoint ?? ""}/${bucket}/copy`;
    const argv = ["--config", settings, "--silent", "--show-error", "--fail"];
    const { milliseconds } = await runProgram("curl", [...argv, "--upload-file", path, url]);
    await client.send(new DeleteObjectCommand({ Bucket: bucket, Key: "copy" }));
    return milliseconds;
  };
}

/** Flushes the disk, so that one round does not slow down the next. */
async function flushAndRemove(path: string): Promise<void> {
  const file = await open(path, "r");
  await file.sync();
  await file.close();
  await rm(path);
}

async function runBackup(
  { task, environment }: BackupCase,
  path: string,
  workDirectory: string,
): Promise<MeasuredBackup> {
  const directory = await mkdtemp(join(workDirectory, "backup-"));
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
    readonly cases: readonly BackupCase[];
    readonly copied: Rounds;
    readonly results: ReadonlyMap<string, readonly MeasuredBackup[]>;
  },
): Table {
  const { cases, copied, results } = measured;
  const timeAndRate = (ms: number): readonly string[] => [
    `${(ms / 1_000).toFixed(1)} s`,
    `${((mebibytes * 1_000) / ms).toFixed(0)} MiB/s`,
  ];
  const fastestCopy = (program: string): number => Math.min(...(copied.get(program) ?? []));
  const rows = cases.map(({ name, baseline: { program } }) => {
    const runs = results.get(name) ?? [];
    const fastest = Math.min(...runs.map(({ milliseconds }) => milliseconds));
    const peak = Math.max(...runs.map(({ peakBytes }) => peakBytes)) / megabyte;
    return [
      `verified, stored and read back ${name}`,
      ...timeAndRate(fastest),
      `${(fastestCopy(program) / fastest).toFixed(2)}× ${program}`,
      `${peak.toFixed(0)} MB (< ${maxMemoryMb} MB)`,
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

const chunkBytes = 1_048_576;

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
    const chunk = Buffer.alloc(chunkBytes);
    for (let written = 0; written < mebibytes; written += 1) {
      await write(randomFillSync(chunk));
    }
    await file.write(hash.digest());
    await file.sync();
  } finally {
    await file.close();
  }
}
