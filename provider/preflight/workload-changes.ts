import type { ManifestPair, WorkloadChange } from "./facts";
import { describeObject } from "./manifest-downgrades";
import { replacements } from "./version-changes";
import { isKubeProxy } from "../model/changes/kubernetes-change";

/** A pair without a live object counts as created. An existing kube-proxy is left out: the plan has its version. */
export function workloadChanges(pairs: readonly ManifestPair[]): readonly WorkloadChange[] {
  return pairs
    .filter(({ manifest }) => manifest.kind !== "CustomResourceDefinition")
    .filter(({ manifest, live }) => live === undefined || !isKubeProxy(manifest))
    .map((pair) => ({ ...pair, replacements: replacements(pair.manifest.object, pair.live ?? {}) }))
    .filter((change) => change.replacements.length > 0);
}

/** Such as `upgrade-k8s changes DaemonSet kube-system/cilium: cilium 1.17.5 → 1.19.4.` */
export function describeWorkloadChange({ manifest, live, replacements }: WorkloadChange): string {
  const versions = isKubeProxy(manifest)
    ? "kube-proxy at the new Kubernetes version"
    : [...new Set(replacements.map(({ text }) => text))].join(", ");
  return `upgrade-k8s ${live === undefined ? "creates" : "changes"} ${describeObject(manifest)}: ${versions}.`;
}
