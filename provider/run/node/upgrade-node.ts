import { knownAddOns } from "../../add-ons/catalogue";
import { UpgradeError } from "../../errors/upgrade-error";
import type { Node } from "../../model/node";
import { isRebootOnly, type UpgradeNode } from "../../model/plan";
import { readFailClosedWebhooks } from "../../disruption/webhooks";
import type { KubernetesApi, PodFacts } from "../../ports";
import { unlessForbidden } from "../../storage/attached-volumes";
import { withRetry } from "../../verify/wait-for";
import { pendingNodes } from "../progress";
import { releaseWorkers } from "../drain/autoscalers";
import { readIdlePods, warnOfRemainingWork } from "../drain/await-work";
import { isSingleNode } from "../../disruption/assess-node";
import { hasPreparingHook } from "../../model/request";
import { pullReplicaImages } from "../drain/pull-replica-images";
import { withCordon } from "../drain/cordon";
import { drain } from "../drain/drain";
import { requireDrainAllowed, requireNoCoveredPod } from "../drain/drain-guards";
import {
  awaitOtherReplicas,
  namesOf,
  unavailableWorkloads,
  type Workload,
} from "../drain/last-replicas";
import type { ReplacedPods } from "../drain/pods";
import { taintWaitingNodes } from "../drain/taints";
import { operatorSources, watchPauses } from "../drain/watch-pauses";
import { factsOfNode, runHooks } from "../hooks";
import { recordChange } from "../begun-hop";
import { renewBackup, renewBackupBeforeDrain } from "../steps/back-up";
import {
  awaitNodeConditions,
  beforeDown,
  refreshNodeConditions,
} from "../conditions/node-conditions";
import type { RunState } from "../run-state";
import { throwIfStopped, stopError } from "../stopping";
import { probeRecovery, recordBaseline, requireRecovery } from "./workload-baseline";
import { storeBeforeEviction } from "./stored-baselines";
import { evictSurplusMembers } from "./surplus-members";
import { bootImage } from "./boot-image";
import { requireImage } from "./pull-image";
import { clearAfterUpgrade, recordingFallback, withAttempt } from "./fallback";
import { expectedSystem } from "./follow-node";
import { withNodeEvents } from "./node-events";
import { pauseBefore, startPause } from "./pause-between-nodes";
import { awaitSwitchovers, locatePrimaries } from "./primaries";
import { awaitDetached } from "./protect-storage";
import { validateStaged } from "./validate-staged";
import { verifyNodeUpgrade } from "./verify-node";
import { watched } from "../../ports/requests";

/**
 * Upgrades one node, after warning about workloads whose last ready replica runs on it.
 *
 * @throws UpgradeError from `awaitOtherReplicas` and `upgradeNode`.
 */
export async function upgradeNodeAlone(
  run: RunState,
  change: UpgradeNode,
  deadlineMs: number,
): Promise<void> {
  const last = await awaitOtherReplicas(run, change.node);
  await upgradeAndAwaitReplicas(run, change, { last, deadlineMs });
}

/** Like `upgradeNodeAlone`, for a caller that already knows the last replicas. */
export async function upgradeAndAwaitReplicas(
  run: RunState,
  change: UpgradeNode,
  { last, deadlineMs }: { last: readonly Workload[]; deadlineMs: number },
): Promise<void> {
  const { node } = change;
  const { reporter } = run.ports;
  const workloads = await unavailableWorkloads(run, node, last);
  if (workloads.length > 0) {
    reporter.warn(
      `${node}: runs the last ready replica of ${namesOf(workloads)}, which will be unavailable until a replacement is ready`,
    );
  }
  const endWatch = watchPauses(
    run.ports,
    [...workloads, ...(await operatorSources(run.ports, node, knownAddOns(run.request)))],
    () => run.snapshot.nodes.length === 1 && run.progress.inFlight.has(node),
  );
  try {
    await pullReplicaImages(run, node, workloads);
    await upgradeNode(run, change, deadlineMs);
  } finally {
    endWatch();
    reporter.phaseStarted?.({ of: "node", name: node, does: undefined });
  }
  // Counts the switchovers that this node has caused.
  await locatePrimaries(run);
}

