import { parseDocument } from "yaml";
import type { SimulatedNode } from "../types";

/** Changes one value of a node's machine configuration as if it had always been so: nothing is logged or restarted. */
export function setConfigurationValue(
  node: SimulatedNode,
  path: readonly string[],
  value: unknown,
): void {
  const document = parseDocument(node.machineConfig);
  document.setIn(path, value);
  node.machineConfig = document.toString({ lineWidth: 0, indent: 4 });
}
