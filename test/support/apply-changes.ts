import { parseImageReference } from "../../provider/model/images";
import type { Node } from "../../provider/model/node";
import type { PendingChange } from "../../provider/model/plan";
import type { ClusterSnapshot } from "../../provider/model/snapshot";

/** The cluster after the changes of a plan have been made. */
export function applyChanges(
  snapshot: ClusterSnapshot,
  changes: readonly PendingChange[],
): ClusterSnapshot {
  return changes.reduce(applyChange, snapshot);
}

function applyChange(snapshot: ClusterSnapshot, change: PendingChange): ClusterSnapshot {
  switch (change.kind) {
    case "finish-hooks":
    case "roll-back":
    case "update-profile":
      return snapshot;
    case "lift-fallback":
      return {
        ...snapshot,
        nodes: snapshot.nodes.map((node) =>
          node.name === change.node ? withoutUpgradeAnnotations(node) : node,
        ),
      };
    case "remove-taints":
      return { ...snapshot, nodes: snapshot.nodes.map(({ hasWaitingTaint: _, ...node }) => node) };
    case "restore-autoscaler-annotations":
      return {
        ...snapshot,
        nodes: snapshot.nodes.map(({ isProtectedFromAutoscalers: _, ...node }) => node),
      };
    case "restore-cordon":
      return {
        ...snapshot,
        nodes: snapshot.nodes.map((node) =>
          node.name === change.node
            ? { ...node, cordonState: undefined, unschedulable: change.staysCordoned }
            : node,
        ),
      };
    case "upgrade-kubernetes":
      return {
        ...snapshot,
        nodes: snapshot.nodes.map((node) => ({
          ...node,
          kubeletVersion: change.to,
          components: node.components.map((component) => ({ ...component, version: change.to })),
        })),
        kubeProxy: snapshot.kubeProxy.map((pod) => ({ ...pod, version: change.to })),
      };
    case "upgrade-control-plane-node":
    case "upgrade-worker":
      return {
        ...snapshot,
        nodes: snapshot.nodes.map((node) =>
          node.name === change.node ? bootImage(node, change.image) : node,
        ),
      };
  }
}

function withoutUpgradeAnnotations({ attempt: _attempt, ...node }: Node): Node {
  return { ...node, fallback: undefined };
}

/** The node runs the version of the tag and the schematic that the factory image names. */
function bootImage(node: Node, image: string): Node {
  const reference = parseImageReference(image);
  const schematic = reference?.repository.split("/").at(-1) ?? "";
  return {
    ...withoutUpgradeAnnotations(node),
    talosVersion: reference?.tag?.slice(1) ?? "",
    schematic: /^[0-9a-f]{64}$/.test(schematic)
      ? { id: schematic, factory: reference?.registry }
      : undefined,
    install: { ...node.install, image },
  };
}

/** The plan's changes as if each Kubernetes hop changed all kubelets, as it does in `applyChanges`. */
export function withoutDeferrals({
  changes,
}: {
  readonly changes: readonly PendingChange[];
}): readonly PendingChange[] {
  return changes.map((change) => {
    const {
      deferred: _deferred,
      kubelet: _kubelet,
      ...rest
    } = { deferred: 0, kubelet: 0, ...change };
    return rest;
  });
}
