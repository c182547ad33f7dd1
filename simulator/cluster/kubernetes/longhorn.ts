import { apiVersion, longhornObject, namespace } from "../add-ons/longhorn-volumes";
import { definitionObject } from "../add-ons/stateful-operators";
import { internalsOf } from "../internals";
import type { KubernetesObject } from "../object-store";
import type { SimulatedCluster } from "../types";

/** A copy of a volume: good from `healthyAt` until `failedAt` (Longhorn: k8s/pkg/apis/longhorn/v1beta2/replica.go). */
interface CopySpec {
  readonly volumeName: string;
  readonly nodeID: string;
  readonly healthyAt: string;
  readonly failedAt: string;
}

/**
 * Installs only Longhorn's volumes, one for each worker with a second copy on the next one. A copy fails with its node
 * and is good again `rebuildMs` after the node is back. Copies on removed nodes are given up. For its pods and PDBs too,
 * see add-ons/longhorn.ts.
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
      const spec: CopySpec = { volumeName, nodeID, healthyAt: timeOf(sim), failedAt: "" };
      store.create(longhornObject("Replica", `${volumeName}-${nodeID}`, { spec }));
    }
  }
  sim.listeners.add((change) => {
    if (change.kind !== "log" || change.entry.node === undefined) return;
    const { action, node } = change.entry;
    if (action === "down") changeCopies(sim, node, { healthyAt: "", failedAt: timeOf(sim) });
    if (action === "left") giveUp(sim, node);
    if (action !== "ready") return;
    const bootId = sim.nodes.get(node)?.bootId;
    sim.clock.after(rebuildMs, () => {
      if (sim.nodes.get(node)?.bootId !== bootId) return;
      changeCopies(sim, node, { healthyAt: timeOf(sim), failedAt: "" });
    });
  });
}

function timeOf({ clock }: SimulatedCluster): string {
  return new Date(clock.now()).toISOString();
}

function changeCopies(sim: SimulatedCluster, node: string, change: Partial<CopySpec>): void {
  const { store } = internalsOf(sim);
  for (const object of copiesOn(sim, node))
    store.update({
      ...structuredClone(object),
      spec: { ...(object.spec as unknown as CopySpec), ...change },
    });
}

function copiesOn(sim: SimulatedCluster, node: string): readonly KubernetesObject[] {
  return internalsOf(sim)
    .store.peekAll("Replica")
    .filter(({ spec }) => (spec as unknown as CopySpec).nodeID === node);
}

function giveUp(sim: SimulatedCluster, node: string): void {
  const { store } = internalsOf(sim);
  for (const { spec, metadata } of copiesOn(sim, node)) {
    store.delete("Replica", namespace, metadata.name);
    const { volumeName } = spec as unknown as CopySpec;
    const volume = store.get("Volume", namespace, volumeName);
    if (volume !== undefined) store.update({ ...volume, spec: { numberOfReplicas: 1 } });
  }
}

interface VolumeCopy extends CopySpec {
  /** How many the volume is to have. */
  readonly wanted: number;
}

/** All copies of all volumes; none where there is no Longhorn. */
export function volumeCopies(sim: SimulatedCluster): readonly VolumeCopy[] {
  const { store } = internalsOf(sim);
  return store.peekAll("Replica").flatMap(({ spec }) => {
    const copy = spec as unknown as CopySpec;
    const volume = store.peek("Volume", namespace, copy.volumeName);
    const { numberOfReplicas: wanted } = (volume?.spec ?? {}) as { numberOfReplicas?: number };
    return wanted === undefined ? [] : [{ ...copy, wanted }];
  });
}
