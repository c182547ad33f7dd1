import { unlessPortError } from "../../ports";
import { failuresOf, runChecks } from "../../verify/check";
import { asWaiting } from "../../verify/wait-for";
import { expectationOf } from "../checks";
import { findLosses } from "../workloads/workload-baseline";
import type { Shortfall } from "../workloads/workload-recovery";
import { checksOfNodes } from "./containment";
import type { NodeTurn } from "./node-turn";
import { checkReady } from "./verify-node";
import { isPullFailing, isStarting } from "../../workloads/failing-pods";
import { wasHealthy } from "../observation/pod-faults";

/**
 * Whether something that fails was seen on the node itself. That is the evidence for a rollback, so a request that fails
 * counts for nothing. Keeping a node cordoned takes less: see `isNodeBroken`.
 */
export async function showsFault(turn: NodeTurn): Promise<boolean> {
  for (const probe of [isUnready, hasFailingPods, failsOwnChecks]) {
    const hasFault = await probe(turn).catch((error: unknown) => void asWaiting(error));
    if (hasFault === true) return true;
  }
  return false;
}

async function isUnready({ run, change, bootId }: NodeTurn): Promise<boolean> {
  return (await checkReady(run.ports, change, bootId)).kind !== "passed";
}

/** Pods that have moved here from other nodes are no evidence until they are tested: see `runCounterTest`. */
async function hasFailingPods({ run, change: { node } }: NodeTurn): Promise<boolean> {
  const [own] = await findLosses(run, [node], { isNodeOnly: true });
  if (own !== undefined && (own.resources.length > 0 || own.workloads.some(isNodeFault)))
    return true;
  const [all] = await findLosses(run, [node], {});
  return (all?.workloads ?? []).some(({ unreadyPods }) => {
    const failing = unreadyPods.filter(
      (pod) => pod.node !== "" && !isStarting(pod) && !isPullFailing(pod),
    );
    // A workload that also fails on a node without the change has another cause.
    if (!failing.every((pod) => run.progress.upgraded.has(pod.node))) return false;
    return failing.some((pod) => pod.node === node && wasHealthy(run, pod));
  });
}

/** A DaemonSet's pod or a static pod was ready here before the change. Only a registry can be blamed instead. */
function isNodeFault({ unreadyPods }: Shortfall): boolean {
  return unreadyPods.length === 0 || !unreadyPods.every(isPullFailing);
}

/** Whether the checks of nodes find more with this node than without it. */
async function failsOwnChecks({ run, node }: NodeTurn): Promise<boolean> {
  const snapshot = await run.observe();
  if (!snapshot.nodes.some(({ name }) => name === node.name)) return false;
  const all = expectationOf(run, snapshot);
  const failuresWithout = async (skipped: readonly string[]): Promise<string | undefined> => {
    const subject = { ...run.ports, snapshot, expected: { ...all, inFlight: new Set(skipped) } };
    const results = await unlessPortError(runChecks(checksOfNodes, subject));
    return results && failuresOf(results).join();
  };
  const others = [...all.inFlight].filter((name) => name !== node.name);
  const [withNode, withoutNode] = [
    await failuresWithout(others),
    await failuresWithout([...others, node.name]),
  ];
  return withNode !== undefined && withoutNode !== undefined && withNode !== withoutNode;
}
