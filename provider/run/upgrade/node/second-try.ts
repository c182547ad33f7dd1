// After an inconclusive rollback, a change is tried once more: first where it failed, and for longer than that took.
import type { UpgradeNode } from "../../../model/plan";
import type { SecondTry } from "../../../model/unresolved";
import { secondTryOf } from "../../../model/watches";
import { requireChecksOfChange } from "../../cluster/checks/checks";
import { removeTaints } from "../../cluster/cordon/taints";
import { clusterNow } from "../../job/cluster-time";
import { observedNodes } from "../../job/hop/changed-nodes";
import { pendingNodeNames } from "../../job/progress";
import type { KnownFacts, RunState } from "../../job/run-state";
import { watchUntil } from "./watch-until";

const intervalMs = 30_000;

/** The change of the node that failed first, if the second try has yet to make it. */
export function findFirstFailed<Change extends UpgradeNode>(
  run: KnownFacts,
  pending: readonly Change[],
): Change | undefined {
  const { node } = secondTryOf(run.hopRecord.current, run.plannedHop) ?? {};
  return pending.find((change) => change.node === node);
}

/**
 * Call before each turn, and at the end of a hop. Observes a second try once, as soon as it has repeated the change that failed.
 *
 * @throws UpgradeError RUN_STOPPED, HEALTH_CHECK_CLOSED, and those of `requireChangedNodesHealthy`.
 */
export async function watchSecondTry(run: RunState): Promise<void> {
  const { hopRecord } = run;
  const due = secondTryOf(hopRecord.current, hopRecord.current);
  if (due === undefined || !hasRepeatedChange(run, due)) return;
  const { node, watchMs, since = Math.round(clusterNow(run)) } = due;
  hopRecord.amend({ secondTry: { ...due, since } });
  // They would send every new pod to the node that is not yet trusted.
  await removeTaints(run);
  const subject = node ?? "the cluster";
  await watchUntil(run, {
    wait: { ...(node !== undefined && { node }), what: "the second try to outlast the first" },
    until: since + watchMs,
    durationMs: watchMs,
    intervalMs,
    where: `while it observed the second try on ${subject}`,
    poll: async () => {
      await run.analysis.requireChangedNodesHealthy(run, { stage: "ending" });
      await requireChecksOfChange(run, `during the second try on ${subject}`);
    },
  });
  hopRecord.amend({ secondTry: undefined });
}

/** If the node is gone, any other one stands in for it. */
function hasRepeatedChange(run: KnownFacts, { node, hop, since }: SecondTry): boolean {
  if (node === undefined && hop?.kind === "kubernetes")
    return since !== undefined || run.progress.verification.isPending("kubernetes");
  const observed = observedNodes(run, "ending").map((each) => each.node);
  if (node !== undefined && observed.includes(node)) return true;
  return observed.length > 0 && !pendingNodeNames(run).has(node ?? "");
}
