import { render } from "../../../errors/render";
import { isLossAccepted } from "../../../disruption/startup/exemptions";
import { doubleTimeoutCommand, withAddresses } from "../../../errors/commands";
import { UpgradeError } from "../../../errors/upgrade-error";
import type { Amounts, WorkloadBaseline } from "../../../model/fallback";
import { type Fields, fieldsOf } from "../../../model/fields";
import { metadataOf } from "../../../model/kubernetes-objects";
import type { Request } from "../../../model/request";
import { describeDuration, groupBy, listed } from "../../../model/text";
import { unlessPortError } from "../../../ports";
import { waitFor, type Waiting, withRetry } from "../../../verify/wait-for";
import { isActive, isServing, type PodFacts } from "../../../workloads/pod";
import {
  controllerOf,
  isNodeBound,
  isReplicated,
  isStateful,
  parseWorkloadKey,
  workloadKey,
  workloadOf,
} from "../../../workloads/workload";
import { scopeFor } from "../../../workloads/workload-cache";
import { unlessComponentFailed } from "../control-plane/failed-components";
import { nodesRunningChange } from "../../job/hop/changed-nodes";
import { hopPolicy } from "../../job/hop/hop-policy";
import { clusterNow } from "../../job/cluster-time";
import { pendingHop } from "../../job/progress";
import type { KnownFacts, RunState } from "../../job/run-state";
import { abortError } from "../../job/stopping";
import { type CachedReads, isBroken, newCachedReads } from "./cached-reads";
import { repairExcuses, withoutExcusedLosses } from "./excused-losses";
import { extraPatienceMs } from "./excuses";
import { noteLateFailures } from "./late-failures";
import { reportRecovery, reportUnrecovered } from "./recovery-regressions";
import { isOnSchedule } from "./start-times";
import { emptyBaseline, holdsCopies, loadBaseline, merge, parseAmounts } from "./stored-baselines";
import { recoveryAdvice, unreadyAdvice } from "./workload-advice";
import { findUnhealthyResources, readResourceHealth, warnUnreadable } from "./workload-health";
import {
  daemonSetShortfall,
  describeMissing,
  type Loss,
  missingKeys,
  podShortfall,
  recoveryWatch,
  replicaShortfall,
  type RecoveryReads,
  type Shortfall,
  withExcuses,
} from "./workload-recovery";

const intervalMs = 5_000;
// A container that dies soon after each start is ready until then.
const steadyMs = 10_000;
// A pod that needs nobody, such as a Vault member with auto-unseal, is usually ready by then.
const adviceDelayMs = 60_000;

interface BaselineOptions {
  readonly withReplicas?: boolean;
  /** The nodes are about to be upgraded. */
  readonly isRetry?: boolean;
  /** A poll that has just been made, and saves requests. */
  readonly reads?: CachedReads;
}

/**
 * Records the baseline of the nodes: their ready pods and resources, and on request the replicas of their workloads
 * and the health of the custom resources that own them. Anything that did not recover from an earlier upgrade stays in the baseline.
 *
 * @throws UpgradeError CLUSTER_CALL_FAILED.
 */
