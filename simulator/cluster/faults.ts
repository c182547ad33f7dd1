import type { Fault, FaultKind, KindOnNode } from "./fault";
import { armedOn, type FaultEntry } from "./faults/armed";
import { etcdFaults } from "./faults/etcd-faults";
import { installFaults } from "./faults/install-faults";
import { kubernetesFaults } from "./faults/kubernetes-faults";
import { operatorFaults } from "./faults/operator-faults";
import { talosApiFaults } from "./faults/talos-api-faults";
import { upgraderFaults } from "./faults/upgrader-faults";
import type { SimulatedCluster } from "./types";
import { ClusterError } from "./cluster-error";

/** Every kind of fault. */
export const faultCatalogue: readonly FaultEntry[] = [
  ...installFaults,
  ...talosApiFaults,
  ...etcdFaults,
  ...kubernetesFaults,
  ...operatorFaults,
  ...upgraderFaults,
];

const entries: ReadonlyMap<FaultKind, FaultEntry> = new Map(
  faultCatalogue.map((entry) => [entry.kind, entry]),
);

type Arm = (sim: SimulatedCluster, fault: Fault) => () => void;

/**
 * Arms a fault until the returned function is called.
 *
 * @throws ClusterError `invalid-argument` for a kind that does not exist.
 */
export function armFault(sim: SimulatedCluster, fault: Fault): () => void {
  const entry = entries.get(fault.kind);
  if (entry === undefined) {
    const kinds = faultCatalogue.map(({ kind }) => kind).join(", ");
    throw new ClusterError("invalid-argument", `unknown fault kind; valid kinds are ${kinds}`);
  }
  const armed = { ...fault };
  const ofKind = sim.faultsByKind.get(fault.kind) ?? new Set<Fault>();
  sim.faultsByKind.set(fault.kind, ofKind.add(armed));
  sim.faults.add(armed);
  // TypeScript cannot correlate the entry with the kind that it was looked up by.
  const clear = (entry.arm as Arm | undefined)?.(sim, armed);
  return () => {
    if (!sim.faults.delete(armed)) return;
    ofKind.delete(armed);
    clear?.();
  };
}

export function hasNodeFault(sim: SimulatedCluster, kind: KindOnNode, node: string): boolean {
  return armedOn(sim, kind, node) !== undefined;
}
