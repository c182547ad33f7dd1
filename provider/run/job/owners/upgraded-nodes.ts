import type { Version } from "../../../model/version";
import { NodeMap } from "./node-map";

interface Boot {
  readonly to: Version;
  readonly previousBootId: string;
  /** The boot that the job has requested, if it has seen it. */
  readonly bootId?: string;
}

interface UpgradedNode extends Boot {
  /** The last image that this job has installed on it, unless it was rolled back. */
  readonly image?: string | undefined;
  readonly isRolledBack?: true;
}

/** The nodes that this job has rebooted, in the order of their first reboot. */
export class UpgradedNodes extends NodeMap<UpgradedNode> {
  /** A reboot without an installation keeps the image of an earlier one. */
  noteBoot(node: string, boot: Boot, installedImage?: string): void {
    this.byNode.set(node, { ...boot, image: installedImage ?? this.get(node)?.image });
  }

  noteRollback(node: string, boot: Boot): void {
    this.byNode.set(node, { ...boot, isRolledBack: true });
  }

  /** The node was replaced, or has reverted on its own. */
  forget(node: string): void {
    this.byNode.delete(node);
  }
}
