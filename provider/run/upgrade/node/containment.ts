import { joinMessages, type Message } from "../../../errors/message";
import { quoteWithAdvice, UpgradeError } from "../../../errors/upgrade-error";
import { listed } from "../../../model/text";
import { unlessPortError } from "../../../ports";
import { isCrashLooping } from "../../../workloads/failing-pods";
import { isActive, needsEviction, type PodFacts } from "../../../workloads/pod";
import { clusterNow } from "../../job/cluster-time";
import { liveScheduler, namespacesOf } from "../../cluster/drain/assess";
import { cordon } from "../../cluster/cordon/cordon";
import { withdrawTraffic } from "../../cluster/drain/withdraw-traffic";
import type { RunState } from "../../job/run-state";
import { warnOfError } from "../../job/warn-of-error";
import { hasPendingPods } from "../../cluster/workloads/own-pods";
import type { NodeTurn } from "./node-turn";
import { uncordon } from "./return-to-service";

/** After a failure, keeps a broken node out of service unless its pods need it, and uncordons any other. Only warns. */
export async function settleService(turn: NodeTurn, isBroken: boolean): Promise<void> {
  const { run, node } = turn;
  try {
    if (isBroken && (await contain(turn))) return;
    await uncordon(turn, { staysProtected: false });
    if (isBroken) run.summary.neededNodes.add(node.name);
  } catch (failure) {
    if (!(failure instanceof UpgradeError)) throw failure;
    warnOfError(run, `${node.name}:`, failure, quoteWithAdvice);
  } finally {
    run.progress.nodes.endTurn(node.name);
    if (turn.cordon === undefined && !turn.wasContained)
      run.progress.nodes.returnToService(node.name);
  }
}

/** Keeps a broken node out of service while its rollback waits, unless its pods need it. */
export async function containOrWarn(turn: NodeTurn): Promise<void> {
  try {
    await contain(turn);
  } catch (failure) {
    if (!(failure instanceof UpgradeError)) throw failure;
    warnOfError(turn.run, `${turn.node.name}:`, failure, quoteWithAdvice);
  }
}

async function contain(turn: NodeTurn): Promise<boolean> {
  const { run, node } = turn;
  if (turn.hasPinnedPods || run.snapshot.nodes.length === 1) return false;
  if (await hasPendingPods(run, node.name)) return false;
  const isInService = turn.cordon === undefined;
  if (isInService) turn.cordon = { wasCordoned: await cordon(run.ports, node.name) };
  run.progress.nodes.contain(node.name);
  if (isInService) await withdrawTraffic(run, node.name);
  return true;
}

/** Whether a pod that fails on the node could run on no other. False if that cannot be read. */
export async function hasFailingPinnedPod(run: RunState, node: string): Promise<boolean> {
  const { kubernetes } = run.ports;
  const isFailing = (pod: PodFacts): boolean =>
    pod.node === node &&
    isActive(pod) &&
    needsEviction(pod) &&
    (!pod.ready || isCrashLooping(pod, clusterNow(run)));
  const failing = (await unlessPortError(kubernetes.podsOnNode(node)))?.filter(isFailing) ?? [];
  if (failing.length === 0) return false;
  const facts = await unlessPortError(kubernetes.scheduling(namespacesOf(failing)));
  if (facts === undefined) return false;
  const scheduler = liveScheduler({ ...facts, addOns: run.request.addOns });
  return facts.pods
    .filter(isFailing)
    .some((pod) => scheduler.schedulableNodes(pod).every((each) => each === node));
}

/** For the error of a run: which failed nodes are out of service, and which are not. */
export function containmentAdvice(
  run: Pick<RunState, "progress" | "snapshot" | "summary">,
): Message | undefined {
  // Someone may have uncordoned a node in the meantime.
  const uncordoned = run.snapshot.nodes.filter(({ unschedulable }) => !unschedulable);
  const contained = [...run.progress.nodes.outOfService].filter(
    (node) => !uncordoned.some(({ name, cordonState }) => name === node && cordonState),
  );
  const needed = [...run.summary.neededNodes];
  const lines: Message[] = [];
  if (contained.length > 0)
    lines.push(
      `Out of service until a run finds ${contained.length === 1 ? "it" : "them"} healthy: ${listed(contained.toSorted())}.`,
    );
  if (needed.length > 0 && run.snapshot.nodes.length > 1)
    lines.push(`Not kept out of service, because pods can run nowhere else: ${listed(needed)}.`);
  return lines.length === 0 ? undefined : joinMessages(lines, "\n");
}
