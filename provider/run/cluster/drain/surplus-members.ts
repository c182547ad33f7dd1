import { hasCode } from "../../../errors/upgrade-error";
import { isSelected } from "../../../model/kubernetes-objects";
import { nameOf } from "../../../model/text";
import { waitFor, withRetry } from "../../../verify/wait-for";
import { namespacesOf } from "./assess";
import { pdbsOf } from "./obstacles";
import { evictablePods } from "./pods";
import { isReverting, type RunState } from "../../job/run-state";
import { requireRecovery } from "../workloads/workload-baseline";
import { isServing, type PodFacts } from "../../../workloads/pod";
import { isKind, parseWorkloadKey, workloadKey, workloadOf } from "../../../workloads/workload";

const scheduleMs = 60_000;

/**
 * Unless a PDB prevents it, a drain would take down all members of a StatefulSet on the node at once. That may be its
 * majority, or after earlier drains all of it. This evicts all but one of them in turn.
 *
 * @throws UpgradeError CLUSTER_CALL_FAILED, and the errors of `evict` and `requireRecovery`.
 */
export async function evictSurplusMembers(
  run: RunState,
  node: string,
  evict: (pod: PodFacts) => Promise<void>,
): Promise<void> {
  const request = (): Promise<readonly PodFacts[]> => findSurplusMembers(run, node);
  const pinned = new Set<string>();
  for (const pod of await withRetry(run.ports, { node, what: "its pods to be listed", request })) {
    if (pinned.has(setKey(pod))) continue;
    await evict(pod);
    if (await isUnschedulable(run, pod)) pinned.add(setKey(pod));
    else if (!(await awaitMember(run, node, pod))) return;
  }
}

/** False if a rollback must go on without it: the member may have moved to another node that has yet to be rolled back. */
async function awaitMember(run: RunState, node: string, evicted: PodFacts): Promise<boolean> {
  try {
    await requireRecovery(run, [node], "NODE_HAS_LESS", { only: setKey(evicted) });
    return true;
  } catch (error) {
    if (isReverting(run) && hasCode(error, "NODE_HAS_LESS", "LAST_REPLICA_NOT_BACK")) return false;
    throw error;
  }
}

async function findSurplusMembers(run: RunState, node: string): Promise<readonly PodFacts[]> {
  const { kubernetes } = run.ports;
  const sets = Object.entries(run.progress.workloadBaselines.get(node)?.ready ?? {}).filter(
    ([key, ready]) => isKind(parseWorkloadKey(key), "StatefulSet") && ready > 1,
  );
  if (sets.length === 0) return [];
  const pods = (await evictablePods(kubernetes, node)).filter(
    (pod) => isServing(pod) && !isSelected(run.request.brokenPods, pod.labels),
  );
  const surplus = sets.flatMap(([key]) => pods.filter((pod) => setKey(pod) === key).slice(1));
  const pdbs = surplus.length === 0 ? [] : await kubernetes.pdbs(namespacesOf(surplus));
  // A PDB that requires no ready pod keeps none.
  return surplus.filter((pod) =>
    pdbsOf(pod, pdbs).every((pdb) => pdb.disruptionsAllowed >= Math.max(1, pdb.currentHealthy)),
  );
}

/** A member with a local volume cannot return before its node does. */
async function isUnschedulable(run: RunState, evicted: PodFacts): Promise<boolean> {
  const result = await waitFor(run.ports, {
    node: evicted.node,
    what: `pod ${nameOf(evicted)} to be scheduled`,
    deadlineMs: scheduleMs,
    intervalMs: 5_000,
    poll: async () => {
      const pods = await run.ports.kubernetes.podsIn(evicted.namespace);
      const { node = "", unscheduled } = pods.find(({ name }) => name === evicted.name) ?? {};
      if (node === "" && unscheduled === undefined)
        return { kind: "waiting", reason: "it has no node" };
      return { kind: "passed", value: node === "" };
    },
  });
  return result.kind === "passed" && result.value;
}

function setKey(pod: PodFacts): string {
  return workloadKey(workloadOf(pod));
}
