import { controlPlaneOf } from "../../model/snapshot";
import { perRun, type RunState } from "../run-state";
import type { ControlPlaneNode } from "./control-request";

/** The nodes whose system or API server the run has restarted, and has not seen come back. */
export const awaitedNodes = perRun(() => new Set<string>());

/** The control-plane nodes whose own API server has responded to this run. */
export const respondingServers = perRun(() => new Set<string>());

export function describeControlPlane(run: RunState): readonly ControlPlaneNode[] {
  return controlPlaneOf(run.snapshot).map(({ name, address }) => ({
    name,
    address,
    isAwaited: awaitedNodes(run).has(name),
    hasServed: respondingServers(run).has(name),
  }));
}
