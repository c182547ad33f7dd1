import type { Inventory } from "../../../model/inventory";
import type { Node } from "../../../model/node";
import { clusterNow } from "../../job/cluster-time";
import { readFromNode } from "../../job/connection/follow-node";
import type { RunState } from "../../job/run-state";

const maxAttempts = 3;

/**
 * Reads a node's inventory. A part is left out only if Talos refuses it, or stays silent on it while the node responds.
 *
 * @throws PortError if the node does not respond.
 */
export function readInventory(
  run: RunState,
  node: Pick<Node, "name" | "address">,
): Promise<Inventory> {
  const target = { node: node.name, address: node.address };
  return readFromNode(run.ports, target, (address) => readAt(run, address));
}

async function readAt(run: RunState, address: string): Promise<Inventory> {
  const { talos } = run.ports;
  for (let attempt = 1; ; attempt += 1) {
    const { isIncomplete, ...inventory } = await talos.inventory(address, clusterNow(run));
    if (!isIncomplete && inventory.links !== undefined) return inventory;
    await talos.version(address);
    if (attempt === maxAttempts) return inventory;
  }
}
