import { appendFileSync } from "node:fs";
import { parseArgs } from "node:util";
import { replayRow, scoreSeeds } from "./bad-changes/promises/report";
import { drawRow, type Row, rowOptions, writeRow } from "./bad-changes/promises/row";
import { runDrawnSeed } from "./bad-changes/run-drawn-seed";
import { runLateFaultSeed } from "./bad-changes/run-late-fault-seed";
import { compareRows, compareUntidy } from "./cuts/compare-seeds";
import { generateFleet } from "./fleet/generate-fleet";
import { runFleet } from "./fleet/run-fleet";
import { failingSeeds, tallyFleets, tallyLines } from "./fleet/tally";
import { runCell } from "./interrupts/cell";
import { interruptionNamed } from "./interrupts/interruptions";
import { rowNamed } from "./interrupts/rows";
import { runRow, tableLines } from "./interrupts/table";
import { tallySeeds } from "./reference-clusters/tally";
import { runUntidy } from "./reference-clusters/untidy/run-untidy";
import {
  drawUntidyScenario,
  type UntidyOption,
  untidyOptions,
} from "./reference-clusters/untidy/scenario";
import { scoreUntidySeeds } from "./reference-clusters/untidy/score";
import { runScenario, tryScenario } from "./runner/run-scenario";
import { timelineOf, type TraceEvent } from "./runner/timeline";
import { generateScenario } from "./scenario/generate-scenario";
import type { Scenario } from "./scenario/scenario";
import { parseOptions } from "./scores/options";
import { describeOutage } from "./scores/outages";
import { groupFailures } from "./search/group-failures";
import { searchSeeds, type SeedResult } from "./search/search";
import { commandFor, shrink } from "./search/shrink";
import { histogram, tallyOf } from "./search/tally";

const usage = `Simulates cluster upgrades, generated from seeds.

  npm run simulate -- --seed N                 replay one scenario and print its timeline
  npm run simulate -- --scenario '<json>'      replay a scenario given as JSON
  npm run simulate -- --runs N [--from N]      run N scenarios on all cores, or in --jobs N processes, and group the failures
  npm run simulate -- --minutes M [--from N]   the same, for M minutes
  npm run simulate -- --reference N [--from N] upgrade N reference clusters without faults and count the outcomes
  npm run simulate -- --untidy N [--from N]    upgrade N untidy clusters to healthy releases, and count wrong outcomes
  npm run simulate -- --untidy-seed N          replay one of those and print its log
  npm run simulate -- --fleet N [--from N]     run N scenarios of a canary and a production stack, and count violations
  npm run simulate -- --fleet-seed N           replay one of those and print its timeline
  npm run simulate -- --late-faults N [--from N]
                                               run N scenarios with a guilty or an innocent change, and count wrong outcomes
  npm run simulate -- --promises N [--from N]  run N rows of the table of promises, and group the failing seeds by cell
  npm run simulate -- --promise-seed N         replay one of those and print its log
  npm run simulate -- --promise-row '{"culprit": "CNI", "next": "reverted commit"}'
                                               the same for a written row; omitted dimensions have their default
  npm run simulate -- --promises N --with NAME also draw an option, here or for --promise-seed and --cut; can be repeated:
                                               ${rowOptions.join(", ")}
  npm run simulate -- --untidy N --with NAME   the same, here or for --untidy-seed and --cut: ${untidyOptions.join(", ")}
  npm run simulate -- --promises N --cut       run each seed whole and cut into jobs, here or for --untidy, and compare the outcomes
  npm run simulate -- --promises N --results FILE
                                               append the figures of each seed as a line of JSON, here or for --untidy and --cut
  npm run simulate -- --interrupt "3+2 legacy both one hop" --by "kill -9" [--event N]
                                               interrupt this run at every event, or print the timeline for one
`;

function print(text: string): void {
  process.stdout.write(`${text}\n`);
}

const options = {
  seed: { type: "string" },
  scenario: { type: "string" },
  story: { type: "string" },
  reference: { type: "string" },
  cut: { type: "boolean" },
  untidy: { type: "string" },
  "untidy-seed": { type: "string" },
  fleet: { type: "string" },
  "fleet-seed": { type: "string" },
  "late-faults": { type: "string" },
  promises: { type: "string" },
  "promise-seed": { type: "string" },
  with: { type: "string", multiple: true },
  results: { type: "string" },
  "promise-row": { type: "string" },
  runs: { type: "string" },
  minutes: { type: "string" },
  jobs: { type: "string" },
  from: { type: "string", default: "1" },
  shrink: { type: "boolean", default: true },
  interrupt: { type: "string" },
  by: { type: "string", default: "kill -9" },
  event: { type: "string" },
  help: { type: "boolean" },
} as const;

/** Undefined for unknown arguments. */
function readArguments() {
  try {
    return parseArgs({ options, allowNegative: true }).values;
  } catch (error) {
    print(error instanceof Error ? error.message : String(error));
    return undefined;
  }
}

