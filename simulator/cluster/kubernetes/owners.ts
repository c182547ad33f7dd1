import type { KubernetesObject } from "../object-store";

type ByOwner = ReadonlyMap<string, readonly KubernetesObject[]>;

/** By list: one that the store has given never changes. */
const known = new WeakMap<readonly KubernetesObject[], ByOwner>();

/** The objects of a list of the store that name this one among their owners, in their order. */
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
