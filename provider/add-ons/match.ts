import type { Message } from "../errors/message";
import { adviceFromData } from "../errors/shell-commands";
import type { AddOn, Advice, PdbRelease, PodMatcher, PodRule, PrimaryRule } from "../model/add-on";
import { isSelected, parseLabelSelector } from "../model/kubernetes-objects";
import { memoize } from "../model/memoize";
import type { PdbFacts } from "../ports";
import type { PodFacts } from "../workloads/pod";

type Pod = Pick<PodFacts, "namespace" | "labels" | "controller">;
export type NamedPod = Pod & Pick<PodFacts, "name">;

const parsedSelector = memoize(1_000, (text) => {
  const parsed = parseLabelSelector(text);
  return parsed.kind === "selector" ? parsed.selector : undefined;
});

function matchesPod({ labels, namespace, ownerKind }: PodMatcher, pod: Pod): boolean {
  if (ownerKind !== undefined && ownerKind !== pod.controller?.kind) return false;
  if (labels !== undefined && !isSelected(parsedSelector(labels), pod.labels)) return false;
  return namespace === undefined || new RegExp(namespace).test(pod.namespace);
}

export function belongsTo({ pods = [] }: AddOn, pod: Pod): boolean {
  return pods.some((rule) => matchesPod(rule, pod));
}

/** The first add-on that the pod belongs to. */
export function findAddOn(addOns: readonly AddOn[], pod: Pod): AddOn | undefined {
  return addOns.find((addOn) => belongsTo(addOn, pod));
}

/** The first rule that matches the pod. */
export function findPodRule(addOns: readonly AddOn[], pod: Pod): PodRule | undefined {
  return findAddOn(addOns, pod)?.pods?.find((rule) => matchesPod(rule, pod));
}

/** Whether the pod keeps running although its `restartPolicy` is not `Always`. */
export function isLongLived(addOns: readonly AddOn[], pod: Pod): boolean {
  return findPodRule(addOns, pod)?.longLived === true;
}

/** Whether the pod ends by itself. */
export function willFinish(
  addOns: readonly AddOn[],
  pod: Pod & Pick<PodFacts, "runsToCompletion">,
): boolean {
  return pod.runsToCompletion === true && !isLongLived(addOns, pod);
}

/** Whether the pod serves only its own node, so that its eviction is no outage. */
export function isPerNode(addOns: readonly AddOn[], pod: Pod): boolean {
  return findPodRule(addOns, pod)?.perNode === true;
}

/** How the operator treats its primary; undefined if the pod is not a primary. */
export function findPrimaryRule(addOns: readonly AddOn[], pod: Pod): PrimaryRule | undefined {
  const primary = findAddOn(addOns, pod)?.primary;
  return primary?.labels.some((labels) => matchesPod({ labels }, pod)) ? primary : undefined;
}

/**
 * When an operator releases the pods that this PDB blocks; undefined if none is known to. For the PDB of a primary, see
 * `findPrimaryRule`.
 */
export function findPdbRelease(
  addOns: readonly AddOn[],
  pdb: Pick<PdbFacts, "namespace" | "name" | "controller">,
  pods: readonly Pick<PodFacts, "controller">[],
): PdbRelease | undefined {
  const kinds = [pdb, ...pods].map(({ controller }) => controller?.kind);
  return addOns
    .flatMap(({ pdbs = [] }) => pdbs)
    .find(
      ({ name = "", namespace = "", ownerKind }) =>
        (ownerKind === undefined || kinds.includes(ownerKind)) &&
        new RegExp(name).test(pdb.name) &&
        new RegExp(namespace).test(pdb.namespace),
    )?.release;
}

/** The name of the application that the pod is part of, such as a database cluster, without its namespace. */
export function applicationName(addOns: readonly AddOn[], pod: NamedPod): string {
  const label = findAddOn(addOns, pod)?.nameLabel;
  return (label === undefined ? undefined : pod.labels[label]) ?? pod.controller?.name ?? pod.name;
}

/** The advice of the pod's add-on for the pod's application. */
export function findAdvice(
  addOns: readonly AddOn[],
  pod: NamedPod,
  topic: keyof Advice,
): Message | undefined {
  const advice = findAddOn(addOns, pod)?.advice?.[topic];
  if (advice === undefined) return undefined;
  return adviceFromData(advice, {
    namespace: pod.namespace,
    name: applicationName(addOns, pod),
    pod: pod.name,
    owner: pod.controller?.name ?? pod.name,
  });
}

/** The add-on of a CSI driver. */
export function findDriverAddOn(addOns: readonly AddOn[], driver: string): AddOn | undefined {
  return addOns.find(({ csiDrivers = [] }) =>
    csiDrivers.some((name) => new RegExp(name).test(driver)),
  );
}
