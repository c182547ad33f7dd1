import type { ControlPlaneComponentName, SimulatedCluster, SimulatedNode } from "../types";

export interface ComponentStart {
  readonly node: SimulatedNode;
  readonly component: ControlPlaneComponentName | "kubelet";
  readonly image: string;
}

/** For how many seconds a component runs after this start: 0 if it never starts, and `Infinity` if it is healthy. */
type ComponentProgram = (start: ComponentStart) => number;

const programs = new WeakMap<SimulatedCluster, ComponentProgram>();

/** Lets a test decide what the static pods and the kubelets do at each start. */
export function programComponents(sim: SimulatedCluster, program: ComponentProgram): void {
  programs.set(sim, program);
}

export function componentRunMs(sim: SimulatedCluster, start: ComponentStart): number {
  return (programs.get(sim)?.(start) ?? Infinity) * 1_000;
}
