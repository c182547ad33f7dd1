import type { ReportedRun } from "../model/state";

/** The code of the error that ended the run. Earlier releases stored it only in the text. */
export function errorCodeOf({ code, problem = "" }: ReportedRun): string | undefined {
  return code ?? /\nCode: (\w+)\s*$/.exec(problem)?.[1];
}
