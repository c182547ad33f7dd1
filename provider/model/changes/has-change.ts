import { schematicIn } from "../images";
import type { Node } from "../node";
import type { BegunHop, ChangedNode } from "../unresolved";

/** What a hop installs, from its record or its plan. */
export interface HopChange extends Pick<BegunHop, "kind" | "to" | "isUpgrade"> {
  readonly nodes: readonly Pick<ChangedNode, "image" | "staged">[];
}

/** Whether the node has the hop's version, image or configuration, no matter who installed it. */
export function hasChangeOf(
  hop: HopChange,
  node: Pick<Node, "talosVersion" | "kubeletVersion" | "schematic" | "staged">,
): boolean {
  switch (hop.kind) {
    case "kubernetes":
      return hop.isUpgrade && node.kubeletVersion === hop.to;
    case "talos": {
      if (node.talosVersion !== hop.to) return false;
      const { id } = node.schematic ?? {};
      return (
        hop.isUpgrade ||
        (id !== undefined && hop.nodes.some(({ image }) => schematicIn(image) === id))
      );
    }
    case "reboot":
      // Each node has a configuration of its own, so only a staged one shows that it still lacks the change.
      return node.staged === undefined && hop.nodes.some(({ staged }) => staged !== undefined);
  }
}
