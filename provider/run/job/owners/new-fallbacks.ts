import type { Fallback } from "../../../model/fallback";
import { NodeMap } from "./node-map";

/** The fallbacks that this job has found, and the earlier ones that it has cleared. Both become Pulumi state. */
export class NewFallbacks extends NodeMap<Fallback> {
  readonly #cleared = new Set<string>();

  get cleared(): ReadonlySet<string> {
    return this.#cleared;
  }

  record(fallback: Fallback): void {
    this.recordUnannotated(fallback);
    this.#cleared.delete(fallback.node);
  }

  /** For a fallback that cannot be written to its Node, where an earlier one therefore stays cleared. */
  recordUnannotated(fallback: Fallback): void {
    this.byNode.set(fallback.node, fallback);
  }

  clear(node: string): void {
    this.byNode.delete(node);
    this.#cleared.add(node);
  }
}