export async function recordBaseline(
  run: RunState,
  nodes: readonly string[],
  { withReplicas = false, isRetry = false, reads }: BaselineOptions = {},
): Promise<void> {
  let unused = reads;
  const baselines = await withRetry(run.ports, {
    node: nodes.length === 1 ? listed(nodes) : "cluster",
    what: "Kubernetes to report what is ready",
    request: async () => {
      const reads = unused ?? newCachedReads(run, scopeFor(nodes));
      unused = undefined;
      const found = await readNodes(reads, nodes);
      if (nodes.length >= run.snapshot.nodes.length) noteEarlierProblems(run, found);
      const all = found.some(({ object }) => holdsCopies(object)) ? await listNodes(reads) : [];
      const read = await Promise.all(
        found.map(async (node) => {
          const pods = node.pods.filter(
            (pod) => isServing(pod) && !isBroken(reads, pod) && !isStillCrashing(run, pod),
          );
          for (const pod of pods) run.workloads.noteStartTime(pod, run.request.drain.waitMs);
          const [ready, health] = await Promise.all([
            countReady(run, reads, { pods, withReplicas }),
            withReplicas ? readResourceHealth(reads, pods) : {},
          ]);
          return { ...node, ready, health, stored: loadBaseline(run, node.object, all) };
        }),
      );
      if (withReplicas) warnUnreadable(run, reads.workloads.unreadable);
      return read;
    },
  });
  const withFallback = run.snapshot.nodes.filter(({ fallback }) => fallback !== undefined);
  const hasExcuses = hopPolicy(run).excused !== undefined;
  // The missing replicas may be on nodes that the repair has not reached yet.
  const isPartRepair = hasExcuses && (pendingHop(run.planned.plan)?.changes.length ?? 0) > 1;
  // Likewise, a custom resource may be unhealthy until the repair's last change. A soak always precedes one.
  const changesLeft = run.planned.plan.hops.flatMap(({ changes }) => changes).length;
  const awaitsRepair = withReplicas && hasExcuses && (!isRetry || changesLeft > 1);
  for (const { name, ready, resources, health, stored } of baselines) {
    // What a fallback removed only comes back with the node's next upgrade.
    const applies = isRetry || withFallback.every((node) => node.name !== name);
    const earlier = (applies ? stored : undefined) ?? emptyBaseline;
    const expected = Object.entries(earlier.ready)
      .filter(([key]) => !run.workloads.isLateWorkload(key))
      .filter(([key]) => !(isRetry && isPartRepair) || isNodeBound(parseWorkloadKey(key)));
    // What this node's own upgrade has degraded must recover with its repair.
    const isPostponed = awaitsRepair && !(isRetry && isUnverified(run, name));
    const kept = {
      ...earlier,
      ready: Object.fromEntries(expected),
      ...(isPostponed && { health: {} }),
    };
    run.progress.workloadBaselines.set(name, merge({ ready, resources, health }, kept));
  }
}

/** Like `recordBaseline` with replicas, but what has broken since the run started stays required. */
export async function extendBaseline(run: RunState, nodes: readonly string[]): Promise<void> {
  const { workloadBaselines } = run.progress;
  const earlier = new Map(workloadBaselines);
  await recordBaseline(run, nodes, { withReplicas: true });
  for (const [node, baseline] of earlier)
    workloadBaselines.set(node, merge(baseline, workloadBaselines.get(node) ?? {}));
}

/** Returns a function that restores the node's current baseline, if it has one. */
export function saveBaseline({ progress }: Pick<RunState, "progress">, node: string): () => void {
  const baseline = progress.workloadBaselines.get(node);
  return () => {
    if (baseline !== undefined) progress.workloadBaselines.set(node, baseline);
  };
}

/** Only the first list of all pods shows the cluster as this run has found it. */
function noteEarlierProblems(run: RunState, nodes: readonly LiveNode[]): void {
  if (run.workloads.hasStarted || run.changes.begun.length > 0) return;
  const pods = nodes.flatMap((node) => node.pods);
  const changed = nodesRunningChange(run);
  run.workloads.start(
    pods.filter(({ node }) => !changed.has(node)),
    clusterNow(run),
  );
  noteLateFailures(run, pods);
}

/** Whether an earlier run has upgraded the node, and did not see it recover. */
export function isUnverified({ before }: Pick<RunState, "before">, node: string): boolean {
  return before.nodes.some(({ name, attempt, fallback }) => name === node && (attempt ?? fallback));
}

/**
 * What became of the pods that were evicted from the node: `unscheduled` if a replacement fits on no node, `missing` if
 * a workload has created too few, and otherwise `placed`. Throws PortError.
 */
