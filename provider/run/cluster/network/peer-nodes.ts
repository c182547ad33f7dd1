// The nodes that may be at the other end of a path.
import { controlPlaneOf } from "../../../model/snapshot";
import { unchangedNodes } from "../../job/hop/changed-nodes";
import type { KnownFacts } from "../../job/run-state";

/** Bounds the requests for one node, in a cluster of any size. */
export const maxPeers = 2;

/** Nodes that can show whether a path works without these, unchanged ones first. */
export function otherNodes(run: KnownFacts, excluded: readonly string[]): readonly string[] {
  const unchanged = unchangedNodes(run);
  const names = run.snapshot.nodes
    .filter(
      ({ name, kubernetesReady }) =>
        !excluded.includes(name) && kubernetesReady && isUsable(run, name),
    )
    .map(({ name }) => name);
  const controlPlane = controlPlaneOf(run.snapshot).map(({ name }) => name);
  return byPreference(names, [
    (name) => unchanged.includes(name),
    (name) => !controlPlane.includes(name),
  ]).slice(0, maxPeers);
}

/** A node that is down for its upgrade, has failed or awaits its repair says nothing about the other end of a path. */
export function isUsable(
  { progress: { nodes }, changes: { upgraded }, hopRecord: { current: hop }, snapshot }: KnownFacts,
  node: string,
): boolean {
  if (nodes.statusOf(node) !== "in-service") return false;
  if (hop?.replaces === undefined || upgraded.has(node)) return true;
  return !snapshot.nodes.some(
    ({ name, talosVersion }) => name === node && talosVersion === hop.replaces,
  );
}

/** Sorts by the first preference in which two items differ. */
export function byPreference<Item>(
  items: readonly Item[],
  preferences: readonly ((item: Item) => boolean)[],
): readonly Item[] {
  return items.toSorted((left, right) => {
    const decisive = preferences.find((prefers) => prefers(left) !== prefers(right));
    if (decisive === undefined) return 0;
    return decisive(left) ? -1 : 1;
  });
}
