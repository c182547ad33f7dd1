import { StoreError } from "../ports";
import { type WatchedContent, watchFailure } from "../../ports/waiting";

/** Makes the stream fail if the signal is aborted, even while it is stalled, or if it has an unexpected size. */
export function watchContent(
  content: AsyncIterable<Uint8Array>,
  expected: { readonly size?: number | undefined; readonly signal?: AbortSignal | undefined },
): WatchedContent {
  const watched = watchFailure(measured(untilAborted(content, expected.signal), expected.size));
  return { ...watched, chunks: passThrough(watched.chunks) };
}

/** Node's streams call `throw` on their source when they stop reading. That is not an error of the content. */
async function* passThrough(chunks: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array> {
  for await (const chunk of chunks) yield chunk;
}

async function* measured(
  content: AsyncIterable<Uint8Array>,
  size: number | undefined,
): AsyncGenerator<Uint8Array> {
  let length = 0;
  for await (const chunk of content) {
    length += chunk.length;
    yield chunk;
  }
  if (size === undefined || length === size) return;
  throw new StoreError(
    `The content to write has ${length.toString()} bytes instead of ${size.toString()}.`,
  );
}

/** Makes the stream fail with the signal's reason, even while it is stalled. */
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
    // Not awaited: a source that is waiting for its next chunk returns only after that chunk arrives.
    if (!isEnded) source.return?.().catch(() => undefined);
  }
}

/** Awaits a promise, but rejects immediately when the signal is aborted. A late result is ignored. */
export async function unlessAborted<T>(
  promise: Promise<T>,
  signal: AbortSignal | undefined,
): Promise<T> {
  if (signal === undefined) return promise;
  return new Promise<T>((resolve, reject) => {
    const stop = () => {
      reject(abortReason(signal));
    };
    if (signal.aborted) stop();
    signal.addEventListener("abort", stop, { once: true });
    promise.then(resolve, reject).finally(() => {
      signal.removeEventListener("abort", stop);
    });
  });
}

/** Throws the reason of an aborted signal. */
export function throwIfAborted(signal: AbortSignal | undefined): void {
  if (signal?.aborted === true) throw abortReason(signal);
}

export function abortReason(signal: AbortSignal): Error {
  return signal.reason instanceof Error ? signal.reason : new Error("The operation was aborted.");
}
