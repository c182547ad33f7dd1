import type { CommandOptions, CommandResult } from "../ports";

/** A mounted file system. */
export interface MountFacts {
  readonly path: string;
  /** The device, such as `/dev/sda4`. */
  readonly source: string;
  readonly availableBytes: number;
}

/** The reads of the Talos API that only a restore of etcd needs. Every method throws PortError. */
export interface RestoreReads {
  /** The names in a directory that exists. */
  listDirectory(node: string, path: string): Promise<readonly string[]>;
  mounts(node: string): Promise<readonly MountFacts[]>;
  /** Whether etcd's data is on a partition of its own, which Talos can wipe. Possible since Talos 1.14. */
  hasEtcdVolume(node: string): Promise<boolean>;
  /** The image that the node's kubelet runs. It is stored in containerd's system namespace. */
  kubeletImage(node: string): Promise<string>;
}

/** A volume that a restore may wipe. */
export type SystemVolume = "ETCD" | "EPHEMERAL";

/** A command to run in a privileged container, which has the node's root directory at `/host`. */
export interface DebugCommand {
  readonly image: string;
  /** The executable and its arguments. None may contain a comma or a quote. */
  readonly command: readonly string[];
}

export interface SnapshotFile {
  readonly path: string;
  /** A copy of etcd's database file has none. */
  readonly hasChecksum: boolean;
}

/** The talosctl commands that only a restore of etcd runs. Each call targets one node. */
export interface RestoreCommands {
  /** Needs Talos 1.13. It exits with 0 after a broken stream, so the caller must confirm the effect. */
  debug(node: string, command: DebugCommand, options: CommandOptions): Promise<CommandResult>;
  /** Wipes one volume and reboots, without a drain. Exits once the node has accepted the request. */
  wipe(node: string, volume: SystemVolume, options: CommandOptions): Promise<CommandResult>;
  /** Uploads a snapshot and starts a new etcd cluster from it. Talos reads the snapshot only after it has responded. */
  bootstrap(node: string, snapshot: SnapshotFile, options: CommandOptions): Promise<CommandResult>;
  /** `id` is that of `ContainerFacts`. */
  restartContainer(node: string, id: string, options: CommandOptions): Promise<CommandResult>;
  restartKubelet(node: string, options: CommandOptions): Promise<CommandResult>;
}
