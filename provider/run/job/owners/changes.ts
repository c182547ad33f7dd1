import {
  type Change,
  ownChanges,
  type PatchChange,
  patchChanges,
  type RecordedChange,
  withChanges,
} from "../../../model/changes/hop-changes";
import type { PatchPart } from "../../../model/changes/parts";
import type { UpgradeKubernetes, UpgradeNode } from "../../../model/plan";
import type { Version } from "../../../model/version";
import type { HopRecord } from "./hop-record";

interface Boot {
  readonly to: Version;
  readonly previousBootId: string;
  /** The boot that the job has requested, if it has seen it. */
  readonly bootId?: string;
  /** The last image that this job has installed on the node, unless it was rolled back. */
  readonly image?: string | undefined;
  readonly isRolledBack?: true;
}

/**
 * What the upgrade has changed on each node, and how far each change has come.
 *
 * Stored: the changes of the last hop, until they are reverted. Private: what this job has begun, booted and patched, which
 * it must still know in its next hop and after a revert.
 */
export class Changes {
  readonly #hop: HopRecord;
  readonly #upgraded = new Map<string, Boot>();
  readonly #patched = new Map<string, "apply" | "revert">();
  readonly #kubeletVersions = new Map<string, Version>();

  /** The changes for which this job has started talosctl, whatever the result. `recordChange` adds them. */
  readonly begun: (UpgradeKubernetes | UpgradeNode)[] = [];
  /** The nodes that this job has rebooted, in the order of their first reboot. */
  readonly upgraded: ReadonlyMap<string, Boot> = this.#upgraded;
  /** The nodes whose Kubernetes images this job has set in the current hop, and in which direction. */
  readonly patched: ReadonlyMap<string, "apply" | "revert"> = this.#patched;
  /** The version that each of their kubelets has got last. */
  readonly kubeletVersions: ReadonlyMap<string, Version> = this.#kubeletVersions;

  constructor(hop: HopRecord) {
    this.#hop = hop;
  }

  /** See `ownChanges`. */
  get own(): readonly Change[] {
    return ownChanges(this.#hop.current);
  }

  /** The nodes of `own`. */
  get nodes(): readonly string[] {
    return this.own.map(({ node }) => node);
  }

  /** The hop's own change of the node. */
  of(node: string | undefined): Change | undefined {
    return this.own.find((each) => each.node === node);
  }

  /** Whether this job has undone the hop's own change of the node. */
  isRolledBack(node: string): boolean {
    if (this.#ownKind === "kubelet") return this.#patched.get(node) === "revert";
    return this.#upgraded.get(node)?.isRolledBack === true;
  }

  /** Updates the hop's own change of the node, or the one of this `kind`. */
  amend(node: string, facts: Partial<RecordedChange>, kind = this.#ownKind): void {
    const hop = this.#hop.current;
    if (hop !== undefined) this.#hop.replace(withChanges(hop, { kind, nodes: [node] }, facts));
  }

  /** Updates each patch of the control plane, or with undefined forgets it. As an observation, it may precede the backup. */
  amendControlPlane(update: (change: PatchChange) => Partial<RecordedChange> | undefined): void {
    for (const change of patchChanges(this.#hop.current, "control-plane")) {
      const selection = { kind: change.kind, nodes: [change.node] };
      const hop = this.#hop.current;
      if (hop !== undefined) this.#hop.amend(withChanges(hop, selection, update(change)));
    }
  }

  /** Call once nothing of these changes is left. One that stayed in the record would look like an operator's revert. */
  forget(nodes: readonly string[], kind = this.#ownKind): void {
    const hop = this.#hop.current;
    if (hop === undefined) return;
    const next = withChanges(hop, { kind, nodes }, undefined);
    // The entries that were not found on their Nodes must not return once the others are gone.
    const onNodes = ownChanges(next).length === 0 ? undefined : next.onNodes;
    this.#hop.replace(kind === this.#ownKind ? { ...next, soak: undefined, onNodes } : next);
  }

  /** A reboot without an installation keeps the image of an earlier one. */
  noteBoot(node: string, boot: Boot): void {
    this.#upgraded.set(node, { ...boot, image: boot.image ?? this.#upgraded.get(node)?.image });
  }

  noteRollback(node: string, boot: Boot): void {
    this.#upgraded.set(node, { ...boot, isRolledBack: true });
  }

  /** The node was replaced, or has reverted on its own. */
  forgetBoot(node: string): void {
    this.#upgraded.delete(node);
  }

  notePatch(node: string, { kind, from, to }: PatchPart, direction: "apply" | "revert"): void {
    this.#patched.set(node, direction);
    if (kind === "kubelet") this.#kubeletVersions.set(node, direction === "apply" ? to : from);
  }

  startHop(): void {
    this.#patched.clear();
    this.#kubeletVersions.clear();
  }

  get #ownKind(): Change["kind"] {
    return this.#hop.current?.kind === "kubernetes" ? "kubelet" : "boot";
  }
}
