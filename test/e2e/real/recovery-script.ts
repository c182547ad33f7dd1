import { writeFile } from "node:fs/promises";
import { delimiter, dirname, join } from "node:path";
import { execa } from "execa";
import { findAge } from "../../../scripts/find-tools";
import { program } from "../../unit/cli/run-program";
import { type CheckedUpgrades, until } from "./checked-upgrades";
import type { RealCluster } from "./real-cluster";

/** Reboots all control-plane nodes without their etcd data. */
export async function loseEtcd({
  nodes,
  upgrades,
}: {
  nodes: RealCluster;
  upgrades: CheckedUpgrades;
}): Promise<void> {
  for (const index of nodes.controlPlanes.keys())
    await writeFile(join(nodes.directory, "nodes", `controlplane-${index + 1}`, "lose-etcd"), "");
  const each = (...command: readonly string[]) =>
    Promise.all(
      nodes.controlPlanes.map((node) => upgrades.talosctl([node], "-e", node, ...command)),
    );
  await each("reboot", "--wait=false");
  await until("etcd to be lost", async () =>
    (await each("service", "etcd")).every((text) => /^STATE +Preparing/m.test(text)),
  );
}

/** Where the backups are, and how to read them. */
export interface BackupSource {
  /** The argument of `list-backups`, and flags that `restore-help` needs too. */
  readonly store: string;
  readonly flags?: readonly string[];
  readonly identity?: string;
  /** The name of the snapshot. Default: the newest. */
  readonly file?: string;
}

/** Generates the script for a backup, and returns a function that runs it with these variables. */
export async function generateRecoveryScript(
  upgrades: CheckedUpgrades,
  { store, flags = [], identity, file }: BackupSource,
): Promise<(variables?: NodeJS.ProcessEnv) => Promise<unknown>> {
  const { engine, access, environment } = upgrades;
  const listed = await upgrades.runCli("list-backups", store, ...flags);
  const [newest = ""] = /[\w.-]+\.snapshot(?:\.age)?/.exec(listed) ?? [];
  const decryption = identity === undefined ? [] : ["--identity", identity];
  const restoreHelp = ["restore-help", `${store}/${file ?? newest}`, ...flags, ...decryption];
  await execa(process.execPath, [program, ...restoreHelp, "--talosconfig", access.talosconfig], {
    cwd: engine.directory,
    env: environment,
    stdout: { file: join(engine.directory, "recover.sh") },
    stderr: "inherit",
  });
  const PATH = [dirname(access.talosctl), (await findAge()).directory, process.env.PATH];
  return (variables) =>
    execa("sh", ["recover.sh"], {
      cwd: engine.directory,
      env: { ...environment, ...variables, PATH: PATH.join(delimiter) },
      stdout: process.stderr,
      stderr: ["pipe", "inherit"],
    });
}
