import type { UpgradeError } from "../../../errors/upgrade-error";
import type { ObservedRegression } from "../../job/owners/judge";
import type { RunState } from "../../job/run-state";
import type { Selection } from "../../job/analysis";

/** A regression that a signal has stopped waiting for. */
export interface SignalReport extends ObservedRegression {
  /** The error that ends the run, for the state that the judge has found. */
  readonly toError: (state: "open" | "confirmed") => UpgradeError;
}

/** A source of evidence about the changed nodes. It may move pods for a counter-test, but leaves the verdict to the judge. */
export interface Signal {
  /**
   * Returns at once if everything works. Otherwise it waits for a recovery, calls `reportRegression` meanwhile, and
   * returns what still fails at its deadline. Throws UpgradeError RUN_STOPPED, CLUSTER_CALL_FAILED.
   */
  readonly observe: (run: RunState, selection: Selection) => Promise<readonly SignalReport[]>;
  /** Observes a regression again after a rollback that was its counter-test. Undefined for those of other signals. */
  readonly retest: (
    run: RunState,
    regression: ObservedRegression,
  ) => Promise<SignalReport | undefined>;
}
