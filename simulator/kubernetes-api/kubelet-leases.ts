import { clockSkewOf } from "../cluster/defects/passive-defects";
import { internalsOf } from "../cluster/internals";
import { silenceOf } from "../cluster/kubernetes/node-objects";
import type { KubernetesObject } from "../cluster/object-store";
import type { SimulatedCluster, SimulatedNode } from "../cluster/types";

export interface LeaseSetting {
  readonly sim: SimulatedCluster;
  /** Converts simulated milliseconds to a date. */
  readonly calendar: (simulatedTime: number) => Date;
}

const namespace = "kube-node-lease";

export function leasesFor(
  setting: LeaseSetting,
  kind: string,
  within: string | undefined,
): KubernetesObject[] {
  if (kind !== "Lease" || (within !== undefined && within !== namespace)) return [];
  return nodeLeaseObjects(setting);
}

/** The leases of all kubelets at this moment. */
export function nodeLeaseObjects(setting: LeaseSetting): KubernetesObject[] {
  return nodeLeases(setting.sim).map((lease) => leaseObject(setting, lease));
}

/** The Lease of one kubelet. */
interface NodeLease {
  readonly node: string;
  readonly uid: string;
  /** Simulated time of its last renewal, ms. */
  readonly renewedAt: number;
  /** How far the kubelet's clock is ahead, in milliseconds. */
  readonly skewMs: number;
}

/** As a kubelet writes it (Kubernetes: staging/src/k8s.io/component-helpers/apimachinery/lease/controller.go). */
function leaseObject({ calendar }: LeaseSetting, lease: NodeLease): KubernetesObject {
  const renewTime = new Date(calendar(lease.renewedAt).getTime() + lease.skewMs);
  return {
    apiVersion: "coordination.k8s.io/v1",
    kind: "Lease",
    metadata: {
      name: lease.node,
      namespace,
      resourceVersion: String(1 + Math.floor(lease.renewedAt)),
      ownerReferences: [{ apiVersion: "v1", kind: "Node", name: lease.node, uid: lease.uid }],
    },
    spec: {
      holderIdentity: lease.node,
      leaseDurationSeconds: 40,
      renewTime: renewTime.toISOString().replace("Z", "000Z"),
    },
  };
}

/** The Lease of every registered node. Computed on demand, so that renewals cause no writes. */
export function nodeLeases(sim: SimulatedCluster): NodeLease[] {
  return [...sim.nodes.values()].flatMap((node) => {
    const object = internalsOf(sim).store.peek("Node", undefined, node.name);
    if (object === undefined) return [];
    const { uid = "" } = object.metadata;
    const skewMs = clockSkewOf(sim, node.name);
    return [{ node: node.name, uid, renewedAt: renewedAt(sim, node), skewMs }];
  });
}

/** How often a kubelet renews its Lease, in milliseconds (Kubernetes: pkg/kubelet/kubelet.go). */
const renewInterval = 10_000;

function renewedAt(sim: SimulatedCluster, node: SimulatedNode): number {
  const now = sim.clock.now();
  const lastSeen = silenceOf(sim, node) === "reporting" ? now : (node.kubelet.silentSince ?? now);
  const sinceStart = Math.max(0, lastSeen - node.lastUpAt);
  return lastSeen - (sinceStart % renewInterval);
}
