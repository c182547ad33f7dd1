import { pulumiUp } from "../../errors/commands";
import { joinMessages, type Message, msg } from "../../errors/message";
import { hasCode, UpgradeError, withoutChanges } from "../../errors/upgrade-error";
import { listed } from "../../model/text";
import { unlessPortError } from "../../ports";
import { failuresOf, runChecks } from "../../verify/check";
import {
  controlPlaneComponents,
  diagnostics,
  kubeProxy,
  machinesRunning,
  nodesReady,
  schematicsKept,
  servicesHealthy,
} from "../../verify/checks";
import { asWaiting } from "../../verify/wait-for";
import { expectationOf } from "../checks";
import { cordon } from "../drain/cordon";
import { withdrawTraffic } from "../drain/withdraw-traffic";
import { perRun, type RunState } from "../run-state";
import { followNode } from "../follow-node";
import type { NodeTurn } from "./node-turn";
import { awaitOwnPods, hasPendingPods } from "../workloads/own-pods";
import { uncordon } from "./return-to-service";
import { awaitNodeReady, checkReady } from "./verify-node";
import { probeRecovery } from "../workloads/workload-baseline";

/** The failed nodes that are schedulable, because their pods can run nowhere else. */
const neededNodes = perRun(() => new Set<string>());

/** Whether the node itself is, or may be, broken after this error. The cause can also be another node or a workload. */
export async function isNodeBroken(turn: NodeTurn, error: unknown): Promise<boolean> {
  if (hasCode(error, "NODE_LEFT_KUBERNETES", "NODE_RENAMED", "LEASE_LOST")) return false;
  if (hasCode(error, "NODE_FELL_BACK")) return !(await recoversOnOldSystem(turn));
  if (hasCode(error, "NODE_NOT_BACK", "NODE_SHUTDOWN_HANGS")) return true;
  if (hasCode(error, "NODE_CAME_BACK_DIFFERENT", "NODE_IN_MAINTENANCE")) return true;
  if (!turn.hasBooted) return turn.wasContained;
  if (!(await isHealthyNow(turn))) return true;
  if (turn.cordon === undefined) return false;
  // It has not passed its verification, and a container in a crash loop is ready now and then.
  return !hasCode(error, "CHECKS_FAILED") || !(await isAnotherNodeFailing(turn));
}

/** One probe of the node's readiness and its own pods. */
export async function isHealthyNow({ run, change, bootId }: NodeTurn): Promise<boolean> {
  const readiness = await checkReady(run.ports, change, bootId).catch(() => undefined);
  if (readiness?.kind !== "passed") return false;
  return (await probeRecovery(run, change.node, { isNodeOnly: true })) !== undefined;
}

async function recoversOnOldSystem({ run, change, bootId }: NodeTurn): Promise<boolean> {
  try {
    await awaitNodeReady(run, await followNode(run.ports, change), bootId);
    return await awaitOwnPods(run, change.node);
  } catch (error) {
    if (!(error instanceof UpgradeError)) throw error;
    return false;
  }
}

export const checksOfNodes = [
  nodesReady,
  machinesRunning,
  servicesHealthy,
  schematicsKept,
  controlPlaneComponents,
  kubeProxy,
  diagnostics,
];

async function isAnotherNodeFailing({ run, node }: NodeTurn): Promise<boolean> {
  const snapshot = await run.observe().catch((error: unknown) => void asWaiting(error));
  if (snapshot === undefined) return false;
  const all = expectationOf(run, snapshot);
  const expected = { ...all, inFlight: new Set([...all.inFlight, node.name]) };
  const subject = { ...run.ports, snapshot, expected };
  return failuresOf((await unlessPortError(runChecks(checksOfNodes, subject))) ?? []).length > 0;
}

/** After a failure, keeps a broken node out of service unless its pods need it, and uncordons any other. Only warns. */
export async function settleService(turn: NodeTurn, isBroken: boolean): Promise<void> {
  const { run, node } = turn;
  try {
    if (isBroken && (await contain(turn))) return;
    await uncordon(turn, { staysProtected: false });
    if (isBroken) neededNodes(run).add(node.name);
  } catch (failure) {
    if (!(failure instanceof UpgradeError)) throw failure;
    run.ports.reporter.warn(msg`${node.name}: ${withoutChanges(failure)}`);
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
    turn.run.ports.reporter.warn(msg`${turn.node.name}: ${withoutChanges(failure)}`);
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

/** For the error of a run: which failed nodes are out of service, and which are not. */
export function containmentAdvice(run: RunState): Message | undefined {
  // Someone may have uncordoned a node in the meantime.
  const uncordoned = run.snapshot.nodes.filter(({ unschedulable }) => !unschedulable);
  const contained = [...run.progress.nodes.outOfService].filter(
    (node) => !uncordoned.some(({ name, cordonState }) => name === node && cordonState),
  );
  const needed = [...neededNodes(run)];
  const lines: Message[] = [];
  if (contained.length > 0)
    lines.push(
      msg`Kept out of service (cordoned): ${listed(contained)}. The next ${pulumiUp} releases a node once it is healthy.`,
    );
  if (needed.length > 0 && run.snapshot.nodes.length > 1)
    lines.push(`Not kept out of service, because pods can run nowhere else: ${listed(needed)}.`);
  return lines.length === 0 ? undefined : joinMessages(lines, "\n");
}
