import { runHealthChecks } from "../../../health-checks/run-health-checks";
import type { Node } from "../../../model/node";
import { nextBoot } from "../../../model/plan";
import { timeOfDay } from "../../../ports";
import { type Condition, maxPassAgeMs } from "../../../verify/await-conditions";
import { asWaiting } from "../../../verify/wait-for";
import { healthChecksPass } from "../checks/checks";
import { drainIsUnblocked } from "../drain/await-drainable";
import { workHasFinished } from "../drain/await-work";
import { keepsQuorum } from "../etcd/quorum";
import type { ConditionFacts } from "../../job/owners/turns";
import { requireConditions } from "../workloads/require-conditions";
import type { RunState } from "../../job/run-state";
import { beforeDown, stopError } from "../../job/stopping";
import { type CachedReads, newCachedReads } from "../workloads/cached-reads";
import { podsCanRestart } from "../workloads/pods-can-restart";
import { storageIsSafe } from "../workloads/protect-storage";
import { readDisplacement } from "../workloads/workload-baseline";
import { addOnsAreSafe, resourcesAreHealthy } from "../workloads/workload-safety";
import { pressureHasEnded } from "./node-pressure";
import { nodesAreHealthy, otherNodesAreHealthy } from "./other-nodes";
import { stagedConfigurationIsChecked } from "./staged-configuration";
import { checkClients } from "../../job/check-clients";

/**
 * When the conditions are read: before the cordon, before the first eviction, and before the reboot. The only node of a
 * cluster is neither cordoned nor drained, and has `undrained` in place of `cordoned`. A kubelet that changes without a
 * drain has only `in-place`.
 */
export type Moment = "before" | "cordoned" | "undrained" | "drained" | "in-place";

/** A node that is about to go down. A turn is one. */
export interface ConditionSubject {
  readonly run: RunState;
  readonly node: Node;
  readonly conditions: ConditionFacts;
}

type Created = Condition<CachedReads> | undefined;

interface NodeCondition {
  /** Returns undefined if the settings or the node's role make it unnecessary. */
  readonly create: (
    run: RunState,
    node: Node,
    moment: Moment,
    facts: ConditionFacts,
  ) => Created | Promise<Created>;
  /** `if-stale`: it is read again only if a hook or another condition has taken time since it passed. */
  readonly afterCordon: "read" | "if-stale";
  /** `unless-caused`: it is ignored if the drain may be why it fails, because only the reboot would end that. */
  readonly afterDrain: "read" | "unless-caused" | "skip";
  /** `unless-caused`: it is ignored if it fails directly after a beforeNode command, which may start a maintenance mode. */
  readonly afterHook: "read" | "unless-caused";
}