export async function readDisplacement(
  run: RunState,
  { workloads }: CachedReads,
  node: string,
): Promise<"placed" | "missing" | "unscheduled"> {
  const { ready } = run.progress.workloadBaselines.get(node) ?? emptyBaseline;
  let isMissing = false;
  for (const [key, expected] of Object.entries(ready)) {
    const workload = parseWorkloadKey(key);
    if (isNodeBound(workload)) continue;
    const pods = (await workloads.podsOf(workload)).filter(isActive);
    const scheduled = pods.filter((pod) => pod.node !== "").length;
    if (scheduled >= expected) continue;
    if (scheduled < pods.length) return "unscheduled";
    isMissing = true;
  }
  return isMissing ? "missing" : "placed";
}

async function countReady(
  run: RunState,
  reads: CachedReads,
  { pods, withReplicas }: { readonly pods: readonly PodFacts[]; readonly withReplicas: boolean },
): Promise<Amounts> {
  const { workloads } = reads;
  const counts = pods
    .filter((pod) => !workloads.willFinish(pod))
    .filter((pod) => withReplicas || !isReplicated(controllerOf(pod)))
    .map(async (pod): Promise<[string, number]> => {
      let workload = await workloads.resolve(workloadOf(pod));
      if (isNodeBound(workload)) return [workloadKey(workload), 1];
      // A ReplicaSet outlives a Deployment that was deleted with --cascade=orphan.
      if ((await workloads.replicas(workload)) === undefined) workload = controllerOf(pod);
      const { ready = 0, desired = 0 } = (await workloads.replicas(workload)) ?? {};
      // During a rollout, more pods than desired can be ready.
      const steady = Math.min(ready, desired, await countSteadyReplicas(run, reads, pod));
      return [workloadKey(workload), steady];
    });
  return Object.fromEntries(await Promise.all(counts));
}

function isStillCrashing(run: KnownFacts, pod: PodFacts): boolean {
  return run.workloads.isStillCrashing(pod, clusterNow(run), {
    hasChanged: run.changes.begun.length > 0,
  });
}

/** The number of ready pods in this pod's workload, without those that are still crashing. Infinity if none was. */
async function countSteadyReplicas(
  run: RunState,
  { workloads }: CachedReads,
  pod: PodFacts,
): Promise<number> {
  if (!run.workloads.wasCrashing(pod)) return Infinity;
  const pods = await workloads.podsOf(await workloads.resolve(workloadOf(pod)));
  return pods.filter((each) => isServing(each) && !isStillCrashing(run, each)).length;
}

type RecoveryCode = "NODE_HAS_LESS" | "SOAK_FAILED";

export interface RecoveryOptions {
  /** A result of `probeRecovery`, which counts as the first pass. */
  readonly recoveredAt?: number | undefined;
  /** Waits for all replicas of the workload with this key, and for nothing else. */
  readonly only?: string;
  /** Waits only for what is bound to the node: DaemonSet pods, static pods and resources. */
  readonly isNodeOnly?: boolean;
  /** Called after each poll that finds something missing. If it returns true, the wait ends without an error. */
  readonly endsEarly?: () => Promise<boolean>;
  /** Called after a pass. If it returns true, no second pass is needed. */
  readonly isSteady?: () => Promise<boolean>;
  /** Runs after each poll that does not pass, unless the deadline is reached. */
  readonly whileWaiting?: (() => Promise<void>) | undefined;
  /** Runs between the first pass and the one that confirms it. */
  readonly whileConfirming?: (() => Promise<void>) | undefined;
}

type RecoveryResult = "recovered" | "ended-early";

interface Unrecovered {
  readonly losses: readonly Loss[];
  readonly reason: string;
  readonly waitedMs: number;
  /** Everything that is missing runs without failing. */
  readonly isRecovering: boolean;
}

/**
 * Waits for `timeouts.recoverySeconds`, and again for as long as everything that is missing is still starting, up to
 * `drain.waitSeconds`.
 */
