import { allChanges } from "../../../model/changes/hop-changes";
import { changedAt } from "../../../model/unresolved";
import { secondTryWatchMs } from "../../../model/watches";
import { clusterNow } from "../../job/cluster-time";
import type { KnownFacts } from "../../job/run-state";

/** Call before a rollback. Stores where and how late the change has failed, in case it gets a second try. */
export function noteFirstFailure(run: KnownFacts): void {
  const { hopRecord, regressions } = run;
  const now = run.ports.clock.now();
  const [first] = regressions
    .due()
    .toSorted((left, right) => regressions.openMs(right, now) - regressions.openMs(left, now));
  if (first === undefined || !run.request.rollbackOnFailure) return;
  const [node] = first.nodes;
  const changed = allChanges(hopRecord.current).findLast((each) => each.node === node);
  const began = (changed && changedAt(changed)) ?? hopRecord.current?.kubernetes?.at ?? -Infinity;
  const shownAt = clusterNow(run) - regressions.openMs(first, now);
  hopRecord.amend({ secondTry: { node, watchMs: secondTryWatchMs(shownAt - began) } });
}