async function main(): Promise<number> {
  const values = readArguments();
  if (values === undefined) {
    print(usage);
    return 2;
  }
  if (values.help === true) {
    print(usage);
    return 0;
  }
  if (values.interrupt !== undefined) return interrupt(values.interrupt, values.by, values.event);
  if (values.reference !== undefined)
    return reference(Number(values.from), Number(values.reference));
  const names = values.with ?? [];
  if (values.untidy !== undefined) return scoreUntidy(Number(values.untidy), values);
  if (values["untidy-seed"] !== undefined)
    return replayUntidy(Number(values["untidy-seed"]), parseOptions(names, untidyOptions));
  if (values.fleet !== undefined) return fleet(Number(values.from), Number(values.fleet));
  if (values["fleet-seed"] !== undefined) return replayFleet(Number(values["fleet-seed"]));
  if (values["late-faults"] !== undefined)
    return lateFaults(Number(values.from), Number(values["late-faults"]));
  if (values.promises !== undefined) return scorePromises(Number(values.promises), values);
  if (values["promise-seed"] !== undefined)
    return replayPromises(drawRow(Number(values["promise-seed"]), parseOptions(names, rowOptions)));
  if (values["promise-row"] !== undefined)
    return replayPromises(writeRow(JSON.parse(values["promise-row"]) as Partial<Row>));
  const scenario = values.scenario ?? values.story;
  if (scenario !== undefined) return replayJson(scenario);
  if (values.seed !== undefined) return replaySeed(Number(values.seed), values.shrink);
  if (values.runs === undefined && values.minutes === undefined) {
    print(usage);
    return 2;
  }
  return search({
    first: Number(values.from),
    runs: Number(values.runs ?? Number.MAX_SAFE_INTEGER),
    minutes: Number(values.minutes ?? Number.POSITIVE_INFINITY),
    jobs: values.jobs === undefined ? undefined : Number(values.jobs),
  });
}

/** Refuses unknown keys, because a replay that ignores part of its scenario would pass for the wrong reason. */
async function replayJson(json: string): Promise<number> {
  const scenario = JSON.parse(json) as Scenario;
  const unknown = Object.keys(scenario).filter((key) => !Object.hasOwn(scenarioKeys, key));
  if (unknown.length === 0) return replay(scenario);
  print(
    `Unknown keys in the scenario: ${unknown.join(", ")}. Nothing was run. Its keys are: ${Object.keys(scenarioKeys).join(", ")}.`,
  );
  return 2;
}

const scenarioKeys: Readonly<Record<keyof Scenario, true>> = {
  seed: true,
  sim: true,
  defects: true,
  request: true,
  faults: true,
  actions: true,
  kills: true,
  refreshes: true,
  checksAndStorage: true,
  addOns: true,
  staged: true,
  destroys: true,
};

async function replaySeed(seed: number, shrinks: boolean): Promise<number> {
  const scenario = generateScenario(seed);
  const code = await replay(scenario);
  if (code !== 0 && shrinks) await printShrunk(scenario);
  return code;
}

async function replay(scenario: Scenario): Promise<number> {
  print(`Scenario: ${JSON.stringify(scenario)}\n`);
  try {
    const { ends } = await runScenario(scenario, printEvent);
    print(`\nPASSED: ${ends.map(({ kind, codes }) => [kind, ...codes].join(" ")).join(" → ")}.`);
    return 0;
  } catch (error) {
    print(`\nFAILED: ${error instanceof Error ? error.message : String(error)}`);
    return 1;
  }
}

function printEvent(event: TraceEvent): void {
  print(timelineOf(event));
}

async function printShrunk(scenario: Scenario): Promise<void> {
  const smallest = await shrink(scenario, async (each) => (await tryScenario(each)).failure);
  print(`\nThe smallest scenario with the same failure:\n${commandFor(smallest)}`);
}

interface Search {
  readonly first: number;
  readonly runs: number;
  readonly minutes: number;
  readonly jobs: number | undefined;
}

const progressInterval = 100;

async function search({ first, runs, minutes, jobs }: Search): Promise<number> {
  const all: SeedResult[] = [];
  const started = process.hrtime.bigint();
  const elapsed = (): number => Number(process.hrtime.bigint() - started) / 1e9;
  await searchSeeds({
    first,
    count: runs,
    jobs,
    onFound: (found) => {
      all.push(found);
      const headline = found.tried.failure?.split("\n")[0];
      if (headline !== undefined) print(`Seed ${found.seed} fails: ${headline}`);
      if (all.length % progressInterval === 0)
        print(`${all.length} seeds in ${elapsed().toFixed(0)} s`);
      return elapsed() < minutes * 60;
    },
  });
  for (const line of histogram(tallyOf(all), elapsed())) print(line);
  const groups = groupFailures(all);
  for (const { seeds, failure } of groups) {
    print(`\nSeeds ${seeds.join(", ")}: ${failure}`);
    print(`Replay and shrink: npm run simulate -- --seed ${seeds[0]}`);
  }
  print(`\n${groups.flatMap(({ seeds }) => seeds).length} of ${all.length} seeds failed.`);
  return all.length > 0 && groups.length === 0 ? 0 : 1;
}

