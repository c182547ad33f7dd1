import { msg } from "../errors/message";
import { clusterCommand } from "../errors/shell-commands";
import { desiredSystem, selects } from "../model/desired-system";
import type { UnreadableNode } from "../model/node";
import type { Finding, Planned } from "../model/plan";
import type { Request } from "../model/request";
import type { ClusterSnapshot } from "../model/snapshot";

/** Whether the plan is refused only for nodes that are down, while nothing is pending on them or any other node. */
export function isOnlyOutage(
  planned: Planned,
  { unreadable }: Pick<ClusterSnapshot, "unreadable">,
  request: Request,
): boolean {
  return (
    planned.kind === "refused" &&
    planned.plan.changes.length === 0 &&
    planned.refusals.every(({ code }) => code === "WORKER_MISSING" || code === "NODE_UNREADABLE") &&
    unreadable.every((node) => isDown(node) && isUpToDate(node, request))
  );
}

/** A node that Kubernetes can still use, or whose machine responds, needs a fix other than waiting. */
function isDown({ cause = "away", takesPods }: UnreadableNode): boolean {
  return cause === "away" && takesPods === undefined;
}

function isUpToDate({ reported, ...node }: UnreadableNode, request: Request): boolean {
  if (reported === undefined) return false;
  const identity = { ...node, ...reported };
  const { talosVersion = reported.talosVersion } = selects(request, identity, request)
    ? desiredSystem(identity, request)
    : {};
  const { kubernetesVersion = reported.kubeletVersion } = request;
  return talosVersion === reported.talosVersion && kubernetesVersion === reported.kubeletVersion;
}

/** A warning for each node that is down although the plan is not refused. */
export function outageFindings(
  { kind }: Planned,
  { unreadable }: Pick<ClusterSnapshot, "unreadable">,
): readonly Finding[] {
  return (kind === "refused" ? [] : unreadable).map(({ name, address }) => ({
    code: "node-down",
    severity: "warning",
    node: name,
    message: "The node is down. Nothing is pending, but no upgrade can start until it is back.",
    remedy: msg`Check it with: ${clusterCommand`talosctl version -n ${address}`}. If its machine is gone permanently, run: ${clusterCommand`kubectl delete node ${name}`}`,
  }));
}
