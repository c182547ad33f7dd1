import { StoreError } from "../ports";

interface WatchedContent {
  readonly pieces: AsyncIterable<Uint8Array>;
  /** Throws the content's own failure, if there was one: then the store is not at fault. */
  readonly rethrow: () => void;
}

/** Lets content fail if its signal is aborted, even while no piece comes, or if it does not have its size. */
export function watchContent(
  content: AsyncIterable<Uint8Array>,
  expected: { readonly size?: number | undefined; readonly signal?: AbortSignal | undefined },
): WatchedContent {
  let failure: { readonly error: unknown } | undefined;
  const watch = async function* () {
    try {
      yield* measured(untilAborted(content, expected.signal), expected.size);
    } catch (error) {
      failure = { error };
      throw error;
    }
  };
  return {
    pieces: passing(watch()),
    rethrow: () => {
      if (failure !== undefined) throw failure.error;
    },
  };
}

/** Node's streams throw into their source when they stop reading. That is no failure of the content. */
async function* passing(pieces: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array> {
  for await (const piece of pieces) yield piece;
}

async function* measured(
  content: AsyncIterable<Uint8Array>,
  size: number | undefined,
): AsyncGenerator<Uint8Array> {
  let length = 0;
  for await (const piece of content) {
    length += piece.length;
    yield piece;
  }
  if (size === undefined || length === size) return;
  throw new StoreError(
    `What was to be written has ${length.toString()} bytes in place of ${size.toString()}.`,
  );
}

/** Content that ends with the signal's reason, even while no piece comes. */
export async function* untilAborted(
  content: AsyncIterable<Uint8Array>,
  signal: AbortSignal | undefined,
): AsyncGenerator<Uint8Array> {
  const source = content[Symbol.asyncIterator]();
  let isEnded = false;
  try {
    for (;;) {
      const next = await unlessAborted(source.next(), signal);
      isEnded = next.done === true;
      if (next.done === true) return;
      yield next.value;
    }
  } finally {
    // Not awaited: a source that waits for its next piece answers only after that.
    if (!isEnded) source.return?.().catch(() => undefined);
  }
}

/** The result of a promise, or at once the signal's reason. A late result is ignored. */
export async function unlessAborted<T>(
  waited: Promise<T>,
  signal: AbortSignal | undefined,
): Promise<T> {
  if (signal === undefined) return waited;
  return new Promise<T>((resolve, reject) => {
    const stop = () => {
      reject(abortReason(signal));
    };
    if (signal.aborted) stop();
    signal.addEventListener("abort", stop, { once: true });
    waited.then(resolve, reject).finally(() => {
      signal.removeEventListener("abort", stop);
    });
  });
}

/** Throws the reason of an aborted signal. */
export function throwIfAborted(signal: AbortSignal | undefined): void {
  if (signal?.aborted === true) throw abortReason(signal);
}

export function abortReason(signal: AbortSignal): Error {
  return signal.reason instanceof Error ? signal.reason : new Error("It was stopped.");
}
