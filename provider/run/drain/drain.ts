import { configSetCommand } from "../../errors/config-command";
import { UpgradeError } from "../../errors/upgrade-error";
import {
  type BudgetFacts,
  type EvictionResult,
  type KubernetesApi,
  type PodFacts,
  PortError,
  type Ports,
} from "../../ports";
import { describeDuration, listed, nameOf } from "../../model/text";
import { type Look, withRetry, waitFor } from "../../verify/wait-for";
import { evictablePods, isReplacement, noteReplaced, podsToGo, type ReplacedPods } from "./pods";
import {
  budgetObstacle,
  guardOf,
  hasAnotherPlace,
  manyBudgetsObstacle,
  overruling,
} from "./obstacles";
import { type DrainRequest, drainRounds, type Hazard } from "../../model/request";
import {
  type BlockingPdb,
  blockingPdbs,
  describeBlockingPdb,
  pdbRemedy,
  statusLagMs,
} from "../../disruption/pdb-outlook";
import { type FailClosedWebhook, servesWebhook } from "../../disruption/webhooks";
import { evictableNow } from "./webhook-pods";

const intervalMs = 1_000;
const longestPauseMs = 15_000;
const longestAskedPauseMs = 60_000;
// After the grace period, the kubelet still has to unmount volumes and delete the pod.
const cleanUpMs = 30_000;
// A replacement is ready in less.
const longHeldMs = 30_000;
// An operator that replaces one budget by another has both for a moment (Rook: clusterdisruption/osd.go).
export const overlapMs = 60_000;

/** One node to be emptied; it is cordoned already. */
export interface DrainTask {
  readonly node: string;
  readonly settings: DrainRequest;
  /** With `force-drain`, pods that a budget still guards at the deadline are deleted. */
  readonly allow: readonly Hazard[];
  /** Names of all nodes that are being upgraded now, this one included; none by default. */
  readonly inFlight?: ReadonlySet<string>;
  /** Ends the drain with an error, asked before each look; by default nothing does. */
  readonly interruption?: () => UpgradeError | undefined;
  /** Their pods are evicted with care; none by default. */
  readonly webhooks?: readonly FailClosedWebhook[];
  /** Gets the uid of every pod whose eviction was accepted, also when the drain fails later. */
  readonly evicted: Set<string>;
  /** Gets `namespace/name` of every pod that was deleted in spite of a budget. */
  readonly deleted: Set<string>;
  /** Gets what tells the pods that come back to the node from those that were there. */
  readonly replaced: ReplacedPods;
}

/** A pod that was not let go, why, until when it is left in peace and how long the pause after that is. */
interface Pause {
  readonly reason: string;
  readonly until: number;
  readonly nextMs: number;
}

/** By uid of the pod. */
type Pauses = Map<string, Pause>;

/**
 * Evicts every pod that a reboot would hurt and waits until all are gone. A refused eviction is asked for
 * again, with growing pauses, until the deadline. Then `force-drain`, where it is allowed, deletes what a
 * budget still guards.
 *
 * The timeout starts again for each other node of ours that is down, since pods may find no room until it is back, and
 * while all remaining pods are still on their way. With `force-drain`, a PDB that cannot open is not waited for.
 *
 * @throws UpgradeError DRAIN_BLOCKED, DRAIN_HAS_MANY_BUDGETS, DRAIN_HAS_NO_PLACE, DRAIN_OVERRULED,
 * DRAIN_TIMED_OUT, NODE_LEFT_KUBERNETES, CLUSTER_CALL_FAILED.
 */
export async function drain(ports: Ports, drain: DrainTask): Promise<void> {
  const pauses: Pauses = new Map();
  const started = ports.clock.now();
  const terminatingSince = new Map<string, number>();
  const others = othersInFlight(drain);
  for (let round = 1; ; round += 1) {
    const hadOthers = othersInFlight(drain) > 0;
    const outcome = await drainInTime(ports, drain, { pauses, terminatingSince });
    if (outcome === "drained") return;
    if (outcome === "futile") break;
    if (hadOthers && round <= others) continue;
    if (round >= drainRounds) break;
    const isUnderWay = await withRetry(ports, {
      node: drain.node,
      what: "Kubernetes to list its remaining pods",
      ask: () => areUnderWay(ports, drain, terminatingSince),
    });
    if (!isUnderWay) break;
  }
  const elapsedMs = ports.clock.now() - started;
  if (isForced(drain) && (await forceDrain(ports, drain))) return;
  const error = await withRetry(ports, {
    node: drain.node,
    what: "Kubernetes to list its remaining pods",
    ask: () => timeoutError(ports.kubernetes, drain, { pauses, elapsedMs }),
  });
  if (error !== undefined) throw error;
}

