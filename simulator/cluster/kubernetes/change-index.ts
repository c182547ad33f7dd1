import type { KubernetesObject, MemoryObjectStore } from "../object-store";

/**
 * Counts changes by what they can affect, so that a controller skips everything else. A change of one pod then costs
 * about the same however many workloads the cluster has.
 */
export interface ChangeIndex {
  /** Changes of the objects that this one owns, directly or not. */
  below(owner: KubernetesObject): number;
  /** Changes of the objects in a namespace. */
  within(namespace: string | undefined): number;
  /** Changes that may have left an object without its controller. */
  orphaning(): number;
}

export function indexChanges(store: MemoryObjectStore): ChangeIndex {
  const byOwner = new Map<string | undefined, number>();
  const byNamespace = new Map<string | undefined, number>();
  let orphaning = 0;
  const countForOwners = ({ metadata }: KubernetesObject, depth: number): void => {
    for (const { kind, name, uid } of metadata.ownerReferences ?? []) {
      byOwner.set(uid, (byOwner.get(uid) ?? 0) + 1);
      const owner = store.peek(kind, metadata.namespace, name);
      if (owner !== undefined && depth > 1) countForOwners(owner, depth - 1);
    }
  };
  store.onChange((_kind, { type, object }) => {
    const { namespace, uid } = object.metadata;
    byNamespace.set(namespace, (byNamespace.get(namespace) ?? 0) + 1);
    // A pod, its ReplicaSet, its Deployment.
    countForOwners(object, 2);
    if (type === "DELETED" ? byOwner.has(uid) : isOrphan(store, object)) orphaning += 1;
  });
  return {
    below: ({ metadata }) => byOwner.get(metadata.uid) ?? 0,
    within: (namespace) => byNamespace.get(namespace) ?? 0,
    orphaning: () => orphaning,
  };
}

/** Whether the object's controller no longer exists. */
export function isOrphan(store: MemoryObjectStore, object: KubernetesObject): boolean {
  const owner = object.metadata.ownerReferences?.find(({ controller }) => controller === true);
  if (owner === undefined || owner.kind === "Node") return false;
  const existing = store.peek(owner.kind, object.metadata.namespace, owner.name);
  return existing?.metadata.uid !== owner.uid;
}
