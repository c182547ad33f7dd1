import { isAtLeastMinor, type Version } from "../../../provider/model/version";
import { dataPath, type ObservedNode } from "./observe-node";

/** How a node gets an empty etcd. */
export type Method =
  | { readonly kind: "leave" }
  /** It has no data, but is not waiting for any. */
  | { readonly kind: "reboot" }
  | { readonly kind: "wipe-etcd-volume" }
  /** Only if a debug container can list the directory. */
  | { readonly kind: "rename"; readonly image: string }
  /** Only with the operator's consent. `obstacle` is a clause that says why nothing else works. */
  | { readonly kind: "wipe-ephemeral"; readonly obstacle: string }
  /** The data is on a disk that is no volume of Talos, so wiping EPHEMERAL would not remove it. */
  | { readonly kind: "none" };

export interface MethodFacts extends Pick<
  ObservedNode,
  "state" | "directory" | "isRuntimeHealthy" | "kubeletImage"
> {
  readonly talosVersion: Version;
  readonly hasEtcdVolume: boolean;
  /** Another file system is mounted at etcd's directory. */
  readonly isMountPoint: boolean;
  readonly isSelinuxEnforcing: boolean;
  /** On EPHEMERAL; undefined if the node does not report it. */
  readonly availableBytes: number | undefined;
}

/** Chooses the method that destroys the least. */
export function chooseMethod(facts: MethodFacts, snapshotBytes: number): Method {
  const { state, directory, kubeletImage: image } = facts;
  if (state === "waiting") return { kind: "leave" };
  if (directory === "empty" || directory === "missing") {
    // A reboot does not help a node that has not got as far as starting etcd in this boot.
    const isStuck = state === "starting" && !facts.isRuntimeHealthy;
    return isStuck ? { kind: "wipe-ephemeral", obstacle: runtimeIsDown } : { kind: "reboot" };
  }
  if (facts.hasEtcdVolume) return { kind: "wipe-etcd-volume" };
  if (facts.isMountPoint) return { kind: "none" };
  const obstacle = obstacleToRename(facts, snapshotBytes);
  if (obstacle === undefined && image !== undefined) return { kind: "rename", image };
  return { kind: "wipe-ephemeral", obstacle: obstacle ?? "it has no kubelet image" };
}

const runtimeIsDown = "its container runtime is not running";

function obstacleToRename(facts: MethodFacts, snapshotBytes: number): string | undefined {
  const { talosVersion, availableBytes } = facts;
  if (!isAtLeastMinor(talosVersion, 13))
    return `Talos ${talosVersion} has no debug containers, which were added in 1.13`;
  // v1.13.0 internal/pkg/selinux/policy/selinux/services/cri.cil
  if (facts.isSelinuxEnforcing) return `SELinux is enforcing, and forbids renaming ${dataPath}`;
  if (!facts.isRuntimeHealthy) return runtimeIsDown;
  // Talos stores the uploaded snapshot next to the database that it restores. A rename destroys nothing, so it is
  // tried if the free space is unknown.
  const neededBytes = 2 * snapshotBytes;
  if (availableBytes === undefined || availableBytes >= neededBytes) return undefined;
  return `it has ${mebibytes(availableBytes, Math.floor)} of free space, and needs ${mebibytes(neededBytes, Math.ceil)}`;
}

function mebibytes(bytes: number, round: (value: number) => number): string {
  return `${round(bytes / 1024 ** 2)} MiB`;
}
