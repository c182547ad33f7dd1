import { createQueue } from "../../../ports/waiting";

/**
 * The taints with which the job steers pods away from nodes that will still reboot.
 *
 * Stored: nothing. The Nodes show the taints that a killed job has left.
 */
export class WaitingTaints {
  /** Parallel workers take turns. */
  readonly queue = createQueue();
  readonly #tainted = new Set<string>();
  /** The keys of changes. */
  readonly #handled = new Set<string>();
  #areOwned = false;

  /** Whether the job has taken responsibility for all taints, so that they are no longer an interrupted run's. */
  get areOwned(): boolean {
    return this.#areOwned;
  }

  /** The nodes that may have the taint. */
  get nodes(): readonly string[] {
    return [...this.#tainted];
  }

  /** Call before the request that adds the taint, whose response may be lost, or to take over that of an earlier job. */
  claim(node: string): void {
    this.#areOwned = true;
    this.#tainted.add(node);
  }

  noteRemoved(node: string): void {
    this.#tainted.delete(node);
  }

  /** Whether the node of a change was tainted or exempted. A taint that a user removes is not added again. */
  isHandled(change: string): boolean {
    return this.#handled.has(change);
  }

  noteHandled(change: string): void {
    this.#handled.add(change);
  }

  /** Call before all taints are removed, so that a later drain adds them again. */
  forgetHandled(): void {
    this.#handled.clear();
  }

  /** Makes the taints that could not be removed a pending change of the next run. */
  disown(): void {
    this.#areOwned = false;
  }
}
