import { UpgradeError } from "../errors/upgrade-error";
import { describeDuration } from "../model/text";
import { PortError } from "../ports";
import type { LeaseFacts, Leases } from "../ports/leases";
import type { LeasePorts } from "./await-turn";
import {
  holderOf,
  inFlightMark,
  leaseName,
  lineOf,
  progressMark,
  progressText,
  recordMark,
  type RunProgress,
  type StopRequest,
  stopRequestedOn,
  withHolderEnded,
  withMarks,
  withoutHolder,
} from "./lease";

const retryMs = 5_000;
/** Short, since a process that is being ended waits for it. */
const recordRetryMs = 1_000;
const attempts = 3;
/** Nobody who watches needs more than a renewal in so much time. */
const newsMs = 10_000;

/** Those who want to know what becomes of the lease. Each is told once. */
export interface LeaseListener {
  /** It is lost for good. The reason is a sentence without full stop. */
  readonly onLost: (reason: string) => void;
  readonly onStopRequested: (request: StopRequest) => void;
}

/** A lease that is ours and renewed in the background until it is released. */
export interface Holding {
  /**
   * To be called before a change. Renews the lease, unless that was done less than so many milliseconds ago and all
   * that was kept stands on it. Where it cannot be renewed just now, the time since the last renewal decides, by our
   * own clock: until it has run out, a record that does not stand on it yet is tried again.
   *
   * @throws UpgradeError LEASE_LOST; when it has run out or lacks what was kept, and cannot be renewed, PortError or
   * the UpgradeError of an access that cannot be used.
   */
  prove(freshMs: number): Promise<void>;
  /**
   * What later runs must know from now on: the text of a `LeaseRecord`, or an empty one. It is written before the next
   * change, and at the latest when the lease is given up. Before the first call, what an earlier run left stays.
   */
  keep(record: string): void;
  /** What is being changed now, for those who find the lease after we are gone. */
  readonly inFlight: Set<string>;
  /** Of these, what goes on without us: the next run must see the cluster at rest first. */
  readonly unsettled: Set<string>;
  /** How far we are, for those who watch: asked with each renewal. `isNews` has it renewed soon. */
  tell(progress: () => RunProgress): { readonly isNews: () => void };
  /** Gives it up, however the run has ended. Never throws. */
  release(): Promise<void>;
  /**
   * Gives it up because this process ends: no change is begun any more. Where something goes on without us we stay its
   * holder, with the note that we have ended. Tells what became of it, in a sentence, where it was still ours to give
   * up. Never throws.
   */
  leave(reason: string): Promise<string | undefined>;
}

interface Held {
  readonly ports: LeasePorts;
  readonly holder: string;
  readonly durationMs: number;
  readonly listener: LeaseListener;
  readonly inFlight: Set<string>;
  readonly unsettled: Set<string>;
  live: LeaseFacts;
  /** When the last renewal that got through was sent. */
  provenAt: number;
  /** What later runs must know, and what of it is known to stand on the lease; undefined before anything is kept. */
  record: string | undefined;
  writtenRecord: string | undefined;
  progress: (() => RunProgress) | undefined;
  lost: string | undefined;
  isOver: boolean;
  hasHeardStop: boolean;
}

/**
 * Holds a lease that was claimed: renews it every third of its duration. A renewal that does not get through ends
 * nothing by itself: the API server of a single control plane is away while its node reboots. A lease that another one
 * has is lost for good.
 */
