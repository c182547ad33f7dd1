import { UpgradeError } from "../../errors/upgrade-error";
import type { Node } from "../../model/node";
import type { UpgradeNode } from "../../model/plan";
import { readFailClosedWebhooks } from "../../disruption/webhooks";
import type { KubernetesApi } from "../../ports";
import { unlessForbidden } from "../../storage/attached-volumes";
import { withRetry } from "../../verify/wait-for";
import { pendingNodes } from "../progress";
import { releaseWorkers } from "../drain/autoscalers";
import { awaitDrainable } from "../drain/await-drainable";
import { isSingleNode } from "../drain/obstacles";
import { withCordon } from "../drain/cordon";
import { drain } from "../drain/drain";
import { requireDrainAllowed, requireNoGuardedPod } from "../drain/drain-guards";
import { lastReplicasAlone, namesOf, pausing, type Workload } from "../drain/last-replicas";
import type { ReplacedPods } from "../drain/pods";
import { watchPauses } from "../drain/watch-pauses";
import { factsOfNode, runHooks } from "../hooks";
import { requireOwnChecks } from "../checks";
import type { RunState } from "../run-state";
import { throwIfStopped, stopError } from "../stopping";
import { recordBaseline, requireRecovery } from "./workload-baseline";
import { bootImage } from "./boot-image";
import { requireImage } from "./pull-image";
import { clearAfterUpgrade, recordingFallback, withAttempt } from "./fallback";
import { expectedSystem } from "./follow-node";
import { awaitDetached, spareLastCopies } from "./protect-storage";
import { requireSafety, requireWhole } from "./require-safety";

/**
 * Upgrades one node whose turn it is, and says first which workloads have their last ready replica there.
 *
 * @throws UpgradeError of `lastReplicasAlone` and `upgradeNode`.
 */
export async function upgradeInTurn(
  run: RunState,
  change: UpgradeNode,
  deadlineMs: number,
): Promise<void> {
  const last = await lastReplicasAlone(run, change.node);
  await upgradeWithLast(run, change, { last, deadlineMs });
}

/** The same, where the last replicas are known already. */
export async function upgradeWithLast(
  run: RunState,
  change: UpgradeNode,
  { last, deadlineMs }: { last: readonly Workload[]; deadlineMs: number },
): Promise<void> {
  const { node } = change;
  const { reporter } = run.ports;
  const workloads = await pausing(run, node, last);
  if (workloads.length > 0) {
    reporter.warn(
      `${node}: runs the last ready replica of ${namesOf(workloads)}, which pauses until another is ready`,
    );
  }
  const endWatch = watchPauses(
    run.ports,
    workloads,
    () => run.snapshot.nodes.length === 1 && run.record.inFlight.has(node),
  );
  try {
    await upgradeNode(run, change, deadlineMs);
  } finally {
    endWatch();
    reporter.begins?.({ of: "node", name: node, does: undefined });
  }
}

/**
 * Brings one node to its image, from the first guard until the cluster is whole again.
 *
 * @throws UpgradeError of whatever did not hold, RUN_STOPPED until the node is told to go down; the cordon is
 * restored then as well.
 */
export async function upgradeNode(
  run: RunState,
  change: UpgradeNode,
  deadlineMs: number,
): Promise<void> {
  const node = findNode(run, change.node);
  const { drain: settings, allow } = run.request;
  const started = run.ports.clock.now();
  run.ports.reporter.begins?.({ of: "node", name: node.name, does: "waits" });
  await requireImage(run, change, deadlineMs);
  await spareLastCopies(run, node.name);
  await awaitDrainable(run, [node.name], "node");
  await requireOwnChecks(run, beforeDown(node.name), node.name);
  await requireSafety(run, node);
  const { inFlight } = run.record;
  await requireDrainAllowed(run.ports, { node: node.name, settings, allow, inFlight });
  await recordBaseline(run, [node.name], { withReplicas: true, isRetry: true });
  await withNodeHooks(run, change, async () => {
    // Talos removes an image that it has not used for an hour, and the waits may have taken longer (v1.13.0
    // controllers/cri/image_gc.go).
    await requireImage(run, change, deadlineMs);
    run.record.inFlight.add(node.name);
    let booted: UpgradeNode;
    try {
      const bringOver = () => bringDownAndUp(run, change, deadlineMs);
      booted = await withCordon(run.ports, node.name, bringOver, {
        patienceMs: run.request.timeouts.verifyMs,
        // Only while another worker is pending, so that after a kill the next run has a reason to release it.
        staysProtected: () =>
          pendingNodes(run, "upgrade-worker").some(
            (each) => !inFlight.has(each.node) && run.record.upgraded.get(each.node) !== each.to,
          ),
      });
    } finally {
      run.record.inFlight.delete(node.name);
    }
    await recordingFallback(run, () => requireWhole(run, booted), { from: change.from });
  });
  await requireRecovery(run, [node.name]);
  await clearAfterUpgrade(run, change.node);
  const kind = node.role === "controlplane" ? "controlPlaneNodeMs" : "workerMs";
  run.record.timings.push({ kind, ms: run.ports.clock.now() - started });
}

