import { UpgradeError } from "../errors/upgrade-error";
import type { LeaseRequest } from "../model/request";
import type { ClusterSnapshot } from "../model/snapshot";
import { type Clock, type Reporter, isPortError } from "../ports";
import { type LeaseFacts, type Leases, recordAnnotation } from "../ports/leases";
import { describeDuration } from "../model/text";
import { type PollResult, waitFor } from "../verify/wait-for";
import { hasHolderEnded, heldError, renewalOf } from "./lease";
import { holderOf } from "../model/holder";
import { openRollbacks } from "../state/rollbacks";
import { parseRecord } from "../state/run-record";

const pollIntervalMs = 5_000;
/** How long errors reading or writing the Lease are retried. */
const retryTimeoutMs = 60_000;

export interface LeasePorts {
  readonly leases: Leases;
  readonly clock: Clock;
  readonly reporter: Reporter;
}

/** A run that waits for another run to release the Lease. */
export interface LeaseWait {
  readonly request: LeaseRequest;
  readonly observe: () => Promise<ClusterSnapshot>;
  /** How long to wait for the cluster to stabilize after the holder has died. */
  readonly stabilizeMs: number;
  /** Returns an error to cancel the wait. */
  readonly interruption: () => UpgradeError | undefined;
}

/** Whether the Lease that was just read may be acquired. If not, the caller reads it again on the next poll. */
export type MayBeTaken = (found: LeaseFacts) => Promise<boolean>;

/**
 * Repeats `attempt` until it returns a value. While the holder renews the Lease, this fails, or waits if the user asked
 * for that. A Lease that was not renewed for its duration, by the local clock, may be taken over once the cluster is
 * stable. If the holder has annotated that it exited, the duration is not waited for.
 *
 * @throws UpgradeError LEASE_HELD, LEASE_TAKEOVER_UNSAFE or the interruption's error; PortError if the Lease cannot be
 * read or written.
 */
export async function awaitTurn<T>(
  ports: LeasePorts,
  turn: LeaseWait,
  attempt: (mayBeTaken: MayBeTaken) => Promise<T | undefined>,
): Promise<T> {
  const { clock } = ports;
  const mayBeTaken = createTakeoverCheck(ports, turn);
  let lastSuccessAt = clock.now();
  for (;;) {
    const interruption = turn.interruption();
    if (interruption !== undefined) throw interruption;
    try {
      const result = await attempt(mayBeTaken);
      if (result !== undefined) return result;
      lastSuccessAt = clock.now();
    } catch (error) {
      // Another run won a race, or the API server is briefly unreachable.
      const isTransient = isPortError(error, "conflict", "not-found", "unreachable");
      if (!isTransient || clock.now() - lastSuccessAt > retryTimeoutMs) throw error;
    }
    await clock.sleep(pollIntervalMs);
  }
}

function createTakeoverCheck(ports: LeasePorts, turn: LeaseWait): MayBeTaken {
  const watch = createLeaseWatch(ports.clock, turn.request.durationMs);
  let stableAtRenewal: string | undefined;
  return async (found) => {
    if (found.holder === "") return true;
    const seen = watch.see(found);
    if (!hasHolderEnded(found) && !seen.isAbandoned) {
      reportOrRefuseWait(ports, turn, { found, seen });
      return false;
    }
    if (stableAtRenewal === renewalOf(found)) return true;
    await waitAfterDeadHolder(ports, turn, found);
    // That took minutes, so the Lease may have another holder by now.
    stableAtRenewal = renewalOf(found);
    return false;
  };
}

/** Returns early if the holder turns out to be alive, for example after its machine was suspended. */
async function waitAfterDeadHolder(
  ports: LeasePorts,
  turn: LeaseWait,
  found: LeaseFacts,
): Promise<void> {
  const aliveError = heldError(found, { now: ports.clock.now(), remainingMs: 0 });
  let isAlive = false;
  const observe = async (): Promise<ClusterSnapshot> => {
    const seen = await ports.leases.read(turn.request).catch(() => found);
    isAlive = seen !== undefined && renewalOf(seen) !== renewalOf(found);
    return turn.observe();
  };
  const interruption = () => turn.interruption() ?? (isAlive ? aliveError : undefined);
  const { hop } = parseRecord(found.annotations[recordAnnotation]) ?? {};
  const failed = openRollbacks(hop).map(({ node }) => node);
  const wait = { ...turn, observe, failed, holder: holderOf(found), interruption };
  await waitUntilStable(ports, wait).catch((error: unknown) => {
    if (error !== aliveError) throw error;
  });
}

