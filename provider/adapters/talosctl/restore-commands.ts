import type { CommandOptions, CommandResult } from "../../ports";
import type { DebugCommand, RestoreCommands, SystemVolume } from "../../ports/restore";
import { connectionFlags } from "./arguments";
import { commandRunner, type TalosctlOptions } from "./talosctl";

/** Runs the talosctl commands of a restore. Throws UpgradeError TALOSCTL_NOT_STARTED. */
export function restoreCommands(options: TalosctlOptions): RestoreCommands {
  const { run, target } = commandRunner(options);
  const runOn = async (
    node: string,
    argv: readonly string[],
    command: CommandOptions,
  ): Promise<CommandResult> =>
    // `talosctl debug` would pass a SIGINT on to its container, and keep waiting.
    run([...argv, ...connectionFlags(await target(node))], { ...command, graceMs: 0 });
  return {
    debug: (node, debug, command) => runOn(node, debugArguments(debug), command),
    wipe: (node, volume, command) => runOn(node, wipeArguments(volume), command),
    bootstrap: (node, { path, hasChecksum }, command) => {
      const skipsCheck = hasChecksum ? [] : ["--recover-skip-hash-check"];
      return runOn(node, ["bootstrap", `--recover-from=${path}`, ...skipsCheck], command);
    },
    restartContainer: (node, id, command) => runOn(node, ["restart", "--kubernetes", id], command),
    restartKubelet: (node, command) => runOn(node, ["service", "kubelet", "restart"], command),
  };
}

/** An image that the system namespace has needs no registry (v1.13.0 internal/app/images/images.go, Pull). */
export function debugArguments({ image, command }: DebugCommand): string[] {
  return ["debug", image, "--namespace", "system", "--args", command.join(",")];
}

/** A graceful reset would drain the node and leave etcd, which needs a quorum. */
export function wipeArguments(volume: SystemVolume): string[] {
  return [
    "reset",
    "--graceful=false",
    "--reboot",
    "--wait=false",
    `--system-labels-to-wipe=${volume}`,
  ];
}
