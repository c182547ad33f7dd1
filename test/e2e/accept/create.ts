import { spawn } from "node:child_process";
import { constants, existsSync } from "node:fs";
import { access, mkdir, rm } from "node:fs/promises";
import { join } from "node:path";
import type { Versions } from "./evaluate";

/** A cluster of virtual machines, made only to be upgraded. */
export interface CreatedCluster {
  readonly talosconfig: string;
  /** Also deletes its folder. Further calls wait for the first one. */
  destroy(): Promise<void>;
}

export interface ClusterToCreate {
  readonly talosctl: string;
  readonly versions: Versions;
  readonly controlPlanes: string;
  readonly workers: string;
  /** Takes its disks and configurations. */
  readonly folder: string;
}

/** While it listens to SIGINT, a Ctrl-C leaves the cluster alone. */
export const stayAlive = () => undefined;

/**
 * Has `talosctl cluster create qemu` make a cluster. That needs KVM, and root for its network. From then on a Ctrl-C
 * takes the cluster down and ends this process.
 */
export async function createCluster(wanted: ClusterToCreate): Promise<CreatedCluster> {
  const { talosctl, versions, folder } = wanted;
  await access("/dev/kvm", constants.F_OK).catch(() => {
    throw new Error("--create needs virtual machines, and this machine has no /dev/kvm.");
  });
  const state = join(folder, "state");
  const cluster = ["--name", "accept", "--state", state];
  const takeDown = async () => {
    if (existsSync(join(state, "accept")))
      await runAsRoot([talosctl, "cluster", "destroy", ...cluster], folder).catch(() => {
        throw new Error(`Machines may be left. End them, then delete ${folder}.`);
      });
    await rm(folder, { recursive: true, force: true });
  };
  // A killed run leaves its machines.
  await takeDown();
  await mkdir(folder, { recursive: true });
  const talosconfig = join(folder, "talosconfig");
  const flags = {
    "talos-version": `v${versions.talos}`,
    "kubernetes-version": versions.kubernetes,
    controlplanes: wanted.controlPlanes,
    workers: wanted.workers,
    "talosconfig-destination": talosconfig,
  };
  const words = Object.entries(flags).flatMap(([name, value]) => [`--${name}`, value]);
  const making = runAsRoot([talosctl, "cluster", "create", "qemu", ...cluster, ...words], folder);
  let ending: Promise<void> | undefined;
  // A Ctrl-C reaches talosctl too, which must have ended before its work can be undone.
  const destroy = () => (ending ??= making.catch(() => undefined).then(takeDown));
  process.on("SIGINT", () => {
    if (process.listeners("SIGINT").includes(stayAlive)) return;
    void destroy().finally(() => process.exit(130));
  });
  try {
    await making;
    await runAsRoot(["chown", String(process.getuid?.() ?? 0), talosconfig], folder);
  } catch (error) {
    await destroy().catch(() => undefined);
    throw error;
  }
  return { talosconfig, destroy };
}

/** In the folder, because talosctl leaves machine configurations where it runs. */
async function runAsRoot(command: readonly string[], cwd: string): Promise<void> {
  const isRoot = process.getuid?.() === 0;
  const [program = "", ...words] = isRoot ? command : ["sudo", "--preserve-env=HOME", ...command];
  const child = spawn(program, words, { cwd, stdio: "inherit" });
  const code = await new Promise((resolve, reject) => {
    child.once("error", reject).once("exit", resolve);
  });
  if (code !== 0) throw new Error(`${command.join(" ")} failed with ${String(code)}.`);
}
