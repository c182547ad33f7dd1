import { isDeepStrictEqual } from "node:util";
import { messageOf } from "../errors/message-of";
import { UpgradeError, hasCode } from "../errors/upgrade-error";
import { type Pause, describePause } from "../model/gate";
import { describeDuration, lineOf } from "../model/text";
import { isPortError } from "../ports";
import {
  type LeaseFacts,
  type Leases,
  leaseName,
  withAnnotations,
  recordAnnotation,
} from "../ports/leases";
import type { LeasePorts } from "./await-turn";
import {
  inFlightAnnotation,
  progressAnnotation,
  progressText,
  type RunProgress,
  type StopRequest,
  stopRequestedOn,
  withHolderEnded,
  withoutHolder,
} from "./lease";
import { readPause } from "../state/pause";
import { unknownRecordOn } from "../state/record-version";
import { holderOf } from "../model/holder";
import { createQueue } from "../ports/waiting";
import type { Stopping } from "../ports/external";

const retryMs = 5_000;
/** Short, because a terminating process waits for it. */
const recordRetryMs = 1_000;
const attempts = 3;
/** Minimum time between renewals that only publish progress. */
const progressIntervalMs = 10_000;

/** Each callback is called at most once. */
export interface LeaseListener {
  /** The Lease is permanently lost. The reason is a sentence without a full stop. */
  readonly onLost: (reason: string) => void;
  readonly onStopRequested: (request: StopRequest | Pause) => void;
}

/** Stops the run if the Lease is lost, or carries a stop request or a pause. */
export function listenerFor(stopping: Stopping): LeaseListener {
  return {
    onLost: (reason) => {
      stopping.requestStop({ cause: "lease-lost", reason });
    },
    onStopRequested: (request) => {
      const cause = "reason" in request ? "paused" : "stop-requested";
      stopping.requestStop({ cause, reason: describe(request) });
    },
  };
}

function describe(request: StopRequest | Pause): string {
  if ("reason" in request) return describePause(request);
  const { by, at } = request;
  const when = at === undefined ? "" : ` at ${new Date(at).toISOString()}`;
  return `${by} requested it${when}, through the cluster's Lease`;
}

/** An acquired Lease. It is renewed in the background until it is released. */
export interface HeldLease {
  /**
   * Call before a mutation. Renews the Lease, unless the last renewal is less than `freshMs` old and included the
   * current record. If the renewal fails, the Lease still counts as held until it expires by the local clock, and an
   * unwritten record is retried until then.
   *
   * @throws UpgradeError LEASE_LOST. If the Lease has expired or lacks the record and cannot be renewed: PortError, or
   * the UpgradeError for unusable credentials.
   */
  verify(freshMs: number): Promise<void>;
  /**
   * Sets the serialized `LeaseRecord` for later runs; an empty string removes it. It is written before the next
   * mutation, or on release at the latest. Until the first call, the record of the previous run is kept.
   */
  setRecord(record: string): void;
  /** What is being changed now. Shown to the next holder if this process dies. */
  readonly operations: Set<string>;
  /** Operations that continue without this process. The next run must wait for the cluster to stabilize first. */
  readonly unconfirmed: Set<string>;
  /** Sets the source of the progress that each renewal publishes. The result renews early, to show a change. */
  publishProgress(progress: () => RunProgress): () => void;
  /** Releases the Lease, however the run ended. Never throws. */
  release(): Promise<void>;
  /**
   * Gives up the Lease because the process is exiting, and blocks further mutations. If an operation continues without
   * this process, the holder stays on the Lease, annotated as exited. Returns a sentence that describes the result, or
   * undefined if the Lease was no longer held. Never throws.
   */
  leave(reason: string): Promise<string | undefined>;
}

interface Held {
  readonly ports: LeasePorts;
  readonly holder: string;
  readonly durationMs: number;
  readonly listener: LeaseListener;
  readonly operations: Set<string>;
  readonly unconfirmed: Set<string>;
  live: LeaseFacts;
  /** When the last successful renewal was sent. */
  verifiedAt: number;
  /** The current run record and the last one written to the Lease. Undefined until one is set. */
  record: string | undefined;
  writtenRecord: string | undefined;
  progress: (() => RunProgress) | undefined;
  lost: string | undefined;
  isOver: boolean;
  /** Set once the listener was asked to stop, with the stop request that the Lease had then. */
  reported: { readonly stop: StopRequest | undefined } | undefined;
}

