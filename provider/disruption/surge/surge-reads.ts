import type { Fields } from "../../model/fields";
import { metadataOf } from "../../model/kubernetes-objects";
import { getOrCreate } from "../../model/memoize";
import { groupBy } from "../../model/text";
import type { KubernetesApi } from "../../ports";

const apiVersions = {
  DaemonSet: "apps/v1",
  Deployment: "apps/v1",
  PersistentVolumeClaim: "v1",
  Pod: "v1",
  ResourceQuota: "v1",
  Service: "v1",
} as const;

export type List = (
  kind: keyof typeof apiVersions,
  namespace: string,
) => Promise<readonly Fields[]>;

/** With more namespaces than this, one request for all of them is cheaper. */
const maxNamespaces = 3;

/** Returns a function that lists objects in any of these namespaces, and sends no request twice. */
export function createLister(
  kubernetes: Pick<KubernetesApi, "objects">,
  namespaces: ReadonlySet<string>,
): List {
  const lists = new Map<string, Promise<ReadonlyMap<string, readonly Fields[]>>>();
  return async (kind, namespace) => {
    // Pods are needed only where there is a quota.
    const isClusterWide = namespaces.size > maxNamespaces && kind !== "Pod";
    const selection = {
      apiVersion: apiVersions[kind],
      kind,
      namespace: isClusterWide ? undefined : namespace,
    };
    const byNamespace = await getOrCreate(lists, JSON.stringify(selection), async () => {
      const objects = await kubernetes.objects(selection);
      return groupBy(objects ?? [], (object) => metadataOf(object, "namespace"));
    });
    return byNamespace.get(namespace) ?? [];
  };
}

/** As in an access review. */
const allNamespaces = "";

/** Returns whether the pods of a namespace may be patched. A cluster-wide permission takes only one request. */
export function createPatchCheck(
  kubernetes: Pick<KubernetesApi, "mayPatchPods">,
): (namespace: string) => Promise<boolean> {
  const results = new Map<string, Promise<boolean>>();
  const review = (namespace: string): Promise<boolean> =>
    getOrCreate(results, namespace, () => kubernetes.mayPatchPods(namespace));
  return async (namespace) => (await review(allNamespaces)) || review(namespace);
}
