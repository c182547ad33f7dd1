import { UpgradeError } from "../../../provider/errors/upgrade-error";
import { dataPath, type ObservedNode, observeNode } from "./observe-node";
import { type AddressedNode, orPending, Pending, type Restore, waitFor } from "./restore";
import { withCommand } from "./script-commands";

/** How long a node may take from its boot to the start of etcd, before it counts as stuck. */
const startupMs = 5 * 60_000;

/** How long a node that this run has not rebooted may be unreachable. An earlier run may have rebooted it. */
const unreachableMs = 2 * 60_000;

/**
 * Observes all nodes until one poll shows each in a state that lasts. `rebooted` are the observations from before a
 * reboot that must have happened. Throws ETCD_NOT_LOST, RESTORE_NODE_UNREACHABLE and RESTORE_FAILED.
 */
export function awaitNodes(
  restore: Restore,
  nodes: readonly AddressedNode[],
  rebooted: readonly ObservedNode[] = [],
): Promise<readonly ObservedNode[]> {
  const { clock } = restore;
  const startedAt = clock.now();
  const bootSeenAt = new Map<string, number>();
  const pendingOf = ({ name, address, bootId, state }: ObservedNode): Pending | undefined => {
    const seenAt = bootSeenAt.get(bootId) ?? clock.now();
    bootSeenAt.set(bootId, seenAt);
    if (rebooted.some((before) => before.bootId === bootId) || state === "stopping")
      return new Pending(`${name} has not finished its reboot`, address);
    if (state === "starting" && clock.now() - seenAt < startupMs)
      return new Pending(`etcd on ${name} is starting`, address);
    return undefined;
  };
  const what = rebooted.length === 0 ? "the control-plane nodes" : "the nodes to reboot";
  return waitFor(restore, what, async () => {
    const results = await Promise.all(
      nodes.map((node) => orPending(restore, node, observeNode(restore, node))),
    );
    const observed = results.filter((each): each is ObservedNode => !(each instanceof Pending));
    for (const { name, address, keptPaths: paths, kubeletImage: image, directory } of observed)
      if (directory !== "unreadable")
        restore.progress.keptData.set(name, { address, paths, image });
    requireLost(restore, observed);
    const unreachable = results.find((each) => each instanceof Pending);
    if (unreachable && rebooted.length === 0 && clock.now() - startedAt >= unreachableMs)
      throw unreachableError(restore, unreachable);
    return unreachable ?? observed.map(pendingOf).find((each) => each !== undefined) ?? observed;
  });
}

/** Protects a working cluster, which would lose everything written after the snapshot. Throws ETCD_NOT_LOST. */
export function requireLost(
  { consent, commands, progress }: Restore,
  nodes: readonly ObservedNode[],
): void {
  const serving = nodes.filter(({ state }) => state === "serving");
  if (consent.isRollback || serving.length === 0) return;
  const renamed = serving.filter(({ directory }) => directory === "missing");
  // An earlier run may have been killed after its bootstrap.
  if (renamed.length === 0 && progress.changes.size === 0) progress.etcd = "unknown";
  const unfinished =
    renamed.length === 0
      ? ""
      : ` An unfinished restore has renamed ${dataPath} on ${namesOf(renamed)}, so etcd starts without data there after the next reboot.`;
  const advice = withCommand(
    "To restore the snapshot anyway, and lose everything that was written since, run:",
    commands.again({ isRollback: true }),
  );
  throw new UpgradeError("ETCD_NOT_LOST", {
    values: { nodes: namesOf(serving), unfinished, advice },
  });
}

export function namesOf(nodes: readonly { readonly name: string }[]): string {
  return nodes.map(({ name }) => name).join(", ");
}

function unreachableError({ commands }: Restore, { reason }: Pending): UpgradeError {
  const advice = withCommand(
    "If the machine is permanently lost, generate the script again. Otherwise, run this when it is reachable:",
    commands.again(),
  );
  return new UpgradeError("RESTORE_NODE_UNREACHABLE", { values: { reason, advice } });
}
