import type { Log } from "../bad-changes/promises/open-row";
import { drawRow, isCoincidence, type Row, type RowOption } from "../bad-changes/promises/row";
import { runUntidy, type UntidyResult } from "../reference-clusters/untidy/run-untidy";
import { drawUntidyScenario, type UntidyOption } from "../reference-clusters/untidy/scenario";
import type { ScoreOptions } from "../scores/options";
import { describeOutage, type Outage, sumOutages } from "../scores/outages";
import { findDifference, type Outcome, runHourly } from "./compare-row";
import { EndlessUpgrade } from "./cutter";

/** The documented limits of what a later job can know. */
function findException({ culprit }: Row, cut: Outcome): string | undefined {
  const isLeft = culprit === "staged configuration" && cut.verdict === "stopped";
  return isLeft
    ? "machine configurations are secret and never stored, so a later job cannot restore one"
    : undefined;
}

interface Totals {
  failures: number;
  heldWhole: number;
  heldCut: number;
  readonly outagesWhole: Outage[];
  readonly outagesCut: Outage[];
}

function newTotals(): Totals {
  return { failures: 0, heldWhole: 0, heldCut: 0, outagesWhole: [], outagesCut: [] };
}

/** Cuts shift coincidences, so of healthy releases only the totals of holds are compared. */
function summarize(totals: Totals, count: number, print: Log): boolean {
  const { failures, heldWhole, heldCut, outagesWhole, outagesCut } = totals;
  print(`Workloads without a ready pod, whole: ${describeOutage(sumOutages(outagesWhole))}.`);
  print(`Workloads without a ready pod, cut: ${describeOutage(sumOutages(outagesCut))}.`);
  print(
    `${failures} of ${count} seeds differ. Healthy releases held: ${heldWhole} whole, ${heldCut} cut.`,
  );
  return count > 0 && failures === 0 && heldCut <= heldWhole;
}

/** Runs each row of the table of promises whole and cut. Returns whether the cuts have made nothing worse. */
export async function compareRows(
  seeds: readonly number[],
  print: Log,
  { options = [], onSeed }: ScoreOptions<RowOption> = {},
): Promise<boolean> {
  const totals = newTotals();
  for (const seed of seeds) {
    const row = drawRow(seed, options);
    const [whole, cut] = [await runHourly(row, false), await runHourly(row, true)];
    totals.outagesWhole.push(whole.outage);
    totals.outagesCut.push(cut.outage);
    let difference = findDifference(whole, cut);
    if (isCoincidence(row)) {
      totals.heldWhole += Number(whole.isHeld);
      totals.heldCut += Number(cut.isHeld);
      difference = cut.isHeld || cut.verdict === "installed" ? undefined : "it does not finish";
    }
    const errors = difference === undefined ? [] : [difference];
    onSeed?.({ seed, codes: cut.codes, errors, ...cut.outage, reach: { nodes: cut.reached } });
    if (difference === undefined) continue;
    const exception = cut.reached <= whole.reached ? findException(row, cut) : undefined;
    if (exception === undefined) totals.failures += 1;
    const codes = `${whole.codes.join(", ")}; cut: ${cut.codes.join(", ")}`;
    print(`Seed ${seed}: ${difference} (${codes})${exception ? `. Exception: ${exception}` : ""}`);
  }
  return summarize(totals, seeds.length, print);
}

/** The same for healthy releases in untidy clusters. */
export async function compareUntidy(
  seeds: readonly number[],
  print: Log,
  { options = [], onSeed }: ScoreOptions<UntidyOption> = {},
): Promise<boolean> {
  const totals = newTotals();
  const isHeld = ({ codes }: UntidyResult): boolean => codes.includes("NODE_FELL_BACK_BEFORE");
  for (const seed of seeds) {
    const scenario = drawUntidyScenario(seed, options);
    const whole = await runUntidy(scenario);
    const cut = await runUntidy(scenario, undefined, { isCut: true }).catch(
      (error: unknown): UntidyResult => {
        if (!(error instanceof EndlessUpgrade)) throw error;
        return { ...whole, codes: ["RUN_STOPPED"], errors: [error.message] };
      },
    );
    totals.heldWhole += Number(isHeld(whole));
    totals.heldCut += Number(isHeld(cut));
    totals.outagesWhole.push(whole.outage);
    totals.outagesCut.push(cut.outage);
    onSeed?.({ seed, codes: cut.codes, errors: cut.errors, reverts: cut.reverts, ...cut.outage });
    if (cut.errors.length === 0) continue;
    if (!isHeld(cut)) totals.failures += 1;
    print(
      `Seed ${seed}: ${cut.errors.join("; ")} (${whole.codes.join(", ")}; cut: ${cut.codes.join(", ")})`,
    );
  }
  return summarize(totals, seeds.length, print);
}
