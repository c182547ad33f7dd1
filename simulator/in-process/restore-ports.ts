import type { CommandOptions, CommandResult } from "../../provider/ports";
import type { RestoreCommands, RestoreReads } from "../../provider/ports/restore";
import { configurationOf } from "../cluster/machine-configuration/read";
import { restartContainer } from "../cluster/node/containers";
import { listDirectory, mountsOf } from "../cluster/node/ephemeral";
import { changeService } from "../cluster/operations/apply-configuration";
import { runDebugContainer } from "../cluster/operations/debug";
import { bootstrapEtcd, uploadSnapshot } from "../cluster/operations/etcd";
import { resetNode } from "../cluster/operations/power";
import type { SimulatedCluster, SimulatedNode } from "../cluster/types";
import type { MemoryFiles } from "./memory-files";
import { type ProcessLifetime, reachNode, withPortErrors } from "./process-lifetime";
import { CommandFailure, nodeAt, runCommand } from "./talosctl/command";

interface RestoreContext {
  readonly sim: SimulatedCluster;
  readonly lifetime: ProcessLifetime;
  readonly files: MemoryFiles;
}

const latencyMs = 2;
const commandMs = 200;

/** The reads of a restore, backed by the simulated cluster. */
export function restoreReadsPort({ sim, lifetime }: RestoreContext): RestoreReads {
  const query = async <T>(address: string, read: (node: SimulatedNode) => T): Promise<T> => {
    await lifetime.wait(latencyMs);
    return withPortErrors(() => read(reachNode(sim, address)));
  };
  return {
    listDirectory: (address, path) => query(address, (node) => listDirectory(sim, node, path)),
    mounts: (address) => query(address, (node) => mountsOf(sim, node)),
    hasEtcdVolume: (address) => query(address, () => sim.options.hasEtcdVolume),
    kubeletImage: (address) => query(address, (node) => configurationOf(node).kubeletImage ?? ""),
  };
}

/** The commands of a restore, with the same effects as those of the real talosctl. */
export function restoreCommandsPort(context: RestoreContext): RestoreCommands {
  const { sim, files } = context;
  const run = (
    address: string,
    options: CommandOptions,
    act: (node: SimulatedNode) => unknown,
  ): Promise<CommandResult> =>
    runCommand(context, options, async (command) => {
      await command.wait(commandMs);
      await act(nodeAt(sim, address));
    });
  return {
    debug: (address, { command }, options) =>
      run(address, options, (node) => {
        const { exitCode, output } = runDebugContainer(sim, node, command);
        if (exitCode !== 0)
          throw new CommandFailure(`${output}container exited with code ${exitCode}`);
      }),
    wipe: (address, volume, options) =>
      run(address, options, (node) =>
        resetNode(sim, node, { graceful: false, reboot: true, systemPartitions: [volume] }),
      ),
    bootstrap: (address, { path, hasChecksum }, options) =>
      run(address, options, async (node) => {
        uploadSnapshot(sim, node, await files.readBytes(path, 0, (await files.size(path)) ?? 0));
        bootstrapEtcd(sim, node, { recoverEtcd: true, recoverSkipHashCheck: !hasChecksum });
      }),
    restartContainer: (address, id, options) =>
      run(address, options, (node) => restartContainer(sim, node, id)),
    restartKubelet: (address, options) =>
      run(address, options, (node) =>
        changeService(sim, node, { id: "kubelet", action: "restart" }),
      ),
  };
}