/** Whether every remaining pod is within its grace period, or waits for a PDB that is expected to open. */
async function areUnderWay(
  { kubernetes, clock }: Ports,
  drain: DrainTask,
  terminatingSince: ReadonlyMap<string, number>,
): Promise<boolean> {
  const pods = await podsToGo(kubernetes, drain);
  if (pods.length === 0) return false;
  const blocking = isForced(drain) ? [] : blockingPdbs(pods, await kubernetes.budgets());
  // The status of a PDB lags behind an eviction that the last poll has made.
  const hasJustEvicted = pods.some(
    ({ uid, terminating }) => terminating && !terminatingSince.has(uid),
  );
  const opening = blocking.filter(
    ({ outlook }) => hasJustEvicted || (outlook !== "never" && outlook !== "degraded"),
  );
  const underWay = pods.filter((pod) => {
    if (!pod.terminating) return opening.some((pdb) => pdb.pods.includes(pod));
    const elapsedMs = clock.now() - (terminatingSince.get(pod.uid) ?? clock.now());
    return elapsedMs < (pod.deletionGraceSeconds ?? 0) * 1_000 + cleanUpMs;
  });
  const servesOthers = (pod: PodFacts): boolean =>
    underWay.length > 0 && (drain.webhooks ?? []).some((webhook) => servesWebhook(pod, webhook));
  return pods.every((pod) => underWay.includes(pod) || servesOthers(pod));
}

export function isForced({ allow }: Pick<DrainTask, "allow">): boolean {
  return allow.includes("force-drain");
}

export function othersInFlight({ inFlight, node }: Pick<DrainTask, "inFlight" | "node">): number {
  return [...(inFlight ?? [])].filter((name) => name !== node).length;
}

/** `futile`: `force-drain` is allowed, and only PDBs that cannot open hold the remaining pods. */
type Outcome = "drained" | "futile" | "timed-out";

async function drainInTime(
  ports: Ports,
  drain: DrainTask,
  { pauses, terminatingSince }: { pauses: Pauses; terminatingSince: Map<string, number> },
): Promise<Outcome> {
  const { node, settings, evicted, replaced, webhooks = [] } = drain;
  const judgeHeld = createJudge(ports, drain, pauses);
  const tellHold = createHoldTeller(ports, node);
  const started = ports.clock.now();
  const result = await waitFor(ports, {
    node,
    what: "its pods to leave",
    deadlineMs: settings.timeoutMs,
    intervalMs,
    ...(drain.interruption === undefined ? {} : { interruption: drain.interruption }),
    look: async (): Promise<Look<Outcome>> => {
      const error = overruling(await ports.kubernetes.nodes(), node);
      if (error !== undefined) return { kind: "hopeless", error };
      const pods = await podsToGo(ports.kubernetes, drain);
      if (pods.length === 0) return { kind: "passed", value: "drained" };
      for (const { uid, terminating } of pods)
        if (terminating && !terminatingSince.has(uid)) terminatingSince.set(uid, ports.clock.now());
      // The PDB may have opened during a pause, so the last poll tries every eviction again.
      if (ports.clock.now() - started >= settings.timeoutMs) pauses.clear();
      const staying = pods.filter((pod) => !pod.terminating && !evicted.has(pod.uid));
      // A replica of a webhook that never becomes ready must not use up the whole timeout.
      const awaitsReplicas = ports.clock.now() - started < settings.timeoutMs / 2;
      for (const pod of await evictableNow(ports.kubernetes, staying, { webhooks, awaitsReplicas }))
        await evictOnce(ports, pod, { evicted, pauses, replaced, pods });
      const held = pods.filter(({ uid }) => pauses.has(uid));
      const judged = held.length === 0 ? stillThere(pods) : await judgeHeld(held);
      tellHold(held.length > 0 && judged.kind === "waiting" ? judged.reason : undefined);
      return judged;
    },
  });
  return result.kind === "passed" ? result.value : "timed-out";
}

/** Tells what holds a drain for long in a line of its own, once: the row of a terminal is too short for it. */
function createHoldTeller(
  { clock, reporter }: Ports,
  node: string,
): (reason: string | undefined) => void {
  let since: number | undefined;
  let isTold = false;
  return (reason) => {
    if (reason === undefined) {
      since = undefined;
      return;
    }
    since ??= clock.now();
    if (isTold || clock.now() - since < longHeldMs) return;
    isTold = true;
    reporter.info(`${node}: its drain waits: ${reason}`, "progress");
  };
}

