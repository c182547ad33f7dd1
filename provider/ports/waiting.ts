import { applyLagOf, type EtcdView } from "../model/snapshot";
import { type Clock, PortError } from "../ports";

/** A timeout. Adapters translate it into their own errors. */
export class ResponseTimeoutError extends Error {
  constructor(ms: number) {
    super(`no response after ${ms % 60_000 === 0 ? `${ms / 60_000} min` : `${ms / 1000} s`}`);
    this.name = "ResponseTimeoutError";
  }
}

/**
 * Waits for something that may hang, such as a network file system, a command or user code. Rejects with ResponseTimeoutError
 * after `ms`. The work is not cancelled; a late result is ignored.
 */
export async function withTimeout<Result>(ms: number, work: Promise<Result>): Promise<Result> {
  const alarm = alarmAfter(ms);
  alarm.start();
  return firstOf(work, alarm);
}

/** Rejects with PortError `unreachable` if the call takes longer by this clock. The call is not cancelled. */
export function unreachableAfter<T>(
  clock: Pick<Clock, "sleep">,
  { ms, message }: { readonly ms: number; readonly message: string },
  call: Promise<T>,
): Promise<T> {
  const timeout = clock.sleep(ms).then(() => {
    throw new PortError({ kind: "unreachable", message });
  });
  return Promise.race([call, timeout]);
}

/** Like `withTimeout`, by the time that this clock shows. It leaves no long timer behind. */
export async function withinDeadline<T>(clock: Clock, ms: number, work: Promise<T>): Promise<T> {
  const deadline = clock.now() + ms;
  const settled = succeeds(work).then(() => true);
  while (clock.now() < deadline) {
    if (await Promise.race([settled, clock.sleep(1_000)])) return work;
  }
  throw new ResponseTimeoutError(ms);
}

/**
 * A timeout for a consumer of a stream. It restarts for each chunk and excludes the wait for the source. On timeout the
 * stream throws ResponseTimeoutError, so that the consumer can clean up.
 */
export async function withConsumerTimeout<Chunk, Result>(
  ms: number,
  content: AsyncIterable<Chunk>,
  take: (content: AsyncIterable<Chunk>) => Promise<Result>,
): Promise<Result> {
  const alarm = alarmAfter(ms);
  const fed = async function* () {
    alarm.stop();
    for await (const chunk of content) {
      alarm.start();
      yield chunk;
      alarm.stop();
      if (alarm.hasRung()) throw new ResponseTimeoutError(ms);
    }
    alarm.start();
  };
  alarm.start();
  return firstOf(take(fed()), alarm);
}

/** Applies a timeout to each chunk. A source that hangs is closed without waiting for it. */
export async function* withChunkTimeout<Chunk>(
  ms: number,
  chunks: AsyncIterable<Chunk>,
): AsyncGenerator<Chunk> {
  const source = chunks[Symbol.asyncIterator]();
  let isReading = false;
  try {
    for (;;) {
      isReading = true;
      const next = await withTimeout(ms, source.next());
      isReading = false;
      if (next.done === true) return;
      yield next.value;
    }
  } finally {
    const closed = source.return?.().catch(() => undefined);
    if (!isReading) await closed;
  }
}

/** `start` restarts it if it is running. */
function alarmAfter(ms: number) {
  let isRung = false;
  let timer: NodeJS.Timeout | undefined;
  const { promise: rings, reject: ring } = Promise.withResolvers<never>();
  const stop = (): void => {
    clearTimeout(timer);
  };
  const start = (): void => {
    stop();
    timer = setTimeout(() => {
      isRung = true;
      ring(new ResponseTimeoutError(ms));
    }, ms);
    timer.unref();
  };
  return { rings, hasRung: () => isRung, start, stop };
}

async function firstOf<Result>(
  work: Promise<Result>,
  alarm: ReturnType<typeof alarmAfter>,
): Promise<Result> {
  try {
    return await Promise.race([work, alarm.rings]);
  } finally {
    alarm.stop();
  }
}

type Progress = Pick<EtcdView, "raftIndex" | "raftAppliedIndex">;

// A follower applies committed entries within milliseconds; etcd itself treats 100 ms as slow
// (v3.6.0 server/etcdserver/txn/util.go, "apply request took too long"). One that is really behind takes seconds.
const pauseMs = 100;
const attempts = 10;

/**
 * Polls lagging members for up to a second, until they have applied what was committed at the first poll. A member
 * that keeps up therefore passes even under constant writes.
 */
export async function waitForCatchUp<View extends Progress>(
  {
    clock,
    readStatus,
  }: {
    readonly clock: Pick<Clock, "sleep">;
    readonly readStatus: (view: View) => Promise<Progress>;
  },
  views: readonly View[],
): Promise<readonly View[]> {
  let latest = views;
  const isBehind = (view: View): boolean => applyLagOf(view, views) > 0;
  for (let attempt = 0; attempt < attempts && latest.some(isBehind); attempt += 1) {
    await clock.sleep(pauseMs);
    latest = await Promise.all(
      latest.map(async (view) => {
        if (!isBehind(view)) return view;
        const { raftAppliedIndex } = await readStatus(view);
        return { ...view, raftAppliedIndex };
      }),
    );
  }
  return latest;
}

/** Returns a queue that runs tasks one at a time, in order. A failed task does not block the next. */
export function createQueue(): <T>(work: () => Promise<T>) => Promise<T> {
  let last: Promise<unknown> = Promise.resolve();
  return (work) => {
    const turn = last.then(work, work);
    last = turn.catch(() => undefined);
    return turn;
  };
}

/** Like `Promise.all`, but throws the first error only once all work has ended, so that none is left running. */
export async function finishAll(work: readonly Promise<unknown>[]): Promise<void> {
  for (const result of await Promise.allSettled(work))
    if (result.status === "rejected") throw result.reason;
}

export function succeeds(work: Promise<unknown>): Promise<boolean> {
  return work.then(() => true).catch(() => false);
}

export interface WatchedContent {
  readonly chunks: AsyncIterable<Uint8Array>;
  /** Rethrows the content's own error, if any, in which case its consumer is not at fault. */
  readonly rethrow: () => void;
}

/** Distinguishes the errors of a stream from those of its consumer. */
export function watchFailure(content: AsyncIterable<Uint8Array>): WatchedContent {
  let failure: { readonly error: unknown } | undefined;
  const watch = async function* () {
    try {
      yield* content;
    } catch (error) {
      failure = { error };
      throw error;
    }
  };
  const rethrow = (): void => {
    if (failure !== undefined) throw failure.error;
  };
  return { chunks: watch(), rethrow };
}
