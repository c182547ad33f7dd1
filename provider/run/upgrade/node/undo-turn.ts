import { UpgradeError } from "../../../errors/upgrade-error";
import { isPatch } from "../../../model/changes/parts";
import { isOfBoot } from "../../job/error-kinds";
import { isStop } from "../../job/stopping";
import { settleService } from "./containment";
import { saveEvidence } from "./evidence";
import { recordFailedAttempt } from "./fallback";
import type { NodeTurn } from "./node-turn";
import { closeHooks } from "./return-to-service";

/** Everything that happens after a phase has failed. A failure in here must not replace that error. */
export async function undoTurn(turn: NodeTurn, error: unknown): Promise<void> {
  await recordFailedAttempt(turn, error);
  const hasBooted = turn.hasBooted || isOfBoot(error);
  const isUnverified = turn.kubelet !== undefined && !turn.kubelet.isVerified;
  // A drained node stays cordoned unless its new kubelet was verified. The rest is left to `rollBackAfter`.
  if (isPatch(turn.change) || (isUnverified && !hasBooted))
    await settleService(turn, isUnverified && turn.cordon !== undefined && !isStop(error));
  else await settleBoot(turn, error);
  await closeHooks(turn, error instanceof UpgradeError ? error.code : "failed");
}

async function settleBoot(turn: NodeTurn, error: unknown): Promise<void> {
  const { run, node } = turn;
  await run.analysis.blameFailedTurn(turn, error);
  const isChanged = turn.hasBooted || isOfBoot(error);
  const isContained = run.regressions.judgedNodes("contained").includes(node.name);
  const isSuspected = isContained || run.regressions.judgedNodes("suspected").includes(node.name);
  // The logs also explain a failed installation.
  if (!isStop(error) && (isChanged ? isSuspected : turn.isAttemptOpen))
    await saveEvidence(run, node.name);
  const awaitsRollback =
    isChanged &&
    run.request.rollbackOnFailure &&
    run.regressions.judgedNodes("reverted").includes(node.name);
  if (isChanged) run.turns.end(turn, awaitsRollback ? "awaits-rollback" : "failed");
  if (!awaitsRollback) await settleService(turn, isContained);
}
