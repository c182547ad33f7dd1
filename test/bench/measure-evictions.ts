import { evictionsPerPod, movablePods, setUps } from "../simulation/evictions";
import type { Table } from "./table";

const seeds = [1, 2, 3, 4, 5];

/** Counts, so the figures are the same on every machine. */
export async function measureEvictions(): Promise<readonly Table[]> {
  const rows: string[][] = [];
  for (const [name, setUp] of Object.entries(setUps)) {
    const row = [name];
    for (const taintWaitingNodes of [false, true]) {
      const all: number[] = [];
      for (const seed of seeds)
        all.push(await evictionsPerPod({ seed, ...setUp, taintWaitingNodes }));
      const mean = all.reduce((sum, each) => sum + each) / all.length;
      row.push(
        `${mean.toFixed(2)} (${Math.min(...all).toFixed(2)} to ${Math.max(...all).toFixed(2)})`,
      );
    }
    rows.push(row);
  }
  const title = `Evictions per movable pod: one Talos hop, 3+12 simulated nodes, ${movablePods} pods, mean of ${seeds.length} placements`;
  return [{ title, columns: ["workloads", "without the taint", "with it (≤ 1.15)"], rows }];
}
