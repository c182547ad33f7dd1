/** What a failed run has concluded. The run record keeps it, so that later jobs and commands give the same explanation. */
export interface Diagnosis {
  /** The code of the error that `cause` describes. */
  readonly code: string;
  /** Whole sentences on one line, without advice. */
  readonly cause: string;
  /** The failure was also seen on a node that did not have the hop's change. */
  readonly failsWithoutChange?: true | undefined;
}

export const maxCauseLength = 1_000;

/** The code of the finding that shows it. */
export const lastRunFailed = "last-run-failed";