/**
 * Upgrades one node, from the first safety check until the cluster is healthy again.
 *
 * @throws UpgradeError from any failed check, or RUN_STOPPED until the upgrade is requested. The cordon is restored in
 * either case.
 */
export async function upgradeNode(
  run: RunState,
  change: UpgradeNode,
  deadlineMs: number,
): Promise<void> {
  const { ports, progress } = run;
  const node = findNode(run, change.node);
  const { name } = node;
  ports.reporter.phaseStarted?.({ of: "node", name, does: "waits" });
  await pauseBefore(run, name);
  const started = ports.clock.now();
  await validateStaged(ports, node);
  await requireImage(run, change, deadlineMs);
  const reads = await awaitNodeConditions(run, node, "before");
  await run.checkGate?.(change);
  throwIfStopped(run, beforeDown(name));
  await recordBaseline(run, [name], { withReplicas: true, isRetry: true, reads });
  await checkDrainAllowed(run, name);
  await withNodeEvents(ports, change, async () => {
    const recoveredAt = await withNodeHooks(run, change, async () => {
      await renewBackupBeforeDrain(run, node);
      // Talos removes an image that it has not used for an hour, and the waits may have taken longer (v1.13.0
      // controllers/cri/image_gc.go).
      await requireImage(run, change, deadlineMs);
      const booted = await whileCordoned(run, name, async () => {
        const replaced = await drainUnlessSingle(run, node);
        await renewBackup(run);
        await awaitNodeConditions(run, node, "drained");
        await requireNoCoveredPod(ports, { node: name, replaced });
        await warnOfRemainingWork(run, name);
        throwIfStopped(run, beforeDown(name));
        return boot(run, { node, change, deadlineMs, replaced });
      });
      return verify(run, booted);
    });
    await requireRecovery(run, [name], "NODE_HAS_LESS", { recoveredAt });
    startPause(run);
    await clearAfterUpgrade(run, name);
  });
  const kind = node.role === "controlplane" ? "controlPlaneNodeMs" : "workerMs";
  // A reboot says little about how long the next upgrade will take.
  if (!isRebootOnly(change)) progress.timings.push({ kind, ms: ports.clock.now() - started });
}

function checkDrainAllowed({ ports, request, progress }: RunState, node: string): Promise<void> {
  const { drain: settings, allow, brokenPods, addOns } = request;
  const { inFlight } = progress;
  const awaitsHook = hasPreparingHook(request);
  return requireDrainAllowed(ports, {
    node,
    settings,
    allow,
    brokenPods,
    addOns,
    inFlight,
    awaitsHook,
  });
}

async function whileCordoned<T>(run: RunState, node: string, work: () => Promise<T>): Promise<T> {
  const { inFlight, upgraded } = run.progress;
  inFlight.add(node);
  try {
    return await withCordon(run.ports, node, work, {
      apiTimeoutMs: run.request.timeouts.verifyMs,
      // Only while another worker is pending, so that after a kill the next run has a reason to release it.
      staysProtected: () =>
        pendingNodes(run, "upgrade-worker").some(
          (each) => !inFlight.has(each.node) && upgraded.get(each.node)?.to !== each.to,
        ),
    });
  } finally {
    inFlight.delete(node);
  }
}

/** Installs the image and reboots, after recording the attempt on the Node and the Lease. */
function boot(run: RunState, task: Parameters<typeof bootImage>[1]): Promise<UpgradeNode> {
  const { node, change } = task;
  return withAttempt(run, { change, expected: expectedSystem(node, change, run.request) }, () => {
    recordChange(run, change);
    return bootImage(run, task);
  });
}

