import type { Message } from "../../errors/message-parts";
import type { Hop } from "../../model/plan";
import type { WorkloadRollout } from "../../model/unresolved";
import type { Version } from "../../model/version";

/** A node between the start of its shutdown and the end of its turn. */
export interface Absence {
  readonly since: number;
  isUp: boolean;
  isInHook: boolean;
  lastWait?: string;
}

/** What the job has to say when it ends. No verdict depends on it, and nothing is stored. */
export class JobSummary {
  /** How many pods the drains have evicted, by node name. */
  readonly evictions = new Map<string, number>();
  /** The nodes whose patch was reverted, by what they have returned to. */
  readonly reverts = new Map<string, Set<string>>();
  /** A sentence for each thing that `rollbackOnFailure` could not undo. */
  readonly refusals: string[] = [];
  /** The failed nodes that are schedulable, because their pods can run nowhere else. */
  readonly neededNodes = new Set<string>();
  /** The commands that show the saved logs. */
  readonly savedLogs: Message[] = [];
  /** By the version of their Kubernetes hop. The record keeps only those that are still suspects. */
  readonly rollouts = new Map<Version, readonly WorkloadRollout[]>();
  /** The objects that each entry of `allow` has affected, by the entry as the user wrote it. */
  readonly allowEffects = new Map<string, Set<string>>();
  /** The plan shrinks during the job, and pods that cannot be created leave no trace. */
  readonly atStart = { hops: [] as readonly Hop[], readyPods: new Map<string, number>() };
  /** The messages to webhooks, which must be sent before the job ends. */
  readonly deliveries: Promise<unknown>[] = [];
  /** The nodes that webhooks are waiting for, and those that they have heard of as overdue. */
  readonly absences = new Map<string, Absence>();
  readonly overdue = new Set<string>();
}
