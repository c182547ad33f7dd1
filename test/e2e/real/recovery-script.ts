import { delimiter, dirname, join } from "node:path";
import { execa } from "execa";
import { findAge } from "../../../scripts/find-tools";
import { program } from "../../unit/cli/run-program";
import type { CheckedUpgrades } from "./checked-upgrades";

/** Where the backups are, and how to read them. */
export interface BackupSource {
  /** The argument of `list-backups`, and flags that `restore-help` needs too. */
  readonly store: string;
  readonly flags?: readonly string[];
  readonly identity?: string;
}

/** Generates the script for the newest backup, and returns a function that runs it with these variables. */
export async function generateRecoveryScript(
  upgrades: CheckedUpgrades,
  { store, flags = [], identity }: BackupSource,
): Promise<(variables?: NodeJS.ProcessEnv) => Promise<unknown>> {
  const { engine, access, environment } = upgrades;
  const listed = await upgrades.runCli("list-backups", store, ...flags);
  const [file = ""] = /[\w.-]+\.snapshot(?:\.age)?/.exec(listed) ?? [];
  const decryption = identity === undefined ? [] : ["--identity", identity];
  const restoreHelp = ["restore-help", `${store}/${file}`, ...flags, ...decryption];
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
