import type { PatchPart } from "../../../model/changes/parts";
import type { Version } from "../../../model/version";
import { NodeMap } from "./node-map";

/** The nodes whose Kubernetes images this job has set in the current hop, and in which direction. */
export class PatchedNodes extends NodeMap<"apply" | "revert"> {
  readonly #kubelets = new Map<string, Version>();

  /** The version that each of those kubelets has got last, by node. */
  readonly kubelets: ReadonlyMap<string, Version> = this.#kubelets;

  startHop(): void {
    this.byNode.clear();
    this.#kubelets.clear();
  }

  notePatch(node: string, { kind, to }: PatchPart): void {
    this.byNode.set(node, "apply");
    if (kind === "kubelet") this.#kubelets.set(node, to);
  }

  noteRevert(node: string, { kind, from }: PatchPart): void {
    this.byNode.set(node, "revert");
    if (kind === "kubelet") this.#kubelets.set(node, from);
  }
}
