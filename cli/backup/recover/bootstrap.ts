import { lineOf } from "../../../provider/model/text";
import type { SnapshotFile } from "../../../provider/ports/restore";
import { observeNode, recoveryErrorOf } from "./observe-node";
import {
  type AddressedNode,
  failureOf,
  isTemporary,
  orPending,
  Pending,
  type Restore,
  restoreFailed,
  transferMs,
  waitFor,
} from "./restore";

/** Starts a new etcd cluster from the snapshot on one node, which the others then join. Throws RESTORE_FAILED. */
export async function bootstrap(
  restore: Restore,
  node: AddressedNode,
  snapshot: SnapshotFile,
): Promise<void> {
  const { progress } = restore;
  const { name, address } = node;
  const setResult = (etcd: typeof progress.etcd): void => {
    progress.etcd = etcd;
    const change = `restored etcd on ${name}`;
    if (etcd === "unchanged") progress.changes.delete(change);
    else progress.changes.set(change, etcd === "restored" ? change : `may have ${change}`);
  };
  await waitFor(restore, `${name} to accept the snapshot`, async () => {
    setResult("unknown");
    const result = await restore.talosctl.bootstrap(address, snapshot, { deadlineMs: transferMs });
    if (result.exitCode === 0) return undefined;
    // Only a refusal is retried, because another upload would replace the file that etcd is reading.
    const isEarly = result.stderr.includes("code = FailedPrecondition");
    if (isEarly || !isTemporary(result)) setResult("unchanged");
    if (isEarly) return new Pending(failureOf(result), address);
    throw restoreFailed(restore, `The bootstrap of ${name} failed: ${failureOf(result)}`);
  });
  await waitFor(restore, `etcd to start on ${name}`, async () => {
    const now = await orPending(restore, node, observeNode(restore, node));
    if (now instanceof Pending) return now;
    if (now.state === "serving") return undefined;
    const error = recoveryErrorOf(now);
    if (error === undefined) return new Pending("it has no leader", address);
    setResult("unchanged");
    throw restoreFailed(
      restore,
      `etcd on ${name} did not start from the snapshot: ${lineOf(error)}`,
    );
  });
  setResult("restored");
}
