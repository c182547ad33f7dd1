import { drawScenario, StoppedHalfWay, upgradeUnattended } from "./upgrade-cluster";

/** How fault-free upgrades of reference clusters ended. */
export interface Tally {
  completed: number;
  /** By the codes of the blockers. Each of these completed after its printed remedy. */
  readonly refused: Record<string, number>;
  readonly stoppedHalfWay: string[];
  /** Runs that broke an invariant, killed work, waited idly, or printed a remedy that does not work. */
  readonly otherFailures: string[];
}

/** Upgrades the clusters of `count` seeds from `first` on. */
export async function tallySeeds(first: number, count: number): Promise<Tally> {
  const tally: Tally = { completed: 0, refused: {}, stoppedHalfWay: [], otherFailures: [] };
  for (let seed = first; seed < first + count; seed += 1) {
    const scenario = drawScenario(seed);
    const { request } = scenario;
    try {
      const codes = (await upgradeUnattended({ ...scenario, request })).join(", ");
      if (codes === "") tally.completed += 1;
      else tally.refused[codes] = (tally.refused[codes] ?? 0) + 1;
    } catch (error) {
      const failures = error instanceof StoppedHalfWay ? tally.stoppedHalfWay : tally.otherFailures;
      failures.push(`seed ${seed} (${scenario.title}): ${String(error)}`);
    }
  }
  return tally;
}
