import assert from "node:assert/strict";
import { readdir, writeFile } from "node:fs/promises";
import { delimiter, dirname, join } from "node:path";
import { execa } from "execa";
import { commandLines, paste } from "../../support/paste";
import { tempDirectory } from "../../support/temp-directory";
import { program } from "../../unit/cli/run-program";
import { type CheckedUpgrades, until } from "./checked-upgrades";
import type { RealCluster } from "./real-cluster";

/** Reboots the first `count` control-plane nodes without their etcd data. Default: all. */
export async function loseEtcd(
  { nodes, upgrades }: { nodes: RealCluster; upgrades: CheckedUpgrades },
  count?: number,
): Promise<void> {
  const members = nodes.controlPlanes.slice(0, count);
  for (const index of members.keys())
    await writeFile(join(nodes.directory, "nodes", `controlplane-${index + 1}`, "lose-etcd"), "");
  const each = (...command: readonly string[]) =>
    Promise.all(members.map((node) => upgrades.talosctl([node], "-e", node, ...command)));
  await each("reboot", "--wait=false");
  await until("etcd to be lost", async () =>
    (await each("service", "etcd")).every((text) => /^STATE +Preparing/m.test(text)),
  );
}

/** Where the backups are, and how to read them. */
export interface BackupSource {
  /** A directory, or the `s3://` URL of one of the stack's stores. */
  readonly store: string;
  /** Flags that `list-backups` needs for it. */
  readonly flags?: readonly string[];
  readonly identity?: string;
  /** The name of the snapshot. Default: the newest. */
  readonly file?: string;
}

/** Runs the script with these variables. */
type RecoveryScript = (variables?: NodeJS.ProcessEnv) => Promise<unknown>;

/**
 * Generates the script for a backup. The talosconfig is a
 * secret of the stack, and neither the AWS CLI nor age is available.
 */
export async function generateRecoveryScript(
  upgrades: CheckedUpgrades,
  { store, flags = [], identity, file }: BackupSource,
): Promise<RecoveryScript> {
  const listed = await upgrades.runCli("list-backups", store, ...flags);
  const [newest = ""] = /[\w.-]+\.snapshot(?:\.age)?/.exec(listed) ?? [];
  const decryption = identity === undefined ? [] : ["--identity", identity];
  return saveScript(upgrades, [
    "restore-help",
    `${store}/${file ?? newest}`,
    "--stack=dev",
    ...decryption,
  ]);
}

/** The same for the command that `status` prints, on a machine that has nothing but a talosconfig and the backups. */
export async function generatePrintedScript(upgrades: CheckedUpgrades): Promise<RecoveryScript> {
  const { engine, access, environment } = upgrades;
  const variables = { TALOSCONFIG: access.talosconfig };
  const { all } = await execa(process.execPath, [program, "status"], {
    cwd: join(engine.directory, "config"),
    env: { ...engine.environment, ...environment, ...variables },
    all: true,
    reject: false,
  });
  console.error(all);
  const line = commandLines(all).find((each) => each.includes(" restore-help "));
  const [command = []] = paste(line ?? assert.fail(all));
  return saveScript(upgrades, command.slice(command.indexOf("restore-help")), variables);
}

async function saveScript(
  { engine, access, environment }: CheckedUpgrades,
  restoreHelp: readonly string[],
  shell: NodeJS.ProcessEnv = {},
): Promise<RecoveryScript> {
  const script = join(engine.directory, "recover.sh");
  const cwd = join(engine.directory, "config");
  const absent = tempDirectory();
  for (const name of ["aws", "age"])
    await writeFile(join(absent, name), "#!/bin/sh\nexit 127\n", { mode: 0o700 });
  const PATH = [absent, dirname(access.talosctl), engine.environment["PATH"]].join(delimiter);
  const env = { ...engine.environment, ...environment, ...shell, PATH };
  await execa(process.execPath, [program, ...restoreHelp], {
    cwd,
    env,
    stdout: { file: script },
    stderr: "inherit",
  });
  return async (variables) => {
    const files = await readdir(cwd);
    const TMPDIR = tempDirectory();
    await execa("sh", [script], {
      cwd,
      env: { ...env, ...variables, TMPDIR },
      stdout: process.stderr,
      stderr: ["pipe", "inherit"],
    });
    assert.deepEqual([await readdir(cwd), await readdir(TMPDIR)], [files, []]);
  };
}
