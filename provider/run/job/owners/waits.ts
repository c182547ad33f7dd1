import { getOrCreate } from "../../../model/memoize";
import type { Node } from "../../../model/node";
import type { WorkWait } from "../../../model/unresolved";
import type { Condition } from "../../../verify/await-conditions";

interface Allowance {
  readonly spentMs: number;
  readonly countedUntil: number;
}

/** What the job stops waiting for. */
type Outlasting =
  /** Of a node. */
  | "pressure"
  /** The second replica of a workload has not become ready. */
  | "replica"
  /** An add-on's resource was unsafe before the job, and its rule tolerates that. */
  | "unsafe-resource"
  /** The operation of an add-on's resource has not finished. */
  | "operation";

type Boot = Pick<Node, "name" | "bootId">;

/** Each record is a write to the Lease. */
const recordIntervalMs = 30_000;

/**
 * What the job has waited for, so that it waits for nothing twice. Times are from the run's clock, unless they say otherwise.
 *
 * Stored: the waits for running work, which may be longer than a maintenance window. The next job makes any other wait
 * again, which costs time and changes no verdict.
 */
export class Waits {
  readonly #outlasted = new Set<`${Outlasting} ${string}`>();
  /** By the key of an add-on's resource. */
  readonly #healthySignals = new Map<string, readonly string[]>();
  /** By Kubernetes version. */
  readonly #verifiedTemplates = new Map<string, Set<string>>();
  /** By node and boot ID, like the next one. */
  readonly #returnedAt = new Map<string, number>();
  readonly #workConditions = new Map<string, Condition>();
  readonly #idlePods = new Set<string>();
  #lastRecoveryAt: number | undefined;
  readonly #earlier: readonly WorkWait[];
  /** When the job first saw each piece of work, less the time for which earlier jobs saw it. */
  readonly #firstSeen = new Map<string, number>();
  readonly #byOwner = new Map<string, Allowance>();
  /** A CronJob has new work in every window. */
  readonly #byBoot = new Map<string, number>();

  constructor(stored: readonly WorkWait[] = []) {
    this.#earlier = stored;
  }

  giveUp(what: Outlasting, subject: string): void {
    this.#outlasted.add(`${what} ${subject}`);
  }

  hasGivenUp(what: Outlasting, subject: string): boolean {
    return this.#outlasted.has(`${what} ${subject}`);
  }

  /** The signals with which an add-on's resource was last seen healthy. */
  healthySignals(resource: string): readonly string[] | undefined {
    return this.#healthySignals.get(resource);
  }

  noteHealthy(resource: string, signals: readonly string[]): void {
    this.#healthySignals.set(resource, signals);
  }

  /** The templates whose pods have kept working under the kubelet of this version. */
  verifiedTemplates(version: string): ReadonlySet<string> | undefined {
    return this.#verifiedTemplates.get(version);
  }

  noteVerifiedTemplate(version: string, template: string): void {
    getOrCreate(this.#verifiedTemplates, version, () => new Set()).add(template);
  }

  /** How long ago this boot of a node was first seen back in service. */
  inServiceMs({ name, bootId }: Boot, now: number): number {
    return now - getOrCreate(this.#returnedAt, `${name} ${bootId}`, () => now);
  }

  /** The cluster's time at which the latest node had recovered. */
  get lastRecoveryAt(): number | undefined {
    return this.#lastRecoveryAt;
  }

  noteRecovery(clusterTime: number): void {
    this.#lastRecoveryAt = clusterTime;
  }

  /** One per boot, so that reading a node's conditions again does not restart the wait for its work. */
  workCondition({ name, bootId }: Boot, create: () => Condition): Condition {
    return getOrCreate(this.#workConditions, `${name} ${bootId}`, create);
  }

  /** The UIDs of the pods that run to completion, and had no work when they were last seen. */
  get idlePods(): ReadonlySet<string> {
    return this.#idlePods;
  }

  notePod(uid: string, state: "idle" | "working"): void {
    if (state === "idle") this.#idlePods.add(uid);
    else this.#idlePods.delete(uid);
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
