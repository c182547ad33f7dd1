import type { ScoreOptions } from "../../scores/options";
import { describeOutage, type Outage, sumOutages } from "../../scores/outages";
import { runUntidy } from "./run-untidy";
import { drawUntidyScenario, type UntidyOption } from "./scenario";

/** Prints each seed that has an error, and then the counts. Returns those seeds. */
export async function scoreUntidySeeds(
  first: number,
  count: number,
  print: (line: string) => void,
  { options = [], onSeed }: ScoreOptions<UntidyOption> = {},
): Promise<readonly number[]> {
  const failing: number[] = [];
  const outages: Outage[] = [];
  const counts = new Map<string, number>();
  for (let seed = first; seed < first + count; seed += 1) {
    const { codes, reverts, errors, outage } = await runUntidy(drawUntidyScenario(seed, options));
    outages.push(outage);
    onSeed?.({ seed, codes, errors, reverts, ...outage });
    if (errors.length > 0) {
      failing.push(seed);
      print(`Seed ${seed}: ${errors.join("; ")} (${codes.join(", ")})`);
    }
    const facts = [...errors];
    if (errors.length === 0 && codes.length === 1) facts.push("finished in one job");
    if (errors.length === 0 && codes.includes("NODE_FELL_BACK_BEFORE"))
      facts.push("held, because a node's fault returned in the second try");
    if (reverts.talos === 1) facts.push("one reboot for a rollback");
    if (reverts.kubelet > 0) facts.push("a kubelet went back");
    for (const fact of facts) counts.set(fact, (counts.get(fact) ?? 0) + 1);
  }
  for (const [fact, seeds] of [...counts].toSorted()) print(`${fact}: ${seeds}`);
  print(`Workloads without a ready pod: ${describeOutage(sumOutages(outages))}.`);
  print(`${failing.length} of ${count} seeds have an error.`);
  return failing;
}
