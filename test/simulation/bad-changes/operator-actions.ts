import type { Properties } from "../../../provider/lifecycle/engine/properties";
import { installClusterAutoscaler } from "../../../simulator/cluster/add-ons/autoscalers";
import { internalsOf } from "../../../simulator/cluster/internals";
import { joinWorker } from "../../../simulator/cluster/node/join-and-leave";
import { operations } from "../../../simulator/cluster/operations";
import type { SimulatedNode } from "../../../simulator/cluster/types";
import { type Stack, versions } from "../cases/existing-stack";
import { refresh } from "../runner/pulumi";
import { byHand, removeWorker, rollBackByHand } from "./operator";

/** A change that breaks the nodes of one role first. */
export interface BadChange {
  readonly kind: "version" | "configuration";
  readonly role: SimulatedNode["role"];
  readonly affects: (node: SimulatedNode) => boolean;
  /** Stages a configuration that works. It corrects a bad configuration, but not a bad version. */
  readonly stageCorrection: () => void;
}

export interface Situation {
  readonly stack: Stack;
  readonly request: Properties;
  readonly change: BadChange;
  /** Copies of the nodes from before the change. */
  readonly originals: ReadonlyMap<string, SimulatedNode>;
  /** The machines that have moved to the change, once for each move. */
  readonly arrivals: readonly SimulatedNode[];
}

/** The worker that has failed or, after a failure in the control plane, any worker. */
function workerToRetire({ stack, arrivals }: Situation): SimulatedNode | undefined {
  const workers = [...stack.sim.nodes.values()].filter(({ role }) => role === "worker");
  if (workers.length <= 2) return undefined;
  return workers.find((node) => arrivals.includes(node)) ?? workers[0];
}

/** Each returns whether it was possible. */
export const immediateActions = {
  "roll back": ({ stack, change, originals, arrivals }) => {
    const node = arrivals.find((each) => each.isUp && change.affects(each));
    if (node === undefined || node.stage === "rebooting") return false;
    if (change.kind === "version") {
      rollBackByHand(stack, node.name);
      return true;
    }
    const previous = originals.get(node.name)?.machineConfig ?? "";
    internalsOf(stack.sim).stagedConfigurations.set(node.name, previous);
    byHand(stack, () => operations.reboot(stack.sim, node, "default"));
    return true;
  },
  "stage a correction": ({ change }) => {
    change.stageCorrection();
    return true;
  },
  "replace a node": (situation) => {
    const { stack, originals } = situation;
    const name = workerToRetire(situation)?.name;
    if (name === undefined) return false;
    removeWorker(stack, name);
    byHand(stack, () => joinWorker(stack.sim, name, originals.get(name)));
    return true;
  },
  "remove a node": (situation) => {
    const name = workerToRetire(situation)?.name;
    if (name !== undefined) removeWorker(situation.stack, name);
    return name !== undefined;
  },
  "scale down": ({ stack }) => {
    installClusterAutoscaler(stack.sim, { minWorkers: 2 });
    return true;
  },
} satisfies Record<string, (situation: Situation) => boolean>;

/** Pulumi's lock keeps these from running during a job. */
const stackActions = {
  "revert the request for one job": async ({ stack, request }) => {
    await stack.up({ ...request, talosVersion: versions.talosVersion, rebootIfStaged: false });
    return true;
  },
  refresh: async ({ stack }) => {
    await stack.settle(refresh(stack.start(), stack.state));
    return true;
  },
} satisfies Record<string, (situation: Situation) => Promise<boolean>>;

export const actions = { ...immediateActions, ...stackActions };

export type Action = keyof typeof actions;
