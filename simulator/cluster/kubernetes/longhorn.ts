import { apiVersion, longhornObject, namespace } from "../add-ons/longhorn-volumes";
import { definitionObject } from "../add-ons/stateful-operators";
import { internalsOf } from "../internals";
import type { KubernetesObject } from "../object-store";
import type { SimulatedCluster } from "../types";

/** A volume replica, healthy from `healthyAt` until `failedAt` (Longhorn: k8s/pkg/apis/longhorn/v1beta2/replica.go). */
interface ReplicaSpec {
  readonly volumeName: string;
  readonly nodeID: string;
  readonly healthyAt: string;
  readonly failedAt: string;
}

/**
 * Installs only Longhorn's volumes: one per worker, with a second replica on the next worker. A replica fails with its
 * node and is healthy again `rebuildMs` after the node is back. Replicas on removed nodes are deleted. See
 * add-ons/longhorn.ts for a version with pods and PDBs.
 */
export function installLonghorn(
  sim: SimulatedCluster,
  { rebuildMs }: { readonly rebuildMs: number },
): void {
  const { store } = internalsOf(sim);
  for (const kind of ["Volume", "Replica"]) store.create(definitionObject(apiVersion, kind));
  const workers = [...sim.nodes.values()].flatMap((node) =>
    node.role === "worker" ? [node.name] : [],
  );
  for (const [index, first] of workers.entries()) {
    const volumeName = `pvc-${index + 1}`;
    const nodes = new Set([first, workers[(index + 1) % workers.length] ?? first]);
    store.create(longhornObject("Volume", volumeName, { spec: { numberOfReplicas: nodes.size } }));
    for (const nodeID of nodes) {
      const spec: ReplicaSpec = { volumeName, nodeID, healthyAt: timeOf(sim), failedAt: "" };
      store.create(longhornObject("Replica", `${volumeName}-${nodeID}`, { spec }));
    }
  }
  sim.listeners.add((change) => {
    if (change.kind !== "log" || change.entry.node === undefined) return;
    const { action, node } = change.entry;
    if (action === "down") updateReplicas(sim, node, { healthyAt: "", failedAt: timeOf(sim) });
    if (action === "left") deleteReplicas(sim, node);
    if (action !== "ready") return;
    const bootId = sim.nodes.get(node)?.bootId;
    sim.clock.after(rebuildMs, () => {
      if (sim.nodes.get(node)?.bootId !== bootId) return;
      updateReplicas(sim, node, { healthyAt: timeOf(sim), failedAt: "" });
    });
  });
}

function timeOf({ clock }: SimulatedCluster): string {
  return new Date(clock.now()).toISOString();
}

function updateReplicas(sim: SimulatedCluster, node: string, change: Partial<ReplicaSpec>): void {
  const { store } = internalsOf(sim);
  for (const object of replicasOn(sim, node))
    store.update({
      ...structuredClone(object),
      spec: { ...(object.spec as unknown as ReplicaSpec), ...change },
    });
}

function replicasOn(sim: SimulatedCluster, node: string): readonly KubernetesObject[] {
  return internalsOf(sim)
    .store.peekAll("Replica")
    .filter(({ spec }) => (spec as unknown as ReplicaSpec).nodeID === node);
}

function deleteReplicas(sim: SimulatedCluster, node: string): void {
  const { store } = internalsOf(sim);
  for (const { spec, metadata } of replicasOn(sim, node)) {
    store.delete("Replica", namespace, metadata.name);
    const { volumeName } = spec as unknown as ReplicaSpec;
    const volume = store.get("Volume", namespace, volumeName);
    if (volume !== undefined) store.update({ ...volume, spec: { numberOfReplicas: 1 } });
  }
}

interface VolumeReplica extends ReplicaSpec {
  /** The volume's desired number of replicas. */
  readonly wanted: number;
}

/** The replicas of all volumes. Empty without Longhorn. */
export function volumeReplicas(sim: SimulatedCluster): readonly VolumeReplica[] {
  const { store } = internalsOf(sim);
  return store.peekAll("Replica").flatMap(({ spec }) => {
    const replica = spec as unknown as ReplicaSpec;
    const volume = store.peek("Volume", namespace, replica.volumeName);
    const { numberOfReplicas: wanted } = (volume?.spec ?? {}) as { numberOfReplicas?: number };
    return wanted === undefined ? [] : [{ ...replica, wanted }];
  });
}
