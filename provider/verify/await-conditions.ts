import type { Message } from "../errors/message";
import type { UpgradeError } from "../errors/upgrade-error";
import { describeDuration } from "../model/text";
import { pacedMs, type Ports } from "../ports";
import { type Failed, type Waiting, asWaiting, callFailedError, retryTimeoutMs } from "./wait-for";
import { startWait } from "../model/progress-event";
import { adaptivePause } from "./wait-pacing";
import { createStatusReporter } from "./wait-status";

/** Something that must hold before a change. `Reads` is what the probes of one round share. */
export interface Condition<Reads = unknown> {
  /** What is waited for, such as `the storage to recover`. */
  readonly what: string;
  /** Maximum delay between probes while it is waited for. */
  readonly intervalMs: number;
  /** It must pass twice, at least this far apart. Default: one pass is enough. */
  readonly confirmMs?: number;
  /** How long it may hold up the change. Without a deadline, its probe decides when to fail. */
  readonly deadline?: {
    readonly ms: number;
    readonly error: (reason: string, remedy: Message) => UpgradeError;
  };
  /** Reads it once. A PortError or UpgradeError never counts as a pass, and is retried. */
  readonly probe: (context: ProbeContext<Reads>) => Promise<Verdict>;
  /** The verdict once it could not be read for two minutes. Default: CLUSTER_CALL_FAILED. */
  readonly ifUnreadable?: (reason: string) => Verdict;
  /** Runs when all have passed. Returns whether all must pass again, as after a change of the cluster. */
  readonly onPassed?: () => Promise<boolean>;
}

interface ProbeContext<Reads> {
  readonly reads: Reads;
  /** Its previous verdict was `waiting`. */
  readonly wasWaiting: boolean;
  /** How long it has held up the change in total. */
  readonly blockedMs: number;
}

export type Verdict =
  | {
      readonly kind: "passed";
      /** Two passes confirm each other only if this, such as the etcd leader, is the same. */
      readonly key?: string;
      /** It needs no second pass. */
      readonly isConfirmed?: boolean;
    }
  | (Waiting & {
      /** Announces a long wait in the log. */
      readonly upToMs?: number;
    })
  | Failed;

interface ConditionWait<Reads> {
  /** Prefixes each status line. */
  readonly node?: string | undefined;
  /** In the order in which their deadlines run. */
  readonly conditions: readonly Condition<Reads>[];
  /** Called once per round. */
  readonly newReads: () => Reads;
  /** Called before each round. Returns an error to cancel the wait. */
  readonly interruption: () => UpgradeError | undefined;
}

interface Tracked<Reads> {
  readonly condition: Condition<Reads>;
  /** `unreadable`: the probe threw, and the one before did not find anything to wait for. */
  status: "unconfirmed" | "passed" | "waiting" | "unreadable";
  reason: string;
  remedy: Message;
  /** The current series of passes. `until` is the end of the last round that had one. */
  passes?: { readonly key?: string; readonly since: number; until: number } | undefined;
  /** When its last probe ended, and how long that took. */
  lastProbe?: { readonly endedAt: number; readonly tookMs: number };
  blockedMs: number;
  unreadableMs: number;
  isAnnounced: boolean;
}

/** After this time, something may have failed and recovered unnoticed. */
export const maxPassAgeMs = 30_000;

/** How often the other conditions are read while one is waited for, so that the status names them all. */
const fullRoundMs = 60_000;

type Clients = Pick<Ports, "clock" | "reporter" | "connection">;

/**
 * Waits until all conditions pass in the same round, and returns the reads of that round.
 *
 * To save requests, a round first reads only what is waited for, and the others once that has passed. Only the deadline
 * of the first failing condition runs, because it often causes the later ones: a node that is down also degrades etcd.
 *
 * @throws UpgradeError of a condition or the interruption; CLUSTER_CALL_FAILED, LEASE_LOST, NODE_LEFT_KUBERNETES.
 */