/** Returns the result of a `probeRecovery`, so that its confirmation period overlaps with that of the checks. */
async function verify(run: RunState, booted: UpgradeNode): Promise<number | undefined> {
  let recoveredAt: number | undefined;
  const whileConfirming = async (): Promise<void> => {
    recoveredAt = await probeRecovery(run, booted.node);
  };
  await recordingFallback(run, () => verifyNodeUpgrade(run, booted, whileConfirming), {
    from: booted.from,
  });
  return recoveredAt;
}

/** Runs `work` between the beforeNode and afterNode hooks. The afterNode hooks also run after a failure. */
async function withNodeHooks<T>(
  run: RunState,
  change: UpgradeNode,
  work: () => Promise<T>,
): Promise<T> {
  const facts = factsOfNode(change);
  let outcome = `runs Talos ${change.to}`;
  try {
    await runHooks(run, { moment: "beforeNode", ...facts });
    return await work();
  } catch (error) {
    outcome = error instanceof UpgradeError ? error.code : "failed";
    throw error;
  } finally {
    await runHooks(run, { moment: "afterNode", ...facts, outcome });
  }
}

async function drainUnlessSingle(run: RunState, target: Node): Promise<ReplacedPods> {
  const node = target.name;
  const { ports } = run;
  const request = (): ReturnType<KubernetesApi["nodes"]> => watched(ports.kubernetes).nodes();
  if (isSingleNode(await withRetry(ports, { node, what: "the nodes to be listed", request }))) {
    ports.reporter.info(`${node}: is the only node, so its pods shut down with it`, "progress");
    await refreshNodeConditions(run, target, "undrained");
    return new Map();
  }
  ports.reporter.phaseStarted?.({ of: "node", name: node, does: "drains" });
  await taintWaitingNodes(run);
  await refreshNodeConditions(run, target, "cordoned");
  await storeBeforeEviction(run, node);
  const replaced = await drainNode(run, node);
  ports.reporter.status(`${node}: drained`);
  await awaitSwitchovers(run, node, () => stopError(run, beforeDown(node)));
  await awaitDetached(run, node);
  await releaseWorkers(ports);
  return replaced;
}

async function drainNode(run: RunState, node: string): Promise<ReplacedPods> {
  const { ports, request, progress } = run;
  const evicted = new Set<string>();
  const deleted = new Set<string>();
  const replaced: ReplacedPods = new Map();
  const { drain: settings, allow } = request;
  // The preview warns if webhooks cannot be read. The drain then evicts without ordering their pods.
  const webhooks = await withRetry(ports, {
    node,
    what: "the admission webhooks to be listed",
    request: () =>
      readFailClosedWebhooks(ports.kubernetes, request.lease.namespace).catch(unlessForbidden),
  });
  const task = {
    node,
    settings,
    allow,
    brokenPods: request.brokenPods,
    addOns: request.addOns,
    inFlight: progress.inFlight,
    webhooks: webhooks ?? [],
    interruption: () => stopError(run, beforeDown(node)),
    idle: await readIdlePods(run, node),
    evicted,
    deleted,
    replaced,
  };
  const evictOnly = ({ uid }: PodFacts): Promise<void> => {
    const podsOnNode: KubernetesApi["podsOnNode"] = async (name) =>
      (await ports.kubernetes.podsOnNode(name)).filter((pod) => pod.uid === uid);
    const kubernetes = { ...ports.kubernetes, podsOnNode };
    return drain({ ...ports, kubernetes }, { ...task, replaced: new Map() });
  };
  try {
    await evictSurplusMembers(run, node, evictOnly);
    await drain(ports, task);
    return replaced;
  } finally {
    if (evicted.size > 0) progress.notes.push(`pods evicted from ${node}: ${evicted.size}`);
    if (deleted.size > 0) {
      const names = [...deleted].toSorted().join(", ");
      progress.notes.push(`pods deleted from ${node} despite disruption budgets: ${names}`);
    }
  }
}

function findNode(run: RunState, name: string): Node {
  const node = run.snapshot.nodes.find((candidate) => candidate.name === name);
  if (node !== undefined) return node;
  throw new UpgradeError("NODE_LEFT_KUBERNETES", { values: { node: name } });
}
