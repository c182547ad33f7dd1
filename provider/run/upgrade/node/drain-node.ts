import { readVolumeClients } from "../../../disruption/volume-servers";
import { readFailClosedWebhooks } from "../../../disruption/webhooks";
import { forceEntry } from "../../../model/allow";
import { hasPreparingHook } from "../../../model/request";
import { nameOf } from "../../../model/text";
import type { KubernetesApi, PdbFacts } from "../../../ports";
import { unlessForbidden } from "../../../storage/attached-volumes";
import { withRetry } from "../../../verify/wait-for";
import type { PodFacts } from "../../../workloads/pod";
import { noteEffect } from "../../job/allow/allow-effects";
import { refreshNodeConditions } from "../../cluster/conditions/node-conditions";
import { releaseWorkers } from "../../cluster/cordon/autoscalers";
import { hasSingleNode } from "../../cluster/cordon/cordon";
import { taintWaitingNodes } from "../../cluster/cordon/taints";
import type { SurgeTask } from "../../cluster/drain/await-replacements";
import { readIdlePods } from "../../cluster/drain/await-work";
import { allowancesOf, drain, type DrainTask } from "../../cluster/drain/drain";
import { requireDrainAllowed } from "../../cluster/drain/drain-guards";
import { readPredecessors } from "../../cluster/drain/eviction-order";
import { evictablePods } from "../../cluster/drain/pods";
import { withReplacements } from "../../cluster/drain/surge";
import { evictSurplusMembers } from "../../cluster/drain/surplus-members";
import { type TrafficWithdrawal, withdrawTraffic } from "../../cluster/drain/withdraw-traffic";
import { isReverting, type RunState } from "../../job/run-state";
import { beforeDown, stopError } from "../../job/stopping";
import type { ReplacedPods } from "../../job/owners/turns";
import { failsWithChange } from "../../cluster/workloads/excuses";
import { awaitSwitchovers } from "../../cluster/workloads/primaries";
import { awaitDetached } from "../../cluster/workloads/protect-storage";
import { storeBeforeEviction } from "../../cluster/workloads/stored-baselines";
import { readUndrainedPods } from "../../cluster/workloads/terminated-pods";
import type { NodeTurn } from "./node-turn";
import {
  needsOtherMember,
  noteAcceptedLosses,
  requireDataConsent,
} from "../../cluster/drain/local-data";
import { isPatch } from "../../../model/changes/parts";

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
export async function drainUnlessSingle(turn: NodeTurn): Promise<ReplacedPods> {
  const { run } = turn;
  const node = turn.node.name;
  const { ports } = run;
  // A pod may have arrived since the check before the cordon.
  noteAcceptedLosses(run, await requireDataConsent(run, { node, reboots: !isPatch(turn.change) }));
  const request = (): Promise<boolean> => hasSingleNode(ports.kubernetes);
  if (await withRetry(ports, { node, what: "the nodes to be listed", request })) {
    ports.reporter.info(`${node}: is the only node, so its pods shut down with it`, "progress");
    await refreshNodeConditions(turn, "undrained");
    turn.undrainedPods = new Set([...turn.undrainedPods, ...(await readUndrainedPods(run, node))]);
    return new Map();
  }
  ports.reporter.emit({ kind: "phase-started", of: "node", name: node, does: "drains" });
  if (!isReverting(run)) await taintWaitingNodes(run);
  await refreshNodeConditions(turn, "cordoned");
  await storeBeforeEviction(run, node);
  const traffic = await withdrawTraffic(run, node);
  const replaced = await movePods(turn, traffic);
  ports.reporter.emit({ kind: "status", node, text: "drained" });
  await awaitSwitchovers(run, node, () => stopError(run, beforeDown(node)));
  await awaitDetached(run, node);
  await releaseWorkers(run);
  await traffic.finish();
  return replaced;
}

async function movePods(turn: NodeTurn, traffic: TrafficWithdrawal): Promise<ReplacedPods> {
  const { run } = turn;
  const node = turn.node.name;
  const { kubernetes } = run.ports;
  const { pods, volumeClients } = await withRetry(run.ports, {
    node,
    what: "the volumes of its pods to be read",
    request: async () => {
      const listed = await evictablePods(kubernetes, node);
      return { pods: listed, volumeClients: await readVolumeClients(kubernetes, listed) };
    },
  });
  const evicted = new Set<string>();
  const deleted = new Set<string>();
  const findFailure: SurgeTask["findFailure"] = () => turn.run.analysis.guardDrain(turn);
  const task = {
    node,
    evicted,
    deleted,
    volumeClients,
    withoutTraffic: traffic.evictable,
    findFailure,
  };
  try {
    return await withReplacements(run, task, () => drainNode(turn, task, pods));
  } finally {
    const { notes } = run.progress;
    run.summary.countEvictions(node, evicted.size);
    if (deleted.size > 0) {
      const names = [...deleted].toSorted().join(", ");
      notes.add(`pods deleted from ${node} despite disruption budgets: ${names}`);
    }
  }
}

async function drainNode(
  { run, drain: facts }: NodeTurn,
  shared: SurgeTask & Pick<DrainTask, "deleted">,
  pods: readonly PodFacts[],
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
    request: () => readPredecessors(ports.kubernetes, pods, request),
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
    // Until its replacements on the changed nodes work, or are tested.
    mustStay: ({ uid }: PodFacts) => !isReverting(run) && facts.lastWorking.has(uid),
    isFailing: (pod: PodFacts) => failsWithChange(run, pod),
    needsOtherMember: (pod: PodFacts) => needsOtherMember(run, pod),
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