export async function awaitConditions<Reads>(
  ports: Clients,
  wait: ConditionWait<Reads>,
): Promise<Reads> {
  const { clock } = ports;
  const all = wait.conditions.map(track);
  const status = createStatus(ports, wait.node);
  let due = nextDue(all);
  let fullRoundAt = -Infinity;
  let outages = ports.connection?.outages();
  try {
    for (;;) {
      const interruption = wait.interruption();
      if (interruption !== undefined) throw interruption;
      const started = clock.now();
      let reads = wait.newReads();
      const probeAll = (some: readonly Tracked<Reads>[]): Promise<unknown> =>
        Promise.all(some.map((each) => probe(ports, each, { reads, node: wait.node })));
      await probeAll(due);
      const isFull =
        due.every(hasPassed) || (due.some(isFailing) && started - fullRoundAt >= fullRoundMs);
      if (isFull) {
        await probeAll(all.filter((each) => !due.includes(each)));
        fullRoundAt = started;
      }
      for (const { passes } of isFull ? all : due) if (passes) passes.until = clock.now();
      const outdated = all.filter((each) => isOutdated(each, clock.now()));
      if (all.every(hasPassed) && outdated.length > 0) {
        reads = wait.newReads();
        await probeAll(outdated);
      }
      if (due.some(isOverdue)) await ports.connection?.confirm();
      if (ports.connection?.outages() !== outages) {
        outages = ports.connection?.outages();
        for (const each of all) Object.assign(each, afterOutage(each));
      }
      if (all.every(hasPassed) && !(await changesCluster(all))) return reads;
      due = nextDue(all);
      status.show(all.some(isFailing) ? all.filter(isFailing) : due);
      await pause(clock, due, started);
    }
  } finally {
    status.end();
  }
}

function track<Reads>(condition: Condition<Reads>): Tracked<Reads> {
  const times = { blockedMs: 0, unreadableMs: 0 };
  return { condition, status: "unconfirmed", reason: "", remedy: "", isAnnounced: false, ...times };
}

/** What was read before an outage is stale, and what has failed during it says nothing. */
function afterOutage<Reads>({ condition, blockedMs }: Tracked<Reads>): Partial<Tracked<Reads>> {
  const latestMs = Math.max(0, (condition.deadline?.ms ?? Infinity) - fullRoundMs);
  return { status: "unconfirmed", passes: undefined, blockedMs: Math.min(blockedMs, latestMs) };
}

function isOverdue<Reads>({ condition: { deadline }, blockedMs }: Tracked<Reads>): boolean {
  return deadline !== undefined && blockedMs >= deadline.ms;
}

function hasPassed({ status }: Pick<Tracked<never>, "status">): boolean {
  return status === "passed";
}

/** A quick probe's result has aged during a slow one, such as a user's command. Repeating a slow one would age the others again. */
function isOutdated({ lastProbe }: Pick<Tracked<never>, "lastProbe">, now: number): boolean {
  if (lastProbe === undefined || lastProbe.tookMs > fullRoundMs) return false;
  return now - lastProbe.endedAt > fullRoundMs;
}

function isFailing({ status }: Pick<Tracked<never>, "status">): boolean {
  return status === "waiting" || status === "unreadable";
}

