import type { UpgradeError } from "../../../errors/upgrade-error";
import { hasKind } from "../../job/error-kinds";
import { isCleared, isRollbackDue } from "../../job/owners/judge";
import type { RunState } from "../../job/run-state";
import { hasRolledBack } from "./failure-facts";

/**
 * Why a run that suspects its change has not tried to undo it. Undefined if it has no such suspicion, or if it has tried:
 * the rollback then reports its own result.
 */
export function explainNoRollback(
  { regressions, request }: Pick<RunState, "regressions" | "request">,
  error: UpgradeError,
): string | undefined {
  const suspected = regressions.concluded().filter((each) => !isCleared(each));
  const isUndone = hasRolledBack(error) || hasKind(error, "fell-back");
  if (suspected.length === 0 || isUndone || error.code === "ROLLBACK_UNFINISHED") return undefined;
  if (!suspected.some(isRollbackDue))
    return "This run rolled nothing back, because no test has shown that the change is the cause.";
  return request.rollbackOnFailure
    ? undefined
    : "This run rolled nothing back, because rollbackOnFailure is off.";
}
