import type { CommandResult } from "../../../provider/ports";
import {
  dataName,
  dataParent,
  dataPath,
  keptName,
  keptPathsIn,
  type ObservedNode,
  observeNode,
} from "./observe-node";
import {
  commandMs,
  failureOf,
  orPending,
  Pending,
  type Restore,
  restoreFailed,
  waitFor,
} from "./restore";

/** Returns why a debug container cannot list etcd's directory; undefined if it can. Changes nothing. */
export function probeDebugContainer(
  restore: Restore,
  node: ObservedNode,
  image: string,
): Promise<string | undefined> {
  const command = ["/bin/ls", `/host${dataPath}`];
  return tryOnNode(restore, node, async () => {
    const result = await restore.talosctl.debug(node.address, { image, command }, options);
    if (result.exitCode === 0) return undefined;
    return `a debug container cannot list ${dataPath}: ${failureOf(result)}`;
  });
}

const options = { deadlineMs: commandMs };

/**
 * Renames etcd's directory, and returns why that has failed, if it has. A running etcd keeps writing to the directory
 * through its bind mount, so nothing changes until the node reboots.
 */
export async function renameDirectory(
  restore: Restore,
  node: ObservedNode,
  image: string,
): Promise<string | undefined> {
  const { talos, talosctl, progress } = restore;
  const { name, address } = node;
  const target = unusedPath(node.keptPaths);
  const command = ["/bin/mv", "-T", `/host${dataPath}`, `/host${target}`];
  const change = `${dataPath} to ${target} on ${name}`;
  progress.changes.set(change, `may have renamed ${change}`);
  const isRenamed = async (): Promise<boolean> => {
    const names = await talos.listDirectory(address, dataParent);
    const paths = keptPathsIn(names);
    progress.keptData.set(name, { address, paths, image });
    return paths.includes(target) || (paths.length > 0 && !names.includes(dataName));
  };
  const problem = await tryOnNode(restore, node, async () => {
    // The response to the previous attempt may have been lost.
    if (await isRenamed()) return undefined;
    const result = await talosctl.debug(address, { image, command }, options);
    return (await isRenamed()) ? undefined : `renaming ${dataPath} failed: ${whyNot(result)}`;
  });
  if (problem === undefined) progress.changes.set(change, `renamed ${change}`);
  else progress.changes.delete(change);
  return problem;
}

function whyNot(result: CommandResult): string {
  return result.exitCode === 0 ? "talosctl succeeded, but it is still there" : failureOf(result);
}

/** The data of an earlier restore is never overwritten. */
function unusedPath(used: readonly string[]): string {
  for (let number = 1; ; number += 1) {
    const path = `${dataParent}/${keptName}${number === 1 ? "" : `-${number}`}`;
    if (!used.includes(path)) return path;
  }
}

/** So many, because a bad connection can drop several commands in a row. */
const maxFailures = 8;

/**
 * Repeats an attempt that returns its problem. A problem can lead to a wipe, so it is returned only if it occurs
 * several times in a row while the node responds to other requests.
 */
function tryOnNode(
  restore: Restore,
  node: ObservedNode,
  attempt: () => Promise<string | undefined>,
): Promise<string | undefined> {
  let failures = 0;
  const tryOnce = async (): Promise<string | undefined | Pending> => {
    const earlier = failures;
    failures = 0;
    const problem = await attempt();
    if (problem === undefined) return undefined;
    const { bootId, state } = await observeNode(restore, node);
    if (bootId !== node.bootId || state === "stopping")
      throw restoreFailed(restore, `${node.name} has rebooted unexpectedly`);
    failures = earlier + 1;
    return failures < maxFailures ? new Pending(problem, node.address) : problem;
  };
  const what = `a debug container on ${node.name}`;
  return waitFor(restore, what, () => orPending(restore, node, tryOnce()));
}
