import { findImage } from "../factory/registry";
import type { Fault } from "../fault";
import { internalsOf } from "../internals";
import { joinWorker, leaveCluster } from "../node/join-and-leave";
import { reboot } from "../operations/power";
import { upgradeLegacy } from "../operations/upgrade";
import { actAs } from "../record";
import type { SimulatedCluster, SimulatedNode } from "../types";
import { ClusterError } from "../cluster-error";
import { drawNode, drawWorker, type FaultEntry, nodeFault, countFired } from "./armed";

/** Concurrent changes by other actors. Clearing the fault does not revert them. */
export const operatorFaults: readonly FaultEntry[] = [
  // Another tool or pipeline that is unaware of this upgrade.
  {
    kind: "second-upgrader",
    title: "A second upgrader is running",
    draw: (random, sim) => {
      const node = drawNode(random, sim);
      if (node === undefined) return undefined;
      return { kind: "second-upgrader", node, act: random.integer(2) === 0 ? "upgrade" : "reboot" };
    },
    arm: permanent((sim, { node: name, act }) => {
      const node = idleNode(sim, name);
      if (node === undefined) return false;
      actAs(sim, "second-upgrader", () => {
        if (act === "reboot") reboot(sim, node, "default");
        else upgradeManually(sim, node, nextPatch(sim, node));
      });
      return true;
    }),
  },
  nodeFault("operator-cordons", "An operator cordons a node", {
    arm: permanent((sim, { node }) => setCordon(sim, node, true)),
  }),
  nodeFault("operator-uncordons", "An operator uncordons a node", {
    arm: permanent((sim, { node }) => setCordon(sim, node, false)),
  }),
  // With `talosctl upgrade`.
  {
    kind: "operator-upgrades",
    title: "An operator upgrades a node manually",
    draw: (random, sim) => {
      const node = sim.nodes.get(drawNode(random, sim) ?? "");
      if (node === undefined) return undefined;
      return { kind: "operator-upgrades", node: node.name, talosVersion: nextPatch(sim, node) };
    },
    arm: permanent((sim, { node: name, talosVersion }) => {
      const node = idleNode(sim, name);
      if (node === undefined) return false;
      actAs(sim, operator, () => {
        upgradeManually(sim, node, talosVersion);
      });
      return true;
    }),
  },
  // An autoscaler or a person adds a machine that runs the same versions as the existing workers.
  {
    kind: "operator-adds-worker",
    title: "An operator adds a worker",
    draw: (random, sim) => {
      const name = `${sim.options.clusterName}-added-${String(1 + random.integer(1_000))}`;
      return anyWorker(sim) && { kind: "operator-adds-worker", name };
    },
    arm: permanent((sim, { name }) =>
      actAs(sim, operator, () => joinWorker(sim, name, anyWorker(sim))),
    ),
  },
  // An autoscaler or a person removes a machine and its Node.
  nodeFault("operator-removes-worker", "An operator removes a worker", {
    draw: drawWorker,
    arm: permanent((sim, { node }) => removeWorker(sim, node) !== undefined),
  }),
  // New hardware with the same name and versions, but a different system UUID and address.
  nodeFault("operator-replaces-worker", "An operator replaces a worker with a new machine", {
    draw: drawWorker,
    arm: permanent((sim, { node }) => {
      const former = removeWorker(sim, node);
      if (former !== undefined) actAs(sim, operator, () => joinWorker(sim, node, former));
      return former !== undefined;
    }),
  }),
];

/** Performs an action that is never reverted, and counts the fault as fired if the action had an effect. */
function permanent<F extends Fault>(act: (sim: SimulatedCluster, fault: F) => boolean) {
  return (sim: SimulatedCluster, fault: F): (() => void) => {
    if (act(sim, fault)) countFired(sim, fault);
    return () => undefined;
  };
}

function idleNode(sim: SimulatedCluster, name: string): SimulatedNode | undefined {
  const node = sim.nodes.get(name);
  return node?.isUp === true && node.sequence === undefined ? node : undefined;
}

function anyWorker({ nodes }: SimulatedCluster): SimulatedNode | undefined {
  return [...nodes.values()].find(({ role }) => role === "worker");
}

function removeWorker(sim: SimulatedCluster, name: string): SimulatedNode | undefined {
  const node = sim.nodes.get(name);
  if (node?.role !== "worker") return undefined;
  actAs(sim, operator, () => {
    leaveCluster(sim, node);
  });
  return node;
}

/** The actor name of an operator in the log. */
export const operator = "operator";

/** Cordons or uncordons a Node as `kubectl` does. Returns false if nothing changed. */
export function setCordon(sim: SimulatedCluster, node: string, unschedulable: boolean): boolean {
  const found = internalsOf(sim).store.get("Node", undefined, node);
  const spec = (found?.spec ?? {}) as { unschedulable?: boolean };
  if (found === undefined || (spec.unschedulable === true) === unschedulable) return false;
  try {
    actAs(sim, operator, () =>
      sim.kubernetes.update({ ...found, spec: { ...spec, unschedulable } }),
    );
    return true;
  } catch (error) {
    if (error instanceof ClusterError) return false;
    throw error;
  }
}

/** The next patch of the node's Talos version, or the same version if there is none. */
export function nextPatch(sim: SimulatedCluster, node: SimulatedNode): string {
  const { talosVersion, image } = node.running;
  const [major = "1", minor = "0", patch = "0"] = talosVersion.split(".");
  const next = `${major}.${minor}.${String(Number.parseInt(patch, 10) + 1)}`;
  return findImage(sim, imageOf(image, next)) === undefined ? talosVersion : next;
}

function imageOf(image: string, talosVersion: string): string {
  return image.replace(/:v[^:]+$/, `:v${talosVersion}`);
}

/** `talosctl upgrade --legacy` to another version of the node's image. A rejection is only logged. */
export function upgradeManually(
  sim: SimulatedCluster,
  node: SimulatedNode,
  talosVersion: string,
): void {
  const image = imageOf(node.running.image, talosVersion);
  const request = { image, preserve: false, stage: false, force: false, powercycle: false };
  upgradeLegacy(sim, node, request).catch(() => undefined);
}
