import type { Log } from "./open-row";
import { describeOptionalDimensions, drawRow, type OptionalDimension, type Row } from "./row";
import { type RowResult, runRow } from "./run-row";
import { isBroken, promises, type Verdict } from "./verdicts";

type SeedVerdict = Verdict & { readonly seed: number };

/** Prints each failure as it occurs, and then the counts. Returns whether every promise was kept. */
export async function scoreSeeds(
  seeds: readonly number[],
  print: Log,
  optional: readonly OptionalDimension[] = [],
): Promise<boolean> {
  const all: SeedVerdict[] = [];
  for (const [index, seed] of seeds.entries()) {
    const row = drawRow(seed, optional);
    const result = await runRow(row).catch(asCrash);
    all.push(...result.verdicts.map((verdict) => ({ ...verdict, seed })));
    if (result.verdicts.some(isBroken))
      print(`Seed ${seed} (${describeRow(row)}): ${describeResult(result)}`);
    if ((index + 1) % 100 === 0) print(`${index + 1} of ${seeds.length} seeds have run.`);
  }
  for (const [name, title] of Object.entries(promises))
    print(["", title, ...scoreLines(all.filter(({ promise }) => promise === name))].join("\n"));
  const failed = new Set(all.filter(isBroken).map(({ seed }) => seed));
  print(`\n${failed.size} of ${seeds.length} seeds failed.`);
  return seeds.length > 0 && failed.size === 0;
}

/** Prints the log of every job. Returns whether every promise was kept. */
export async function replayRow(row: Row, print: Log): Promise<boolean> {
  print(`Row: ${JSON.stringify(row)}`);
  const result = await runRow(row, print);
  const isKept = !result.verdicts.some(isBroken);
  for (const { exception } of result.verdicts) if (exception) print(`Exception: ${exception}`);
  print(`\n${isKept ? "PASSED" : "FAILED"}: ${describeResult(result)}`);
  return isKept;
}

function asCrash(error: unknown): RowResult {
  return {
    jobs: [],
    verdicts: [{ promise: "safety", breach: String(error), exception: undefined }],
  };
}

function describeRow(row: Row): string {
  const steps = row.otherStep === "none" ? row.step : `${row.step}+${row.otherStep}`;
  const options = [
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
  const breaches = verdicts.filter(isBroken).map(({ promise, breach }) => `[${promise}] ${breach}`);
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

function cellOf({ seed, promise }: SeedVerdict): string {
  const { culprit, symptom, next } = drawRow(seed);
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
