import type { Inventory } from "../model/inventory";

export interface InventoryReader {
  /** Omits what cannot be read, instead of throwing PortError. Its cost does not depend on the size of the cluster. */
  inventory(node: string): Promise<Inventory>;
}
