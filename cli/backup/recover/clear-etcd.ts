import { UpgradeError } from "../../../provider/errors/upgrade-error";
import { lineOf, listed } from "../../../provider/model/text";
import { type CommandResult, unlessPortError } from "../../../provider/ports";
import type { SystemVolume } from "../../../provider/ports/restore";
import { awaitNodes, namesOf, requireLost } from "./await-nodes";
import { chooseMethod, type Method, type MethodFacts } from "./choose-method";
import { probeDebugContainer, renameDirectory } from "./debug-container";
import { ephemeralMountIn, isOnOtherDisk, listUserData } from "./ephemeral-contents";
import { dataPath, type ObservedNode, observeNode } from "./observe-node";
import {
  type AddressedNode,
  commandMs,
  failureOf,
  isTemporary,
  orPending,
  Pending,
  type Restore,
  restoreFailed,
  waitFor,
} from "./restore";
import { withCommand } from "./script-commands";

interface NodeMethod {
  readonly node: ObservedNode;
  readonly method: Method;
}

/** A node that boots while the others still run the old etcd joins them, and needs another round. */
const maxRounds = 3;

/**
 * Returns once one poll shows every node waiting for etcd with an empty directory. All progress is read from the
 * nodes, so a second run continues where the first was killed. Throws RESTORE_NEEDS_WIPE and the errors of `awaitNodes`.
 */
export async function clearEtcd(
  restore: Restore,
  observed: readonly ObservedNode[],
  snapshotBytes: number,
): Promise<void> {
  let nodes = observed;
  for (let round = 1; ; round += 1) {
    const left = nodes.filter(({ state }) => state !== "waiting");
    const [first] = left;
    if (first === undefined) return;
    if (round > maxRounds) {
      const reason = `etcd on ${namesOf(left)} does not wait for a snapshot after ${maxRounds} reboots`;
      const command = restore.commands.talosctl(first.address, "dmesg");
      throw restoreFailed(restore, reason, withCommand("To find the cause, run:", command));
    }
    const planned = await Promise.all(
      nodes.map((node) => findMethod(restore, node, snapshotBytes)),
    );
    await requireConsent(restore, planned);
    // The probes take time, in which absent members may have restored the quorum.
    const latest = nodes.map((node) => unlessPortError(observeNode(restore, node)));
    requireLost(
      restore,
      (await Promise.all(latest)).filter((node) => node !== undefined),
    );
    for (const { node, method } of planned) restore.print(`${node.name}: ${describe(method)}.`);
    const changed = (await renameAll(restore, planned)).filter(isChanged);
    await restartAll(restore, changed);
    nodes = await awaitNodes(
      restore,
      nodes,
      changed.map(({ node }) => node),
    );
  }
}

function isChanged({ method }: NodeMethod): boolean {
  return method.kind !== "leave";
}

/** Changes nothing. */
async function findMethod(
  restore: Restore,
  node: ObservedNode,
  snapshotBytes: number,
): Promise<NodeMethod> {
  const facts = await waitFor(restore, node.name, () =>
    orPending(restore, node, readMethodFacts(restore, node)),
  );
  const method = chooseMethod(facts, snapshotBytes);
  if (method.kind !== "rename") return { node, method };
  const obstacle = await probeDebugContainer(restore, node, method.image);
  return { node, method: obstacle === undefined ? method : { kind: "wipe-ephemeral", obstacle } };
}

async function readMethodFacts({ talos }: Restore, node: ObservedNode): Promise<MethodFacts> {
  const { address } = node;
  const [{ talosVersion }, hasEtcdVolume, { isSelinuxEnforcing = false }, mounts = []] =
    await Promise.all([
      talos.version(address),
      talos.hasEtcdVolume(address),
      talos.securityState(address),
      // The call hangs on a network file system whose server was in the cluster.
      unlessPortError(talos.mounts(address)),
    ]);
  return {
    ...{ ...node, talosVersion, hasEtcdVolume, isSelinuxEnforcing },
    isMountPoint: isOnOtherDisk(mounts, dataPath),
    availableBytes: ephemeralMountIn(mounts)?.availableBytes,
  };
}

function describe(method: Method): string {
  switch (method.kind) {
    case "leave":
      return "etcd has no data and is waiting, so nothing changes";
    case "reboot":
      return `only rebooting, because ${dataPath} is empty or already renamed`;
    case "wipe-etcd-volume":
      return "wiping only the ETCD volume, and rebooting";
    case "rename":
      return `renaming ${dataPath}, and rebooting`;
    case "wipe-ephemeral":
      return `wiping EPHEMERAL, as WIPE_EPHEMERAL permits, because ${method.obstacle}`;
    case "none":
      return `${dataPath} is on a disk that is not a volume of Talos`;
  }
}