/**
 * Renews an acquired Lease every third of its duration. A failed renewal is not fatal, because the API server of a
 * single control-plane node is down while that node reboots. A Lease that another run has taken is permanently lost.
 */
export function holdLease(
  ports: LeasePorts,
  claimed: LeaseFacts,
  listener: LeaseListener,
): HeldLease {
  const held: Held = {
    ports,
    holder: claimed.holder,
    durationMs: claimed.durationMs ?? 0,
    listener,
    operations: new Set(),
    unconfirmed: new Set(),
    live: claimed,
    // Conservative: the write completed after this time.
    verifiedAt: claimed.renewedAt ?? ports.clock.now(),
    record: undefined,
    writtenRecord: undefined,
    progress: undefined,
    lost: undefined,
    isOver: false,
    reported: undefined,
  };
  // Someone may have paused upgrades while this run was waiting for the Lease.
  reportStopRequest(held);
  const next = createQueue();
  void renewLoop(held, next);
  return {
    verify: (freshMs) => next(() => verifyHeld(held, freshMs)),
    setRecord: (record) => (held.record = record),
    operations: held.operations,
    unconfirmed: held.unconfirmed,
    publishProgress: (progress) => {
      held.progress = progress;
      return () => {
        if (ports.clock.now() - held.verifiedAt >= progressIntervalMs)
          void next(() => tryToRenew(held));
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
          ? releaseLease(ports, held.live, runRecordAnnotations(held))
          : Promise.resolve(),
      );
    },
  };
}

