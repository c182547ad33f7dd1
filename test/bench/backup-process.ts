import { backupSubjectOf } from "../../provider/backup/subject";
import type { StoreSetting } from "../../provider/model/backup-settings";
import { link } from "node:fs/promises";
import { join } from "node:path";
import type { BackupPorts } from "../../provider/ports";
import { type BackupOptions, takeBackup } from "../../provider/backup/snapshot/take-backup";
import { backupStores } from "../../provider/backup/stores/open-stores";
import { systemClock } from "../../provider/adapters/system/clock";
import { systemFiles } from "../../provider/adapters/system/files";
import { buildSnapshot } from "../support/snapshot-builder";

/** The backup to take, sent as JSON. */
export interface BackupTask {
  /** An existing snapshot, so that the time of talosctl is not measured. */
  readonly snapshotPath: string;
  /** An empty directory on the same disk as the snapshot. */
  readonly directory: string;
  readonly store: StoreSetting;
  readonly recipients: readonly string[];
}

/** The result of a process that took one backup. */
export interface MeasuredBackup {
  readonly milliseconds: number;
  /** Highest resident memory of the process, in bytes. */
  readonly peakBytes: number;
}

/** Verifies a snapshot, optionally encrypts it, stores it and reads it back. */
async function main(): Promise<void> {
  const task = JSON.parse(process.argv[2] ?? "") as BackupTask;
  const started = performance.now();
  await takeBackup(portsFor(task), optionsFor(task));
  const measured: MeasuredBackup = {
    milliseconds: performance.now() - started,
    peakBytes: process.resourceUsage().maxRSS * 1024,
  };
  process.stdout.write(JSON.stringify(measured));
}

function portsFor({ snapshotPath }: BackupTask): BackupPorts {
  const etcdSnapshot: BackupPorts["talosctl"]["etcdSnapshot"] = async (_node, path) => {
    await link(snapshotPath, path);
    const ended = { exitCode: 0, signal: undefined, timedOut: false, stdout: "", stderr: "" };
    return { ...ended, durationMs: 0 };
  };
  const quiet = (): void => undefined;
  return {
    talosctl: { etcdSnapshot } as BackupPorts["talosctl"],
    talos: {
      persistentConfiguration: () => Promise.resolve(undefined),
      machineConfiguration: () => Promise.resolve("version: v1alpha1\n"),
    },
    backupStores: backupStores({ files: systemFiles, clock: systemClock }),
    files: systemFiles,
    clock: systemClock,
    reporter: { emit: quiet, info: quiet, warn: quiet },
  };
}

function optionsFor({ directory, store, recipients }: BackupTask): BackupOptions {
  const unused = () => Promise.reject(new Error("nothing is restored or counted"));
  return {
    subject: backupSubjectOf(buildSnapshot()),
    directory: join(directory, "taken"),
    clusterName: "bench",
    deadlineMs: 600_000,
    proof: "checksum",
    storage: {
      stores: [store],
      required: 1,
      encryption: { recipients, passphrasePath: undefined },
    },
    tool: "bench",
    restorations: { assertReady: unused, restore: unused },
    countObjects: unused,
  };
}

main().catch((error: unknown) => {
  process.stderr.write(`${String(error)}\n`);
  process.exitCode = 1;
});
