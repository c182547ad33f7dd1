import type { Message } from "../../../errors/message-parts";
import { getOrCreate } from "../../../model/memoize";
import type { Hop } from "../../../model/plan";
import type { WorkloadRollout } from "../../../model/unresolved";
import type { Version } from "../../../model/version";

/** The plan shrinks during the job, and pods that cannot be created leave no trace. */
interface JobStart {
  readonly hops: readonly Hop[];
  /** By workload that the user has given up. */
  readonly readyPods: ReadonlyMap<string, number>;
}

type NameSets = ReadonlyMap<string, ReadonlySet<string>>;

/** One file with the logs of a node. `advice` has the command that shows it. */
interface SavedLogs {
  readonly node: string;
  readonly advice: Message;
}

/**
 * What the job has to say when it ends.
 *
 * Stored: nothing. No verdict depends on it.
 */
export class JobSummary {
  atStart: JobStart = { hops: [], readyPods: new Map() };
  /** A sentence for each thing that `rollbackOnFailure` could not undo. */
  readonly refusals: string[] = [];
  /** The failed nodes that are schedulable, because their pods can run nowhere else. */
  readonly neededNodes = new Set<string>();
  readonly savedLogs: SavedLogs[] = [];
  /** The messages to webhooks, which must be sent before the job ends. */
  readonly deliveries: Promise<unknown>[] = [];
  readonly #evictions = new Map<string, number>();
  readonly #reverts = new Map<string, Set<string>>();
  readonly #rollouts = new Map<Version, readonly WorkloadRollout[]>();
  readonly #allowEffects = new Map<string, Set<string>>();

  /** How many pods the drains have evicted, by node name. */
  get evictions(): ReadonlyMap<string, number> {
    return this.#evictions;
  }

  countEvictions(node: string, pods: number): void {
    if (pods > 0) this.#evictions.set(node, (this.#evictions.get(node) ?? 0) + pods);
  }

  /** The nodes whose patch was reverted, by what they have returned to. */
  get reverts(): NameSets {
    return this.#reverts;
  }

  noteRevert(node: string, target: string): void {
    getOrCreate(this.#reverts, target, () => new Set()).add(node);
  }

  /** Those of all Kubernetes hops. The record keeps only those that are still suspects. */
  get rollouts(): readonly WorkloadRollout[] {
    return [...this.#rollouts.values()].flat();
  }

  /** Replaces what was noted for the hop to this version. */
  noteRollouts(version: Version, rollouts: readonly WorkloadRollout[]): void {
    this.#rollouts.set(version, rollouts);
  }

  /** The objects that each entry of `allow` has affected, by the entry as the user wrote it. */
  get allowEffects(): NameSets {
    return this.#allowEffects;
  }

  noteAllowEffect(entry: string, object: string): void {
    getOrCreate(this.#allowEffects, entry, () => new Set()).add(object);
  }
}
