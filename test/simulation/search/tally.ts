import type { SeedResult } from "./search";

export type Tally = ReturnType<typeof tallyOf>;

/** Totals of the scenarios that succeeded. */
export function tallyOf(found: readonly SeedResult[]) {
  const results = found.flatMap(({ tried: { played }, shape, cpuMs }) =>
    played === undefined ? [] : [{ ...played, shape, cpuMs, kinds: Object.keys(played.fired) }],
  );
  type Result = (typeof results)[number];
  const total = (number: (one: Result) => number): number =>
    results.reduce((sum, one) => sum + number(one), 0);
  const counts = (names: (one: Result) => readonly string[]): ReadonlyMap<string, number> =>
    countsOf(results.flatMap(names));
  return {
    scenarios: results.length,
    /** All runs, including killed ones. */
    runs: total(({ ends }) => ends.length),
    kills: total(({ kills }) => kills),
    virtualHours: total(({ hours }) => hours),
    cpuMs: total(({ cpuMs }) => cpuMs),
    /** Scenarios in which a node went down. */
    disrupted: results.filter(({ disruptions }) => disruptions > 0).length,
    /** Scenarios with three or more control-plane nodes and two or more fired faults. */
    fullyTried: results.filter(({ shape, kinds }) => shape.controlPlanes >= 3 && kinds.length >= 2)
      .length,
    shapes: counts(({ shape }) => [`${shape.controlPlanes}+${shape.workers}`]),
    /** How runs ended, by error code. */
    ends: counts(({ ends }) => ends.flatMap(({ kind, codes }) => (codes.length ? codes : [kind]))),
    /** Scenarios in which each kind of fault fired. */
    fired: counts(({ kinds }) => kinds),
    firedAtOnce: counts(({ kinds }) => [`${kinds.length}`]),
    steps: counts(({ covered }) => covered.steps),
    checks: counts(({ covered }) => covered.checks),
    hazards: counts(({ covered }) => covered.hazards),
  };
}

const width = 30;

/** The totals as lines of text. */
export function histogram(tally: Tally, seconds: number): readonly string[] {
  const { scenarios, runs } = tally;
  const perSecond = (runs / Math.max(seconds, 0.001)).toFixed(1);
  const msOfRun = tally.cpuMs / Math.max(1, runs);
  const perCore = (1_000 / Math.max(msOfRun, 0.001)).toFixed(1);
  return [
    `${scenarios} scenarios, ${runs} runs, ${tally.virtualHours.toFixed(0)} virtual hours, ${tally.kills} kills`,
    `${perSecond} runs/s; ${msOfRun.toFixed(1)} ms of CPU time per run: ${perCore} runs/s per core`,
    `a node went down in ${percent(tally.disrupted, scenarios)}; 3 or more control-plane nodes and 2 or more fired faults in ${percent(tally.fullyTried, scenarios)}`,
    ...section("control-plane nodes + workers", tally.shapes, scenarios),
    ...section("kinds of faults that fired in one scenario", tally.firedAtOnce, scenarios),
    ...section("fired faults, by scenarios", tally.fired, scenarios),
    ...section("how runs ended", tally.ends, sum(tally.ends)),
    ...section("steps, by scenarios", tally.steps, scenarios),
    ...section("checks that were seen failing, by scenarios", tally.checks, scenarios),
    ...section("hazards named, by scenarios", tally.hazards, scenarios),
  ];
}

function section(title: string, counts: ReadonlyMap<string, number>, of: number): string[] {
  const rows = [...counts].toSorted(([, left], [, right]) => right - left).slice(0, 60);
  const longest = Math.max(0, ...rows.map(([name]) => name.length));
  const most = Math.max(1, ...rows.map(([, number]) => number));
  return [
    `  ${title}`,
    ...rows.map(([name, number]) => {
      const bar = "▇".repeat(Math.max(1, Math.round((number / most) * width)));
      return `    ${name.padEnd(longest)} ${String(number).padStart(6)} ${percent(number, of).padStart(6)} ${bar}`;
    }),
  ];
}

function countsOf(names: readonly string[]): ReadonlyMap<string, number> {
  const counts = new Map<string, number>();
  for (const name of names) counts.set(name, (counts.get(name) ?? 0) + 1);
  return counts;
}

function sum(counts: ReadonlyMap<string, number>): number {
  return [...counts.values()].reduce((total, number) => total + number, 0);
}

function percent(part: number, of: number): string {
  return `${((100 * part) / Math.max(1, of)).toFixed(1)}%`;
}
