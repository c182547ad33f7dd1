import { ClusterError } from "../cluster-error";
import { etcdDataOf, setEtcdData } from "../internals";
import type { SimulatedCluster, SimulatedNode } from "../types";

export const etcdPath = "/var/lib/etcd";

/** A node's EPHEMERAL partition, apart from what Talos itself creates. */
export interface Ephemeral {
  /** Directories with data, such as a local volume, by their absolute paths. The values describe their content. */
  readonly directories: Map<string, string>;
  availableBytes: number;
  /** etcd's directory has been renamed in this boot. */
  isEtcdMoved: boolean;
}

const sizeBytes = 40 * 1024 ** 3;

const partitions = new WeakMap<SimulatedNode, Ephemeral>();

export function ephemeralOf(node: SimulatedNode): Ephemeral {
  const ephemeral = partitions.get(node) ?? {
    directories: new Map<string, string>(),
    availableBytes: sizeBytes / 2,
    isEtcdMoved: false,
  };
  partitions.set(node, ephemeral);
  return ephemeral;
}

export function wipeEphemeral(node: SimulatedNode): void {
  partitions.delete(node);
}

/** Talos creates the directory at boot if it is missing. Until then, etcd uses the old one through its bind mount. */
export function mountEtcdDirectory(sim: SimulatedCluster, node: SimulatedNode): void {
  const ephemeral = partitions.get(node);
  if (ephemeral?.isEtcdMoved !== true) return;
  ephemeral.isEtcdMoved = false;
  setEtcdData(sim, node, "empty");
}

const systemPaths = ["/var/lib/containerd", "/var/lib/kubelet", "/var/log", "/var/mnt", "/var/run"];

function pathsOf(sim: SimulatedCluster, node: SimulatedNode): readonly string[] {
  const { directories, isEtcdMoved } = ephemeralOf(node);
  const etcd = etcdDataOf(sim, node) === "empty" ? etcdPath : `${etcdPath}/member`;
  const hasEtcd = node.role === "controlplane" && !isEtcdMoved;
  return [...systemPaths, ...(hasEtcd ? [etcd] : []), ...directories.keys()];
}

/** The names in a directory below `/var`; undefined if it does not exist. */
export function entriesOf(
  sim: SimulatedCluster,
  node: SimulatedNode,
  directory: string,
): readonly string[] | undefined {
  const below = pathsOf(sim, node).filter((path) => `${path}/`.startsWith(`${directory}/`));
  if (below.length === 0) return undefined;
  const names = below.flatMap((path) => path.slice(directory.length + 1).split("/")[0] || []);
  return [...new Set(names)].toSorted();
}

/** `MachineService.List`. @throws ClusterError `unknown` if the directory does not exist. */
export function listDirectory(
  sim: SimulatedCluster,
  node: SimulatedNode,
  directory: string,
): readonly string[] {
  const entries = entriesOf(sim, node, directory);
  if (entries !== undefined) return entries;
  throw new ClusterError("unknown", `lstat ${directory}: no such file or directory`);
}

export interface Mount {
  readonly path: string;
  readonly source: string;
  readonly sizeBytes: number;
  readonly availableBytes: number;
}

/** `MachineService.Mounts`: only the partitions below `/var`. */
export function mountsOf({ options }: SimulatedCluster, node: SimulatedNode): readonly Mount[] {
  const { availableBytes } = ephemeralOf(node);
  const ephemeral = { path: "/var", source: "/dev/vda4", sizeBytes, availableBytes };
  if (node.role !== "controlplane" || !options.hasEtcdVolume) return [ephemeral];
  const etcd = { path: etcdPath, source: "/dev/vda5", sizeBytes, availableBytes: sizeBytes / 2 };
  return [ephemeral, etcd];
}
