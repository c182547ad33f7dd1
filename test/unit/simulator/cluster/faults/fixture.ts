import { armFault } from "../../../../../simulator/cluster/faults";
import type { Fault } from "../../../../../simulator/cluster/fault";
import { pullImage } from "../../../../../simulator/cluster/node/install";
import {
  upgradeLegacy,
  upgradeLifecycle,
} from "../../../../../simulator/cluster/operations/upgrade";
import { reboot } from "../../../../../simulator/cluster/operations/power";
import type { SimulatedCluster, SimulatedNode } from "../../../../../simulator/cluster/types";
import { imageOf, smallCluster, type SmallCluster } from "../fixtures/small-cluster";

export interface FaultyCluster extends SmallCluster {
  readonly clear: () => void;
  /** How often the fault has fired. */
  readonly fired: () => number;
}

/** A small cluster with one armed fault. */
export function faulty(
  fault: Fault,
  at: SmallCluster = smallCluster({ talosVersion: "1.12.0" }),
): FaultyCluster {
  const clear = armFault(at.sim, fault);
  return { ...at, clear, fired: () => at.sim.fired.get(fault.kind) ?? 0 };
}

export const worker = "demo-worker-1";
export const controlPlane = "demo-control-plane-2";

export function nodeOf(sim: SimulatedCluster, name: string): SimulatedNode {
  const node = sim.nodes.get(name);
  if (node === undefined) throw new Error(`no node ${name}`);
  return node;
}

/** Upgrades through the legacy API and waits for the result. */
export async function upgrade(
  at: SmallCluster,
  name: string,
  version = "1.13.0",
): Promise<SimulatedNode> {
  const node = nodeOf(at.sim, name);
  const image = imageOf(at.sim, version);
  const request = { image, preserve: false, stage: false, force: false, powercycle: false };
  await at.play(upgradeLegacy(at.sim, node, request));
  at.rest();
  return node;
}

/** Pulls and installs through the lifecycle API, as talosctl 1.13 and later do before the reboot. */
export async function install(at: SmallCluster, name: string, version = "1.13.9"): Promise<number> {
  const node = nodeOf(at.sim, name);
  const request = { namespace: "system", image: imageOf(at.sim, version) } as const;
  await at.play(pullImage(at.sim, node, request, () => undefined));
  const { exitCode } = await at.play(upgradeLifecycle(at.sim, node, request, () => undefined));
  return exitCode;
}

export function rebootAndRest(at: SmallCluster, name: string): SimulatedNode {
  const node = nodeOf(at.sim, name);
  reboot(at.sim, node, "default");
  at.rest();
  return node;
}