async function awaitBaseline(
  run: RunState,
  nodes: readonly string[],
  { recoveredAt, endsEarly, isSteady, whileWaiting, whileConfirming, ...scope }: RecoveryOptions,
): Promise<Unrecovered | RecoveryResult> {
  const { recoveryMs } = run.request.timeouts;
  const limitMs = Math.max(recoveryMs, run.request.drain.waitMs);
  let losses: readonly Loss[] = [];
  let isRecovering = false;
  let hasEnded = false as boolean;
  const watchRecovery = recoveryWatch();
  const { clock, reporter } = run.ports;
  const since = clock.now();
  const adviseAt = since + Math.min(adviceDelayMs, recoveryMs / 2);
  const advised = new Set<string>();
  let waitedMs = recoveryMs;
  const extension = (): number => {
    const pods = losses.flatMap(({ workloads }) => workloads).flatMap((each) => each.unreadyPods);
    isRecovering &&= waitedMs >= limitMs || pods.every((pod) => isOnSchedule(run, pod, waitedMs));
    const isAsBefore = pods.length > 0 && pods.every((pod) => waitedMs < extraPatienceMs(run, pod));
    const moreMs =
      (isRecovering || isAsBefore) && !hasEnded ? Math.min(recoveryMs, limitMs - waitedMs) : 0;
    if (moreMs > 0 && waitedMs === recoveryMs)
      reporter.info(
        `Waiting up to ${describeDuration(limitMs)} for workloads that are still recovering: ${losses.map(describeLoss).join("; ")}`,
        "progress",
      );
    waitedMs += moreMs;
    return moreMs;
  };
  const what = "pods and resources to recover";
  const result = await waitFor(run.ports, {
    what,
    deadlineMs: recoveryMs,
    extension,
    intervalMs,
    consecutivePasses: 2,
    passIntervalMs: steadyMs,
    whileWaiting,
    whileConfirming,
    passedAt: () => recoveredAt,
    interruption: () =>
      waitedMs > recoveryMs ? abortError(run, "while workloads were recovering") : undefined,
    poll: async () => {
      const found = await findLosses(run, nodes, scope);
      hasEnded = found.length > 0 && (hasEnded || (await endsEarly?.()) === true);
      if (hasEnded) return { kind: "passed", value: undefined };
      if (found.length === 0)
        return { kind: "passed", value: undefined, isSteady: await isSteady?.() };
      [losses, isRecovering] = [found, watchRecovery(found)];
      reportRecovery(run, nodes, { losses, since });
      for (const advice of clock.now() < adviseAt ? [] : unreadyAdvice(run.request, found)) {
        if (!advised.has(render(advice))) reporter.warn(withAddresses(advice, run.snapshot.nodes));
        advised.add(render(advice));
      }
      const waiting: Waiting = { kind: "waiting", reason: found.map(describeLoss).join("; ") };
      return unlessComponentFailed(run, { what }, Promise.resolve(waiting));
    },
  });
  if (hasEnded) return "ended-early";
  if (result.kind === "passed") {
    reportRecovery(run, nodes, { losses: [], since });
    return "recovered";
  }
  reportUnrecovered(run, losses);
  return { losses, reason: result.lastReason, waitedMs, isRecovering };
}

/** The current time if the nodes are back at their baselines; undefined if they are not, or cannot be read. */
export async function probeRecovery(
  run: RunState,
  nodes: string | readonly string[],
  scope: RecoveryOptions = {},
): Promise<number | undefined> {
  const losses = await unlessPortError(findLosses(run, [nodes].flat(), scope));
  return losses?.length === 0 ? run.ports.clock.now() : undefined;
}

/** Whether a node that `probeRecovery` found at its baseline stays there for long enough. */
export async function confirmRecovery(
  run: RunState,
  node: string,
  recoveredAt: number | undefined,
): Promise<boolean> {
  if (recoveredAt === undefined) return false;
  const { clock } = run.ports;
  await clock.sleep(Math.max(0, recoveredAt + steadyMs - clock.now()));
  return (await probeRecovery(run, node)) !== undefined;
}

