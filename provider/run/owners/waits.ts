import { getOrCreate } from "../../model/memoize";
import type { WorkWait } from "../../model/unresolved";
import type { Condition } from "../../verify/await-conditions";

interface Allowance {
  readonly spentMs: number;
  readonly countedUntil: number;
}

/** Each record is a write to the Lease. */
const recordIntervalMs = 30_000;

/**
 * What the job has waited for, so that it waits for nothing twice. Times are from the run's clock, unless they say otherwise.
 *
 * Stored: the waits for running work, which may be longer than a maintenance window. The next job makes any other wait
 * again, which costs time and changes no verdict.
 */
export class Waits {
  /** The nodes whose pressure has outlasted a wait. */
  readonly toleratedPressure = new Set<string>();
  /** The workloads whose second replica did not become ready in time. */
  readonly overdueWorkloads = new Set<string>();
  /** All by the key of an add-on's resource. */
  readonly resources = {
    /** Unsafe before the job, which its rule tolerates. */
    tolerated: new Set<string>(),
    /** Its operation did not finish in time. */
    abandoned: new Set<string>(),
    /** The signals with which it was last seen healthy. */
    healthy: new Map<string, readonly string[]>(),
  };
  /** By Kubernetes version, the templates whose pods have kept working under its kubelet. */
  readonly provenTemplates = new Map<string, Set<string>>();
  /** When each boot of a node that was out of service was first seen back in it. */
  readonly returnedAt = new Map<string, number>();
  /** The cluster's time at which the latest node had recovered. */
  lastRecoveryAt: number | undefined;
  /** The UIDs of the pods that run to completion, and had no work when they were last seen. */
  readonly idlePods = new Set<string>();
  /** By node and boot ID, so that reading the conditions again does not restart the wait for its work. */
  readonly ofNodes = new Map<string, Condition>();
  readonly #earlier: readonly WorkWait[];
  /** When the job first saw each piece of work, less the time for which earlier jobs saw it. */
  readonly #firstSeen = new Map<string, number>();
  readonly #byOwner = new Map<string, Allowance>();
  /** A CronJob has new work in every window. */
  readonly #byBoot = new Map<string, number>();

  constructor(stored: readonly WorkWait[] = []) {
    this.#earlier = stored;
  }

  /** How long stopped or killed jobs have waited for a piece of work, or for a boot of a node. */
  spentEarlier(id: string): number {
    return this.#earlier.find((wait) => wait.id === id)?.spentMs ?? 0;
  }

  noteWork(id: string, now: number): void {
    getOrCreate(this.#firstSeen, id, () => now - this.spentEarlier(id));
  }

  /** The longer of the work's age and the time spent on its top owner, so that all pods that never end share one wait. */
  spentMs(id: string, owner: string, now: number): number {
    return Math.max(now - (this.#firstSeen.get(id) ?? now), this.#byOwner.get(owner)?.spentMs ?? 0);
  }

  /** Time in which several pods or nodes wait for the same owner counts once. */
  spend(owner: string, since: number, now: number): void {
    const { spentMs = 0, countedUntil = since } = this.#byOwner.get(owner) ?? {};
    this.#byOwner.set(owner, {
      spentMs: spentMs + now - Math.max(since, countedUntil),
      countedUntil: now,
    });
  }

  /** Notes how long a node has waited. Returns what to store, if that is due. */
  noteNodeWait(bootId: string, waitedMs: number, now: number): readonly WorkWait[] | undefined {
    const recordedMs = this.#byBoot.get(bootId) ?? this.spentEarlier(bootId);
    if (waitedMs - recordedMs < recordIntervalMs) return undefined;
    this.#byBoot.set(bootId, waitedMs);
    const ofNodes = [...this.#byBoot].map(([id, spentMs]) => ({ id, spentMs })).reverse();
    const ofWork = [...this.#firstSeen].map(([id, at]) => ({ id, spentMs: now - at }));
    return [...ofNodes, ...ofWork];
  }
}
