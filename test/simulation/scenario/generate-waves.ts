import type { Properties } from "../../../provider/lifecycle/engine/properties";
import type { CreateClusterOptions } from "../../../simulator/cluster/create-cluster";
import type { WorkloadOptions } from "../../../simulator/cluster/types";
import type { PlannedAction, Scenario } from "./scenario";

/**
 * One scenario of 25 has enough workers for waves, and leaves `workers.parallel` out. Nothing here draws a number, so that
 * every other seed keeps its scenario. The first seeds stay small, because `npm test` runs them.
 */
function hasWaves(seed: number): boolean {
  return seed > 60 && seed % 25 === 8;
}

/** 8 to 16 workers, a StatefulSet without a PDB, and a Deployment with a replica on each worker or on few. */
export function withWaveCluster(options: CreateClusterOptions, seed: number): CreateClusterOptions {
  if (!hasWaves(seed)) return options;
  const workers = 8 + (seed % 9);
  const shared = { namespace: "default", minAvailable: undefined };
  const added: readonly WorkloadOptions[] = [
    { ...shared, kind: "StatefulSet", name: "queue", replicas: 3 },
    { ...shared, name: "frontend", replicas: seed % 4 === 0 ? 2 : workers },
  ];
  return { ...options, workers, workloads: [...(options.workloads ?? []), ...added] };
}

/** In half of these scenarios, every two workers are a zone. In the others, the last two run a DaemonSet. */
export function withDefaultWaves(scenario: Scenario, workers: readonly string[]): Scenario {
  if (!hasWaves(scenario.seed)) return scenario;
  const { parallel: _, ...settings } = scenario.request["workers"] as Properties;
  const zones = (scenario.seed % 2 === 0 ? [] : workers).map((node, index): PlannedAction => ({
    action: { kind: "zone", node, zone: `zone-${Math.floor(index / 2)}` },
    begins: { kind: "time", ms: 0 },
  }));
  const daemonSet: PlannedAction = {
    action: { kind: "daemon-set", nodes: workers.slice(-2) },
    begins: { kind: "time", ms: 0 },
  };
  return {
    ...scenario,
    request: { ...scenario.request, workers: settings },
    actions: [...(scenario.actions ?? []), ...(zones.length > 0 ? zones : [daemonSet])],
  };
}