async function reference(first: number, count: number): Promise<number> {
  const tally = await tallySeeds(first, count);
  print(JSON.stringify(tally, undefined, 2));
  return tally.stoppedHalfWay.length + tally.otherFailures.length === 0 ? 0 : 1;
}

async function replayUntidy(seed: number, names: readonly UntidyOption[]): Promise<number> {
  const scenario = drawUntidyScenario(seed, names);
  print(`Scenario: ${JSON.stringify(scenario)}\n`);
  const { errors, outage } = await runUntidy(scenario, print);
  print(`Workloads without a ready pod: ${describeOutage(outage)}.`);
  print(errors.length === 0 ? "PASSED" : `FAILED: ${errors.join("; ")}`);
  return errors.length === 0 ? 0 : 1;
}

async function fleet(first: number, count: number): Promise<number> {
  const tally = await tallyFleets(first, count);
  print(tallyLines(tally).join("\n"));
  return failingSeeds(tally).length === 0 ? 0 : 1;
}

async function lateFaults(first: number, count: number): Promise<number> {
  const counts = new Map<string, number>();
  for (let seed = first; seed < first + count; seed += 1) {
    // Every fifth seed has a written scenario. Those include the faults of nodes.
    const runSeed = seed % 5 === 0 ? runLateFaultSeed : runDrawnSeed;
    const outcome = await runSeed(seed).catch((error: unknown) => {
      print(String(error));
      return "wrong";
    });
    counts.set(outcome, (counts.get(outcome) ?? 0) + 1);
  }
  for (const outcome of [...counts.keys()].toSorted()) print(`${outcome}: ${counts.get(outcome)}`);
  return counts.has("wrong") ? 1 : 0;
}

interface ScoreArguments {
  readonly from: string;
  readonly with?: readonly string[];
  readonly cut?: boolean;
  readonly results?: string;
}

function readScoreArguments<Name extends string>(
  count: number,
  { from, with: names = [], results }: ScoreArguments,
  known: readonly Name[],
) {
  const onSeed = (figures: object): void => {
    if (results !== undefined) appendFileSync(results, `${JSON.stringify(figures)}\n`);
  };
  const seeds = Array.from({ length: count }, (_, index) => Number(from) + index);
  return { seeds, options: parseOptions(names, known), onSeed };
}

async function scorePromises(count: number, values: ScoreArguments): Promise<number> {
  const { seeds, ...settings } = readScoreArguments(count, values, rowOptions);
  const score = values.cut === true ? compareRows : scoreSeeds;
  return (await score(seeds, print, settings)) ? 0 : 1;
}

async function scoreUntidy(count: number, values: ScoreArguments): Promise<number> {
  const { seeds, ...settings } = readScoreArguments(count, values, untidyOptions);
  if (values.cut === true) return (await compareUntidy(seeds, print, settings)) ? 0 : 1;
  const failing = await scoreUntidySeeds(Number(values.from), count, print, settings);
  return failing.length === 0 ? 0 : 1;
}

async function replayPromises(row: Row): Promise<number> {
  return (await replayRow(row, print)) ? 0 : 1;
}

async function replayFleet(seed: number): Promise<number> {
  const scenario = generateFleet(seed);
  print(`Scenario: ${JSON.stringify(scenario)}\n`);
  const printIn = (ring: string, event: TraceEvent): void => {
    print(`${ring.padEnd(10)} ${timelineOf(event)}`);
  };
  const { violations } = await runFleet(scenario, printIn);
  print(violations.length === 0 ? "\nPASSED" : "\nFAILED:");
  for (const { ring, at, invariant, detail } of violations)
    printIn(ring, { at, subject: "violation", node: undefined, text: `${invariant}: ${detail}` });
  return violations.length === 0 ? 0 : 1;
}

async function interrupt(name: string, by: string, event?: string): Promise<number> {
  const row = rowNamed(name);
  const interruption = interruptionNamed(by);
  if (event === undefined) {
    const result = await runRow(row, interruption);
    print([...tableLines("every event", [result]), ...result.failures].join("\n"));
    return result.failures.length === 0 ? 0 : 1;
  }
  const end = await runCell(row, interruption, Number(event), printEvent);
  print(`\nPASSED: ${JSON.stringify(end)}`);
  return 0;
}

main().then(
  (code) => {
    process.exitCode = code;
  },
  (error: unknown) => {
    print(error instanceof Error ? (error.stack ?? error.message) : String(error));
    process.exitCode = 1;
  },
);
