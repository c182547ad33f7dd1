import type { StoredBaseline, WorkloadBaseline } from "../../../model/fallback";
import { createQueue } from "../../../ports/waiting";

type Copy = NonNullable<StoredBaseline["copies"]>[string];

/**
 * The workload baselines on the Nodes, as last read or written. A control-plane Node also holds copies, because an
 * autoscaler may delete a drained worker.
 *
 * Stored: the baselines and the copies, by `workloads/stored-baselines.ts`.
 */
export class BaselineAnnotations {
  /** Parallel workers write to the same control-plane Node. */
  readonly queue = createQueue();
  // All maps are by node name.
  readonly #own = new Map<string, WorkloadBaseline>();
  readonly #copies = new Map<string, { readonly holder: string; readonly copy: Copy }>();
  readonly #uids = new Map<string, string>();
  readonly #inherited = new Map<string, WorkloadBaseline>();

  /** What the Nodes had when this job first read each of them. */
  get inherited(): readonly WorkloadBaseline[] {
    return [...this.#inherited.values()];
  }

  of(node: string): WorkloadBaseline | undefined {
    return this.#own.get(node);
  }

  /** `baseline` is undefined if the Node has no annotation. */
  noteRead(node: string, uid: string, baseline: WorkloadBaseline | undefined): void {
    const isFirstRead = !this.#uids.has(node);
    this.#uids.set(node, uid);
    if (baseline === undefined) return;
    this.#own.set(node, baseline);
    if (isFirstRead) this.#inherited.set(node, baseline);
  }

  replace(node: string, baseline: WorkloadBaseline): void {
    this.#own.set(node, baseline);
  }

  /** The Node that has the copy of this node's baseline. */
  holderOf(node: string): string | undefined {
    return this.#copies.get(node)?.holder;
  }

  /** By the name of their node. */
  copiesOn(holder: string): Readonly<Record<string, Copy>> {
    const held = [...this.#copies].filter(([, each]) => each.holder === holder);
    return Object.fromEntries(held.map(([node, { copy }]) => [node, copy]));
  }

  /** A new copy gets the UID with which its Node was last read. */
  setCopy(node: string, holder: string, copy: Omit<Copy, "uid"> & { readonly uid?: string }): void {
    this.#copies.set(node, { holder, copy: { uid: this.#uids.get(node) ?? "", ...copy } });
  }

  dropCopy(node: string): void {
    this.#copies.delete(node);
  }

  /** Forgets a node's baseline and its copy. */
  release(node: string): void {
    this.#own.delete(node);
    this.#copies.delete(node);
  }
}
