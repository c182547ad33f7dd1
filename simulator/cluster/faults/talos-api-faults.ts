import type { Fault, FaultOf } from "../fault";
import { controlPlanesOf } from "../nodes";
import { notifyListeners } from "../record";
import type { SimulatedCluster, SimulatedNode } from "../types";
import {
  armedOf,
  drawNode,
  type FaultEntry,
  nodeFault,
  countFired,
  plainFault,
  triggerFaultOn,
  triggerFault,
} from "./armed";

const formerAddressesBySim = new WeakMap<SimulatedCluster, Map<string, Fault>>();

/** Faults of the Talos API and the network path to it. */
export const talosApiFaults: readonly FaultEntry[] = [
  // v1.13.0 internal/app/lifecycle/container.go: the installer continues after the call ends.
  nodeFault("apid-stream-dies", "apid aborts every installer stream"),
  // A node whose disk or CPU is busy.
  {
    kind: "apid-answers-late",
    title: "apid responds slowly",
    draw: (random, sim) => {
      const node = drawNode(random, sim);
      if (node === undefined) return undefined;
      return { kind: "apid-answers-late", node, ms: 500 * (1 + random.integer(60)) };
    },
  },
  // A duplicate address, or a load balancer used as a node: apid routes by address (internal/app/apid/pkg/director).
  {
    kind: "apid-answers-for-another",
    title: "Another node responds to requests for a node",
    draw: (random, sim) => {
      const node = drawNode(random, sim);
      const instead = drawNode(random, sim);
      if (node === undefined || instead === undefined || node === instead) return undefined;
      return { kind: "apid-answers-for-another", node, instead };
    },
  },
  // A route or firewall blocks the client from one control-plane node. The nodes still reach each other.
  nodeFault("endpoint-dead", "A control-plane node cannot be reached as an endpoint", {
    draw: (random, sim) => {
      const node = drawNode(random, sim, "controlplane");
      return controlPlanesOf(sim).length < 2 ? undefined : node;
    },
  }),
  // A new DHCP lease. The kubelet and discovery report the new address (v1.12.0 …/controllers/k8s/nodeip.go).
  {
    kind: "endpoint-moves",
    title: "A node's address changes",
    draw: (random, sim) => {
      const node = drawNode(random, sim);
      if (node === undefined) return undefined;
      const address = `10.5.200.${String(2 + random.integer(250))}`;
      return { kind: "endpoint-moves", node, address };
    },
    arm: moveEndpoint,
  },
  // A dead session holds it until its Lease expires (v1.12.0 …/v1alpha1/v1alpha1_server.go tryLockUpgradeMutex).
  plainFault("upgrade-mutex-held", "Another session holds the etcd upgrade mutex"),
];

function moveEndpoint(sim: SimulatedCluster, fault: FaultOf<"endpoint-moves">): () => void {
  const former = sim.nodes.get(fault.node)?.address;
  if (former === undefined || isTaken(sim, fault.address)) return () => undefined;
  const left = formerAddresses(sim);
  left.set(former, fault);
  move(sim, fault.node, fault.address);
  return () => {
    left.set(fault.address, fault);
    move(sim, fault.node, former);
  };
}

function isTaken(sim: SimulatedCluster, address: string): boolean {
  return [...sim.nodes.values()].some((node) => node.address === address);
}

/** Addresses that nodes no longer have, because the fault was armed or cleared. */
function formerAddresses(sim: SimulatedCluster): Map<string, Fault> {
  const left = formerAddressesBySim.get(sim) ?? new Map<string, Fault>();
  formerAddressesBySim.set(sim, left);
  return left;
}

function move(sim: SimulatedCluster, name: string, address: string): void {
  const node = sim.nodes.get(name);
  if (node === undefined) return;
  node.address = address;
  notifyListeners(sim, { kind: "node", node: name });
}

/** Whether a legacy upgrade fails to acquire the mutex now. */
export function isMutexHeldElsewhere(sim: SimulatedCluster): boolean {
  return triggerFault(sim, "upgrade-mutex-held") !== undefined;
}

/** The node that responds to a read addressed to this one. Call it once per request. */
export function respondingNode(sim: SimulatedCluster, node: SimulatedNode): SimulatedNode {
  const fault = triggerFaultOn(sim, "apid-answers-for-another", node.name);
  const instead = fault === undefined ? undefined : sim.nodes.get(fault.instead);
  return instead?.isUp === true ? instead : node;
}

/** The extra latency of a request, in milliseconds. Call it once per request. */
export function apidDelayOf(sim: SimulatedCluster, node: string): number {
  return triggerFaultOn(sim, "apid-answers-late", node)?.ms ?? 0;
}

/** Whether a client can currently use this node as an endpoint. */
export function isUsableEndpoint(sim: SimulatedCluster, node: SimulatedNode): boolean {
  if (node.role !== "controlplane" || !node.isUp) return false;
  if (armedOf(sim, "endpoint-dead").size === 0) return true;
  return triggerFaultOn(sim, "endpoint-dead", node.name) === undefined;
}

/** Counts a request to a node's former address. The API servers call this for every address without a node. */
export function countFormerAddressRequest(sim: SimulatedCluster, address: string): void {
  const fault = formerAddressesBySim.get(sim)?.get(address);
  if (fault !== undefined) countFired(sim, fault);
}
