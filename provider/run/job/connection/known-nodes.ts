import { controlPlaneOf } from "../../../model/snapshot";
import type { KnownFacts } from "../run-state";
import type { ControlPlaneNode } from "./control-request";

export function describeControlPlane(run: KnownFacts): readonly ControlPlaneNode[] {
  return controlPlaneOf(run.snapshot).map((node) => ({
    name: node.name,
    address: run.addresses.of(node),
    isAwaited: run.inFlight.isAwaited(node.name),
    hasServed: run.apiServers.hasResponded(node.name),
  }));
}
