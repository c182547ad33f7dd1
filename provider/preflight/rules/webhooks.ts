import { msg } from "../../errors/message";
import { type FailClosedWebhook, failOpenCommand, servesWebhook } from "../../disruption/webhooks";
import type { Node } from "../../model/node";
import { type Finding, takesLegacyPath } from "../../model/plan";
import { hasPreparingHook } from "../../model/request";
import { listed, nameOf } from "../../model/text";
import type { PlacedPodFacts } from "../../ports/inspection";
import { type Facts, isSingleNode, nodeMoves, rebootedNodes, drainedNodes } from "../facts";
import { rescheduleCheck } from "../placement";
import { isServing, needsEviction } from "../../workloads/pod";

/**
 * Fail-closed admission webhooks that would lock the run out. While such a webhook has no ready pod, the API server
 * rejects the requests that it intercepts. If that includes the uncordon or the creation of its own pod, the pod never
 * comes back (projectcapsule/capsule#1135).
 */
export function failClosedWebhooks(facts: Facts): readonly Finding[] {
  const { webhooks = [], pods } = facts;
  if (pods === undefined) return [];
  const rebooted = rebootedNodes(facts);
  return webhooks.flatMap((webhook) => {
    const ready = pods.filter((pod) => isServing(pod) && servesWebhook(pod, webhook));
    for (const node of drainedNodes(facts)) {
      // The drain for a kubelet leaves the pods that have nowhere to go.
      if (!rebooted.includes(node) && !ready.every(rescheduleCheck(facts))) continue;
      const problem = problemOn(node, { webhook, ready, facts });
      if (problem !== undefined) return [findingOf(webhook, problem, facts)];
    }
    return [];
  });
}

interface Served {
  readonly webhook: FailClosedWebhook;
  readonly ready: readonly PlacedPodFacts[];
  readonly facts: Facts;
}

interface Problem {
  readonly node: string | undefined;
  readonly consequence: string;
  readonly alternative: string;
}

function problemOn(node: Node, { webhook, ready, facts }: Served): Problem | undefined {
  const needed = neededRequests(node, webhook);
  if (ready.length === 0) {
    if (needed === undefined) return undefined;
    const consequence = `It has no ready pod, so the API server rejects ${needed}`;
    return { node: undefined, consequence, alternative: "Make its pods ready" };
  }
  if (ready.some((pod) => pod.node !== node.name)) return undefined;
  const only = `Its only ready pods (${listed(ready.map(nameOf))}) are on this node`;
  const canReschedule = rescheduleCheck(facts);
  const canMove = ready.some(canReschedule);
  // The drain keeps one of several pods until a replacement is ready.
  if (ready.every(({ labels }) => webhook.admitsOwnPod(labels)) && (ready.length < 2 || !canMove)) {
    const consequence = `${only}, and it must admit their replacements itself, so they would never start`;
    const alternative = "Exclude its own namespace with a namespaceSelector";
    return { node: node.name, consequence, alternative };
  }
  if (needed === undefined || canMove || !waitsForUncordon(node, ready, facts)) return undefined;
  const consequence = `${only} and can run on no other node. After the drain the API server would reject ${needed}, and the node would stay cordoned`;
  return { node: node.name, consequence, alternative: "Let its pods run on a second node" };
}

function neededRequests(node: Node, webhook: FailClosedWebhook): string | undefined {
  if (webhook.admitsNode(node.labels)) return "updates of Nodes";
  return webhook.intercepts.includes("leases") ? "renewals of the upgrade's Lease" : undefined;
}

/** A single node is not cordoned by us, but Talos up to 1.12 cordons and drains it. */
function waitsForUncordon(node: Node, ready: readonly PlacedPodFacts[], facts: Facts): boolean {
  if (ready.some((pod) => !needsEviction(pod) || pod.toleratesCordon)) return false;
  if (nodeMoves(facts.plan).some((move) => move.node === node.name && takesLegacyPath(move)))
    return true;
  return !isSingleNode(facts);
}

function findingOf(webhook: FailClosedWebhook, problem: Problem, { request }: Facts): Finding {
  const { node, consequence, alternative } = problem;
  const unless = webhook.isConditional ? ", unless its matchConditions exempt these requests" : "";
  return {
    code: "webhook-blocks-upgrade",
    severity: webhook.isConditional || hasPreparingHook(request) ? "warning" : "blocker",
    node,
    message: `Admission webhook ${webhook.name} has failurePolicy: Fail. ${consequence}${unless}.`,
    remedy: msg`${alternative}, or admit requests unchecked whenever it is down, until you set failurePolicy back to Fail: ${failOpenCommand(webhook)}.`,
  };
}
