import { openUpgrades } from "../e2e/real/checked-upgrades";
import type { ApplicationCluster } from "../e2e/real/install-database";
import { startRealNodes } from "../e2e/real/real-cluster";

/** Measures on real nodes that are started with these flags of `nodes/up`. Default: 3+1 nodes. */
export async function onRealNodes<Result>(
  flags: readonly string[],
  measure: (cluster: ApplicationCluster) => Promise<Result>,
): Promise<Result> {
  const nodes = await startRealNodes(undefined, "--nodes", "3+1", ...flags);
  try {
    const upgrades = await openUpgrades(nodes);
    return await measure({ nodes, upgrades }).finally(() => void upgrades.engine.remove());
  } finally {
    await nodes.stop();
  }
}

export function median(values: readonly number[]): number {
  const sorted = values.toSorted((left, right) => left - right);
  const middle = (sorted.length - 1) / 2;
  return ((sorted[Math.floor(middle)] ?? NaN) + (sorted[Math.ceil(middle)] ?? NaN)) / 2;
}
