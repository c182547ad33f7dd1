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

/** Every fault: what can go wrong, from the installer to our own disk. */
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
 * Arms a fault until the returned function is called. The same object can be armed once at a time.
 *
 * @throws WorldError `invalid-argument` for a kind that does not exist.
 */
export function armFault(sim: SimulatedCluster, fault: Fault): () => void {
  const entry = entries.get(fault.kind);
  if (entry === undefined) {
    const kinds = faultCatalogue.map(({ kind }) => kind).join(", ");
    throw new ClusterError("invalid-argument", `a fault has one of the kinds ${kinds}`);
  }
  const armed = { ...fault };
  const ofKind = sim.faultsByKind.get(fault.kind) ?? new Set<Fault>();
  sim.faultsByKind.set(fault.kind, ofKind.add(armed));
  sim.faults.add(armed);
  // The entry was found by the kind of the fault; TypeScript cannot see that they belong together.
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
