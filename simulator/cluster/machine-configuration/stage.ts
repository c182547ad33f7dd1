import { internalsOf } from "../internals";
import type { SimulatedCluster } from "../types";
import { setConfigurationValue } from "./set-value";

/** Stages the node's active machine configuration with one value changed. Nothing is validated or logged. */
export function stageConfiguration(
  sim: SimulatedCluster,
  name: string,
  path: readonly string[],
  value: unknown,
): void {
  const node = sim.nodes.get(name);
  if (node === undefined) throw new Error(`There is no node ${name}.`);
  const changed = { ...node };
  setConfigurationValue(changed, path, value);
  internalsOf(sim).stagedConfigurations.set(name, changed.machineConfig);
}
