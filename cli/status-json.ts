import type { ClusterSnapshot } from "../provider/model/snapshot";
import type { LeaseFacts } from "../provider/ports/leases";
import { inFlightOn, progressOn, stopRequestedOn } from "../provider/lease/lease";
import { stepTitle } from "./run-status";
import { holderOf } from "../provider/model/holder";
import { recordOfHolder } from "../provider/state/read-lease";

/** A node in `status`. A node that is unreachable keeps the versions it was last seen with. */
export interface NodeStatus {
  readonly name: string;
  readonly role: string | null;
  readonly talos: string | null;
  readonly kubelet: string | null;
  readonly reachable: boolean;
  /** The Node's condition Ready; null if the node is unreachable. */
  readonly ready: boolean | null;
}

/** The holder of the Lease in `status --json`. Times are RFC 3339, by the holder's clock. */
export interface RunAsJson {
  readonly holder: string;
  readonly acquiredAt: string | null;
  readonly renewedAt: string | null;
  readonly step: { readonly id: string; readonly title: string } | null;
  readonly progress: string | null;
  readonly activity: string | null;
  readonly inFlight: string | null;
  readonly stopRequestedBy: string | null;
  /** What each node is doing or did last, by name. */
  readonly nodes: Readonly<Record<string, string>>;
}

/** Control plane first, then by name, so that a node keeps its position while it reboots. */
export function nodeStatuses(
  { nodes, unreadable }: Pick<ClusterSnapshot, "nodes" | "unreadable">,
  earlier: readonly NodeStatus[] = [],
): readonly NodeStatus[] {
  const known = new Map(earlier.map((node) => [node.name, node]));
  const up = nodes.map(
    ({ name, role, talosVersion: talos, kubeletVersion: kubelet, kubernetesReady: ready }) => {
      return { name, role, talos, kubelet, reachable: true, ready };
    },
  );
  const down = unreadable.map(({ name, role = null }) => {
    return {
      name,
      role,
      talos: null,
      kubelet: null,
      ...known.get(name),
      reachable: false,
      ready: null,
    };
  });
  const rank = ({ role }: NodeStatus): number => (role === "controlplane" ? 0 : 1);
  return [...up, ...down].toSorted(
    (left, right) =>
      rank(left) - rank(right) || left.name.localeCompare(right.name, "en", { numeric: true }),
  );
}

export function runAsJson(lease: LeaseFacts): RunAsJson {
  const { overview, doing, rows } = progressOn(lease);
  const id = recordOfHolder(lease)?.step?.name;
  return {
    holder: holderOf(lease),
    acquiredAt: timeAsJson(lease.acquiredAt),
    renewedAt: timeAsJson(lease.renewedAt),
    step: id === undefined ? null : { id, title: stepTitle(id) },
    progress: overview || null,
    activity: doing || null,
    inFlight: inFlightOn(lease) || null,
    stopRequestedBy: stopRequestedOn(lease)?.by ?? null,
    nodes: Object.fromEntries(rows),
  };
}

export function timeAsJson(at: number | undefined): string | null {
  return at === undefined ? null : new Date(at).toISOString();
}
