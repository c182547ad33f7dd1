import type { UpgradeError } from "../../errors/upgrade-error";
import { perRun, type RunState } from "../run-state";

/** The change is guilty. */
export interface Verdict {
  readonly error: UpgradeError;
  /** The changed nodes that have the fault, or could get a pod that fails because of it. */
  readonly exposed: readonly string[];
  /** Those of them that are cordoned. The others only get a taint. */
  readonly broken: readonly string[];
  /** Those on which no pod can be reached. */
  readonly isolated?: readonly string[];
}

const memory = perRun((): { verdict?: Verdict } => ({}));

export function verdictOf(run: RunState): Verdict | undefined {
  return memory(run).verdict;
}

/** Of parallel workers, the first verdict counts. */
export function recordVerdict(run: RunState, verdict: Verdict): void {
  memory(run).verdict ??= verdict;
}
