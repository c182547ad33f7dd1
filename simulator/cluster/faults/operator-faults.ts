import { findImage } from "../factory/registry";
import type { Fault } from "../fault";
import { internalsOf } from "../internals";
import { joinWorker, leaveCluster } from "../node/join-and-leave";
import { reboot } from "../operations/power";
import { upgradeLegacy } from "../operations/upgrade";
import { actAs } from "../record";
import type { World, WorldNode } from "../types";
import { WorldError } from "../cluster-error";
import { drawNode, drawWorker, type FaultEntry, nodeFault, noteFired } from "./armed";

/** What others do to the cluster meanwhile. It stays done when the fault is lifted. */
export const operatorFaults: readonly FaultEntry[] = [
  // Another tool, or a colleague's pipeline, that knows nothing of us.
  {
    kind: "second-upgrader",
    title: "A second upgrader is at work",
    draw: (random, world) => {
      const node = drawNode(random, world);
      if (node === undefined) return undefined;
      return { kind: "second-upgrader", node, act: random.integer(2) === 0 ? "upgrade" : "reboot" };
    },
    arm: lasting((world, { node: name, act }) => {
      const node = idleNode(world, name);
      if (node === undefined) return false;
      actAs(world, "second-upgrader", () => {
        if (act === "reboot") reboot(world, node, "default");
        else upgradeByHand(world, node, nextPatch(world, node));
      });
      return true;
    }),
  },
  nodeFault("operator-cordons", "An operator cordons a node", {
    arm: lasting((world, { node }) => setCordon(world, node, true)),
  }),
  nodeFault("operator-uncordons", "An operator uncordons a node", {
    arm: lasting((world, { node }) => setCordon(world, node, false)),
  }),
  // By `talosctl upgrade`, to help along.
  {
    kind: "operator-upgrades",
    title: "An operator upgrades a node by hand",
    draw: (random, world) => {
      const node = world.nodes.get(drawNode(random, world) ?? "");
      if (node === undefined) return undefined;
      return { kind: "operator-upgrades", node: node.name, talosVersion: nextPatch(world, node) };
    },
    arm: lasting((world, { node: name, talosVersion }) => {
      const node = idleNode(world, name);
      if (node === undefined) return false;
      actAs(world, operator, () => {
        upgradeByHand(world, node, talosVersion);
      });
      return true;
    }),
  },
  // A machine that an autoscaler or a person adds, as the workers run just now.
  {
    kind: "operator-adds-worker",
    title: "An operator adds a worker",
    draw: (random, world) => {
      const name = `${world.options.clusterName}-added-${String(1 + random.integer(1_000))}`;
      return anyWorker(world) && { kind: "operator-adds-worker", name };
    },
    arm: lasting((world, { name }) =>
      actAs(world, operator, () => joinWorker(world, name, anyWorker(world))),
    ),
  },
  // A machine that an autoscaler or a person takes away with its Node.
  nodeFault("operator-removes-worker", "An operator takes a worker away", {
    draw: drawWorker,
    arm: lasting((world, { node }) => takeAway(world, node) !== undefined),
  }),
  // New hardware under an old name: another system UUID and address, and what the worker ran before.
  nodeFault("operator-replaces-worker", "An operator puts a new machine in a worker's place", {
    draw: drawWorker,
    arm: lasting((world, { node }) => {
      const former = takeAway(world, node);
      if (former !== undefined) actAs(world, operator, () => joinWorker(world, node, former));
      return former !== undefined;
    }),
  }),
];

/** Does what an operator does, and counts it where there was something to do. */
function lasting<F extends Fault>(act: (world: World, fault: F) => boolean) {
  return (world: World, fault: F): (() => void) => {
    if (act(world, fault)) noteFired(world, fault);
    return () => undefined;
  };
}

function idleNode(world: World, name: string): WorldNode | undefined {
  const node = world.nodes.get(name);
  return node?.isUp === true && node.sequence === undefined ? node : undefined;
}

function anyWorker({ nodes }: World): WorldNode | undefined {
  return [...nodes.values()].find(({ role }) => role === "worker");
}

function takeAway(world: World, name: string): WorldNode | undefined {
  const node = world.nodes.get(name);
  if (node?.role !== "worker") return undefined;
  actAs(world, operator, () => {
    leaveCluster(world, node);
  });
  return node;
}

/** The name under which the log tells of what an operator does. */
export const operator = "operator";

/** Cordons or uncordons a Node as `kubectl` does; false where nothing changed. */
export function setCordon(world: World, node: string, unschedulable: boolean): boolean {
  const found = internalsOf(world).store.get("Node", undefined, node);
  const spec = (found?.spec ?? {}) as { unschedulable?: boolean };
  if (found === undefined || (spec.unschedulable === true) === unschedulable) return false;
  try {
    actAs(world, operator, () =>
      world.kubernetes.update({ ...found, spec: { ...spec, unschedulable } }),
    );
    return true;
  } catch (error) {
    if (error instanceof WorldError) return false;
    throw error;
  }
}

/** The next patch of what a node runs, or the same version where there is none. */
export function nextPatch(world: World, node: WorldNode): string {
  const { talosVersion, image } = node.running;
  const [major = "1", minor = "0", patch = "0"] = talosVersion.split(".");
  const next = `${major}.${minor}.${String(Number.parseInt(patch, 10) + 1)}`;
  return findImage(world, imageOf(image, next)) === undefined ? talosVersion : next;
}

function imageOf(image: string, talosVersion: string): string {
  return image.replace(/:v[^:]+$/, `:v${talosVersion}`);
}

/** `talosctl upgrade --legacy` to another version of the node's image. A refusal stands in the log. */
export function upgradeByHand(world: World, node: WorldNode, talosVersion: string): void {
  const image = imageOf(node.running.image, talosVersion);
  const request = { image, preserve: false, stage: false, force: false, powercycle: false };
  upgradeLegacy(world, node, request).catch(() => undefined);
}
