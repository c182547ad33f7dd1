import { cliCommand } from "../errors/commands";
import { type Message, msg } from "../errors/message";
import type { EtcdView } from "../model/snapshot";
import type { LeaseFacts } from "../ports/leases";
import { holderOf } from "../model/holder";
import { isHolderPastBackup } from "../state/read-lease";

/** What is needed of each etcd member to recognise a restore. */
export type RaftIndexes = readonly Pick<EtcdView, "raftIndex">[];

/**
 * Whether the Lease is as a run's own backup contains it, in an etcd that was restored. Call it only if the holder has
 * stopped renewing. A run records its backup before its first change, so this holder has installed nothing.
 *
 * Every revision takes a raft entry, so only a restore makes a resource version exceed the raft index: it keeps the
 * revision and starts a new log (etcd v3.6.8 etcdutl/snapshot/v3_snapshot.go, saveWALAndSnap).
 */
export function isLeaseFromBackup(lease: LeaseFacts, etcd: RaftIndexes): boolean {
  if (isHolderPastBackup(lease)) return false;
  const revision = Number(lease.resourceVersion);
  return (
    lease.holder !== "" && etcd.length > 0 && etcd.every(({ raftIndex }) => raftIndex < revision)
  );
}

export function describeRestore(lease: LeaseFacts): string {
  return `This cluster's etcd was restored from a backup, and no upgrade is running. The Lease still names ${holderOf(lease)}, because a run owns it during its backup.`;
}

export const restoreAdvice: Message = msg`The restore has not changed the versions that the nodes run. If you request others, pulumi up takes over the Lease and upgrades again. If nothing is pending, clear the Lease: ${cliCommand("unlock", { needsAccess: true })}`;
