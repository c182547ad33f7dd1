import { listed } from "../text";
import type { BegunHop, KubernetesChange, WorkloadRollout } from "../unresolved";
import { isOlder } from "../version";

/** The Kubernetes upgrade of the current update, while the control plane or a rollout of it affects every node. */
export function clusterWideChange(hop: BegunHop | undefined): KubernetesChange | undefined {
  const change = hop?.kubernetes;
  if (change === undefined || !isOlder(change.from, change.to)) return undefined;
  return change.controlPlane.length + begunRollouts(change).length > 0 ? change : undefined;
}

/** The workloads that the manifests were seen to change. */
export function begunRollouts(change: KubernetesChange | undefined): readonly WorkloadRollout[] {
  return change?.rollouts.filter(({ after }) => after !== undefined) ?? [];
}

type Named = Readonly<Record<"kind" | "namespace" | "name", string>>;

export function isSameWorkload(left: Named, right: Named): boolean {
  return left.kind === right.kind && left.namespace === right.namespace && left.name === right.name;
}

export const kubeProxyWorkload = {
  kind: "DaemonSet",
  namespace: "kube-system",
  name: "kube-proxy",
} as const;

/** The add-ons whose manifests Talos renders itself. */
export const talosAddOns = [
  kubeProxyWorkload,
  { kind: "DaemonSet", namespace: "kube-system", name: "kube-flannel" },
  { kind: "Deployment", namespace: "kube-system", name: "coredns" },
] as const;

/** Unlike the other workloads of the manifests, kube-proxy follows the Kubernetes version. */
export function isKubeProxy(workload: Named): boolean {
  return isSameWorkload(workload, kubeProxyWorkload);
}

/** Such as `Deployment kube-system/coredns (coredns:v1.13.1 → coredns:v1.14.2)`. */
export function describeRollout({ kind, namespace, name, before, after }: WorkloadRollout): string {
  const [from, to] = [before?.images ?? [], after?.images ?? []];
  const removed = from.filter((image) => !to.includes(image));
  const added = to.filter((image) => !from.includes(image));
  const images =
    removed.length > 0 ? `${listed(removed)} → ${listed(added)}` : `new: ${listed(added)}`;
  return `${kind} ${namespace}/${name} (${added.length > 0 ? images : "a new pod template"})`;
}