/** The hooks before the node, the work, and the hooks after it, however it ended. */
async function withNodeHooks(
  run: RunState,
  change: UpgradeNode,
  work: () => Promise<void>,
): Promise<void> {
  const facts = factsOfNode(change);
  let outcome = `runs Talos ${change.to}`;
  try {
    await runHooks(run, { moment: "beforeNode", ...facts });
    await work();
  } catch (error) {
    outcome = error instanceof UpgradeError ? error.code : "failed";
    throw error;
  } finally {
    await runHooks(run, { moment: "afterNode", ...facts, outcome });
  }
}

async function bringDownAndUp(
  run: RunState,
  change: UpgradeNode,
  deadlineMs: number,
): Promise<UpgradeNode> {
  const { ports } = run;
  const node = findNode(run, change.node);
  const replaced = await drainUnlessSingle(run, node.name);
  // Draining took its time: the other nodes must still be healthy, and no new pods may have come.
  await requireSafety(run, node);
  await requireNoGuardedPod(ports, { node: change.node, replaced });
  throwIfStopped(run, beforeDown(change.node));
  const expected = expectedSystem(node, change, run.request);
  const boot = () => {
    run.record.begun.push(change);
    return bootImage(run, { node, change, deadlineMs, replaced });
  };
  return withAttempt(run, { change, expected }, boot);
}

async function drainUnlessSingle(run: RunState, node: string): Promise<ReplacedPods> {
  const { ports } = run;
  const ask = (): ReturnType<KubernetesApi["nodes"]> => ports.kubernetes.nodes();
  if (isSingleNode(await withRetry(ports, { node, what: "the nodes to be listed", ask }))) {
    ports.reporter.info(`${node}: is the only node, so its pods shut down with it`, "progress");
    return new Map();
  }
  ports.reporter.begins?.({ of: "node", name: node, does: "drains" });
  await awaitDrainable(run, [node], "cordoned");
  const replaced = await drainNode(run, node);
  ports.reporter.status(`${node}: drained`);
  await awaitDetached(run, node);
  await releaseWorkers(ports);
  return replaced;
}

async function drainNode(run: RunState, node: string): Promise<ReplacedPods> {
  const { ports, request, record } = run;
  const evicted = new Set<string>();
  const deleted = new Set<string>();
  const replaced: ReplacedPods = new Map();
  const { drain: settings, allow } = request;
  // The preview warns if they cannot be read. The drain then goes without their order.
  const webhooks = await withRetry(ports, {
    node,
    what: "the admission webhooks to be listed",
    ask: () =>
      readFailClosedWebhooks(ports.kubernetes, request.lease.namespace).catch(unlessForbidden),
  });
  try {
    await drain(ports, {
      node,
      settings,
      allow,
      inFlight: record.inFlight,
      webhooks: webhooks ?? [],
      interruption: () => stopError(run, beforeDown(node)),
      evicted,
      deleted,
      replaced,
    });
    return replaced;
  } finally {
    if (evicted.size > 0) record.notes.push(`pods evicted from ${node}: ${evicted.size}`);
    if (deleted.size > 0) {
      const names = [...deleted].toSorted().join(", ");
      record.notes.push(`pods deleted from ${node} despite disruption budgets: ${names}`);
    }
  }
}

function beforeDown(node: string): string {
  return `before ${node} went down`;
}

function findNode(run: RunState, name: string): Node {
  const node = run.snapshot.nodes.find((candidate) => candidate.name === name);
  if (node !== undefined) return node;
  throw new UpgradeError("NODE_LEFT_KUBERNETES", { values: { node: name } });
}
