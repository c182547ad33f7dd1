import type { BudgetFacts, EvictionResult, PodFacts, Ports } from "../../../../../provider/ports";
import type { DrainTask } from "../../../../../provider/run/drain/drain";
import type { SimulatedCluster, WorkloadOptions } from "../../../../../simulator/cluster/types";
import { cordonByHuman } from "../../../../simulation/node-objects";
import { simulate, type Simulation } from "../../../../simulation/simulate";
import { buildBudgetFacts, buildPodFacts } from "../pods";

export const settings = {
  timeoutMs: 300_000,
  waitMs: 3_600_000,
  barePods: "evict",
  localData: "evict",
} as const;
export const node = "demo-worker-1";

export function simulateWorkload(workload: Partial<WorkloadOptions>, workers = 2): Simulation {
  const web = { namespace: "default", name: "web", replicas: 4, minAvailable: 3, ...workload };
  return simulate({ sim: { workers, workloads: [web] } });
}

export function newTask(task: Partial<DrainTask> = {}): DrainTask {
  const noted = { evicted: new Set<string>(), deleted: new Set<string>(), replaced: new Map() };
  return { node, settings, allow: [], ...noted, ...task };
}

/** What happened on a stage so far. */
interface Scenario {
  readonly sim: SimulatedCluster;
  /** The pods that were to be evicted, and when. */
  readonly asked: { readonly name: string; readonly at: number }[];
  /** Uids of the pods that were deleted. */
  readonly deleted: string[];
}

/** What Kubernetes tells of the first worker: by default one pod, which its budget never lets go. */
interface Told {
  readonly pods?: (scenario: Scenario) => readonly PodFacts[];
  readonly budgets?: readonly BudgetFacts[];
  readonly evict?: (scenario: Scenario) => EvictionResult;
}

interface Stage extends Scenario, Pick<Simulation, "clock" | "settle"> {
  readonly ports: Ports;
}

/** A cluster whose first worker is cordoned, as for every drain. */
export function stageOf(told: Told = {}): Stage {
  const simulation = simulateWorkload({});
  const { sim, clock, settle } = simulation;
  cordonByHuman(sim, node);
  const { ports } = simulation.start();
  const scenario: Scenario = { sim, asked: [], deleted: [] };
  const kubernetes: Ports["kubernetes"] = {
    ...ports.kubernetes,
    podsOnNode: () => Promise.resolve(told.pods?.(scenario) ?? [buildPodFacts()]),
    budgets: () => Promise.resolve(told.budgets ?? [buildBudgetFacts()]),
    evict: async ({ name }) => {
      scenario.asked.push({ name, at: clock.now() });
      await Promise.resolve();
      return told.evict?.(scenario) ?? { kind: "refused", reason: "its budget" };
    },
    deletePod: ({ uid }) => Promise.resolve(void scenario.deleted.push(uid)),
  };
  return { ...scenario, clock, settle, ports: { ...ports, kubernetes } };
}

/** Leaves the pods of the first worker no other place. */
export function cordonOthers(sim: SimulatedCluster): void {
  for (const { metadata } of sim.kubernetes.list("Node"))
    if (metadata.name !== node) cordonByHuman(sim, metadata.name);
}
