import { findEtcdProblems } from "../../../model/etcd-health";
import type { Node } from "../../../model/node";
import { controlPlaneOf, type EtcdView } from "../../../model/snapshot";
import { unlessPortError } from "../../../ports";
import { waitForCatchUp } from "../../../ports/waiting";
import { readEtcd } from "../etcd/leadership";
import type { RunState } from "../../job/run-state";

export const maxPullsPerNode = 3;

/**
 * How many images the node may pull at a time right now. Unpacking competes with etcd for the disk, so a control-plane
 * node pulls one at a time unless every member is healthy and in service. `verified` is a node whose verification has
 * not ended, whatever its status.
 */
export async function pullLimit(
  { snapshot, progress, ports }: RunState,
  node: string,
  verified?: string,
): Promise<number> {
  const members = controlPlaneOf(snapshot);
  if (members.every(({ name }) => name !== node)) return maxPullsPerNode;
  const isBusy = (name: string): boolean =>
    name === verified || progress.nodes.statusOf(name) !== "in-service";
  if (members.some(({ name }) => isBusy(name))) return 1;
  const etcd = await unlessPortError(readCaughtUp(ports, members));
  const isHealthy = etcd !== undefined && findEtcdProblems({ ...snapshot, etcd }).length === 0;
  return isHealthy ? maxPullsPerNode : 1;
}

/** A busy member is often a few entries behind for a moment. */
async function readCaughtUp(
  { talos, clock }: RunState["ports"],
  members: readonly Node[],
): Promise<readonly EtcdView[]> {
  const readStatus = ({ node }: EtcdView) =>
    talos.etcdStatus(members.find(({ name }) => name === node)?.address ?? node);
  return waitForCatchUp({ clock, readStatus }, await readEtcd(talos, members));
}
