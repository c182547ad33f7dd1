import { getOrCreate } from "../../../model/memoize";
import { groupBy } from "../../../model/text";
import { finishAll } from "../../../ports/waiting";

export interface Pull {
  readonly node: string;
  readonly address: string;
  readonly image: string;
}

export type PullFailure = "not-found" | "refused" | "transient";

interface PullBatch {
  /** How many pulls the node may have in flight now. Called again whenever one has ended. */
  readonly limit: (node: string) => Promise<number>;
  /** Once this is false, the remaining pulls are skipped. */
  readonly mayStart: () => boolean;
  /** `inFlight` is how many pulls will share the node's bandwidth, including this one. */
  readonly pull: (pull: Pull, inFlight: number) => Promise<void>;
}

/** The pulls of pods' images in one job: those in flight on each node, and how the others have ended. */
export class NodePulls {
  readonly #results = new Map<string, PullFailure | undefined>();
  /** By node. Batches that overlap count against the same limit. The promises never reject. */
  readonly #inFlight = new Map<string, Set<Promise<void>>>();

  wasTried(pull: Omit<Pull, "address">): boolean {
    return this.#results.has(keyOf(pull));
  }

  /** How the last attempt has failed. */
  failureOf(pull: Omit<Pull, "address">): PullFailure | undefined {
    return this.#results.get(keyOf(pull));
  }

  record(pull: Pull, failure: PullFailure | undefined): void {
    this.#results.set(keyOf(pull), failure);
  }

  /**
   * Makes each distinct pull, on all nodes at the same time and in the given order on each. After an error, no further
   * pull starts on that node. The error is thrown once all have ended, so that a lost Lease leaves none running.
   */
  async onEachNode(pulls: readonly Pull[], batch: PullBatch): Promise<void> {
    const distinct = [...groupBy(pulls, keyOf).values()].map(([first]) => first);
    const byNode = [...groupBy(distinct, ({ node }) => node)];
    await finishAll(byNode.map(([node, own]) => this.#onNode(node, own, batch)));
  }

  async #onNode(node: string, pulls: readonly Pull[], batch: PullBatch): Promise<void> {
    const inFlight = getOrCreate(this.#inFlight, node, () => new Set<Promise<void>>());
    const waiting = [...pulls];
    const started: Promise<void>[] = [];
    const errors: unknown[] = [];
    const mayStart = (): boolean => waiting.length > 0 && errors.length === 0 && batch.mayStart();
    try {
      while (mayStart()) {
        // The limit may cost requests, and a single pull needs none.
        const limit = inFlight.size + waiting.length > 1 ? await batch.limit(node) : 1;
        if (!mayStart()) break;
        const count = Math.min(limit, inFlight.size + waiting.length);
        for (const pull of waiting.splice(0, count - inFlight.size)) {
          const ended: Promise<void> = batch
            .pull(pull, count)
            .catch((error: unknown) => void errors.push(error))
            .finally(() => inFlight.delete(ended));
          inFlight.add(ended);
          started.push(ended);
        }
        await Promise.race(inFlight);
      }
    } finally {
      await Promise.all(started);
    }
    if (errors.length > 0) throw errors[0];
  }
}

function keyOf({ node, image }: Omit<Pull, "address">): string {
  return `${node} ${image}`;
}
