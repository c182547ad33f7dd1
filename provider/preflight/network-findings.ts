import { type Message, msg } from "../errors/message";
import { type AllowFields, allows } from "../model/allow";
import type { Role } from "../model/node";
import type { Finding } from "../model/plan";
import { deployProbeCommand, probeLabel, probeNamespace } from "../model/probe-pod";

/** What keeps the run's own pod from starting or responding. */
export interface Obstacle {
  /** A clause. */
  readonly reason: string;
  /** The pod would start, so a DaemonSet in its place would be as silent. */
  readonly isOfTraffic: boolean;
}

export function refusedPod(reason: string): Obstacle {
  return { reason, isOfTraffic: false };
}

export function isolatedPod(reason: string): Obstacle {
  return { reason, isOfTraffic: true };
}

/** Why a run cannot check the pod network. `roles` are those of which it can check no node. */
export type CoverageGap =
  | { readonly kind: "proxy-forbidden" }
  | { readonly kind: "no-pod"; readonly roles: readonly Role[]; readonly obstacle: Obstacle };

const code = "pod-network-unchecked";

/** A run that can check no node of a role would succeed with the network of all of them cut. */
export function uncheckedNetworkFinding(
  gap: CoverageGap,
  { request, isWayOut }: { readonly request: AllowFields; readonly isWayOut: boolean },
): readonly Finding[] {
  if (allows(request, "overrule", "pod-network")) return [];
  const blocker = {
    code,
    severity: isWayOut ? "warning" : "blocker",
    overruledAs: "pod-network",
  } as const;
  if (gap.kind === "proxy-forbidden") {
    const message =
      "The run cannot check the pod network of any node, because the kubeconfig's user may not get pods/proxy.";
    return [{ ...blocker, message, remedy: "Grant that permission." }];
  }
  const { roles, obstacle } = gap;
  const remedy = remedyFor(obstacle);
  if (roles.length === 0) {
    const message = `The run can check the pod network only of nodes that have a pod with an HTTP readiness probe, because ${obstacle.reason}.`;
    return [{ code, severity: "warning", message, remedy }];
  }
  const nodes = roles.length > 1 ? "node" : roles[0] === "worker" ? "worker" : "control-plane node";
  const message = `The run cannot check the pod network of any ${nodes}. No pod that stays there responds to an HTTP readiness probe, and ${obstacle.reason}.`;
  return [{ ...blocker, message, remedy }];
}

function remedyFor({ isOfTraffic }: Obstacle): Message {
  const pods = `the pods with the label ${probeLabel} in ${probeNamespace}`;
  return isOfTraffic
    ? msg`Let the API servers reach ${pods}, or those of this DaemonSet: ${deployProbeCommand}`
    : msg`Give each node a pod to probe, unless you can permit ${pods}: ${deployProbeCommand}`;
}
