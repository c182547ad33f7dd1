import { chain, withAddresses } from "../../../errors/commands";
import { clusterCommand } from "../../../errors/shell-commands";
import { type Message, msg } from "../../../errors/message";
import { shellQuote } from "../../../errors/shell-quote";
import { kubeProxyWorkload } from "../../../model/changes/kubernetes-change";
import { isContained } from "../../../model/containment";
import type { Fields } from "../../../model/fields";
import { type Node, cordonAnnotation, ownExclusionKeys, waitingTaint } from "../../../model/node";
import type { Finding } from "../../../model/plan";
import { templateHashLabel, detachedAnnotation } from "../../../model/surge";
import { groupBy, listed, nameOf } from "../../../model/text";
import { type KubernetesApi, type KubernetesNodeFacts, unlessPortError } from "../../../ports";
import { type PodFacts, isActive } from "../../../workloads/pod";
import { revisionOf, templateOf } from "../../../workloads/templates";
import { workloadName } from "../../../workloads/workload";
import { withoutScaleDownProtection, annotateCommand } from "../../cluster/cordon/autoscalers";
import { isPausedByRun, resumePatch } from "../../upgrade/manifests/paused-rollout";

type ClusterReader = Pick<KubernetesApi, "nodes" | "podsOnNode" | "objects">;

/**
 * What runs have left in the cluster that still changes its behaviour, each with the command that removes it.
 * `observed` shows which of the cordoned nodes are unverified. An update is about to reboot the `reinstalled` ones and
 * return them to service, so advice about them would be wrong by the time it is read. Throws PortError.
 */
export async function readLeftovers(
  kubernetes: ClusterReader,
  observed: readonly Node[] = [],
  reinstalled: readonly string[] = [],
): Promise<readonly Finding[]> {
  const nodes = await kubernetes.nodes();
  const contained = observed.filter(isContained).map(({ name }) => name);
  const drained = nodes.filter(({ annotations }) => cordonAnnotation in annotations);
  const pods = await Promise.all(
    drained.map(({ name }) => unlessPortError(kubernetes.podsOnNode(name))),
  );
  const proxies = await unlessPortError(
    kubernetes.objects({ apiVersion: "apps/v1", ...kubeProxyWorkload }),
  );
  const detached = pods.flatMap((each = []) =>
    each.filter((pod) => pod.isDetached && isActive(pod)),
  );
  const alike = groupBy(
    nodes.filter(({ name }) => !reinstalled.includes(name)),
    (node) => JSON.stringify(leftOn(node, contained)),
  );
  return [
    ...[...alike.values()].flatMap((group) => {
      const names = group.map(({ name }) => name);
      return nodeLeftovers(names, leftOn(group[0], contained), detached);
    }),
    ...taintLeftovers(nodes),
    ...detached.map(detachedPod),
    ...(proxies ?? []).filter(isPausedByRun).map(pausedRollout),
  ].map((each) => ({ ...each, remedy: withAddresses(each.remedy, observed) }));
}

function leftover(message: string, commands: readonly Message[]): Finding {
  const remedy = msg`The next upgrade cleans that up. To do it now, run: ${chain(commands)}`;
  return { code: "run-leftover", severity: "warning", message, remedy };
}

/** What runs have left on one Node. */
interface LeftOnNode {
  readonly isUnverified: boolean;
  readonly isCordoned: boolean;
  /** The labels that exclude it from load balancers. */
  readonly labels: readonly string[];
  readonly isProtected: boolean;
  /** The values to restore; null to remove one. */
  readonly annotations: Readonly<Record<string, string | null>>;
}

function leftOn(node: KubernetesNodeFacts, contained: readonly string[]): LeftOnNode {
  const isUnverified = contained.includes(node.name);
  const restored = withoutScaleDownProtection(node);
  return {
    isUnverified,
    // With the value "true", the cordon was there before the run.
    isCordoned:
      node.unschedulable && (node.annotations[cordonAnnotation] === "false" || isUnverified),
    labels: ownExclusionKeys(node.labels),
    isProtected: Object.keys(restored).length > 0,
    // With this annotation, a later run would take a person's cordon for its own, and remove it.
    annotations:
      cordonAnnotation in node.annotations ? { ...restored, [cordonAnnotation]: null } : restored,
  };
}

