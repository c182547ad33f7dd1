import type { Node } from "../../model/node";
import { healthChecksPass } from "../checks";
import { isDrainable } from "../drain/await-drainable";
import { keepsQuorum } from "../etcd/quorum";
import { storageIsSafe } from "../node/protect-storage";
import { otherNodesAreHealthy } from "../node/verify-node";
import { hasDisplacedPods } from "../node/workload-baseline";
import type { Poll } from "../node/workload-recovery";
import { addOnsAreSafe, resourcesAreHealthy } from "../node/workload-safety";
import { perRun, type RunState } from "../run-state";
import { type Condition, maxPassAgeMs } from "./await-conditions";
import { requireConditions } from "./require-conditions";
import { workHasFinished } from "../drain/await-work";

/**
 * When the conditions are read: before the cordon, before the first eviction, and before the reboot. The only node of a
 * cluster is neither cordoned nor drained, and has `undrained` in place of `cordoned`.
 */
export type Moment = "before" | "cordoned" | "undrained" | "drained";

type Created = Condition<Poll> | undefined;

interface NodeCondition {
  /** Returns undefined if the settings or the node's role make it unnecessary. */
  readonly create: (run: RunState, node: Node, moment: Moment) => Created | Promise<Created>;
  /** `if-stale`: it is read again only if a hook or another condition has taken time since it passed. */
  readonly afterCordon: "read" | "if-stale";
  /** `unless-caused`: it is ignored if the drain may be why it fails, because only the reboot would end that. */
  readonly afterDrain: "read" | "unless-caused" | "skip";
  /** A beforeNode command may make it fail on purpose, by starting a maintenance mode. */
  readonly afterHook: "read" | "skip";
}

/** What must hold before a node goes down. A condition that may cause another to fail is listed before it. */
const nodeConditions = {
  storage: {
    create: (run, { name }, moment) => storageIsSafe(run, name, { warns: moment === "before" }),
    afterCordon: "if-stale",
    afterDrain: "unless-caused",
    afterHook: "skip",
  },
  pdbsAndProtectedWork: {
    create: (run, { name }, moment) =>
      isDrainable(run, [name], moment === "before" ? "node" : "cordoned"),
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
    afterHook: "skip",
  },
  customResources: {
    create: (run, { name }) => resourcesAreHealthy(run, name),
    afterCordon: "if-stale",
    afterDrain: "skip",
    afterHook: "skip",
  },
  healthChecks: {
    create: (run, { name }) => healthChecksPass(run, beforeDown(name), name),
    afterCordon: "if-stale",
    afterDrain: "skip",
    afterHook: "skip",
  },
  otherNodes: {
    create: (run, node, moment) => otherNodesAreHealthy(run, node, moment === "drained"),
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
} satisfies Record<string, NodeCondition>;

const entries = Object.values<NodeCondition>(nodeConditions);

/** When each node's conditions last passed. */
const passedAt = perRun(() => new Map<string, number>());

/**
 * Waits until all conditions that apply at this moment pass in the same round. Returns what that round has read.
 *
 * @throws UpgradeError of the condition whose deadline has passed; RUN_STOPPED.
 */
export async function awaitNodeConditions(
  run: RunState,
  node: Node,
  moment: Moment,
): Promise<Poll> {
  const reads = await awaitEntries(run, node, moment, entries);
  passedAt(run).set(node.name, run.ports.clock.now());
  return reads;
}

/** Call before the node's pods are stopped. If a hook or the wait for them took time, all conditions must pass again. */
export async function refreshNodeConditions(
  run: RunState,
  node: Node,
  moment: "cordoned" | "undrained",
): Promise<void> {
  const ofPods = entries.filter(({ afterCordon }) => afterCordon === "read");
  await awaitEntries(run, node, moment, ofPods);
  const ageMs = run.ports.clock.now() - (passedAt(run).get(node.name) ?? -Infinity);
  if (ageMs > maxPassAgeMs) await awaitNodeConditions(run, node, moment);
}

async function awaitEntries(
  run: RunState,
  node: Node,
  moment: Moment,
  due: readonly NodeCondition[],
): Promise<Poll> {
  const hasHookRun =
    moment !== "before" && run.request.hooks.beforeNode.some(({ kind }) => kind === "command");
  const conditions: Created[] = [];
  for (const { create, afterDrain, afterHook } of due) {
    const use = moment === "drained" ? afterDrain : "read";
    if (use === "skip" || (hasHookRun && afterHook === "skip")) continue;
    const condition = await create(run, node, moment);
    conditions.push(use === "read" ? condition : condition && unlessCaused(run, node, condition));
  }
  return requireConditions(run, conditions, { node: node.name, before: beforeDown(node.name) });
}

function unlessCaused(run: RunState, node: Node, condition: Condition<Poll>): Condition<Poll> {
  let isCaused: boolean | undefined;
  return {
    ...condition,
    probe: async (context) => {
      const verdict = await condition.probe(context);
      if (verdict.kind !== "waiting") return verdict;
      isCaused ??= await hasDisplacedPods(run, context.reads, node.name);
      return isCaused ? { kind: "passed" } : verdict;
    },
  };
}

export function beforeDown(node: string): string {
  return `before ${node} went down`;
}
