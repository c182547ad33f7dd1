import { isSameWorkload } from "../model/changes/kubernetes-change";
import type { Fields } from "../model/fields";
import { rolloutKinds } from "../model/kubernetes-objects";
import type { WorkloadRollout } from "../model/unresolved";
import { revisionOf, templateOf } from "./templates";

/** A workload of Talos' bootstrap manifests, with the digest of its pod template there. */
export type ShippedWorkload = Pick<WorkloadRollout, "kind" | "namespace" | "name" | "shipped">;

type Manifest = Readonly<Record<"apiVersion" | "kind" | "namespace" | "name", string>> & {
  readonly object: Fields;
};

export function shippedWorkloads(manifests: readonly Manifest[]): readonly ShippedWorkload[] {
  return manifests.flatMap(({ apiVersion, kind: anyKind, namespace, name, object }) => {
    const kind = rolloutKinds.find((each) => each === anyKind);
    if (apiVersion !== "apps/v1" || kind === undefined) return [];
    const shipped = revisionOf(templateOf(object)).digest;
    return { kind, namespace: namespace || "default", name, shipped };
  });
}

/** Whether the manifests still have all these templates. If one of several suspects has changed, that may be the fix. */
export function areShipped(
  templates: readonly ShippedWorkload[],
  workloads: readonly ShippedWorkload[],
): boolean {
  return (
    templates.length > 0 &&
    templates.every((held) =>
      workloads.some((each) => isSameWorkload(each, held) && each.shipped === held.shipped),
    )
  );
}
