/** What a failed run has concluded. The run record keeps it, so that later jobs and commands give the same explanation. */
export interface Diagnosis {
  /** The code of the error that `cause` describes. */
  readonly code: string;
  /** What every screen begins with. If it is absent, `cause` stands alone. */
  readonly headline?: string | undefined;
  /** The evidence: whole sentences on one line, without advice. */
  readonly cause: string;
  /** The failure was also seen on a node that did not have the hop's change. */
  readonly failsWithoutChange?: true | undefined;
  /** In a Talos hop, the run has rolled back only kubelets. */
  readonly isOfKubelets?: true | undefined;
  /** Only health checks that guard the next change have failed, such as one for a volume that is being rebuilt. */
  readonly isOfGuards?: true | undefined;
  /** Only pods that cannot pull their images have failed. */
  readonly isOfPulls?: true | undefined;
}

/** The headline and the evidence, on one line. */
export function describeDiagnosis({ headline = "", cause }: Diagnosis): string {
  return `${headline} ${cause}`.trim();
}

export const maxCauseLength = 1_000;

/** The code of the finding that shows it. */
export const lastRunFailed = "last-run-failed";