/** One finding for nodes in the same state, such as those of a failed wave. */
function nodeLeftovers(
  nodes: readonly string[],
  left: LeftOnNode,
  detached: readonly PodFacts[],
): readonly Finding[] {
  const names = nodes.map(shellQuote).join(" ");
  const states: string[] = [];
  // Only the cordon's annotation leads a run to these pods, so they come before its removal.
  const commands = detached.filter((pod) => nodes.includes(pod.node)).map(reattachCommand);
  if (left.isCordoned) {
    states.push("cordoned");
    commands.push(clusterCommand`kubectl uncordon ${names}`);
  }
  if (left.labels.length > 0) {
    states.push("excluded from load balancers");
    const removals = left.labels.map((key) => `${key}-`).join(" ");
    commands.push(clusterCommand`kubectl label node ${names} ${removals}`);
  }
  if (left.isProtected) states.push("protected from autoscalers");
  if (Object.keys(left.annotations).length > 0)
    commands.push(annotateCommand(nodes, left.annotations));
  if (states.length === 0) states.push("with the annotation of its cordon");
  if (commands.length === 0) return [];
  if (!left.isUnverified) {
    const state = new Intl.ListFormat("en").format(states);
    return [leftover(`A run has left ${listed(nodes)} ${state}.`, commands)];
  }
  const [is, it, its, subject] =
    nodes.length === 1 ? ["is", "it", "its", "it is"] : ["are", "them", "their", "they are"];
  return [
    {
      code: "node-contained",
      severity: "warning",
      message: `${listed(nodes)} ${is} out of service (${states.join(", ")}), because no run has seen ${it} healthy since ${its} reboot.`,
      remedy: msg`Once ${subject} healthy, pulumi up returns ${it} to service. To use ${it} as ${subject}, run: ${chain(commands)}`,
    },
  ];
}

function taintLeftovers(nodes: readonly KubernetesNodeFacts[]): readonly Finding[] {
  const names = nodes.filter(({ hasWaitingTaint }) => hasWaitingTaint).map(({ name }) => name);
  if (names.length === 0) return [];
  const command = clusterCommand`kubectl taint nodes ${names.map(shellQuote).join(" ")} ${waitingTaint.key}:${waitingTaint.effect}-`;
  return [
    leftover(`A run has left a taint on ${listed(names)}, so new pods prefer other nodes.`, [
      command,
    ]),
  ];
}

function detachedPod(pod: PodFacts): Finding {
  const message = `A run has left pod ${nameOf(pod)} outside its ReplicaSet, so rollouts and scaling of ${workloadName(pod)} do not reach it.`;
  const remedy = `The next upgrade cleans that up, and so do the commands for ${pod.node}.`;
  return { code: "pod-detached", severity: "warning", message, remedy };
}

function pausedRollout(daemonSet: Fields): Finding {
  const { namespace, name } = kubeProxyWorkload;
  const { images } = revisionOf(templateOf(daemonSet));
  return leftover(
    `A run has suspended the rollout of ${name} (OnDelete). Resuming it installs ${listed(images)} on all nodes, so first check that this image works.`,
    [
      clusterCommand`kubectl patch daemonset ${name} --namespace ${namespace} --type merge --patch ${shellQuote(JSON.stringify(resumePatch))}`,
    ],
  );
}

/** With its label, the ReplicaSet adopts the pod again, and deletes the one that it has too many. */
export function reattachCommand({ namespace, name, labels }: PodFacts): Message {
  const metadata = {
    labels: { [templateHashLabel]: labels[templateHashLabel] },
    annotations: { [detachedAnnotation]: null },
  };
  return clusterCommand`kubectl patch pod ${shellQuote(name)} -n ${shellQuote(namespace)} --type merge --patch ${shellQuote(JSON.stringify({ metadata }))}`;
}
