import type { Inventory } from "../model/inventory";

export interface InventoryReader {
  /**
   * Omits what cannot be read, instead of throwing PortError. Its cost does not depend on the size of the cluster. `now` is
   * the node's time of day, by default that of this machine.
   */
  inventory(node: string, now?: number): Promise<InventoryReading>;
}

export interface InventoryReading extends Inventory {
  /** A part is missing because its request got no response. */
  readonly isIncomplete?: true;
}