/** Throws unless every node has a method that the operator accepts. */
async function requireConsent(restore: Restore, planned: readonly NodeMethod[]): Promise<void> {
  const { talos, consent, commands } = restore;
  const foreign = planned.find(({ method }) => method.kind === "none");
  if (foreign !== undefined) {
    const remedy = `Wipe that disk, or remove its mount from the machine configuration, and reboot ${foreign.node.name}.`;
    throw restoreFailed(restore, `On ${foreign.node.name}, ${describe(foreign.method)}`, remedy);
  }
  const refused = planned.flatMap(({ node, method }) =>
    method.kind === "wipe-ephemeral" && !consent.wipeable.includes(node.name)
      ? { ...node, obstacle: method.obstacle }
      : [],
  );
  if (refused.length === 0) return;
  const lines = refused.map(async ({ name, address, obstacle }) => {
    const paths = (await listUserData(talos, address)).map(lineOf);
    const data = paths.length === 0 ? "" : ` Its EPHEMERAL partition has ${listed(paths, 8)}.`;
    return `${name}: ${obstacle}.${data}`;
  });
  const wipeable = [...consent.wipeable, ...refused.map(({ name }) => name)];
  const advice = withCommand(
    "Remove the obstacle if you can, or copy the data that you need. To wipe EPHEMERAL on these nodes, run:",
    commands.again({ wipeable }),
  );
  const list = (await Promise.all(lines)).join("\n");
  throw new UpgradeError("RESTORE_NEEDS_WIPE", { values: { list, advice } });
}

/** Returns the methods with a wipe in place of each rename that has failed. Stops at the first that has no consent. */
async function renameAll(
  restore: Restore,
  planned: readonly NodeMethod[],
): Promise<readonly NodeMethod[]> {
  const results: NodeMethod[] = [];
  for (const { node, method } of planned) {
    const obstacle =
      method.kind === "rename" ? await renameDirectory(restore, node, method.image) : undefined;
    if (obstacle === undefined) {
      results.push({ node, method });
      continue;
    }
    const fallback: NodeMethod = { node, method: { kind: "wipe-ephemeral", obstacle } };
    await requireConsent(restore, [fallback]);
    restore.print(`${node.name}: ${describe(fallback.method)}.`);
    results.push(fallback);
  }
  return results;
}

const volumes: Partial<Record<Method["kind"], SystemVolume>> = {
  "wipe-etcd-volume": "ETCD",
  "wipe-ephemeral": "EPHEMERAL",
};

/** All at once, so that no node is back while the others still have a quorum. */
async function restartAll(restore: Restore, changed: readonly NodeMethod[]): Promise<void> {
  const results = await Promise.allSettled(
    changed.map(({ node, method }) => restart(restore, node, volumes[method.kind])),
  );
  for (const result of results) if (result.status === "rejected") throw result.reason;
}

/** Returns once the node has accepted a reboot, with or without a wipe. */
function restart(
  restore: Restore,
  node: ObservedNode,
  volume: SystemVolume | undefined,
): Promise<void> {
  const { changes } = restore.progress;
  const { name, address } = node;
  const change = volume === undefined ? `rebooted ${name}` : `wiped ${volume} on ${name}`;
  const attempt = async (): Promise<Pending | undefined> => {
    const now = await observeNode(restore, node);
    // Either the previous attempt has worked, or the next round decides again.
    if (now.bootId !== node.bootId || now.state === "stopping") return undefined;
    requireLost(restore, [now]);
    const earlier = changes.get(change);
    changes.set(change, `may have ${change}`);
    const result = await requestRestart(restore, node, volume);
    if (result.exitCode === 0) return void changes.set(change, change);
    if (isTemporary(result)) return new Pending(failureOf(result), address);
    if (earlier === undefined) changes.delete(change);
    throw restoreFailed(restore, `${name} refused the request: ${failureOf(result)}`);
  };
  return waitFor(restore, `${name} to accept the request`, () =>
    orPending(restore, node, attempt()),
  );
}

function requestRestart(
  { talosctl }: Restore,
  { address }: AddressedNode,
  volume: SystemVolume | undefined,
): Promise<CommandResult> {
  const options = { deadlineMs: commandMs };
  if (volume !== undefined) return talosctl.wipe(address, volume, options);
  return talosctl.reboot({ node: address, rebootMode: "default", endpoints: [] }, options);
}
