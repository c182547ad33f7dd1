import { isDeepStrictEqual } from "node:util";
import {
  type BegunHop,
  type ChangedNode,
  type KubernetesChange,
  type RecordedKubelet,
  withKubelet,
} from "../../../model/unresolved";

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

  amendNode(name: string, facts: Partial<ChangedNode>): void {
    const hop = this.#current;
    if (hop === undefined) return;
    const nodes = hop.nodes.map((each) => (each.node === name ? { ...each, ...facts } : each));
    this.replace({ ...hop, nodes });
  }

  /** For a kubelet in a Talos hop. Undefined removes it, once it is reverted. */
  amendKubelet(name: string, facts: Partial<RecordedKubelet> | undefined): void {
    if (this.#current !== undefined) this.replace(withKubelet(this.#current, name, facts));
  }

  /** Removes nodes from the hop, once nothing of its change is left on them. */
  forgetNodes(names: readonly string[]): void {
    const hop = this.#current;
    if (hop === undefined) return;
    const nodes = hop.nodes.filter(({ node }) => !names.includes(node));
    // The entries that were not found on their Nodes must not return once the others are gone.
    this.replace({
      ...hop,
      nodes,
      soak: undefined,
      ...(nodes.length === 0 && { onNodes: undefined }),
    });
  }
}
