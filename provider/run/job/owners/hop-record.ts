import { isDeepStrictEqual } from "node:util";
import type { BegunHop, KubernetesChange } from "../../../model/unresolved";

interface HopStore {
  /** Passes the hop to the run record. */
  readonly write: (hop: BegunHop) => void;
  /** Until a job has its backup, the Lease keeps the record of the earlier one. */
  readonly isOwnRecord: () => boolean;
}

/**
 * The last hop in which this job, or an unfinished earlier one, has changed the cluster.
 *
 * Stored: all of it, in the run record. The other owners store their facts through it.
 */
export class HopRecord {
  #current: BegunHop | undefined;
  readonly #store: HopStore;

  constructor(stored: BegunHop | undefined, store: HopStore) {
    this.#current = stored;
    this.#store = store;
  }

  /** Undefined before the first change of an upgrade. The methods that amend it then do nothing. */
  get current(): BegunHop | undefined {
    return this.#current;
  }

  replace(hop: BegunHop): void {
    this.#current = hop;
    this.#store.write(hop);
  }

  /** For observations, which may precede the job's backup. */
  amend(facts: Partial<BegunHop>): void {
    if (this.#current === undefined) return;
    const next = { ...this.#current, ...facts };
    if (isDeepStrictEqual(next, this.#current)) return;
    if (this.#store.isOwnRecord()) this.replace(next);
    else this.#current = next;
  }

  amendKubernetes(facts: Partial<KubernetesChange>): void {
    const { kubernetes } = this.#current ?? {};
    if (kubernetes !== undefined) this.amend({ kubernetes: { ...kubernetes, ...facts } });
  }
}
