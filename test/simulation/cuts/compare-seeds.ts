import type { Log } from "../bad-changes/promises/open-row";
import { drawRow, isCoincidence, type Row } from "../bad-changes/promises/row";
import { runUntidy, type UntidyResult } from "../reference-clusters/untidy/run-untidy";
import { drawUntidyScenario } from "../reference-clusters/untidy/scenario";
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
}

/** Cuts shift coincidences, so of healthy releases only the totals of holds are compared. */
function summarize({ failures, heldWhole, heldCut }: Totals, count: number, print: Log): boolean {
  print(
    `${failures} of ${count} seeds differ. Healthy releases held: ${heldWhole} whole, ${heldCut} cut.`,
  );
  return count > 0 && failures === 0 && heldCut <= heldWhole;
}

/** Runs each row of the table of promises whole and cut. Returns whether the cuts have made nothing worse. */
export async function compareRows(seeds: readonly number[], print: Log): Promise<boolean> {
  const totals = { failures: 0, heldWhole: 0, heldCut: 0 };
  for (const seed of seeds) {
    const row = drawRow(seed);
    const [whole, cut] = [await runHourly(row, false), await runHourly(row, true)];
    let difference = findDifference(whole, cut);
    if (isCoincidence(row)) {
      totals.heldWhole += Number(whole.isHeld);
      totals.heldCut += Number(cut.isHeld);
      difference = cut.isHeld || cut.verdict === "installed" ? undefined : "it does not finish";
    }
    if (difference === undefined) continue;
    const exception = cut.reached <= whole.reached ? findException(row, cut) : undefined;
    if (exception === undefined) totals.failures += 1;
    const codes = `${whole.codes.join(", ")}; cut: ${cut.codes.join(", ")}`;
    print(`Seed ${seed}: ${difference} (${codes})${exception ? `. Exception: ${exception}` : ""}`);
  }
  return summarize(totals, seeds.length, print);
}

/** The same for healthy releases in untidy clusters. */
export async function compareUntidy(seeds: readonly number[], print: Log): Promise<boolean> {
  const totals = { failures: 0, heldWhole: 0, heldCut: 0 };
  const isHeld = ({ codes }: UntidyResult): boolean => codes.includes("NODE_FELL_BACK_BEFORE");
  for (const seed of seeds) {
    const scenario = drawUntidyScenario(seed);
    const whole = await runUntidy(scenario);
    const cut = await runUntidy(scenario, undefined, { isCut: true }).catch(
      (error: unknown): UntidyResult => {
        if (!(error instanceof EndlessUpgrade)) throw error;
        return { ...whole, codes: ["RUN_STOPPED"], errors: [error.message] };
      },
    );
    totals.heldWhole += Number(isHeld(whole));
    totals.heldCut += Number(isHeld(cut));
    if (cut.errors.length === 0) continue;
    if (!isHeld(cut)) totals.failures += 1;
    print(
      `Seed ${seed}: ${cut.errors.join("; ")} (${whole.codes.join(", ")}; cut: ${cut.codes.join(", ")})`,
    );
  }
  return summarize(totals, seeds.length, print);
}
