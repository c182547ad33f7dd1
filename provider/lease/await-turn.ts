import { UpgradeError } from "../errors/upgrade-error";
import type { LeaseRequest } from "../model/request";
import type { ClusterSnapshot } from "../model/snapshot";
import { type Clock, PortError, type Reporter } from "../ports";
import type { LeaseFacts, Leases } from "../ports/leases";
import { describeDuration } from "../model/text";
import { type Look, waitFor } from "../verify/wait-for";
import { hasHolderEnded, heldError, holderOf, renewalOf } from "./lease";

const lookEveryMs = 5_000;
/** The wait ends with an error when the lease could not be read or written for so long. */
const patienceMs = 60_000;

export interface LeasePorts {
  readonly leases: Leases;
  readonly clock: Clock;
  readonly reporter: Reporter;
}

/** A run that must wait while another one changes the cluster. */
export interface Waiting {
  readonly request: LeaseRequest;
  readonly observe: () => Promise<ClusterSnapshot>;
  /** Longest time for the cluster to come to rest after a dead upgrader, in milliseconds. */
  readonly restMs: number;
  /** Ends the wait with an error. */
  readonly interruption: () => UpgradeError | undefined;
}

/**
 * Whether the lease that was just read may be taken from its holder. Where not, it is to be read again a little later.
 */
export type MayBeTaken = (found: LeaseFacts) => Promise<boolean>;

/**
 * Tries until the attempt gives something. While the holder renews the lease, this fails, or waits where that is
 * requested. When the lease was not renewed for its duration, by our own clock, it may be taken as soon as the cluster
 * is at rest. A lease whose holder said that it ends need not be watched first.
 *
 * @throws UpgradeError LEASE_HELD, LEASE_TAKEOVER_UNSAFE, and that of the interruption; PortError when the lease cannot
 * be read or written.
 */
export async function awaitTurn<T>(
  ports: LeasePorts,
  turn: Waiting,
  attempt: (mayBeTaken: MayBeTaken) => Promise<T | undefined>,
): Promise<T> {
  const { clock } = ports;
  const mayBeTaken = judgeLeases(ports, turn);
  let answeredAt = clock.now();
  for (;;) {
    const interruption = turn.interruption();
    if (interruption !== undefined) throw interruption;
    try {
      const result = await attempt(mayBeTaken);
      if (result !== undefined) return result;
      answeredAt = clock.now();
    } catch (error) {
      if (!mayPass(error) || clock.now() - answeredAt > patienceMs) throw error;
    }
    await clock.sleep(lookEveryMs);
  }
}

function judgeLeases(ports: LeasePorts, turn: Waiting): MayBeTaken {
  const watch = createLeaseWatch(ports.clock, turn.request.durationMs);
  let restedSince: string | undefined;
  return async (found) => {
    if (found.holder === "") return true;
    const seen = watch.see(found);
    if (!hasHolderEnded(found) && !seen.isAbandoned) {
      requireWaiting(ports, turn, { found, seen });
      return false;
    }
    if (restedSince === renewalOf(found)) return true;
    await restAfter(ports, turn, found);
    // That took minutes: the lease may have another holder by now.
    restedSince = renewalOf(found);
    return false;
  };
}

/** Ends early where the holder turns out to be alive, as when his machine had slept. */
async function restAfter(ports: LeasePorts, turn: Waiting, found: LeaseFacts): Promise<void> {
  const awake = heldError(found, { now: ports.clock.now(), remainingMs: 0 });
  let isAwake = false;
  const observe = async (): Promise<ClusterSnapshot> => {
    const seen = await ports.leases.read(turn.request).catch(() => found);
    isAwake = seen !== undefined && renewalOf(seen) !== renewalOf(found);
    return turn.observe();
  };
  const interruption = () => turn.interruption() ?? (isAwake ? awake : undefined);
  const restless = { observe, holder: holderOf(found), deadlineMs: turn.restMs, interruption };
  try {
    await waitUntilQuiet(ports, restless);
  } catch (error) {
    if (error !== awake) throw error;
  }
}

/** Tells which run we wait for. Throws LEASE_HELD where waiting is not requested, or took too long. */
function requireWaiting(
  { clock, reporter }: LeasePorts,
  { request }: Waiting,
  { found, seen }: { readonly found: LeaseFacts; readonly seen: SeenLease },
): void {
  const { mayBeAbandoned, remainingMs, watchedMs } = seen;
  if (!mayBeAbandoned && watchedMs >= request.waitMs)
    throw heldError(found, { now: clock.now(), remainingMs });
  const whose = `the lease of ${holderOf(found)}`;
  const left = describeDuration(remainingMs);
  reporter.status(
    mayBeAbandoned
      ? `watching ${whose}, which seems abandoned: taking it over in ${left} unless its holder renews it`
      : `waiting for ${whose}`,
  );
}