async function evictOnce(
  ports: Ports,
  pod: PodFacts,
  memory: Pick<DrainTask, "evicted" | "replaced"> & { pauses: Pauses; pods: readonly PodFacts[] },
): Promise<void> {
  const pause = memory.pauses.get(pod.uid);
  const now = ports.clock.now();
  if (pause !== undefined && now < pause.until) return;
  const answer = await askEviction(ports.kubernetes, pod);
  if (answer.kind !== "refused") {
    memory.pauses.delete(pod.uid);
    memory.evicted.add(pod.uid);
    noteReplaced(memory.replaced, pod, memory.pods);
    return;
  }
  const ownMs = pause?.nextMs ?? intervalMs;
  const askedMs = Math.min(answer.retryAfterMs ?? 0, longestAskedPauseMs);
  memory.pauses.set(pod.uid, {
    reason: answer.reason,
    until: now + Math.max(ownMs, askedMs),
    nextMs: Math.min(ownMs * 2, longestPauseMs),
  });
}

/**
 * Asks once for a pod's eviction. An API that fails, such as one whose webhook does not answer, counts as a
 * refusal: one such pod must not hold up the others.
 */
async function askEviction(
  kubernetes: Pick<KubernetesApi, "evict">,
  pod: PodFacts,
): Promise<EvictionResult> {
  try {
    return await kubernetes.evict(pod);
  } catch (error) {
    if (!(error instanceof PortError)) throw error;
    return { kind: "refused", reason: error.message };
  }
}

function stillThere(pods: readonly PodFacts[]): Look<Outcome> {
  return { kind: "waiting", reason: `${pods.length} still there` };
}

/** Judges the pods that are not let go. */
function createJudge(
  ports: Ports,
  drain: DrainTask,
  pauses: Pauses,
): (held: readonly PodFacts[]) => Promise<Look<Outcome>> {
  let manySince: number | undefined;
  let futileSince: number | undefined;
  return async (held) => {
    const budgets = await ports.kubernetes.budgets();
    const many = isForced(drain) ? undefined : manyBudgetsObstacle(held, budgets);
    if (many === undefined) {
      manySince = undefined;
      const isHeldForGood =
        isForced(drain) && (await isFutile(ports, drain, blockingPdbs(held, budgets)));
      futileSince = isHeldForGood ? (futileSince ?? ports.clock.now()) : undefined;
      if (futileSince !== undefined && ports.clock.now() - futileSince >= statusLagMs)
        return { kind: "passed", value: "futile" };
      return judgeGuarded(ports, drain, { held, budgets, pauses });
    }
    const now = ports.clock.now();
    manySince ??= now;
    if (now - manySince < overlapMs)
      return { kind: "waiting", reason: `${many.pod} is guarded by ${many.budgets}` };
    const values = { node: drain.node, ...many };
    return { kind: "hopeless", error: new UpgradeError("DRAIN_HAS_MANY_BUDGETS", { values }) };
  };
}

async function judgeGuarded(
  ports: Ports,
  drain: DrainTask,
  {
    held,
    budgets,
    pauses,
  }: { held: readonly PodFacts[]; budgets: readonly BudgetFacts[]; pauses: Pauses },
): Promise<Look<Outcome>> {
  const { node } = drain;
  const obstacle = budgetObstacle(held, budgets);
  if (obstacle === undefined)
    return { kind: "waiting", reason: listed(held.map((pod) => describePod(pod, drain, pauses))) };
  // What tolerates the cordon always has a place: this node.
  const bound = held.filter(({ toleratesCordon }) => !toleratesCordon);
  const stranded = budgetObstacle(bound, budgets);
  if (stranded !== undefined && (await isHopeless(ports, drain))) {
    const values = { node, ...stranded };
    return { kind: "hopeless", error: new UpgradeError("DRAIN_HAS_NO_PLACE", { values }) };
  }
  const reason = `PodDisruptionBudget ${obstacle.budget} holds ${obstacle.pods}: ${obstacle.needs}`;
  return { kind: "waiting", reason };
}

/** A replacement that is unschedulable may be waiting for another node of ours, or for an autoscaler's new node. */
async function isFutile(
  { kubernetes }: Ports,
  drain: DrainTask,
  blocking: readonly BlockingPdb[],
): Promise<boolean> {
  if (blocking.length === 0) return false;
  if (blocking.every(({ outlook }) => outlook === "never")) return true;
  if (othersInFlight(drain) > 0) return false;
  if (!blocking.every(({ outlook }) => outlook === "never" || outlook === "degraded")) return false;
  const nodes = await kubernetes.nodes();
  const hasWorkers = nodes.some(({ name, role }) => name !== drain.node && role === "worker");
  return !hasWorkers || !hasAnotherPlace(nodes, drain.node);
}

