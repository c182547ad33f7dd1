import type { ManifestPair, WorkloadChange } from "./facts";
import { describeObject } from "./manifest-downgrades";
import { replacements } from "./version-changes";
import { isKubeProxy } from "../model/changes/kubernetes-change";
import { differencesOf, wasWrittenByTalos, type FieldPath } from "./manifest-differences";
import { listed } from "../model/text";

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

/** Names the fields other than images that a newer manifest changes, and never their values. Undefined if there are none. */
export function describeSettingChanges(pairs: readonly ManifestPair[]): string | undefined {
  const objects = pairs.flatMap(({ manifest, live }) => {
    if (live === undefined) return [];
    const fields = differencesOf(manifest.object, live)
      .filter((path) => wasWrittenByTalos(live, path))
      .map(shortName)
      .filter((name) => name !== "image");
    return fields.length === 0
      ? []
      : `${describeObject(manifest)} (${listed([...new Set(fields)])})`;
  });
  return objects.length === 0
    ? undefined
    : `upgrade-k8s changes settings of ${listed(objects, 6)}.`;
}

/** The field of a pod's spec or of its container, such as `resources`. Otherwise the first two names. */
function shortName(path: FieldPath): string {
  if (path.slice(0, 3).join(".") !== "spec.template.spec") return path.slice(0, 2).join(".");
  const [field = "", , ofContainer = field] = path.slice(3);
  return field === "containers" || field === "initContainers" ? ofContainer : field;
}
