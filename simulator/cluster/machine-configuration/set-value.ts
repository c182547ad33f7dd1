import type { SimulatedNode } from "../types";
import { withField } from "./layout";

/** Changes one value of a node's machine configuration as if it had always been so: nothing is logged or restarted. */
export function setConfigurationValue(
  node: SimulatedNode,
  path: readonly string[],
  value: unknown,
): void {
  node.machineConfig = withField(node.machineConfig, path, value);
}
