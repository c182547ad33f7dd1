// Faults of a Talos release with which every pod stays ready. Each needs a signal of its own.
import { injectDefect } from "../../../../simulator/cluster/defects/inject-defect";
import { setPressure } from "../../../../simulator/cluster/defects/node-pressure";
import { addOperator } from "../../../../simulator/cluster/reconcile";
import { actAs } from "../../../../simulator/cluster/record";
import { goDown } from "../../../../simulator/cluster/sequences/shutdown";
import type { SimulatedNode } from "../../../../simulator/cluster/types";
import { minuteMs } from "../applications";
import { requestedVersions } from "./requests";
import type { IsShowing, Scene } from "./scene";

function runningWithCulprit({ stack, culprit }: Scene): readonly SimulatedNode[] {
  return [...stack.sim.nodes.values()].filter((node) => node.isUp && culprit.affects(node));
}

export function loseResolvers(scene: Scene): IsShowing {
  const { talosVersion } = requestedVersions(scene.row);
  injectDefect(scene.stack.sim, { kind: "inventory-lost", item: "resolvers", talosVersion });
  return () => runningWithCulprit(scene).length > 0;
}

export function fillDisk(scene: Scene): IsShowing {
  const { sim } = scene.stack;
  const pressed = new Set<SimulatedNode>();
  addOperator(sim, () => {
    for (const node of sim.nodes.values()) {
      const isFull = scene.culprit.affects(node);
      if (!node.isUp || isFull === pressed.has(node)) continue;
      if (isFull) pressed.add(node);
      else pressed.delete(node);
      setPressure(sim, node.name, "Disk", isFull ? "True" : "False");
    }
  });
  return () => pressed.size > 0;
}

/** The load balancer of the Kubernetes endpoint skips the node. That shows once it has no other. */
export function leaveEndpoint({ stack: { sim }, row, culprit }: Scene): IsShowing {
  const { talosVersion } = requestedVersions(row);
  injectDefect(sim, { kind: "endpoint-skips-nodes", talosVersion });
  const members = [...sim.nodes.values()].filter(({ role }) => role === "controlplane");
  return () => members.every((node) => node.isUp && culprit.affects(node));
}

/** Long enough to pass the node's own turn, and to be reachable for a rollback. */
const uptimeMs = 3 * minuteMs;

/** A worker's kernel panics some time after each boot. A run takes a single reboot for a coincidence. */
export function keepRebooting(scene: Scene): IsShowing {
  const { sim, clock } = scene.stack;
  const doomedBoots = new Set<string>();
  const panics = new Map<SimulatedNode, number>();
  const panic = (node: SimulatedNode, bootId: string): void => {
    if (!node.isUp || node.bootId !== bootId || node.sequence !== undefined) return;
    panics.set(node, (panics.get(node) ?? 0) + 1);
    actAs(sim, "kernel", () => goDown(sim, node, "panic"));
  };
  addOperator(sim, () => {
    for (const node of runningWithCulprit(scene)) {
      const { role, ready, bootId } = node;
      if (role !== "worker" || !ready || doomedBoots.has(bootId)) continue;
      doomedBoots.add(bootId);
      clock.after(uptimeMs, () => panic(node, bootId));
    }
  });
  return () => [...panics].some(([node, count]) => count > 1 && scene.culprit.affects(node));
}