/** Reads one condition and updates its status. Throws its error if it has failed. */
async function probe<Reads>(
  { clock, reporter }: Clients,
  tracked: Tracked<Reads>,
  { reads, node = "cluster" }: { readonly reads: Reads; readonly node: string | undefined },
): Promise<void> {
  const { condition, blockedMs, passes } = tracked;
  const { what, confirmMs = 0 } = condition;
  const wasWaiting = tracked.status === "waiting";
  const now = clock.now();
  let status: Tracked<Reads>["status"] = "waiting";
  const verdict = await condition.probe({ reads, wasWaiting, blockedMs }).then(
    (result) => {
      tracked.unreadableMs = 0;
      return result;
    },
    (error: unknown): Verdict => {
      const { reason } = asWaiting(error);
      if (!wasWaiting) status = "unreadable";
      if (tracked.unreadableMs < retryTimeoutMs) return { kind: "waiting", reason };
      if (condition.ifUnreadable !== undefined) return condition.ifUnreadable(reason);
      throw callFailedError(`${node}: waited for ${what}: ${reason}`);
    },
  );
  tracked.lastProbe = { endedAt: clock.now(), tookMs: clock.now() - now };
  if (verdict.kind === "failed") throw verdict.error;
  if (verdict.kind === "passed") {
    const { key, isConfirmed = false } = verdict;
    const continues = passes && passes.key === key && now - passes.until <= maxPassAgeMs;
    const since = continues ? passes.since : now;
    tracked.passes = { key, since, until: now };
    const hasHeld = now - since >= pacedMs(clock, confirmMs);
    tracked.status = isConfirmed || hasHeld ? "passed" : "unconfirmed";
    [tracked.reason, tracked.remedy] = ["passed once; confirming", ""];
    return;
  }
  const { reason, remedy = "", upToMs } = verdict;
  [tracked.status, tracked.reason, tracked.remedy] = [status, reason, remedy];
  tracked.passes = undefined;
  if (upToMs === undefined || tracked.isAnnounced) return;
  tracked.isAnnounced = true;
  const limit = describeDuration(upToMs);
  reporter.info(`${node}: waiting up to ${limit} for ${what}: ${reason}`, "progress");
}

async function changesCluster<Reads>(all: readonly Tracked<Reads>[]): Promise<boolean> {
  for (const tracked of all) {
    if ((await tracked.condition.onPassed?.()) !== true) continue;
    [tracked.status, tracked.passes] = ["unconfirmed", undefined];
    return true;
  }
  return false;
}

/** What is waited for next. A known cause goes before a failed request, which it may explain. */
function nextDue<Reads>(all: readonly Tracked<Reads>[]): Tracked<Reads>[] {
  const first = all.find(({ status }) => status === "waiting") ?? all.find(isFailing);
  if (first !== undefined) return [first];
  return all.filter((each) => !hasPassed(each) && each.condition.confirmMs !== undefined);
}

/** Sleeps until the next round, and counts the time since `started` against the deadlines. Throws at a deadline. */
async function pause<Reads>(
  clock: Clients["clock"],
  due: readonly Tracked<Reads>[],
  started: number,
): Promise<void> {
  const delays = due.map(({ condition, status, reason, remedy, passes, ...times }) => {
    const { deadline, confirmMs = 0, intervalMs } = condition;
    if (status === "unreadable") return adaptivePause(times.unreadableMs, intervalMs);
    if (deadline && times.blockedMs >= deadline.ms) throw deadline.error(reason, remedy);
    if (status === "waiting") return adaptivePause(times.blockedMs, intervalMs);
    return passes === undefined ? 0 : confirmMs;
  });
  await clock.sleep(Math.max(0, ...delays));
  for (const each of due)
    each[each.status === "unreadable" ? "unreadableMs" : "blockedMs"] += clock.now() - started;
}

/** Reports what is waited for, and why. */
function createStatus(ports: Clients, node: string | undefined) {
  let shown: { what: string; report: (reason: string) => void; end?: () => void } | undefined;
  const end = (): void => shown?.end?.();
  const show = <Reads>(open: readonly Tracked<Reads>[]): void => {
    const what = open.map(({ condition }) => condition.what).join(" and for ");
    if (shown?.what !== what) {
      end();
      const report = createStatusReporter(ports, { node, what }, ports.clock.now());
      shown = { what, report, end: startWait(ports.reporter, { node, what }) };
    }
    const reasons = open.filter(isFailing).map(({ reason }) => reason);
    if (reasons.length > 0) shown.report(reasons.join("; "));
  };
  return { show, end };
}
