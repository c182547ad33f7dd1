import { defaultDrain } from "../../../../../../provider/inputs/defaults";
import type { EvictionResult, PdbFacts, Ports } from "../../../../../../provider/ports";
import type { DrainTask } from "../../../../../../provider/run/cluster/drain/drain";
import type { SimulatedCluster, WorkloadOptions } from "../../../../../../simulator/cluster/types";
import { cordonByHuman } from "../../../../../simulation/node-objects";
import { simulate, type Simulation } from "../../../../../simulation/simulate";
import { buildPdbFacts, buildPodFacts } from "../../pods";
import type { PodFacts } from "../../../../../../provider/workloads/pod";

export const settings = { ...defaultDrain, barePods: "evict" } as const;
export const node = "demo-worker-1";

export function simulateWorkload(workload: Partial<WorkloadOptions>, workers = 2): Simulation {
  const web = { namespace: "default", name: "web", replicas: 4, minAvailable: 3, ...workload };
  return simulate({ sim: { workers, workloads: [web] } });
}

export function newTask(task: Partial<DrainTask> = {}): DrainTask {
  const outputs = { evicted: new Set<string>(), deleted: new Set<string>(), replaced: new Map() };
  return { node, settings, allow: [], brokenPods: undefined, ...outputs, ...task };
}

/** What has happened in the test so far. */
interface Scenario {
  readonly sim: SimulatedCluster;
  /** Each eviction request, with its time. */
  readonly evictions: { readonly name: string; readonly at: number }[];
  /** UIDs of the deleted pods. */
  readonly deleted: string[];
}

/** Stubs the API for the first worker. By default it has one pod, whose PDB never allows an eviction. */
interface Stubs {
  readonly pods?: (scenario: Scenario) => readonly PodFacts[];
  readonly pdbs?: readonly PdbFacts[];
  readonly evict?: (scenario: Scenario) => EvictionResult;
}

interface Fixture extends Scenario, Pick<Simulation, "clock" | "settle"> {
  readonly ports: Ports;
}

/** A cluster whose first worker is cordoned, as for every drain. */
export function fixtureOf(stubs: Stubs = {}): Fixture {
  const simulation = simulateWorkload({});
  const { sim, clock, settle } = simulation;
  cordonByHuman(sim, node);
  const { ports } = simulation.start();
  const scenario: Scenario = { sim, evictions: [], deleted: [] };
  const kubernetes: Ports["kubernetes"] = {
    ...ports.kubernetes,
    podsOnNode: () => Promise.resolve(stubs.pods?.(scenario) ?? [buildPodFacts()]),
    pdbs: () => Promise.resolve(stubs.pdbs ?? [buildPdbFacts()]),
    evict: async ({ name }) => {
      scenario.evictions.push({ name, at: clock.now() });
      await Promise.resolve();
      return stubs.evict?.(scenario) ?? { kind: "refused", reason: "its budget" };
    },
    deletePod: ({ uid }) => Promise.resolve(void scenario.deleted.push(uid)),
  };
  return { ...scenario, clock, settle, ports: { ...ports, kubernetes } };
}

/** Leaves no schedulable node for the first worker's pods. */
export function cordonOthers(sim: SimulatedCluster): void {
  for (const { metadata } of sim.kubernetes.list("Node"))
    if (metadata.name !== node) cordonByHuman(sim, metadata.name);
}
