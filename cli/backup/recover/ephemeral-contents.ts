import { unlessPortError } from "../../../provider/ports";
import type { MountFacts, RestoreReads } from "../../../provider/ports/restore";

/** The directories that contain users' data, each with what Talos itself creates in it. */
const systemEntries: Readonly<Record<string, readonly string[]>> = {
  "/var": ["lib", "lock", "log", "mnt", "run", "system"],
  "/var/lib": ["cni", "containerd", "etcd", "etcd.snapshot", "kubelet"],
  "/var/mnt": [],
};

/** The paths on EPHEMERAL that Talos has not created, as far as the node reports them. */
export async function listUserData(
  talos: Pick<RestoreReads, "listDirectory" | "mounts">,
  address: string,
): Promise<readonly string[]> {
  const mounts = (await unlessPortError(talos.mounts(address))) ?? [];
  const lists = Object.entries(systemEntries).map(async ([directory, ofTalos]) => {
    const names = (await unlessPortError(talos.listDirectory(address, directory))) ?? [];
    return names.filter((name) => !ofTalos.includes(name)).map((name) => `${directory}/${name}`);
  });
  return (await Promise.all(lists)).flat().filter((path) => !isOnOtherDisk(mounts, path));
}

/** Undefined if the node does not list it. */
export function ephemeralMountIn(mounts: readonly MountFacts[]): MountFacts | undefined {
  return mounts.findLast(({ path }) => path === "/var");
}

/** Whether another device than that of EPHEMERAL is mounted at a path. */
export function isOnOtherDisk(mounts: readonly MountFacts[], path: string): boolean {
  const mount = mounts.findLast((each) => each.path === path);
  return mount !== undefined && mount.source !== ephemeralMountIn(mounts)?.source;
}
