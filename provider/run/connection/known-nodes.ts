import { controlPlaneOf } from "../../model/snapshot";
import { addressOf } from "../follow-node";
import { perRun, type RunState } from "../run-state";
import type { ControlPlaneNode } from "./control-request";

/** The nodes whose system or API server the run has restarted, and has not seen come back. */
export const awaitedNodes = perRun(() => new Set<string>());

export function describeControlPlane(run: RunState): readonly ControlPlaneNode[] {
  return controlPlaneOf(run.snapshot).map((node) => ({
    name: node.name,
    address: addressOf(run, node),
    isAwaited: awaitedNodes(run).has(node.name),
    hasServed: run.progress.apiServers.hasResponded(node.name),
  }));
}
