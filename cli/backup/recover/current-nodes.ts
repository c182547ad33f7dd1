import { UpgradeError } from "../../../provider/errors/upgrade-error";
import { succeeds } from "../../../provider/ports/waiting";
import { findRecoveryNodes, findRecoveryWorkers } from "../restore/recovery";
import { namesOf } from "./await-nodes";
import type { RestorePlan } from "./plan";
import type { AddressedNode, Restore } from "./restore";
import { withCommand } from "./script-commands";

/**
 * The control-plane nodes to restore: those that were reachable when the script was generated, and those that are now.
 * A member that is left out could form a second cluster. Throws RESTORE_SCRIPT_OUTDATED and RESTORE_NODE_UNREACHABLE.
 */
export async function findControlPlane(
  restore: Restore,
  planned: RestorePlan["nodes"],
): Promise<readonly [AddressedNode, ...AddressedNode[]]> {
  const { talos, endpoints, consent, commands } = restore;
  const found = await findRecoveryNodes({ talos, endpoints, manifest: undefined });
  // Without discovery, the endpoints stand in for the nodes.
  const live = found.filter(({ name, isReachable }) => isReachable && !endpoints.includes(name));
  const added = live.filter(
    ({ name, address }) => !planned.some((node) => node.name === name || node.address === address),
  );
  if (added.length > 0) {
    const reason = `The control plane now includes ${namesOf(added)}, which the script does not know`;
    throw new UpgradeError("RESTORE_SCRIPT_OUTDATED", { values: { reason } });
  }
  const current = planned.map(async (node): Promise<readonly AddressedNode[]> => {
    const { name } = node;
    const address = live.find((each) => each.name === name)?.address ?? node.address;
    if (address === undefined) return [];
    return node.isReachable || (await succeeds(talos.version(address))) ? [{ name, address }] : [];
  });
  const [first, ...others] = (await Promise.all(current)).flat();
  const absent = planned.filter(({ name }) => ![first, ...others].some((n) => n?.name === name));
  if (first !== undefined && (absent.length === 0 || consent.areAbsentGone))
    return [first, ...others];
  const start = "Start every machine that can be started, because etcd may regain its quorum.";
  const advice =
    first === undefined
      ? withCommand(`${start} Then run the script again:`, commands.again())
      : withCommand(
          `${start} If those that remain unreachable are permanently lost, run:`,
          commands.again({ areAbsentGone: true }),
        );
  const reason = `There is no response from ${namesOf(absent)}`;
  throw new UpgradeError("RESTORE_NODE_UNREACHABLE", { values: { reason, advice } });
}

/** Adds the workers that have joined since the script was generated. */
export async function findWorkers(
  restore: Restore,
  planned: RestorePlan["workers"],
): Promise<readonly AddressedNode[]> {
  const all = [...planned, ...(await findRecoveryWorkers(restore))];
  return [...new Map(all.map((worker) => [worker.name, worker])).values()];
}