export function holdLease(
  ports: LeasePorts,
  claimed: LeaseFacts,
  listener: LeaseListener,
): Holding {
  const held: Held = {
    ports,
    holder: claimed.holder,
    durationMs: claimed.durationMs ?? 0,
    listener,
    inFlight: new Set(),
    unsettled: new Set(),
    live: claimed,
    // It was written before this.
    provenAt: claimed.renewedAt ?? ports.clock.now(),
    record: undefined,
    writtenRecord: undefined,
    progress: undefined,
    lost: undefined,
    isOver: false,
    hasHeardStop: false,
  };
  const next = inTurn();
  void keepRenewing(held, next);
  return {
    prove: (freshMs) => next(() => prove(held, freshMs)),
    keep: (record) => (held.record = record),
    inFlight: held.inFlight,
    unsettled: held.unsettled,
    tell: (progress) => {
      held.progress = progress;
      return {
        isNews: () => {
          if (ports.clock.now() - held.provenAt >= newsMs) void next(() => tryToRenew(held));
        },
      };
    },
    leave: (reason) => {
      if (hasEnded(held)) return next(() => Promise.resolve(undefined));
      held.lost = reason;
      return next(() => leave(held));
    },
    release: async () => {
      held.isOver = true;
      await next(() =>
        held.lost === undefined
          ? releaseLease(ports, held.live, recordMarks(held))
          : Promise.resolve(),
      );
    },
  };
}

/** Runs what it is given one after the other, in the order in which it came. What fails does not keep the next one. */
export function inTurn(): <T>(work: () => Promise<T>) => Promise<T> {
  let last: Promise<unknown> = Promise.resolve();
  return (work) => {
    const turn = last.then(work, work);
    last = turn.catch(() => undefined);
    return turn;
  };
}

async function keepRenewing(held: Held, next: ReturnType<typeof inTurn>): Promise<void> {
  const { clock } = held.ports;
  let pauseMs = held.durationMs / 3;
  for (;;) {
    await clock.sleep(pauseMs);
    if (hasEnded(held)) return;
    const failure = await next(() => tryToRenew(held));
    pauseMs = failure === undefined ? held.durationMs / 3 : Math.min(retryMs, held.durationMs / 3);
  }
}

function hasEnded({ isOver, lost }: Held): boolean {
  return isOver || lost !== undefined;
}

async function prove(held: Held, freshMs: number): Promise<void> {
  const { clock } = held.ports;
  requireOurs(held);
  const isYoungerThan = (ms: number): boolean =>
    held.writtenRecord === held.record && clock.now() - held.provenAt < ms;
  if (isYoungerThan(freshMs)) return;
  for (;;) {
    const failure = await tryToRenew(held);
    requireOurs(held);
    if (failure === undefined || isYoungerThan(held.durationMs)) return;
    // A busy API server is no reason to end a run, nor to change anything without its record.
    if (clock.now() - held.provenAt >= held.durationMs) throw failure;
    await clock.sleep(recordRetryMs);
  }
}

function requireOurs({ lost, isOver }: Held): void {
  const reason = lost ?? (isOver ? "this run has ended and released it" : undefined);
  if (reason !== undefined) throw new UpgradeError("LEASE_LOST", { values: { reason } });
}

/** Gives why it could not be renewed just now; undefined where it was, or is lost or given up. */
async function tryToRenew(held: Held): Promise<Error | undefined> {
  try {
    for (let attempt = 1; !hasEnded(held); attempt += 1) {
      if (await renew(held, attempt)) return undefined;
    }
    return undefined;
  } catch (error) {
    const failure = error instanceof Error ? error : new Error(String(error));
    // A kubeconfig that is just being replaced, say, tells nothing of the lease.
    if (!leadsElsewhere(failure)) return failure;
    lose(held, failure.message);
    return undefined;
  }
}

/** Whether the access that was read again is one to another cluster. */
function leadsElsewhere(error: Error): boolean {
  return error instanceof UpgradeError && error.code === "CLUSTER_MISMATCH";
}

/** False where the lease was changed beside us, and is still ours: then it is renewed as it is now. */
async function renew(held: Held, attempt: number): Promise<boolean> {
  const { leases, clock } = held.ports;
  const now = clock.now();
  const { record } = held;
  const marks = {
    ...recordMarks(held),
    [inFlightMark]: lineOf([...held.inFlight].join(", ")),
    ...(held.progress && { [progressMark]: progressText(held.progress()) }),
  };
  try {
    held.live = await leases.replace({ ...withMarks(held.live, marks), renewedAt: now });
    held.provenAt = now;
    held.writtenRecord = record;
    return true;
  } catch (error) {
    if (!isConflict(error) || attempt >= attempts) throw error;
    await readAgain(held);
    return false;
  }
}

