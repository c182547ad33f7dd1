import assert from "node:assert/strict";
import { pauseImage } from "../../simulator/cluster/add-ons/install-objects";
import { workloadNodes, workloadObject } from "../../simulator/cluster/add-ons/stateful-operators";
import { internalsOf } from "../../simulator/cluster/internals";
import { placeReplicas } from "../../simulator/cluster/kubernetes/deployments";
import { changeAndConverge } from "../../simulator/cluster/reconcile";
import { seededRandom } from "../../simulator/cluster/seeded-random";
import type { SimulatedCluster } from "../../simulator/cluster/types";
import { caseCluster } from "./cases/case-cluster";

const namespace = "apps";

/** Each has `movablePods` pods. A worker with a last replica is never upgraded in parallel. */
export const setUps = {
  "1 to 6 replicas, one worker at a time": { parallel: 1, counts: [24, 12, 8, 0, 0, 4] },
  "6 replicas, three workers at a time": { parallel: 3, counts: [0, 0, 0, 0, 0, 16] },
} as const;

export const movablePods = 96;

interface Roll {
  readonly seed: number;
  readonly taintWaitingNodes: boolean;
  readonly parallel: number;
  /** How many Deployments have one replica, two, and so on. */
  readonly counts: readonly number[];
}

/** Evictions per movable pod in one Talos hop of 3+12 nodes, as counted by the simulated API server. */
export async function evictionsPerPod({
  seed,
  taintWaitingNodes,
  parallel,
  counts,
}: Roll): Promise<number> {
  const { sim, up } = caseCluster({ workers: 12, workloads: [] });
  const replicas = counts.flatMap((count, index) => Array<number>(count).fill(index + 1));
  placeWorkloads(sim, replicas, seed);
  const outcome = await up({
    upgradeType: "os",
    drain: { taintWaitingNodes },
    workers: { parallel },
  });
  assert.equal(outcome.kind, "done");
  const evictions = sim.log.filter(
    ({ action, detail }) => action === "evict" && detail.startsWith(`${namespace}/`),
  );
  return evictions.length / movablePods;
}

/** Each pod starts on a random worker, as after months in service, and requests up to 200m and 200 MiB. */
function placeWorkloads(
  sim: SimulatedCluster,
  replicaCounts: readonly number[],
  seed: number,
): void {
  const random = seededRandom(seed);
  const workers = workloadNodes(sim);
  changeAndConverge(sim, () => {
    for (const [index, replicas] of replicaCounts.entries()) {
      const size = 25 * (1 + random.integer(8));
      const resources = { requests: { cpu: `${size}m`, memory: `${size}Mi` } };
      const [name, image] = [`app-${index}`, pauseImage];
      const pod = { containers: [{ name, image, resources }] };
      const deployment = workloadObject("Deployment", { namespace, name, image, replicas, pod });
      const nodes = Array.from({ length: replicas }, () => workers[random.integer(workers.length)]);
      placeReplicas(sim, internalsOf(sim).store.create(deployment), nodes);
    }
  });
}