/** Nodes of ours that are away come back and take pods again. */
async function isHopeless({ kubernetes }: Ports, drain: DrainTask): Promise<boolean> {
  if (isForced(drain) || othersInFlight(drain) > 0) return false;
  return !hasAnotherPlace(await kubernetes.nodes(), drain.node);
}

/** Undefined where the last pod went just after the deadline. */
async function timeoutError(
  kubernetes: KubernetesApi,
  drain: DrainTask,
  { pauses, elapsedMs }: { readonly pauses: Pauses; readonly elapsedMs: number },
): Promise<UpgradeError | undefined> {
  const { node, settings, allow } = drain;
  const overruled = overruling(await kubernetes.nodes(), node);
  if (overruled !== undefined) return overruled;
  const pods = await podsToGo(kubernetes, drain);
  if (pods.length === 0) return undefined;
  const rounds = Math.max(1, Math.floor(elapsedMs / settings.timeoutMs));
  const after = describeDuration(rounds * settings.timeoutMs);
  const longer = configSetCommand("drain.timeoutSeconds", settings.timeoutMs / 500);
  const [pdb] = blockingPdbs(pods, await kubernetes.budgets());
  if (pdb !== undefined) {
    const remedy = `${pdbRemedy(pdb, allow)}${pdb.outlook === "never" ? "" : ` To wait longer: ${longer}.`}`;
    const held = { budget: nameOf(pdb.budget), pods: listed(pdb.pods.map(nameOf)) };
    const values = { node, after, ...held, reason: describeBlockingPdb(pdb), remedy };
    return new UpgradeError("DRAIN_BLOCKED", { values });
  }
  const names = pods.map((pod) => describePod(pod, drain, pauses)).join(", ");
  const cause = pods.some(({ uid }) => pauses.has(uid)) ? "refused" : "";
  return new UpgradeError("DRAIN_TIMED_OUT", {
    values: { node, after, pods: names, cause, longer },
  });
}

/** With what keeps it, as far as that is known. */
function describePod(pod: PodFacts, { replaced }: DrainTask, pauses: Pauses): string {
  const refusal = pauses.get(pod.uid);
  const facts = [
    ...(pod.terminating ? ["terminating"] : []),
    ...(isReplacement(pod, replaced) ? ["came back because it tolerates the cordon"] : []),
    ...(pod.finalizers.length === 0 ? [] : [`finalizers: ${pod.finalizers.join(", ")}`]),
    ...(refusal === undefined ? [] : [`eviction: ${refusal.reason}`]),
  ];
  return facts.length === 0 ? nameOf(pod) : `${nameOf(pod)} (${facts.join("; ")})`;
}

/**
 * Empties a node whose drain has run out of time: asks for each eviction a last time and deletes the pods whose
 * disruption budget refuses even then. Waits for as long as the drain itself.
 *
 * @returns Whether all of them are gone.
 * @throws UpgradeError DRAIN_OVERRULED, and that of the interruption.
 */
export async function forceDrain(ports: Ports, drain: DrainTask): Promise<boolean> {
  const { node, settings, replaced } = drain;
  const result = await waitFor(ports, {
    node,
    what: "its last pods to leave",
    deadlineMs: settings.timeoutMs,
    intervalMs,
    ...(drain.interruption === undefined ? {} : { interruption: drain.interruption }),
    look: async () => {
      const error = overruling(await ports.kubernetes.nodes(), node);
      if (error !== undefined) return { kind: "hopeless", error };
      const found = await evictablePods(ports.kubernetes, node);
      const pods = found.filter((pod) => !isReplacement(pod, replaced));
      if (pods.length === 0) return { kind: "passed", value: undefined };
      const staying = pods.filter(({ terminating }) => !terminating);
      for (const pod of staying) await evictOrDelete(ports, pod, { ...drain, pods });
      return { kind: "waiting", reason: `${pods.length} still there` };
    },
  });
  return result.kind === "passed";
}

async function evictOrDelete(
  { kubernetes, reporter }: Ports,
  pod: PodFacts,
  { node, evicted, deleted, replaced, pods }: DrainTask & { readonly pods: readonly PodFacts[] },
): Promise<void> {
  const answer = await askEviction(kubernetes, pod);
  if (answer.kind !== "refused") {
    evicted.add(pod.uid);
    noteReplaced(replaced, pod, pods);
    return;
  }
  // An API server with too much to do refuses in the same way.
  const budget = guardOf(pod, await kubernetes.budgets());
  if (budget === undefined) return;
  const name = nameOf(pod);
  reporter.warn(
    `${node}: deleting pod ${name} despite budget ${budget}, because allow has "force-drain"`,
  );
  await kubernetes.deletePod(pod);
  deleted.add(name);
  noteReplaced(replaced, pod, pods);
}