/** What must hold before a node goes down. A condition that may cause another to fail is listed before it. */
const nodeConditions = {
  gate: {
    create: gateIsOpen,
    afterCordon: "if-stale",
    afterDrain: "read",
    afterHook: "read",
  },
  pressure: {
    create: pressureHasEnded,
    afterCordon: "if-stale",
    afterDrain: "skip",
    afterHook: "read",
  },
  storage: {
    create: (run, { name }, moment) => storageIsSafe(run, name, { warns: moment === "before" }),
    afterCordon: "if-stale",
    afterDrain: "unless-caused",
    afterHook: "unless-caused",
  },
  pdbsAndProtectedWork: {
    create: (run, { name }, moment) =>
      drainIsUnblocked(run, [name], moment === "before" ? "node" : "cordoned"),
    afterCordon: "read",
    afterDrain: "skip",
    afterHook: "read",
  },
  runningWork: {
    // Until the cordon, a busy node gets new work all the time.
    create: (run, node, moment) =>
      moment === "before"
        ? undefined
        : workHasFinished(run, node, { isCordoned: moment === "cordoned" }),
    afterCordon: "read",
    afterDrain: "skip",
    afterHook: "read",
  },
  addOns: {
    create: (run, { name }) => addOnsAreSafe(run, name),
    afterCordon: "if-stale",
    afterDrain: "unless-caused",
    afterHook: "unless-caused",
  },
  customResources: {
    create: (run, { name }) => resourcesAreHealthy(run, name),
    afterCordon: "if-stale",
    afterDrain: "skip",
    afterHook: "unless-caused",
  },
  restarts: {
    create: (run, { name }) => podsCanRestart(run, name),
    afterCordon: "if-stale",
    afterDrain: "skip",
    afterHook: "read",
  },
  healthChecks: {
    // A hook excuses single checks.
    create: (run, { name }, _moment, { hookEffects }) =>
      healthChecksPass(run, beforeDown(name), name, hookEffects?.checks),
    afterCordon: "if-stale",
    afterDrain: "skip",
    afterHook: "read",
  },
  otherNodes: {
    create: (run, node, moment) =>
      moment === "in-place"
        ? nodesAreHealthy(run, node)
        : otherNodesAreHealthy(run, node, moment === "drained"),
    afterCordon: "if-stale",
    afterDrain: "read",
    afterHook: "read",
  },
  etcd: {
    create: (run, node) => (node.role === "controlplane" ? keepsQuorum(run, node) : undefined),
    afterCordon: "if-stale",
    afterDrain: "read",
    afterHook: "read",
  },
  stagedConfiguration: {
    create: stagedConfigurationIsChecked,
    afterCordon: "if-stale",
    afterDrain: "read",
    afterHook: "read",
  },
} satisfies Record<string, NodeCondition>;

const entries = Object.values<NodeCondition>(nodeConditions);

/**
 * A rollback does not wait for what the node's failure has broken. It does wait for the work that has started on the node
 * since its upgrade. Once the node's workloads had recovered, their data may depend on it again too.
 */
function applies(entry: NodeCondition, { direction }: Pick<RunState, "direction">): boolean {
  if (direction.kind === "apply") return true;
  const { otherNodes, etcd, stagedConfiguration, runningWork, storage, addOns } = nodeConditions;
  const required: NodeCondition[] = [otherNodes, etcd, stagedConfiguration, runningWork];
  if (direction.hasPassed) required.push(storage, addOns);
  return required.includes(entry);
}

/** A new kubelet needs no reboot, and without a drain it stops no pod. */
function isNeeded(
  entry: NodeCondition,
  { plannedHop: hop }: Pick<RunState, "plannedHop">,
  moment: Moment,
): boolean {
  const { gate, etcd, stagedConfiguration, healthChecks, otherNodes } = nodeConditions;
  if (moment === "in-place") return entry === healthChecks || entry === otherNodes;
  const ofReboot: NodeCondition[] = [gate, etcd, stagedConfiguration];
  return hop?.kind !== "kubernetes" || !ofReboot.includes(entry);
}

/** An effect can take this long to show. Rook, for example, updates Ceph's status once a minute. */
const hookEffectMs = 90_000;

/**
 * Waits until all conditions that apply at this moment pass in the same round. Returns what that round has read.
 *
 * @throws UpgradeError of the condition whose deadline has passed; RUN_STOPPED.
 */
export async function awaitNodeConditions(
  subject: ConditionSubject,
  moment: Moment,
): Promise<CachedReads> {
  const { run, conditions: facts } = subject;
  if (moment === "before") facts.hookEffects = undefined;
  const reads = await awaitEntries(subject, moment, entries);
  facts.passedAt = timeOfDay(run.ports.clock);
  return reads;
}

/** Call before the node's pods are stopped. If a hook or the wait for them took time, all conditions must pass again. */
export async function refreshNodeConditions(
  subject: ConditionSubject,
  moment: "cordoned" | "undrained",
): Promise<void> {
  const { run, conditions: facts } = subject;
  const ofPods = entries.filter(({ afterCordon }) => afterCordon === "read");
  await awaitEntries(subject, moment, ofPods);
  const ageMs = timeOfDay(run.ports.clock) - (facts.passedAt ?? -Infinity);
  if (ageMs > maxPassAgeMs) await awaitNodeConditions(subject, moment);
}