const passing: readonly PortError["kind"][] = ["conflict", "not-found", "unreachable"];

/** Another run was faster, or the API server is away for a moment. */
function mayPass(error: unknown): boolean {
  return error instanceof PortError && passing.includes(error.kind);
}

/** Whatever a lease says of itself, after so long without a renewal it is abandoned. */
const longestMs = 3_600_000;

/** What follows from all that was seen of a lease. */
interface SeenLease {
  /** We have watched it for its whole duration, and it was not renewed. */
  readonly isAbandoned: boolean;
  /** By the clocks it has run out, and we have not seen it renewed: worth to be watched. */
  readonly mayBeAbandoned: boolean;
  /** Until it is abandoned, unless it is renewed. */
  readonly remainingMs: number;
  /** Since we saw it first. */
  readonly watchedMs: number;
}

interface LeaseWatch {
  see(lease: LeaseFacts): SeenLease;
}

/**
 * Judges by renewals that we see, counted by our own clock, as the leader election of client-go does
 * (tools/leaderelection/leaderelection.go: observedTime): other machines' clocks may be wrong. They only tell whether a
 * lease is worth to be watched at all.
 */
export function createLeaseWatch(clock: Pick<Clock, "now">, ownDurationMs: number): LeaseWatch {
  const begun = clock.now();
  let renewal: string | undefined;
  let renewalSince = begun;
  let isRenewed = false;
  return {
    see: (lease) => {
      const now = clock.now();
      const current = renewalOf(lease);
      if (current !== renewal) {
        isRenewed = renewal !== undefined;
        renewal = current;
        renewalSince = now;
      }
      const durationMs = Math.min(lease.durationMs ?? ownDurationMs, longestMs);
      const silentMs = now - renewalSince;
      const remainingMs = Math.max(0, durationMs - silentMs);
      return {
        isAbandoned: silentMs >= durationMs,
        mayBeAbandoned: !isRenewed && hasRunOut(lease.renewedAt, durationMs, now),
        remainingMs,
        watchedMs: now - begun,
      };
    },
  };
}

/** A renewal in the future says as little as one long ago: one of the clocks is wrong. */
function hasRunOut(renewedAt: number | undefined, durationMs: number, now: number): boolean {
  return renewedAt === undefined || Math.abs(now - renewedAt) > durationMs;
}

/** So far lie the two looks apart that must agree. */
const betweenLooksMs = 60_000;
const intervalMs = 10_000;

/** A cluster in which a dead upgrader may have left something under way. */
interface Restless {
  readonly observe: () => Promise<ClusterSnapshot>;
  /** Who left it. */
  readonly holder: string;
  /** Longest time, in milliseconds. */
  readonly deadlineMs: number;
  readonly interruption: () => UpgradeError | undefined;
}

/**
 * Waits until no node upgrades, boots or is away, and two looks a minute apart agree: what a dead upgrader asked for is
 * over then.
 *
 * @throws UpgradeError LEASE_TAKEOVER_UNSAFE at the deadline, and that of the interruption.
 */
export async function waitUntilQuiet(
  ports: { readonly clock: Clock; readonly reporter: Reporter },
  { observe, holder, deadlineMs, interruption }: Restless,
): Promise<void> {
  const result = await waitFor(ports, {
    what: "the cluster to stop changing",
    deadlineMs,
    intervalMs,
    consecutivePasses: 2,
    passIntervalMs: betweenLooksMs,
    sameIn: (facts: string) => facts,
    interruption,
    look: async () => lookForMovement(await observe()),
  });
  if (result.kind === "passed") return;
  throw new UpgradeError("LEASE_TAKEOVER_UNSAFE", {
    values: { holder, reason: result.lastAnswer },
  });
}

function lookForMovement(snapshot: ClusterSnapshot): Look<string> {
  const away = snapshot.unreadable.map(({ name, reason }) => `${name} cannot be read: ${reason}`);
  const moving = snapshot.nodes
    .filter(({ stage }) => stage !== "running")
    .map(({ name, stage }) => `${name} is ${stage}`);
  const reasons = [...moving, ...away];
  if (reasons.length > 0) return { kind: "waiting", reason: reasons.join("; ") };
  return { kind: "passed", value: stillness(snapshot) };
}

/** What changes while something is upgraded, and not by itself. */
function stillness({ nodes, etcd, kubeProxy }: ClusterSnapshot): string {
  return JSON.stringify([
    nodes.map((node) => [
      node.name,
      node.bootId,
      node.talosVersion,
      node.schematic?.id,
      node.kubeletVersion,
      node.components.map(({ name, version }) => [name, version]),
    ]),
    etcd.map(({ node, memberId, members }) => [
      node,
      memberId,
      members.map(({ id, isLearner }) => [id, isLearner]),
    ]),
    kubeProxy.map(({ node, version }) => [node, version]),
  ]);
}