/**
 * Waits until the nodes are back at their baseline, twice in a row.
 *
 * @throws UpgradeError `code` or LAST_REPLICA_NOT_BACK, with everything that is missing at the deadline; RUN_STOPPED.
 */
export async function requireRecovery(
  run: RunState,
  nodes: readonly string[],
  code: RecoveryCode = "NODE_HAS_LESS",
  options: RecoveryOptions = {},
): Promise<RecoveryResult> {
  const unrecovered = await awaitBaseline(run, nodes, options);
  if (typeof unrecovered === "string") return unrecovered;
  const { losses, reason, waitedMs, isRecovering } = unrecovered;
  const affected = losses.filter(({ isDeleted }) => !isDeleted).map(({ node }) => node);
  const cordoned = run.snapshot.nodes
    .filter(({ name }) => affected.includes(name))
    .filter(({ unschedulable, cordonState }) => unschedulable && cordonState !== "false");
  const isDown = losses.some(({ workloads }) => workloads.some((each) => each.isDown));
  throw new UpgradeError(code === "NODE_HAS_LESS" && isDown ? "LAST_REPLICA_NOT_BACK" : code, {
    values: {
      node: (losses.length === 0 ? nodes : affected).join(" "),
      after: describeDuration(waitedMs),
      missing: reason,
      ...(cordoned.length === 0 ? {} : { cordoned: cordoned.map(({ name }) => name).join(" ") }),
      ...(isRecovering
        ? { recovering: "yes", longer: doubleTimeoutCommand("drain.waitSeconds", waitedMs) }
        : {}),
      ...recoveryAdvice(run.request, losses, {
        isSoak: code === "SOAK_FAILED",
        upgraded: run.changes.nodes,
      }),
    },
  });
}

function describeLoss(loss: Loss): string {
  return `${loss.node}: ${describeMissing(loss)}`;
}

/**
 * The keys of the workloads, custom resources and node resources that are missing from any baseline.
 *
 * @throws UpgradeError CLUSTER_CALL_FAILED.
 */
export async function listMissingKeys(run: RunState): Promise<readonly string[]> {
  const losses = await withRetry(run.ports, {
    node: "cluster",
    what: "Kubernetes to report what is ready",
    request: () => compareWithBaselines(run, [...run.progress.workloadBaselines.keys()], {}),
  });
  return [...new Set(losses.flatMap(missingKeys))];
}

/** What the nodes are missing, compared with their baselines, unless that is no fault of the change. Throws PortError. */
export async function findLosses(
  run: RunState,
  names: readonly string[],
  scope: RecoveryOptions,
): Promise<readonly Loss[]> {
  const losses = await compareWithBaselines(run, names, scope);
  return withoutExcusedLosses(run, losses).filter((loss) => missingKeys(loss).length > 0);
}

async function compareWithBaselines(
  run: RunState,
  names: readonly string[],
  { only, isNodeOnly }: RecoveryOptions,
): Promise<readonly Loss[]> {
  const reads = withExcuses(run, newCachedReads(run, scopeFor(names)));
  const found = await readNodes(reads, names);
  const unrepaired = [...repairExcuses(run, names).nodes];
  return Promise.all(
    names.map(async (name): Promise<Loss> => {
      const node = found.find((each) => each.name === name);
      const all = run.progress.workloadBaselines.get(name) ?? emptyBaseline;
      const { ready, resources, health = {} } = partOf(all, { only, isNodeOnly });
      // Nodes that are down right now have taken replicas along, which are checked when those nodes are back.
      const maxRequired = run.progress.nodes.skipped.size > 0 && only === undefined ? 1 : Infinity;
      const toleratesRollout = names.length > 1;
      const shortfalls = await lostWorkloads(reads, withoutAcceptedLosses(run.request, ready), {
        node,
        maxRequired,
        toleratesRollout,
      });
      return {
        node: name,
        isDeleted: node === undefined,
        workloads: shortfalls,
        unhealthy: await findUnhealthyResources(reads, health, unrepaired),
        resources: node === undefined ? [] : lostResources(run.request, resources, node),
      };
    }),
  );
}

