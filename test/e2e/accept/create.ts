import { spawn } from "node:child_process";
import { constants, existsSync } from "node:fs";
import { access, mkdir, rm } from "node:fs/promises";
import { join } from "node:path";
import type { Versions } from "./evaluate";

/** A temporary cluster of virtual machines. */
export interface CreatedCluster {
  readonly talosconfig: string;
  /** Also deletes its directory. Further calls wait for the first one. */
  destroy(): Promise<void>;
}

export interface ClusterToCreate {
  readonly talosctl: string;
  readonly versions: Versions;
  readonly controlPlanes: string;
  readonly workers: string;
  /** The directory for its disks and machine configurations. */
  readonly directory: string;
}

/** While this is registered as a SIGINT listener, Ctrl-C does not destroy the cluster. */
export const stayAlive = () => undefined;

/**
 * Runs `talosctl cluster create qemu`, which needs KVM, and root for its network. From then on, Ctrl-C destroys
 * the cluster and exits this process.
 */
export async function createCluster(options: ClusterToCreate): Promise<CreatedCluster> {
  const { talosctl, versions, directory } = options;
  await access("/dev/kvm", constants.F_OK).catch(() => {
    throw new Error("--create needs virtual machines, and this machine has no /dev/kvm.");
  });
  const state = join(directory, "state");
  const cluster = ["--name", "accept", "--state", state];
  const tearDown = async () => {
    if (existsSync(join(state, "accept")))
      await runAsRoot([talosctl, "cluster", "destroy", ...cluster], directory).catch(() => {
        throw new Error(
          `Virtual machines may still be running. Stop them, then delete ${directory}.`,
        );
      });
    await rm(directory, { recursive: true, force: true });
  };
  // A killed run leaves its machines running.
  await tearDown();
  await mkdir(directory, { recursive: true });
  const talosconfig = join(directory, "talosconfig");
  const flags = {
    "talos-version": `v${versions.talos}`,
    "kubernetes-version": versions.kubernetes,
    controlplanes: options.controlPlanes,
    workers: options.workers,
    "talosconfig-destination": talosconfig,
  };
  const args = Object.entries(flags).flatMap(([name, value]) => [`--${name}`, value]);
  const creating = runAsRoot(
    [talosctl, "cluster", "create", "qemu", ...cluster, ...args],
    directory,
  );
  let destroying: Promise<void> | undefined;
  // Ctrl-C reaches talosctl too, which must exit before the cluster can be destroyed.
  const destroy = () => (destroying ??= creating.catch(() => undefined).then(tearDown));
  process.on("SIGINT", () => {
    if (process.listeners("SIGINT").includes(stayAlive)) return;
    void destroy().finally(() => process.exit(130));
  });
  try {
    await creating;
    await runAsRoot(["chown", String(process.getuid?.() ?? 0), talosconfig], directory);
  } catch (error) {
    await destroy().catch(() => undefined);
    throw error;
  }
  return { talosconfig, destroy };
}

/** Runs in `cwd`, because talosctl writes machine configurations to its working directory. */
async function runAsRoot(command: readonly string[], cwd: string): Promise<void> {
  const isRoot = process.getuid?.() === 0;
  const [binary = "", ...args] = isRoot ? command : ["sudo", "--preserve-env=HOME", ...command];
  const child = spawn(binary, args, { cwd, stdio: "inherit" });
  const code = await new Promise((resolve, reject) => {
    child.once("error", reject).once("exit", resolve);
  });
  if (code !== 0) throw new Error(`${command.join(" ")} failed with ${String(code)}.`);
}