async function renewLoop(held: Held, next: ReturnType<typeof createQueue>): Promise<void> {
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

async function verifyHeld(held: Held, freshMs: number): Promise<void> {
  const { clock } = held.ports;
  throwIfLost(held);
  const isYoungerThan = (ms: number): boolean =>
    held.writtenRecord === held.record && clock.now() - held.verifiedAt < ms;
  if (isYoungerThan(freshMs)) return;
  for (;;) {
    const failure = await tryToRenew(held);
    throwIfLost(held);
    if (failure === undefined || isYoungerThan(held.durationMs)) return;
    // A busy API server must neither end the run nor let a mutation proceed without its record.
    if (clock.now() - held.verifiedAt >= held.durationMs) throw failure;
    await clock.sleep(recordRetryMs);
  }
}

function throwIfLost({ lost, isOver }: Held): void {
  const reason = lost ?? (isOver ? "this run has ended and released it" : undefined);
  if (reason !== undefined) throw new UpgradeError("LEASE_LOST", { values: { reason } });
}

/** Returns the error of a failed renewal; undefined if the Lease was renewed, lost or released. */
async function tryToRenew(held: Held): Promise<Error | undefined> {
  try {
    for (let attempt = 1; !hasEnded(held); attempt += 1) {
      if (await renew(held, attempt)) return undefined;
    }
    return undefined;
  } catch (error) {
    const failure = error instanceof Error ? error : new Error(String(error));
    // Other errors, such as a kubeconfig that is being rewritten, say nothing about the Lease.
    if (!hasCode(failure, "CLUSTER_MISMATCH")) return failure;
    lose(held, failure.message);
    return undefined;
  }
}

/** Returns false after a write conflict. The Lease has then been read again, and the caller retries. */
async function renew(held: Held, attempt: number): Promise<boolean> {
  const { leases, clock } = held.ports;
  const now = clock.now();
  const { record } = held;
  const annotations = {
    ...runRecordAnnotations(held),
    [inFlightAnnotation]: lineOf([...held.operations].join(", ")),
    ...(held.progress && { [progressAnnotation]: progressText(held.progress()) }),
  };
  try {
    held.live = await leases.replace({
      ...withAnnotations(held.live, annotations),
      renewedAt: now,
    });
    held.verifiedAt = now;
    held.writtenRecord = record;
    return true;
  } catch (error) {
    if (!isPortError(error, "conflict") || attempt >= attempts) throw error;
    await readAgain(held);
    return false;
  }
}

function runRecordAnnotations({ record }: Held): Readonly<Record<string, string>> {
  return record === undefined ? {} : { [recordAnnotation]: record };
}

async function readAgain(held: Held): Promise<void> {
  const found = await held.ports.leases.read(held.live);
  const name = `the Lease ${leaseName(held.live)}`;
  if (found === undefined) lose(held, `${name} was deleted`);
  else if (found.holder === "") lose(held, `${name} was released by someone else`);
  else if (found.holder !== held.holder) lose(held, `${name} was taken by ${holderOf(found)}`);
  else if (unknownRecordOn(found))
    lose(held, `${name} was given a run record of an unknown version`);
  else {
    held.live = found;
    reportStopRequest(held);
  }
}

/** Reports a pause once. Only a stop request that arrives after it is more urgent. */
function reportStopRequest(held: Held): void {
  const stop = stopRequestedOn(held.live);
  const { reported } = held;
  const request = reported === undefined ? (readPause(held.live) ?? stop) : stop;
  if (request === undefined || isDeepStrictEqual(reported, { stop })) return;
  held.reported = { stop };
  held.listener.onStopRequested(request);
}

function lose(held: Held, reason: string): void {
  if (hasEnded(held)) return;
  held.lost = reason;
  held.listener.onLost(reason);
}

/** Must finish within the few seconds that a terminating process has. */
async function leave(held: Held): Promise<string> {
  const { live, operations, unconfirmed } = held;
  const known = [...new Set([...operations, ...unconfirmed])].join(", ");
  const prefix = `${known === "" ? "" : `In flight: ${known}. `}The Lease ${leaseName(live)}`;
  const annotations = { ...runRecordAnnotations(held), [inFlightAnnotation]: lineOf(known) };
  const isIdle = unconfirmed.size === 0;
  try {
    await replaceWhileHeld(held.ports.leases, live, (lease) => {
      const annotated = withFinalAnnotations(lease, annotations);
      return isIdle ? withoutHolder(annotated) : withHolderEnded(annotated);
    });
    return isIdle
      ? `${prefix} is released.`
      : `${prefix} is kept. The next run takes it over once the cluster is stable.`;
  } catch (error) {
    const reason = messageOf(error);
    return `${prefix} expires ${describeDuration(held.durationMs)} after its last renewal (${reason}).`;
  }
}

/** Keeps a record of an unknown version that was written since the last renewal. */
function withFinalAnnotations(
  lease: LeaseFacts,
  annotations: Readonly<Record<string, string>>,
): LeaseFacts {
  const { [recordAnnotation]: _record, ...others } = annotations;
  return withAnnotations(lease, unknownRecordOn(lease) ? others : annotations);
}

const releaseAttempts = 6;
const releasePauseMs = 2_000;

/**
 * Removes this run as the holder, and leaves another holder's Lease alone. If the write fails, logs a warning and lets
 * the Lease expire. Never throws.
 */
export async function releaseLease(
  { leases, clock, reporter }: LeasePorts,
  held: LeaseFacts,
  annotations: Readonly<Record<string, string>> = {},
): Promise<void> {
  let reason = "";
  for (let attempt = 0; attempt < releaseAttempts; attempt += 1) {
    if (attempt > 0) await clock.sleep(releasePauseMs);
    try {
      await replaceWhileHeld(leases, held, (lease) =>
        withoutHolder(withFinalAnnotations(lease, annotations)),
      );
      return;
    } catch (error) {
      reason = messageOf(error);
    }
  }
  const duration = describeDuration(held.durationMs ?? 0);
  reporter.warn(
    `The Lease ${leaseName(held)} could not be released (${reason}); it expires ${duration} after its last renewal.`,
  );
}

/** Updates the Lease, retrying on conflict. Returns false without writing if it now has another holder. */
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
      if (!isPortError(error, "conflict") || attempt >= attempts) throw error;
      live = await leases.read(held);
    }
  }
  return false;
}
