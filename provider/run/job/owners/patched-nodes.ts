import { NodeMap } from "./node-map";

/** The nodes whose Kubernetes images this job has set in the current hop, and in which direction. */
export class PatchedNodes extends NodeMap<"apply" | "revert"> {
  startHop(): void {
    this.byNode.clear();
  }

  notePatch(node: string): void {
    this.byNode.set(node, "apply");
  }

  noteRevert(node: string): void {
    this.byNode.set(node, "revert");
  }
}
