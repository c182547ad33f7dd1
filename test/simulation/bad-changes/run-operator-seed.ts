import assert from "node:assert/strict";
import type { Properties } from "../../../provider/lifecycle/engine/outputs";
import { installClusterAutoscaler } from "../../../simulator/cluster/add-ons/autoscalers";
import { injectDefect } from "../../../simulator/cluster/defects/inject-defect";
import { armFault } from "../../../simulator/cluster/faults";
import { operations } from "../../../simulator/cluster/operations";
import { seededRandom } from "../../../simulator/cluster/seeded-random";
import type { SimulatedNode } from "../../../simulator/cluster/types";
import { attachChecker } from "../../../simulator/invariants";
import { lastSystemBootable } from "../../../simulator/invariants/versions";
import { pdbsRespected } from "../../../simulator/invariants/workloads";
import { existingStack, type Stack, versions, worker } from "../cases/existing-stack";
import { refresh } from "../runner/pulumi";
import { happens } from "../scenario/choose";
import { badVersion, cordonedNodes } from "./breakages";
import { byHand, removeWorker, rollBackByHand } from "./operator";

const [minuteMs, hourMs] = [60_000, 3_600_000];

const runsBadVersion = (node: SimulatedNode | undefined) =>
  node?.running.talosVersion === badVersion;

/** What may happen to the worker that fails first. Each returns whether it was possible. */
const actions = {
  "roll back": (stack) => {
    const node = stack.sim.nodes.get(worker);
    if (!runsBadVersion(node) || node?.isUp !== true) return false;
    rollBackByHand(stack, worker);
    return true;
  },
  "stage a configuration": (stack) => {
    stack.stage([...stack.sim.nodes.keys()].filter((name) => name.includes("worker")));
    return true;
  },
  "replace the node": (stack) => {
    if (!stack.sim.nodes.has(worker)) return false;
    armFault(stack.sim, { kind: "operator-replaces-worker", node: worker });
    return true;
  },
  "remove the node": (stack) => {
    if (!stack.sim.nodes.has(worker)) return false;
    removeWorker(stack, worker);
    return true;
  },
  "scale down": ({ sim }) => {
    installClusterAutoscaler(sim, { minWorkers: 3 });
    return true;
  },
  "revert the request for one job": async (stack, request) => {
    await stack.up({ ...request, talosVersion: versions.talosVersion });
    return true;
  },
  refresh: async (stack) => {
    await stack.settle(refresh(stack.start(), stack.state));
    return true;
  },
} satisfies Record<string, (stack: Stack, request: Properties) => boolean | Promise<boolean>>;

type Action = keyof typeof actions;

export const operatorActions = Object.keys(actions) as readonly Action[];

/**
 * An hourly job meets a Talos version that breaks workers, while an operator and an autoscaler act during and between
 * the jobs. Returns the actions that were taken.
 */
export async function runOperatorSeed(seed: number): Promise<readonly Action[]> {
  const random = seededRandom(Math.imul(seed, 0x9e3779b1));
  const pick = <T>(items: readonly T[]): T => items[random.integer(items.length)] ?? assert.fail();
  const workloads = [{ namespace: "default", name: "web", replicas: 3, minAvailable: 1 }];
  const stack = await existingStack({ seed, workers: 4, workloads });
  injectDefect(stack.sim, { kind: "plugin-crashes", talosVersion: badVersion });
  await stack.wait(minuteMs);
  const request = {
    talosVersion: badVersion,
    overrides: [{ nodes: stack.names.slice(0, 3), talosVersion: versions.talosVersion }],
    rollbackOnFailure: happens(random, 60),
    timeouts: { verifySeconds: 180, recoverySeconds: 300, healthSeconds: 60 },
  };
  const checker = attachChecker(stack.sim, [lastSystemBootable, pdbsRespected], {});
  const arrivals = watchArrivals(stack);
  const taken: Action[] = [];
  const events: string[] = [];
  const act = async (action: Action): Promise<void> => {
    // A new machine has no previous system.
    if (action === "roll back" && taken.includes("replace the node")) return;
    if (taken.includes(action) || !(await actions[action](stack, request))) return;
    taken.push(action);
    events.push(action);
  };

  if (happens(random, 50)) {
    const action = pick<Action>(["roll back", "stage a configuration"]);
    const delayMs = 2 * minuteMs + random.integer(3 * minuteMs);
    stack.at("down", 1, () => stack.clock.after(delayMs, () => void act(action)));
  }
  for (let job = 0; job < 4; job += 1) {
    events.push((await stack.up(request)).code ?? "");
    await act(pick(operatorActions));
    await stack.wait(hourMs);
  }
  const scenario = () => `seed ${seed}: ${events.join(", ")}`;
  assert.deepEqual(arrivals, [worker], scenario());

  await removeCause(stack);
  events.push(await acceptAndFinish(stack, request));
  const workers = [...stack.sim.nodes.values()].filter(({ role }) => role === "worker");
  assert.ok(workers.every(runsBadVersion), scenario());
  assert.deepEqual(cordonedNodes(stack), [], scenario());
  assert.deepEqual(checker.finish(), [], scenario());
  return taken;
}

/** The names of the machines that moved to the bad version, once for each move. A new machine has not moved. */
function watchArrivals({ sim }: Stack): readonly string[] {
  const arrivals: string[] = [];
  const ranBadVersion = new Map<SimulatedNode, boolean>();
  sim.listeners.add(() => {
    for (const node of sim.nodes.values()) {
      if (runsBadVersion(node) && ranBadVersion.get(node) === false) arrivals.push(node.name);
      ranBadVersion.set(node, runsBadVersion(node));
    }
  });
  return arrivals;
}

/** The pods that crash start again with their node. */
async function removeCause(stack: Stack): Promise<void> {
  stack.sim.defects.clear();
  for (const node of [...stack.sim.nodes.values()].filter(runsBadVersion))
    byHand(stack, () => operations.reboot(stack.sim, node, "default"));
  await stack.wait(hourMs);
}

/** Runs a job, and another with the entries of `allow` that it has printed. Returns the outcome. */
async function acceptAndFinish(stack: Stack, request: Properties): Promise<string> {
  const { text } = await stack.up(request);
  const allow = [...new Set(text.match(/retry-(fallback|configuration):[\w.-]*\w/g))];
  const last = await stack.up({ ...request, allow });
  return `${last.code ?? ""}\n${last.text}`;
}
