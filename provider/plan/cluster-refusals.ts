import { unreadableNodeError } from "../errors/upgrade-error";
import { lockAnnotation } from "../model/node";
import type { Hop, Refusal } from "../model/plan";
import type { Request } from "../model/request";
import type { ClusterSnapshot } from "../model/snapshot";
import { byName, listed } from "../model/text";
import { isOlder } from "../model/version";
import { refuse } from "./refusal";
import { requestedNodes } from "./requested";

/** An upgrade does not start while any node is unreadable. */
export function unreadableRefusals(snapshot: ClusterSnapshot): readonly Refusal[] {
  return snapshot.unreadable.toSorted(byName).map((node) => refuse(unreadableNodeError(node)));
}

/**
 * Refuses Node objects that have no Talos machine, because talosctl fails on them. A stale Node blocks every upgrade;
 * any other blocks only a Kubernetes upgrade.
 */
export function unmanagedNodeRefusals(
  { unmanagedNodes = [] }: ClusterSnapshot,
  hops: readonly Pick<Hop, "kind">[],
): readonly Refusal[] {
  const upgradesKubernetes = hops.some(({ kind }) => kind === "kubernetes");
  return unmanagedNodes.flatMap(({ name: node, address, osImage: system, successor, skipped }) => {
    if (successor !== undefined && hops.length > 0) {
      return refuse({ code: "NODE_LEFT_BEHIND", values: { node, address, successor } });
    }
    if (successor !== undefined || !upgradesKubernetes) return [];
    if (skipped !== undefined) {
      const { reason } = skipped;
      return refuse(unreadableNodeError({ name: node, address, reason, cause: "skipped" }));
    }
    return refuse({ code: "NODE_NOT_TALOS", values: { node, address, system } });
  });
}

/** A Kubernetes hop ends only when every kubelet has its version, so it cannot skip a locked node. */
export function lockRefusals(
  { nodes }: Pick<ClusterSnapshot, "nodes">,
  hops: readonly Pick<Hop, "kind">[],
): readonly Refusal[] {
  if (!hops.some(({ kind }) => kind === "kubernetes")) return [];
  return nodes.toSorted(byName).flatMap(({ name, lock }) => {
    if (lock === undefined) return [];
    return [refuse({ code: "NODE_LOCKED", values: { node: name, lock, mark: lockAnnotation } })];
  });
}

/**
 * Talos in a container has no install disk and rejects every upgrade and reboot (Talos v1.9 to v1.14
 * internal/app/machined/internal/server/v1alpha1/v1alpha1_server.go).
 */
export function containerRefusals(
  snapshot: ClusterSnapshot,
  request: Request,
  hops: readonly Pick<Hop, "kind">[],
): readonly Refusal[] {
  if (hops.every(({ kind }) => kind === "kubernetes")) return [];
  const nodes = requestedNodes(snapshot, request).filter(
    ({ platform }) => platform === "container",
  );
  if (nodes.length === 0) return [];
  const names = listed(
    nodes.map(({ name }) => name),
    10,
  );
  return [refuse({ code: "NODE_IN_CONTAINER", values: { nodes: names } })];
}

/** A safety setting without effect stops the upgrade that it was meant to hold, but not a rollback. */
export function unreadSettingRefusals(
  { unreadSettings = [], misplacedSettings = [] }: Request,
  hops: readonly Pick<Hop, "from" | "to">[],
): readonly Refusal[] {
  if (hops.every(({ from, to }) => isOlder(to, from))) return [];
  return [
    ...unreadSettings.map((key) => ({ key })),
    ...misplacedSettings.map((misplaced) => ({ misplaced })),
  ].map((values) => refuse({ code: "SETTING_NOT_READ", values }));
}
