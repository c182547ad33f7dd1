import { isFailing } from "../../model/regression";
import { concludedRegressions, judgedNodes } from "../failure/regressions";
import { changedTurn, outcomeOf } from "../node/changed-turns";
import type { NodeTurn } from "../node/node-turn";
import type { RunState } from "../run-state";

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
  const { recordedHop: hop, upgraded } = run.progress;
  const suspected = judgedNodes(run, "suspected");
  const contained = judgedNodes(run, "contained");
  const reverted = judgedNodes(run, "reverted");
  const suspects: Suspect[] = [];
  for (const changed of hop?.nodes.toReversed() ?? []) {
    const { node } = changed;
    if (!suspected.includes(node) || upgraded.get(node)?.isRolledBack) continue;
    const turn = changedTurn(run, changed);
    if (turn === undefined) continue;
    const outcome = outcomeOf(run, node);
    const hasOwnFailure = concludedRegressions(run).some(
      (each) => each.subject === node && isFailing(each),
    );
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