async function awaitEntries(
  subject: ConditionSubject,
  moment: Moment,
  due: readonly NodeCondition[],
): Promise<CachedReads> {
  const { run, node, conditions: facts } = subject;
  const conditions: Created[] = [];
  if (facts.hookEffects !== undefined) {
    await readHookEffects(subject);
    conditions.push(observerOfHookEffects(subject));
  }
  for (const entry of due.filter((each) => applies(each, run) && isNeeded(each, run, moment))) {
    const { create, afterDrain } = entry;
    const use = moment === "drained" ? afterDrain : "read";
    if (use === "skip" || facts.hookEffects?.conditions.has(entry)) continue;
    const condition = await create(run, node, moment, facts);
    conditions.push(use === "read" ? condition : condition && unlessCaused(run, node, condition));
  }
  return requireConditions(run, conditions, { node: node.name, before: beforeDown(node.name) });
}

/** Call after the beforeNode hooks. What a command has made fail does not hold up this node. */
export function observeHookEffects(subject: ConditionSubject): Promise<void> {
  const { run, conditions: facts } = subject;
  if (run.request.hooks.beforeNode.some(({ kind }) => kind === "command"))
    facts.hookEffects = {
      endedAt: run.ports.clock.now(),
      conditions: new Set(),
      checks: new Set(),
    };
  return readHookEffects(subject);
}

async function readHookEffects(subject: ConditionSubject): Promise<void> {
  const { run, node, conditions: facts } = subject;
  const effects = facts.hookEffects;
  if (effects === undefined || run.ports.clock.now() - effects.endedAt > hookEffectMs) return;
  const context = { reads: newCachedReads(run), wasWaiting: false, blockedMs: 0 };
  for (const entry of entries.filter(({ afterHook }) => afterHook === "unless-caused")) {
    const condition = await entry.create(run, node, "cordoned", facts);
    // What cannot be read is not excused.
    const verdict = await condition
      ?.probe(context)
      .catch((error: unknown) => void asWaiting(error));
    if (verdict?.kind === "waiting") effects.conditions.add(entry);
  }
  const checks = run.request.healthChecks.filter(
    (check) => !check.skipAfterHooks && !effects.checks.has(check),
  );
  const failed = await runHealthChecks(checks, checkClients(run));
  for (const { check } of failed) effects.checks.add(check);
}

/** Always passes. During a long wait, it sees the effects that take a moment to show. */
function observerOfHookEffects(subject: ConditionSubject): Condition<CachedReads> {
  const { run } = subject;
  const createdAt = run.ports.clock.now();
  return {
    what: "the effects of its hooks to be read",
    intervalMs: maxPassAgeMs,
    probe: async () => {
      if (run.ports.clock.now() - createdAt > maxPassAgeMs) await readHookEffects(subject);
      return { kind: "passed" };
    },
  };
}

/** An earlier stack may be paused, or fail on the node's new version, while this run waits. */
function gateIsOpen(run: RunState, { name }: Node): Created {
  const change = nextBoot(name, run.planned.plan.changes);
  if (change === undefined) return undefined;
  return {
    what: "the gate to be read",
    intervalMs: maxPassAgeMs,
    probe: async () => {
      await run.gate.checkBeforeNode(change);
      const error = stopError(run, beforeDown(name));
      return error === undefined ? { kind: "passed" } : { kind: "failed", error };
    },
  };
}

function unlessCaused(
  run: RunState,
  node: Node,
  condition: Condition<CachedReads>,
): Condition<CachedReads> {
  let isCaused: boolean | undefined;
  return {
    ...condition,
    probe: async (context) => {
      const verdict = await condition.probe(context);
      if (verdict.kind !== "waiting") return verdict;
      isCaused ??= (await readDisplacement(run, context.reads, node.name)) !== "placed";
      return isCaused ? { kind: "passed" } : verdict;
    },
  };
}
