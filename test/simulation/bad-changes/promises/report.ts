import type { ScoreOptions } from "../../scores/options";
import { describeOutage, type Outage, sumOutages } from "../../scores/outages";
import type { Log } from "./open-row";
import { describeOptionalDimensions, drawRow, type Row, type RowOption } from "./row";
import { type RowResult, runRow } from "./run-row";
import { isBroken, promises, type Verdict } from "./verdicts";

type SeedVerdict = Verdict & { readonly seed: number; readonly row: Row };

/** Prints each failure as it occurs, and then the counts. Returns whether every promise was kept. */
export async function scoreSeeds(
  seeds: readonly number[],
  print: Log,
  { options = [], onSeed }: ScoreOptions<RowOption> = {},
): Promise<boolean> {
  const all: SeedVerdict[] = [];
  const outages: Outage[] = [];
  const afterRun: number[] = [];
  for (const [index, seed] of seeds.entries()) {
    const row = drawRow(seed, options);
    const result = await runRow(row).catch(asCrash);
    all.push(...result.verdicts.map((verdict) => ({ ...verdict, seed, row })));
    outages.push(result.outage);
    if (result.showsAfterRun) afterRun.push(seed);
    onSeed?.({ seed, row: describeRow(row), ...figuresOf(result) });
    if (result.verdicts.some(isBroken))
      print(`Seed ${seed} (${describeRow(row)}): ${describeResult(result)}`);
    if ((index + 1) % 100 === 0) print(`${index + 1} of ${seeds.length} seeds have run.`);
  }
  for (const [name, title] of Object.entries(promises))
    print(["", title, ...scoreLines(all.filter(({ promise }) => promise === name))].join("\n"));
  const late = all.filter((each) => isBroken(each) && afterRun.includes(each.seed));
  print(`\nFaults that first showed after the run: ${afterRun.length}.`);
  for (const [promise, failing] of groupSeeds(late, ({ promise }) => promise))
    print(`  Of those, these break "${promise}" in a later job: ${failing.join(", ")}`);
  print(`Workloads without a ready pod: ${describeOutage(sumOutages(outages))}.`);
  const failed = new Set(all.filter(isBroken).map(({ seed }) => seed));
  print(`${failed.size} of ${seeds.length} seeds failed.`);
  return seeds.length > 0 && failed.size === 0;
}

function figuresOf({ jobs, verdicts, outage, showsAfterRun, reach }: RowResult): object {
  return {
    codes: jobs.map(({ code }) => code),
    errors: verdicts.filter(isBroken).map(describeBreach),
    kept: verdicts.filter(({ breach }) => breach === undefined).map(({ promise }) => promise),
    excepted: verdicts.filter(({ exception }) => exception).map(({ promise }) => promise),
    ...outage,
    showsAfterRun,
    reach,
  };
}

function describeBreach({ promise, breach }: Verdict): string {
  return `[${promise}] ${breach}`;
}

/** Prints the log of every job. Returns whether every promise was kept. */
export async function replayRow(row: Row, print: Log): Promise<boolean> {
  print(`Row: ${JSON.stringify(row)}`);
  const result = await runRow(row, print);
  const isKept = !result.verdicts.some(isBroken);
  for (const { exception } of result.verdicts) if (exception) print(`Exception: ${exception}`);
  print(`Workloads without a ready pod: ${describeOutage(result.outage)}.`);
  print(`\n${isKept ? "PASSED" : "FAILED"}: ${describeResult(result)}`);
  return isKept;
}

function asCrash(error: unknown): RowResult {
  return {
    jobs: [],
    verdicts: [{ promise: "safety", breach: String(error), exception: undefined }],
    outage: sumOutages([]),
    showsAfterRun: false,
    reach: { nodes: 0, nodesWithWorkloads: 0 },
  };
}

function describeRow(row: Row): string {
  const steps = row.otherStep === "none" ? row.step : `${row.step}+${row.otherStep}`;
  const options = [
    row.delayMinutes > 0 && `after ${row.delayMinutes} min`,
    row.extent !== "all nodes" && `on ${row.extent}`,
    row.rollbackOnFailure && "rollback",
    row.healthChecks && "checks",
    !row.hasKubeProxy && "no kube-proxy",
    row.obstacle !== "none" && `${row.obstacle} at ${row.obstacleMinutes} min`,
    ...describeOptionalDimensions(row),
  ];
  return [row.culprit, row.symptom, steps, row.shape, ...options.filter(Boolean), row.next].join(
    ", ",
  );
}

function describeResult({ jobs, verdicts }: RowResult): string {
  const breaches = verdicts.filter(isBroken).map(describeBreach);
  return [jobs.map(({ code }) => code).join(" → "), ...breaches].join(" ");
}

function scoreLines(verdicts: readonly SeedVerdict[]): string[] {
  const broken = verdicts.filter(isBroken);
  const excepted = verdicts.filter(({ exception }) => exception !== undefined);
  const kept = verdicts.length - broken.length - excepted.length;
  const stopped = excepted.filter(({ promise }) => promise === "rolled back");
  const reasons = groupSeeds(excepted, ({ exception = "" }) => exception);
  return [
    `  ${verdicts.length} tested, ${kept} kept, ${excepted.length} excepted, ${broken.length} broken`,
    ...reasons.map(([reason, seeds]) => `  ${seeds.length} excepted: ${reason}`),
    ...groupSeeds(stopped, cellOf).map(
      ([cell, seeds]) => `  ${seeds.length} only stopped: ${cell}`,
    ),
    ...groupSeeds(broken, cellOf).map(([cell, seeds]) => `  ${cell}: seeds ${seeds.join(", ")}`),
  ];
}

function cellOf({ row, promise }: SeedVerdict): string {
  const { culprit, symptom, next } = row;
  return `${culprit}, ${promise === "way out" ? next : symptom}`;
}

function groupSeeds(
  verdicts: readonly SeedVerdict[],
  keyOf: (verdict: SeedVerdict) => string,
): [string, number[]][] {
  const keys = [...new Set(verdicts.map(keyOf))].toSorted();
  return keys.map((key) => [
    key,
    verdicts.filter((each) => keyOf(each) === key).map(({ seed }) => seed),
  ]);
}
