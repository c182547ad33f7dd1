import {
  addController,
  isNodeCordoned,
} from "../../../simulator/cluster/add-ons/stateful-operators";
import { internalsOf } from "../../../simulator/cluster/internals";
import {
  isPodReady,
  isTerminating,
  nodeNameOf,
} from "../../../simulator/cluster/kubernetes/read-objects";
import type { KubernetesObject } from "../../../simulator/cluster/object-store";
import type { SimulatedCluster } from "../../../simulator/cluster/types";
import { ordinalLabel, workloadLabel } from "./install-workloads";
import type { CopiedWorkload } from "./schema";

/** Its value is `primary` or `replica`. */
export const roleLabel = "rehearsal/role";

/** Labels the primaries of the copied workloads, and promotes a ready replica when a primary's node is cordoned. */
export function installPrimaries(
  sim: SimulatedCluster,
  workloads: readonly CopiedWorkload[],
): void {
  const { store } = internalsOf(sim);
  const setRole = (pod: KubernetesObject | undefined, role: string): void => {
    if (pod === undefined) return;
    const labels = { ...pod.metadata.labels, [roleLabel]: role };
    store.write({ ...pod, metadata: { ...pod.metadata, labels } });
  };
  const canLead = (pod: KubernetesObject): boolean =>
    !isTerminating(pod) && !isNodeCordoned(sim, nodeNameOf(pod));
  for (const [index, { namespace, pods = [] }] of workloads.entries()) {
    const node = pods.find(({ isPrimary }) => isPrimary)?.node;
    if (node === undefined) continue;
    const members = (): readonly KubernetesObject[] =>
      store
        .peekAll("Pod", namespace)
        .filter(({ metadata }) => metadata.labels?.[workloadLabel] === String(index))
        .toSorted((left, right) => ordinalOf(left) - ordinalOf(right));
    setRole(
      members().find((pod) => nodeNameOf(pod) === node),
      "primary",
    );
    addController(sim, () => {
      const all = members();
      const primary = all.find(({ metadata }) => metadata.labels?.[roleLabel] === "primary");
      if (primary !== undefined && canLead(primary)) return;
      const next = all.find((pod) => canLead(pod) && isPodReady(pod));
      if (next === undefined) return;
      setRole(primary, "replica");
      setRole(next, "primary");
    });
  }
}

function ordinalOf({ metadata }: KubernetesObject): number {
  return Number(metadata.labels?.[ordinalLabel] ?? 0);
}
