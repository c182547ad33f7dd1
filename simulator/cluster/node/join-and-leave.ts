import { findImage } from "../factory/registry";
import { internalsOf } from "../internals";
import { silenceKubelet } from "../kubernetes/node-objects";
import { nodeNameOf } from "../kubernetes/read-objects";
import { configurationOf } from "../machine-configuration/read";
import { createSecrets } from "../machine-configuration/render";
import { notifyListeners, recordEvent } from "../record";
import type { InstalledSystem, SimulatedCluster, SimulatedNode } from "../types";
import { createNode } from "./create-node";

/** Joins a worker that runs the same versions as `model`. Returns false if the name is taken or there is no model. */
export function joinWorker(
  sim: SimulatedCluster,
  name: string,
  model: SimulatedNode | undefined,
): boolean {
  if (model === undefined || sim.nodes.has(name)) return false;
  const { options, random } = sim;
  const secrets = createSecrets(random);
  const address = freeAddress(sim);
  const endpoint = "";
  const node = createNode(
    { sim: options, role: "worker", name, address, endpoint, secrets },
    random,
  );
  node.running = asBuilt(sim, model.running);
  node.bootTarget = node.running;
  node.machineConfig = model.machineConfig;
  // From the configuration: a mirror may have served the model another image.
  node.kubelet.image = configurationOf(node).kubeletImage ?? model.kubelet.image;
  node.lastUpAt = sim.clock.now();
  sim.nodes.set(name, node);
  recordEvent(sim, { node: name, action: "joined", detail: `Talos ${node.running.talosVersion}` });
  internalsOf(sim).reconcile();
  notifyListeners(sim, { kind: "node", node: name });
  return true;
}

/** The address after the highest one in use. */
function freeAddress(sim: SimulatedCluster): string {
  const hosts = [...sim.nodes.values()].map(({ address }) => {
    const [, , high = "0", low = "0"] = address.split(".");
    return Number(high) * 256 + Number(low);
  });
  const next = Math.max(...hosts) + 1;
  return `10.5.${String(Math.floor(next / 256))}.${String(next % 256)}`;
}

/** The image contents according to the registry. A fault may have served the model something else. */
function asBuilt(sim: SimulatedCluster, running: InstalledSystem): InstalledSystem {
  const found = findImage(sim, running.image);
  if (found?.kind !== "installer") return running;
  return { ...found.system, extraKernelArgs: running.extraKernelArgs };
}

/** Permanently removes a worker: the machine is off, its Node is deleted, and its pods are rescheduled. */
export function leaveCluster(sim: SimulatedCluster, node: SimulatedNode): void {
  const internals = internalsOf(sim);
  silenceKubelet(sim, node);
  node.isUp = false;
  node.ready = false;
  sim.nodes.delete(node.name);
  internals.departed.set(node, sim.clock.now());
  internals.heldBoots.delete(node.name);
  internals.stagedConfigurations.delete(node.name);
  recordEvent(sim, { node: node.name, action: "left", detail: "removed" });
  for (const pod of internals.store.peekAll("Pod"))
    if (nodeNameOf(pod) === node.name)
      internals.store.delete("Pod", pod.metadata.namespace, pod.metadata.name);
  internals.store.delete("Node", undefined, node.name);
  notifyListeners(sim, { kind: "node", node: node.name });
}

/** v1.13.0 internal/app/machined/pkg/controllers/cluster/discovery_service.go, defaultDiscoveryTTL. */
const discoveryTtlMs = 1_800_000;

/**
 * The machines that a member's Talos discovery lists: all current ones, and those that left less than half an hour
 * ago. While discovery is unavailable, only the member itself.
 */
export function discoveredNodes(
  sim: SimulatedCluster,
  member: SimulatedNode,
): readonly SimulatedNode[] {
  if ([...sim.defects].some(({ kind }) => kind === "discovery-away")) return [member];
  const now = sim.clock.now();
  const departed = [...internalsOf(sim).departed]
    .filter(([{ name }, at]) => now - at < discoveryTtlMs && !sim.nodes.has(name))
    .map(([node]) => node);
  return [...sim.nodes.values(), ...departed];
}

/** All addresses of a machine in numeric order, as Talos reports them. */
export function addressesOf({ address, publicAddress }: SimulatedNode): readonly string[] {
  if (publicAddress === undefined) return [address];
  return [address, publicAddress].sort((left, right) => numberOf(left) - numberOf(right));
}

function numberOf(address: string): number {
  return address.split(".").reduce((sum, byte) => sum * 256 + Number(byte), 0);
}

/**
 * The machines that `talosctl health` checks by default. It takes the first address of each, and a firewall blocks
 * public ones.
 */
export function nodesForHealth(
  sim: SimulatedCluster,
  member: SimulatedNode,
): readonly SimulatedNode[] {
  return discoveredNodes(sim, member).map((node) => {
    const [address = node.address] = addressesOf(node);
    return address === node.address ? node : { ...node, address, isUp: false };
  });
}
