import { UpgradeError } from "../errors/upgrade-error";
import type { Node, UnreadableNode } from "../model/node";
import { type ClusterSnapshot, kubernetesVersionsOf, talosVersionsOf } from "../model/snapshot";
import type { LiveState, NodeState } from "../model/state";
import { lowestVersion, type Version } from "../model/version";

/** The version of a cluster is the lowest one that runs. */
interface ClusterVersions {
  readonly talosVersion: Version;
  readonly kubernetesVersion: Version;
}

/** The outputs that can be derived from a snapshot alone. */
type ObservedState = Pick<
  LiveState,
  "clusterUid" | "systemUuids" | "talosVersion" | "kubernetesVersion" | "nodes"
>;

/** The lowest running versions. Throws CLUSTER_EMPTY for a snapshot without nodes, which `observe` never returns. */
export function lowestVersions(snapshot: ClusterSnapshot): ClusterVersions {
  const talosVersion = lowestVersion(talosVersionsOf(snapshot));
  const kubernetesVersion = lowestVersion(kubernetesVersionsOf(snapshot));
  if (talosVersion === undefined || kubernetesVersion === undefined) {
    throw new UpgradeError("CLUSTER_EMPTY", {
      values: { reasons: "neither Talos nor Kubernetes lists a node" },
    });
  }
  return { talosVersion, kubernetesVersion };
}

/** The outputs that describe the live cluster, with nodes sorted by name. */
export function toLiveState(snapshot: ClusterSnapshot): ObservedState {
  return {
    clusterUid: snapshot.clusterUid,
    systemUuids: snapshot.nodes
      .map((node) => node.systemUuid)
      .filter((uuid) => uuid !== "")
      .sort(),
    ...lowestVersions(snapshot),
    nodes: [
      ...snapshot.nodes.map(stateOf),
      ...(snapshot.unmanagedNodes ?? []).flatMap((node) =>
        lastSeen({ ...node, role: "worker", reported: node.skipped }),
      ),
      ...snapshot.unreadable.flatMap(lastSeen),
    ].sort((left, right) => (left.name < right.name ? -1 : 1)),
  };
}

function stateOf(node: Node): NodeState {
  return {
    name: node.name,
    address: node.address,
    role: node.role,
    talosVersion: node.talosVersion,
    kubeletVersion: node.kubeletVersion,
    schematic: node.schematic?.id ?? "",
    extensions: node.extensions.map(({ name }) => name).sort(),
  };
}

/** An unreadable node stays in the outputs with its last known versions. */
function lastSeen({ name, address, role = "worker", reported }: SeenNode): NodeState[] {
  if (reported === undefined) return [];
  const { talosVersion, kubeletVersion } = reported;
  return [{ name, address, role, talosVersion, kubeletVersion, schematic: "" }];
}

interface SeenNode extends Pick<UnreadableNode, "name" | "address" | "role"> {
  readonly reported?: Pick<Node, "talosVersion" | "kubeletVersion"> | undefined;
}
