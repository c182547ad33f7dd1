import type { PodFacts } from "../../../workloads/pod";
import { isStateful, workloadKey, workloadOf } from "../../../workloads/workload";
import { nodesAwaitingRepair } from "../../job/hop/damage";
import { hopPolicy } from "../../job/hop/hop-policy";
import type { KnownFacts } from "../../job/run-state";
import { mayBeSlow } from "./start-times";
import type { Loss, Shortfall } from "./workload-recovery";

interface RepairExcuses {
  /** The `missingKeys` of what had failed before the repair. */
  readonly keys: ReadonlySet<string>;
  /** The nodes on which a failure is no new fault. */
  readonly nodes: ReadonlySet<string>;
}

/** What a wait for these nodes does not require during a repair. */
export function repairExcuses(run: KnownFacts, names: readonly string[]): RepairExcuses {
  const nodes = nodesAwaitingRepair(run);
  const [node = "", other] = names;
  // One node is examined before its repair to find out whether it is broken, and must stay cordoned.
  if (other === undefined && nodes.has(node) && !run.changes.patched.has(node))
    return { keys: new Set(), nodes: new Set([...nodes].filter((each) => each !== node)) };
  return { keys: new Set(hopPolicy(run).excused?.workloads), nodes };
}

/** Leaves out what had failed before a repair, and the pods on the nodes that it has yet to reach. */
export function withoutExcusedLosses(run: KnownFacts, losses: readonly Loss[]): readonly Loss[] {
  const names = losses.map(({ node }) => node);
  const { keys: excused, nodes: unrepaired } = repairExcuses(run, names);
  const isExcusedPod = (pod: PodFacts): boolean => {
    if (!unrepaired.has(pod.node) || mayBeSlow(run, pod)) return false;
    // Its peers may need a stateful pod for their quorum, so the turn of a node waits for it.
    return !isStateful(workloadOf(pod)) || names.length > 1;
  };
  const isExcused = ({ owner, unreadyPods }: Shortfall): boolean =>
    excused.has(workloadKey(owner)) || (unreadyPods.length > 0 && unreadyPods.every(isExcusedPod));
  return losses.map((loss) => ({
    ...loss,
    workloads: loss.workloads.filter((shortfall) => !isExcused(shortfall)),
    unhealthy: loss.unhealthy.filter(({ owner }) => !excused.has(workloadKey(owner))),
    resources: unrepaired.has(loss.node)
      ? []
      : loss.resources.filter(({ name }) => !excused.has(name)),
  }));
}