/** Reports which run is being waited for. Throws LEASE_HELD if waiting is disabled or has timed out. */
function reportOrRefuseWait(
  { clock, reporter }: LeasePorts,
  { request }: LeaseWait,
  { found, seen }: { readonly found: LeaseFacts; readonly seen: LeaseStatus },
): void {
  const { mayBeAbandoned, remainingMs, watchedMs } = seen;
  if (!mayBeAbandoned && watchedMs >= request.waitMs)
    throw heldError(found, { now: clock.now(), remainingMs });
  const whose = `the Lease of ${holderOf(found)}`;
  const left = describeDuration(remainingMs);
  if (mayBeAbandoned) {
    const text = `watching ${whose}, which seems abandoned: taking it over in ${left} unless its holder renews it`;
    reporter.emit({ kind: "status", text, isTimer: true });
  } else {
    reporter.emit({ kind: "waiting", wait: { what: whose } });
  }
}

/** Upper bound on the duration that a Lease may claim. */
const maxDurationMs = 3_600_000;

/** The state of a Lease, derived from all observations of it. */
interface LeaseStatus {
  /** It was observed for its full duration without a renewal. */
  readonly isAbandoned: boolean;
  /** It has expired by its timestamps and no renewal was observed, so it is worth watching. */
  readonly mayBeAbandoned: boolean;
  /** Until it counts as abandoned, unless it is renewed. */
  readonly remainingMs: number;
  /** Since the first observation. */
  readonly watchedMs: number;
}

/**
 * Times observed renewals with the local clock, like client-go's leader election
 * (tools/leaderelection/leaderelection.go: observedTime), because the clocks of other machines may be wrong. The
 * lease's timestamps only decide whether it is worth watching.
 */
export function createLeaseWatch(clock: Pick<Clock, "now">, ownDurationMs: number) {
  const begun = clock.now();
  let renewal: string | undefined;
  let renewalSince = begun;
  let isRenewed = false;
  return {
    see: (lease: LeaseFacts): LeaseStatus => {
      const now = clock.now();
      const current = renewalOf(lease);
      if (current !== renewal) {
        isRenewed = renewal !== undefined;
        renewal = current;
        renewalSince = now;
      }
      const durationMs = Math.min(lease.durationMs ?? ownDurationMs, maxDurationMs);
      const silentMs = now - renewalSince;
      const remainingMs = Math.max(0, durationMs - silentMs);
      return {
        isAbandoned: silentMs >= durationMs,
        mayBeAbandoned: !isRenewed && hasExpired(lease.renewedAt, durationMs, now),
        remainingMs,
        watchedMs: now - begun,
      };
    },
  };
}

/** A renewal time far in the future also counts as expired: one of the clocks is wrong. */
function hasExpired(renewedAt: number | undefined, durationMs: number, now: number): boolean {
  return renewedAt === undefined || Math.abs(now - renewedAt) > durationMs;
}

/** Time between the two polls that must agree. */
const stableForMs = 60_000;
const intervalMs = 10_000;

interface QuietWait extends Omit<LeaseWait, "request"> {
  /** The dead holder, which may have left an operation in progress. */
  readonly holder: string;
  /** The nodes that it was rolling back. One without etcd, for example, never finishes its boot. */
  readonly failed?: readonly string[];
}

/**
 * Waits until no node is upgrading, booting or unreachable, and two polls a minute apart agree. Any operation of the
 * dead holder has finished by then.
 *
 * @throws UpgradeError LEASE_TAKEOVER_UNSAFE at the deadline, or the interruption's error.
 */
export async function waitUntilStable(
  ports: Omit<LeasePorts, "leases">,
  { observe, holder, stabilizeMs, interruption, failed = [] }: QuietWait,
): Promise<void> {
  const result = await waitFor(ports, {
    what: "the cluster to stop changing",
    awaitsResponse: true,
    deadlineMs: stabilizeMs,
    intervalMs,
    consecutivePasses: 2,
    passIntervalMs: stableForMs,
    sameIn: (facts: string) => facts,
    interruption,
    poll: async () => checkStable(await observe(), failed),
  });
  if (result.kind === "passed") return;
  throw new UpgradeError("LEASE_TAKEOVER_UNSAFE", {
    values: { holder, reason: result.lastReason },
  });
}

function checkStable(snapshot: ClusterSnapshot, failed: readonly string[]): PollResult<string> {
  const unreadable = snapshot.unreadable.map(
    ({ name, reason }) => `${name} cannot be read: ${reason}`,
  );
  const notRunning = snapshot.nodes
    .filter(({ stage }) => stage !== "running")
    .filter(({ name, stage }) => stage !== "booting" || !failed.includes(name))
    .map(({ name, stage }) => `${name} is ${stage}`);
  const reasons = [...notRunning, ...unreadable];
  if (reasons.length > 0) return { kind: "waiting", reason: reasons.join("; ") };
  return { kind: "passed", value: fingerprint(snapshot) };
}

/** The facts that change during an upgrade, and only then. */
function fingerprint({ nodes, etcd, kubeProxy }: ClusterSnapshot): string {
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