function recordMarks({ record }: Held): Readonly<Record<string, string>> {
  return record === undefined ? {} : { [recordMark]: record };
}

async function readAgain(held: Held): Promise<void> {
  const found = await held.ports.leases.read(held.live);
  const name = `the lease ${leaseName(held.live)}`;
  if (found === undefined) lose(held, `${name} was deleted`);
  else if (found.holder === "") lose(held, `${name} was released by someone else`);
  else if (found.holder !== held.holder) lose(held, `${name} was taken by ${holderOf(found)}`);
  else hear(held, found);
}

function hear(held: Held, found: LeaseFacts): void {
  held.live = found;
  const request = stopRequestedOn(found);
  if (request === undefined || held.hasHeardStop) return;
  held.hasHeardStop = true;
  held.listener.onStopRequested(request);
}

function lose(held: Held, reason: string): void {
  if (hasEnded(held)) return;
  held.lost = reason;
  held.listener.onLost(reason);
}

/** Gives a lease up within the few seconds that a process has which is being ended. */
async function leave(held: Held): Promise<string> {
  const { live, inFlight, unsettled } = held;
  const known = [...new Set([...inFlight, ...unsettled])].join(", ");
  const told = `${known === "" ? "" : `In flight: ${known}. `}The lease ${leaseName(live)}`;
  const marks = { ...recordMarks(held), [inFlightMark]: lineOf(known) };
  const isAtRest = unsettled.size === 0;
  try {
    await replaceWhileHeld(held.ports.leases, live, (lease) => {
      const marked = withMarks(lease, marks);
      return isAtRest ? withoutHolder(marked) : withHolderEnded(marked);
    });
    return isAtRest
      ? `${told} is released.`
      : `${told} stays for the next run, which takes it over once the cluster has stopped changing.`;
  } catch (error) {
    const reason = error instanceof Error ? error.message : String(error);
    return `${told} expires ${describeDuration(held.durationMs)} after its last renewal (${reason}).`;
  }
}

const releaseAttempts = 6;
const releasePauseMs = 2_000;

/**
 * Takes us off our lease, and leaves another holder's alone. Where Kubernetes does not take that, the lease runs out by
 * itself, and that is told. Never throws.
 */
export async function releaseLease(
  { leases, clock, reporter }: LeasePorts,
  held: LeaseFacts,
  marks: Readonly<Record<string, string>> = {},
): Promise<void> {
  let reason = "";
  for (let attempt = 0; attempt < releaseAttempts; attempt += 1) {
    if (attempt > 0) await clock.sleep(releasePauseMs);
    try {
      await replaceWhileHeld(leases, held, (lease) => withoutHolder(withMarks(lease, marks)));
      return;
    } catch (error) {
      reason = error instanceof Error ? error.message : String(error);
    }
  }
  const duration = describeDuration(held.durationMs ?? 0);
  reporter.warn(
    `The lease ${leaseName(held)} could not be released (${reason}); it expires ${duration} after its last renewal.`,
  );
}

/**
 * Writes on top of what others wrote into the lease meanwhile. Where its holder is another by now, it is left alone, and
 * false is given.
 */
export async function replaceWhileHeld(
  leases: Leases,
  held: LeaseFacts,
  change: (lease: LeaseFacts) => LeaseFacts,
): Promise<boolean> {
  let live: LeaseFacts | undefined = held;
  for (let attempt = 1; live?.holder === held.holder; attempt += 1) {
    try {
      await leases.replace(change(live));
      return true;
    } catch (error) {
      if (!isConflict(error) || attempt >= attempts) throw error;
      live = await leases.read(held);
    }
  }
  return false;
}

function isConflict(error: unknown): boolean {
  return error instanceof PortError && error.kind === "conflict";
}
