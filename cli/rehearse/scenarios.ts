import type { NodeFaultKind } from "../../simulator/cluster/fault";
import type { ClusterCopy } from "./cluster-copy";
import type { CopiedNode } from "./copy/schema";
import type { Scenario } from "./run-scenario";
import { parseSavedChange } from "./saved-plan";

/** The failures that are simulated, each as a predicate of the affected node. */
export const failures = {
  "node-stays-down": "does not come back",
  "boot-fallback": "falls back to its old version",
  "pull-fails": "cannot pull images",
  "eviction-refused": "cannot be drained",
  "kubelet-not-ready": "is not Ready with its new kubelet",
} as const satisfies Partial<Record<NodeFaultKind, string>>;

export type FailureKind = keyof typeof failures;

export interface FailureScenario {
  readonly kind: FailureKind;
  readonly node: string;
}

/** The nodes that the plan reboots, control plane first. The etcd leader and the Kubernetes endpoint do not start an upgrade. */
function rebootedNodes({ nodes, plan }: ClusterCopy): readonly CopiedNode[] {
  const rank = ({ role, leadsEtcd, isEndpoint }: CopiedNode): number => {
    if (role === "worker") return 3;
    return Number(leadsEtcd === true) + Number(isEndpoint === true);
  };
  const subjects = new Set(plan.flatMap((line) => parseSavedChange(line).node ?? []));
  const byName = new Map(nodes.map((node) => [node.name, node]));
  return [...subjects]
    .flatMap((name) => byName.get(name) ?? [])
    .toSorted((left, right) => rank(left) - rank(right));
}

/** The nodes whose kubelets the plan changes, workers first. */
function kubeletNodes({ nodes, plan }: ClusterCopy): readonly CopiedNode[] {
  const hop = plan.map(parseSavedChange).find(({ node }) => node === undefined);
  if (hop === undefined) return [];
  return nodes
    .filter(({ kubernetesVersion }) => kubernetesVersion !== hop.to)
    .toSorted((left, right) => Number(right.role === "worker") - Number(left.role === "worker"));
}

/** The only node of a cluster is not drained, and a reboot installs nothing. */
function applies(kind: FailureKind, copy: ClusterCopy): boolean {
  const { nodes, plan } = copy;
  if (kind === "boot-fallback" || kind === "pull-fails") {
    const isReboot = nodes.some((node) => node.isRebootRequested ?? node.hasStagedConfiguration);
    return (
      !isReboot ||
      plan.map(parseSavedChange).some(({ node, from, to }) => node !== undefined && from !== to)
    );
  }
  return kind !== "eviction-refused" || nodes.length > 1;
}

/**
 * Each distinct failure once, on the earliest node where it can happen: the upgrade stops there, which keeps the
 * run short. Only the loss of a node has different consequences for the two roles.
 */
export function distinctScenarios(copy: ClusterCopy): readonly FailureScenario[] {
  const nodes = rebootedNodes(copy);
  const controlPlane = nodes.find(({ role }) => role === "controlplane");
  const worker = nodes.find(({ role }) => role === "worker");
  const busy = new Set(copy.workloads.flatMap(({ pods = [] }) => pods.map(({ node }) => node)));
  const busyWorker = nodes.find(({ role, name }) => role === "worker" && busy.has(name));
  const targets: readonly (readonly [FailureKind, CopiedNode | undefined])[] = [
    ["kubelet-not-ready", kubeletNodes(copy)[0]],
    ["node-stays-down", controlPlane],
    ["node-stays-down", worker],
    ["boot-fallback", controlPlane ?? worker],
    ["pull-fails", controlPlane ?? worker],
    ["eviction-refused", busyWorker ?? worker ?? controlPlane],
  ];
  return targets.flatMap(([kind, node]) =>
    node !== undefined && applies(kind, copy) ? { kind, node: node.name } : [],
  );
}

/** Each failure on each node where it can happen. */
function allScenarios(copy: ClusterCopy): readonly FailureScenario[] {
  const ofReboot = (Object.keys(failures) as FailureKind[]).filter(
    (kind) => kind !== "kubelet-not-ready" && applies(kind, copy),
  );
  return [
    ...rebootedNodes(copy).flatMap(({ name }) => ofReboot.map((kind) => ({ kind, node: name }))),
    ...kubeletNodes(copy).map(({ name }) => ({ kind: "kubelet-not-ready", node: name }) as const),
  ];
}

/**
 * By default one fault-free run with the exact durations (seed 0), then the distinct failures. A higher `count` adds
 * fault-free runs with varied durations, alternating with the same failures on the other nodes.
 */
export function planRuns(copy: ClusterCopy, count?: number): readonly Scenario[] {
  const distinct = distinctScenarios(copy);
  const runs: Scenario[] = [[], ...distinct.map((scenario) => [scenario])].map((faults) => ({
    seed: 0,
    faults,
  }));
  if (count === undefined) return runs;
  const others = allScenarios(copy).filter(
    ({ kind, node }) => !distinct.some((each) => each.kind === kind && each.node === node),
  );
  for (let seed = 1; runs.length < count; seed += 1) {
    const scenario = seed % 2 === 0 ? others.shift() : undefined;
    runs.push({ seed, faults: scenario === undefined ? [] : [scenario] });
  }
  return runs.slice(0, count);
}
