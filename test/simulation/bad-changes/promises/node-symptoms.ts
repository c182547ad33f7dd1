// Faults of a node with which every pod stays ready. Each needs a signal of its own.
import { injectDefect } from "../../../../simulator/cluster/defects/inject-defect";
import { setPressure } from "../../../../simulator/cluster/defects/node-pressure";
import { controlPlanesOf } from "../../../../simulator/cluster/nodes";
import { addOperator } from "../../../../simulator/cluster/reconcile";
import type { SimulatedNode } from "../../../../simulator/cluster/types";
import { connectionOf } from "../../../../simulator/in-process/connection";
import { internalsOf } from "../../../../simulator/cluster/internals";
import { nodeNameOf } from "../../../../simulator/cluster/kubernetes/read-objects";
import { goDown } from "../../../../simulator/cluster/sequences/shutdown";
import { hourMs, minuteMs } from "../applications";
import { byHand } from "../operator";
import { countDown } from "./delay-and-extent";
import { requestedVersions } from "./requests";
import type { IsShowing, Scene } from "./scene";

function runningWithCulprit({ stack, culprit }: Scene): readonly SimulatedNode[] {
  return [...stack.sim.nodes.values()].filter((node) => node.isUp && culprit.affects(node));
}

/** The kernel of a node that runs the culprit panics some time after each boot. */
export function keepRebooting({ stack, row, culprit }: Scene): IsShowing {
  const { sim } = stack;
  const { process, willAffect = culprit.affects } = culprit;
  const runsCulprit = (node: SimulatedNode): boolean => {
    if (process.kind === "component") return process.isFaultyOn(node);
    const pods = internalsOf(sim).store.peekAll("Pod", "kube-system");
    return (
      willAffect(node) && pods.some((pod) => nodeNameOf(pod) === node.name && process.selects(pod))
    );
  };
  const uptimeMs = Math.max(1, row.delayMinutes) * minuteMs + row.seconds * 1_000;
  const leftMs = countDown(sim, uptimeMs, (node) => node.isUp && runsCulprit(node));
  const panicked = new Set<SimulatedNode>();
  const panic = (node: SimulatedNode): void => {
    if (leftMs(node) > 0) return;
    panicked.add(node);
    byHand(stack, () => goDown(sim, node, "power"));
    leftMs(node);
  };
  addOperator(sim, () => {
    for (const node of sim.nodes.values()) {
      if (node.isUp && !runsCulprit(node)) panicked.delete(node);
      if (leftMs(node) === 0) sim.clock.after(1, () => panic(node));
    }
  });
  return () => [...panicked].some(runsCulprit);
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
  return () => controlPlanesOf(sim).every((node) => node.isUp && culprit.affects(node));
}

/** A firewall drops packets to the node's port 6443. A run can distinguish that from its own routes only by another member. */
export function closeApiServerPort(scene: Scene): IsShowing {
  const { sim } = scene.stack;
  const connection = connectionOf(sim);
  const closed = () => runningWithCulprit(scene).filter(({ role }) => role === "controlplane");
  const drop: typeof connection.disturb = ({ api, node }) =>
    api === "kubernetes" && closed().some(({ address }) => address === node)
      ? { delayMs: hourMs }
      : undefined;
  connection.disturb = drop;
  const hasOtherMembers = controlPlanesOf(sim).length > 1;
  // A drawn condition of the connection may replace the firewall.
  return () => hasOtherMembers && connection.disturb === drop && closed().length > 0;
}
