import { isFailing } from "../../../model/regression";
import { changedTurn, outcomeOf } from "../../upgrade/node/changed-turns";
import type { NodeTurn } from "../../upgrade/node/node-turn";
import type { RunState } from "../../job/run-state";

/** A changed node, with what the judge has decided for it. */
export interface Suspect {
  readonly turn: NodeTurn;
  /** It must stay out of service. */
  readonly isBroken: boolean;
  readonly isReverted: boolean;
  /** Its workloads had recovered, so it may hold the newest copy of some data. */
  readonly hasPassed: boolean;
}

/** The suspected nodes that still have the change. Broken nodes come first, and then the newest changes. */
export function listSuspects(run: RunState): readonly Suspect[] {
  const { own, upgraded } = run.changes;
  const suspected = run.regressions.judgedNodes("suspected");
  const contained = run.regressions.judgedNodes("contained");
  const reverted = run.regressions.judgedNodes("reverted");
  const suspects: Suspect[] = [];
  for (const changed of own.toReversed()) {
    const { node } = changed;
    if (!suspected.includes(node) || upgraded.get(node)?.isRolledBack) continue;
    const turn = changedTurn(run, changed);
    if (turn === undefined) continue;
    const outcome = outcomeOf(run, node);
    const hasOwnFailure = run.regressions
      .concluded()
      .some((each) => each.subject === node && isFailing(each));
    const hasFailedTurn = outcome === "failed" || outcome === "awaits-rollback";
    const hasPassed = !hasFailedTurn || (changed.verified !== undefined && !hasOwnFailure);
    suspects.push({
      turn,
      isBroken: contained.includes(node),
      isReverted: reverted.includes(node),
      hasPassed,
    });
  }
  return suspects.toSorted((a, b) => Number(b.isBroken) - Number(a.isBroken));
}
