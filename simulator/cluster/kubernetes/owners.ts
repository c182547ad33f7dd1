import type { KubernetesObject } from "../object-store";

type ByOwner = ReadonlyMap<string, readonly KubernetesObject[]>;

/** Cached by list, since the store's lists are immutable. */
const known = new WeakMap<readonly KubernetesObject[], ByOwner>();

/** The objects in a store list that have this owner, in list order. */
export function ownedBy(
  objects: readonly KubernetesObject[],
  { metadata: { uid } }: { readonly metadata: { readonly uid?: string } },
): readonly KubernetesObject[] {
  const byOwner = known.get(objects) ?? indexByOwner(objects);
  return byOwner.get(uid ?? "") ?? [];
}

function indexByOwner(objects: readonly KubernetesObject[]): ByOwner {
  const byOwner = new Map<string, KubernetesObject[]>();
  for (const object of objects) {
    for (const { uid } of object.metadata.ownerReferences ?? []) {
      const others = byOwner.get(uid);
      if (others === undefined) byOwner.set(uid, [object]);
      else others.push(object);
    }
  }
  known.set(objects, byOwner);
  return byOwner;
}