function withoutAcceptedLosses(request: Request, baseline: Amounts): Amounts {
  return Object.fromEntries(
    Object.entries(baseline).filter(([key]) => !isLossAccepted(request, parseWorkloadKey(key))),
  );
}

function partOf(all: WorkloadBaseline, { only, isNodeOnly }: RecoveryOptions): WorkloadBaseline {
  if (only !== undefined) return { ...emptyBaseline, ready: { [only]: all.ready[only] ?? 0 } };
  if (isNodeOnly !== true) return all;
  const own = Object.entries(all.ready).filter(([key]) => isNodeBound(parseWorkloadKey(key)));
  return { ready: Object.fromEntries(own), resources: all.resources };
}

interface Expectation {
  /** Undefined if it was deleted. */
  readonly node: LiveNode | undefined;
  /** No workload needs more ready replicas than this. */
  readonly maxRequired: number;
  readonly toleratesRollout: boolean;
}

async function lostWorkloads(
  reads: RecoveryReads,
  baseline: Amounts,
  { node, maxRequired, toleratesRollout }: Expectation,
): Promise<readonly Shortfall[]> {
  const podsByOwner = groupBy(node?.pods ?? [], (pod) => workloadKey(controllerOf(pod)));
  const shortfalls = await Promise.all(
    Object.entries(baseline).map(async ([key, count]) => {
      // An earlier release stored ReplicaSets, which a rollout may have replaced since.
      const owner = await reads.workloads.resolve(parseWorkloadKey(key));
      // The stateless replicas of a deleted node may not all fit elsewhere.
      const required = node === undefined && !isStateful(owner) ? 1 : Math.min(count, maxRequired);
      if (!isNodeBound(owner)) return replicaShortfall(reads, owner, required);
      const here = podsByOwner.get(key) ?? [];
      if (node === undefined || here.some(isServing)) return undefined;
      const shortfall = owner.kind === "Pod" ? podShortfall : daemonSetShortfall;
      return shortfall(reads, owner, { node: node.name, here, toleratesRollout });
    }),
  );
  return shortfalls.filter((shortfall) => shortfall !== undefined);
}

/** A different kernel may reserve slightly more of these. */
const reservedBySystem = new Set(["cpu", "memory", "ephemeral-storage"]);

function lostResources(request: Request, baseline: Amounts, node: LiveNode): Loss["resources"] {
  return Object.entries(baseline)
    .filter(([name]) => !request.varyingResources.includes(name))
    .flatMap(([name, amount]) => {
      const left = node.resources[name] ?? 0;
      const isLost = left < amount * (reservedBySystem.has(name) ? 0.5 : 1);
      return isLost ? [{ name, text: `${name}: ${left} of ${amount}` }] : [];
    });
}

interface LiveNode {
  readonly name: string;
  readonly pods: readonly PodFacts[];
  readonly resources: Amounts;
  readonly object: Fields;
}

async function listNodes({ kubernetes }: CachedReads, name?: string): Promise<readonly Fields[]> {
  return (await kubernetes.objects({ apiVersion: "v1", kind: "Node", name })) ?? [];
}

async function readNodes(reads: CachedReads, names: readonly string[]): Promise<LiveNode[]> {
  const only = names.length === 1 ? names[0] : undefined;
  const [nodes, pods] = await Promise.all([listNodes(reads, only), reads.workloads.podsOn(names)]);
  const podsByNode = groupBy(pods, ({ node }) => node);
  return nodes.flatMap((object) => {
    const name = metadataOf(object, "name");
    if (!names.includes(name)) return [];
    const resources = parseAmounts(fieldsOf(object["status"])["allocatable"]);
    return { name, pods: podsByNode.get(name) ?? [], resources, object };
  });
}
