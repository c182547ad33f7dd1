import { isRebootOnly, type UpgradeNode } from "../../../model/plan";
import { bootRemedy, describeStage, readPendingServices } from "../../../ports/pending-services";
import type { Ports } from "../../../ports";
import { checks } from "../../../verify/checks";
import { type PollResult, waitFor } from "../../../verify/wait-for";
import { checksFailedError, waitForChecks } from "../../cluster/checks/checks";
import { findNode, throwIfDeleted } from "../../cluster/cordon/cordon";
import type { RunState } from "../../job/run-state";
import type { NamedResult } from "../../../verify/check";
import type { PodFacts } from "../../../workloads/pod";
import {
  failedDaemonPodRemover,
  removeFailedDaemonPods,
} from "../../cluster/workloads/failed-daemon-pods";
import { isTalosLagging } from "../../cluster/workloads/static-pods";
import { checkApiServer } from "../../cluster/control-plane/serving-api-servers";
import type { NodeTurn } from "./node-turn";
import { unlessComponentFailed } from "../../cluster/control-plane/failed-components";

const intervalMs = 2_000;

/**
 * Waits until a node that has left the given boot is ready for both Talos and Kubernetes, and lets its DaemonSets
 * start again.
 *
 * @throws UpgradeError CHECKS_FAILED, LEASE_LOST.
 */
export async function awaitNodeReady(
  run: RunState,
  change: UpgradeNode,
  previousBootId: string,
): Promise<void> {
  const goal = { what: describeGoal(change), node: change.node };
  const isLagging = () => isTalosLagging(run, change.node);
  const result = await waitFor(run.ports, {
    node: change.node,
    what: "it to be ready",
    awaitsResponse: true,
    deadlineMs: run.request.timeouts.verifyMs,
    intervalMs,
    whileWaiting: failedDaemonPodRemover(run.ports, change.node),
    poll: () =>
      unlessComponentFailed(run, goal, checkReady(run.ports, change, previousBootId, isLagging)),
  });
  if (result.kind === "passed") return removeFailedDaemonPods(run.ports, result.value);
  throw checksFailedError(goal, result.lastReason, result.remedy);
}

/**
 * Waits for the cluster-wide checks after a node's upgrade.
 *
 * @throws UpgradeError CHECKS_FAILED.
 */
export function verifyClusterAfterNode(
  run: RunState,
  change: UpgradeNode,
  whileConfirming?: () => Promise<void>,
): Promise<readonly NamedResult[]> {
  return waitForChecks(run, {
    node: change.node,
    what: describeGoal(change),
    checks,
    deadlineMs: run.request.timeouts.verifyMs,
    whileWaiting: failedDaemonPodRemover(run.ports, change.node),
    whileConfirming,
    focus: {},
    toleratesLag: true,
    nextEvent: () => run.watch?.nextChange(change.node),
  });
}

/** Waits until a control-plane node's API server serves again. Throws UpgradeError CHECKS_FAILED. */
export async function awaitApiServer({ run, node, change }: NodeTurn): Promise<void> {
  if (node.role !== "controlplane") return;
  const wait = { node: node.name, what: "its API server to serve" };
  const result = await waitFor(run.ports, {
    ...wait,
    awaitsResponse: true,
    deadlineMs: run.request.timeouts.verifyMs,
    intervalMs,
    poll: () =>
      unlessComponentFailed(run, wait, checkApiServer(run, { ...node, address: change.address })),
  });
  if (result.kind !== "passed") throw checksFailedError(wait, result.lastReason, result.remedy);
}

function describeGoal(change: UpgradeNode): string {
  return `the cluster to be healthy after its ${isRebootOnly(change) ? "reboot" : "upgrade"}`;
}

/** Passes with the pods of the node. `isLagging` says whether to trust Kubernetes over Talos on its static pods. */
export async function checkReady(
  { talos, kubernetes }: Ports,
  change: UpgradeNode,
  previousBootId: string,
  isLagging?: () => Promise<boolean>,
): Promise<PollResult<readonly PodFacts[]>> {
  const { node, address } = change;
  const { stage, ready, unmetConditions } = await talos
    .machineStatus(address)
    .catch(async (error: unknown) => {
      await throwIfDeleted(kubernetes, change);
      throw error;
    });
  if (stage !== "running") {
    const pendingServices = stage === "booting" ? await readPendingServices(talos, address) : [];
    const seen = { name: node, address, stage, pendingServices };
    return { kind: "waiting", reason: describeStage(seen), remedy: bootRemedy([seen]) };
  }
  const lacksOnlyStaticPods =
    unmetConditions.length === 1 && unmetConditions[0]?.startsWith("staticPods:") === true;
  if (!ready && !(lacksOnlyStaticPods && (await isLagging?.()))) {
    return {
      kind: "waiting",
      reason: `${node} has unmet conditions: ${unmetConditions.join(", ") || "readiness"}`,
    };
  }
  const facts = await findNode(kubernetes, node);
  if (facts === undefined) return { kind: "waiting", reason: `${node} has left the cluster` };
  if (facts.bootId !== "" && facts.bootId === previousBootId) {
    return { kind: "waiting", reason: `kubelet on ${node} has not reported since its reboot` };
  }
  if (!facts.ready) return { kind: "waiting", reason: `${node} is not Ready` };
  // From now on, the watch is trusted only if it knows what the reboot did to the node's pods.
  return { kind: "passed", value: await kubernetes.podsOnNode(node) };
}
