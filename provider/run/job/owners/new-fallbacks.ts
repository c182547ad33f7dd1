import type { Fallback } from "../../../model/fallback";

/** The fallbacks that this job has found, and the earlier ones that it has cleared. Both become Pulumi state. */
export class NewFallbacks {
  readonly #found = new Map<string, Fallback>();
  readonly #cleared = new Set<string>();

  readonly found: ReadonlyMap<string, Fallback> = this.#found;
  readonly cleared: ReadonlySet<string> = this.#cleared;

  record(fallback: Fallback): void {
    this.recordUnannotated(fallback);
    this.#cleared.delete(fallback.node);
  }

  /** For a fallback that cannot be written to its Node, where an earlier one therefore stays cleared. */
  recordUnannotated(fallback: Fallback): void {
    this.#found.set(fallback.node, fallback);
  }

  clear(node: string): void {
    this.#found.delete(node);
    this.#cleared.add(node);
  }
}
