import type { Node } from "../../model/node";
import { readFailClosedWebhooks } from "../../disruption/webhooks";
import { type KubernetesApi, type PdbFacts } from "../../ports";
import { unlessForbidden } from "../../storage/attached-volumes";
import { withRetry } from "../../verify/wait-for";
import { releaseWorkers } from "../drain/autoscalers";
import { readIdlePods } from "../drain/await-work";
import { hasPreparingHook } from "../../model/request";
import { drain, type DrainTask, allowancesOf } from "../drain/drain";
import { requireDrainAllowed } from "../drain/drain-guards";
import { evictablePods, evictionCounts, type ReplacedPods } from "../drain/pods";
import { readPredecessors } from "../drain/eviction-order";
import { taintWaitingNodes } from "../drain/taints";
import { refreshNodeConditions } from "../conditions/node-conditions";
import { type RunState, isReverting } from "../run-state";
import { beforeDown, stopError } from "../stopping";
import { storeBeforeEviction } from "../workloads/stored-baselines";
import { evictSurplusMembers } from "../drain/surplus-members";
import { awaitSwitchovers } from "../workloads/primaries";
import { awaitDetached } from "../workloads/protect-storage";
import { hasSingleNode } from "../drain/cordon";
import { type TrafficWithdrawal, withdrawTraffic } from "../drain/withdraw-traffic";
import { withReplacements } from "../drain/surge";
import type { PodFacts } from "../../workloads/pod";
import { isLastWorkingReplica, guardMovedPods } from "../observation/moved-pods";
import { readVolumeClients } from "../../disruption/volume-servers";
import type { SurgeTask } from "../drain/await-replacements";
import { failsWithChange } from "../damage";
import { recordUndrainedPods } from "../workloads/terminated-pods";
import { noteEffect } from "../allow-effects";
import { forceEntry } from "../../model/allow";
import { nameOf } from "../../model/text";

/** Refuses pods that the drain may not evict, before anything is changed. */
export function checkDrainAllowed(run: RunState, node: string): Promise<void> {
  const { ports, request, progress } = run;
  const { drain: settings, brokenPods, addOns } = request;
  const { inFlight } = progress.nodes;
  const awaitsHook = hasPreparingHook(request);
  return requireDrainAllowed(ports, {
    node,
    settings,
    ...allowancesOf(request),
    brokenPods,
    addOns,
    inFlight,
    awaitsHook,
    isFailing: (pod) => failsWithChange(run, pod),
  });
}

/** Drains a cordoned node, and waits until its primaries and volumes have moved. */
export async function drainUnlessSingle(run: RunState, target: Node): Promise<ReplacedPods> {
  const node = target.name;
  const { ports } = run;
  const request = (): Promise<boolean> => hasSingleNode(ports.kubernetes);
  if (await withRetry(ports, { node, what: "the nodes to be listed", request })) {
    ports.reporter.info(`${node}: is the only node, so its pods shut down with it`, "progress");
    await refreshNodeConditions(run, target, "undrained");
    await recordUndrainedPods(run, node);
    return new Map();
  }
  ports.reporter.emit({ kind: "phase-started", of: "node", name: node, does: "drains" });
  if (!isReverting(run)) await taintWaitingNodes(run);
  await refreshNodeConditions(run, target, "cordoned");
  await storeBeforeEviction(run, node);
  const traffic = await withdrawTraffic(run, node);
  const replaced = await movePods(run, node, traffic);
  ports.reporter.emit({ kind: "status", node, text: "drained" });
  await awaitSwitchovers(run, node, () => stopError(run, beforeDown(node)));
  await awaitDetached(run, node);
  await releaseWorkers(run);
  await traffic.finish();
  return replaced;
}

async function movePods(
  run: RunState,
  node: string,
  traffic: TrafficWithdrawal,
): Promise<ReplacedPods> {
  const { kubernetes } = run.ports;
  const volumeClients = await withRetry(run.ports, {
    node,
    what: "the volumes of its pods to be read",
    request: async () => readVolumeClients(kubernetes, await evictablePods(kubernetes, node)),
  });
  const evicted = new Set<string>();
  const deleted = new Set<string>();
  const findFailure: SurgeTask["findFailure"] = () => guardMovedPods(run, node);
  const task = {
    node,
    evicted,
    deleted,
    volumeClients,
    withoutTraffic: traffic.evictable,
    findFailure,
  };
  try {
    return await withReplacements(run, task, () => drainNode(run, task));
  } finally {
    const { notes } = run.progress;
    const counts = evictionCounts(run);
    if (evicted.size > 0) counts.set(node, (counts.get(node) ?? 0) + evicted.size);
    if (deleted.size > 0) {
      const names = [...deleted].toSorted().join(", ");
      notes.push(`pods deleted from ${node} despite disruption budgets: ${names}`);
    }
  }
}

async function drainNode(
  run: RunState,
  shared: SurgeTask & Pick<DrainTask, "deleted">,
): Promise<ReplacedPods> {
  const { ports, request, progress } = run;
  const { node } = shared;
  const replaced: ReplacedPods = new Map();
  const { drain: settings } = request;
  // The preview warns if webhooks cannot be read. The drain then evicts without ordering their pods.
  const webhooks = await withRetry(ports, {
    node,
    what: "the admission webhooks to be listed",
    request: () =>
      readFailClosedWebhooks(ports.kubernetes, request.lease.namespace).catch(unlessForbidden),
  });
  const predecessors = await withRetry(ports, {
    node,
    what: "its PodDisruptionBudgets to be listed",
    request: async () =>
      readPredecessors(ports.kubernetes, await evictablePods(ports.kubernetes, node), request),
  });
  const task = {
    ...shared,
    predecessors,
    settings,
    ...allowancesOf(request),
    brokenPods: request.brokenPods,
    addOns: request.addOns,
    inFlight: progress.nodes.inFlight,
    webhooks: webhooks ?? [],
    interruption: () => stopError(run, beforeDown(node)),
    idle: await readIdlePods(run, node),
    replaced,
    onForced: (pod: PodFacts, pdb: PdbFacts) =>
      noteEffect(run, forceEntry(nameOf(pdb)), `deleted ${nameOf(pod)}`),
    mustStay: (pod: PodFacts) => isLastWorkingReplica(run, pod),
    isFailing: (pod: PodFacts) => failsWithChange(run, pod),
  };
  const evictOnly = ({ uid }: PodFacts): Promise<void> => {
    const podsOnNode: KubernetesApi["podsOnNode"] = async (name) =>
      (await ports.kubernetes.podsOnNode(name)).filter((pod) => pod.uid === uid);
    const kubernetes = { ...ports.kubernetes, podsOnNode };
    return drain({ ...ports, kubernetes }, { ...task, replaced: new Map() });
  };
  await evictSurplusMembers(run, node, evictOnly);
  await drain(ports, task);
  return replaced;
}
