import type { Fault, FaultOf } from "../fault";
import { controlPlanesOf } from "../nodes";
import { announce } from "../record";
import type { SimulatedCluster, SimulatedNode } from "../types";
import {
  armedOf,
  drawNode,
  type FaultEntry,
  nodeFault,
  noteFired,
  plainFault,
  strikes,
  strikesAnywhere,
} from "./armed";

const leftIn = new WeakMap<SimulatedCluster, Map<string, Fault>>();

/** What goes wrong on the way to the Talos API and in it. */
export const talosApiFaults: readonly FaultEntry[] = [
  // v1.13.0 internal/app/lifecycle/container.go: the installer goes on when the call ends.
  nodeFault("apid-stream-dies", "apid breaks off the stream of every installer"),
  // A node whose disk or CPU is busy.
  {
    kind: "apid-answers-late",
    title: "apid answers late",
    draw: (random, sim) => {
      const node = drawNode(random, sim);
      if (node === undefined) return undefined;
      return { kind: "apid-answers-late", node, ms: 500 * (1 + random.integer(60)) };
    },
  },
  // Two machines with one address, or a load balancer where a node was named (talos.md §6.1: apid routes by address).
  {
    kind: "apid-answers-for-another",
    title: "Another node answers what a node is asked",
    draw: (random, sim) => {
      const node = drawNode(random, sim);
      const instead = drawNode(random, sim);
      if (node === undefined || instead === undefined || node === instead) return undefined;
      return { kind: "apid-answers-for-another", node, instead };
    },
  },
  // A route or a firewall between us and one control-plane node; the nodes still reach each other.
  nodeFault("endpoint-dead", "A control-plane node cannot be reached as an endpoint", {
    draw: (random, sim) => {
      const node = drawNode(random, sim, "controlplane");
      return controlPlanesOf(sim).length < 2 ? undefined : node;
    },
  }),
  // A new lease of DHCP. Kubelet and discovery tell the new address (v1.12.0 …/controllers/k8s/nodeip.go).
  {
    kind: "endpoint-moves",
    title: "A node gets another address",
    draw: (random, sim) => {
      const node = drawNode(random, sim);
      if (node === undefined) return undefined;
      const address = `10.5.200.${String(2 + random.integer(250))}`;
      return { kind: "endpoint-moves", node, address };
    },
    arm: moveEndpoint,
  },
  // A session that died keeps it until its lease ends (v1.12.0 …/v1alpha1/v1alpha1_server.go tryLockUpgradeMutex).
  plainFault("upgrade-mutex-held", "Another session holds the etcd upgrade mutex"),
];

function moveEndpoint(sim: SimulatedCluster, fault: FaultOf<"endpoint-moves">): () => void {
  const former = sim.nodes.get(fault.node)?.address;
  if (former === undefined || isTaken(sim, fault.address)) return () => undefined;
  const left = leftAddresses(sim);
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

/** Addresses that a node has left, on its way there or back. */
function leftAddresses(sim: SimulatedCluster): Map<string, Fault> {
  const left = leftIn.get(sim) ?? new Map<string, Fault>();
  leftIn.set(sim, left);
  return left;
}

function move(sim: SimulatedCluster, name: string, address: string): void {
  const node = sim.nodes.get(name);
  if (node === undefined) return;
  node.address = address;
  announce(sim, { kind: "node", node: name });
}

/** True when the legacy upgrade that asks for the mutex now does not get it. */
export function isMutexHeldElsewhere(sim: SimulatedCluster): boolean {
  return strikesAnywhere(sim, "upgrade-mutex-held") !== undefined;
}

/** The node that answers a read of this one. A skin asks once a call. */
export function answererFor(sim: SimulatedCluster, node: SimulatedNode): SimulatedNode {
  const fault = strikes(sim, "apid-answers-for-another", node.name);
  const instead = fault === undefined ? undefined : sim.nodes.get(fault.instead);
  return instead?.isUp === true ? instead : node;
}

/** How much longer the answer to this call takes, in milliseconds. A skin asks once a call. */
export function apidDelayOf(sim: SimulatedCluster, node: string): number {
  return strikes(sim, "apid-answers-late", node)?.ms ?? 0;
}

/** True for a control-plane node through which a caller gets to the cluster now. */
export function isUsableEndpoint(sim: SimulatedCluster, node: SimulatedNode): boolean {
  if (node.role !== "controlplane" || !node.isUp) return false;
  if (armedOf(sim, "endpoint-dead").size === 0) return true;
  return strikes(sim, "endpoint-dead", node.name) === undefined;
}

/** Counts a caller who asks for a node where it no longer is. A skin tells of each address that leads nowhere. */
export function noteFormerAddress(sim: SimulatedCluster, address: string): void {
  const fault = leftIn.get(sim)?.get(address);
  if (fault !== undefined) noteFired(sim, fault);
}
