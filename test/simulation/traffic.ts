import assert from "node:assert/strict";
import { injectDefect } from "../../simulator/cluster/defects/inject-defect";
import { simulatedStack } from "./simulated-stack";

/** What one upgrade asks of a cluster, divided by its number of nodes. */
export interface Traffic {
  /** Kubernetes objects in responses and watch events. */
  readonly objects: number;
  readonly talosCalls: number;
}

interface Options {
  readonly mayWatch?: boolean;
  readonly to?: { readonly talosVersion: string } | { readonly kubernetesVersion: string };
}

/**
 * Counts the traffic of one `pulumi up` that upgrades three control-plane nodes and the workers, one at a time.
 * Each worker runs 12 pods of Deployments with PDBs, which are spread over ten namespaces.
 */
export async function trafficPerNode(
  workers: number,
  { mayWatch = true, to = { talosVersion: "1.13.4" } }: Options = {},
): Promise<Traffic> {
  const workloads = Array.from({ length: workers * 4 }, (_, index) => ({
    ...{ namespace: `team-${index % 10}`, name: `app-${index}` },
    ...{ replicas: 3, minAvailable: 2, readinessDelaySeconds: 10 },
  }));
  const versions = { talosVersion: "1.13.0", kubernetesVersion: "1.34.1" };
  let [objects, talosCalls] = [0, 0];
  const { sim, job } = simulatedStack(
    { ...versions, controlPlanes: 3, workers, workloads },
    {
      onCall: (port) => void (talosCalls += Number(port === "talos")),
      onObjects: (count) => void (objects += count),
    },
  );
  for (const resource of mayWatch ? [] : ["nodes", "pods", "poddisruptionbudgets"])
    injectDefect(sim, { kind: "missing-permission", verb: "watch", resource });
  assert.deepEqual(await job({ ...versions, ...to, workers: { parallel: 1 } }), {
    code: "done",
    text: "",
  });
  return { objects: objects / sim.nodes.size, talosCalls: talosCalls / sim.nodes.size };
}
