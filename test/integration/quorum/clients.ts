import { setTimeout as sleep } from "node:timers/promises";

/** A write, as etcd reports it. */
export interface StoreEvent {
  readonly key: string;
  readonly value: string;
  /** Revision of the entire store. Every write increases it. */
  readonly revision: number;
}

/** The load writes only below this key. */
export const keyPrefix = "/quorum/";

/** Identifies an event of the store. */
export function eventId({ key, value, revision }: StoreEvent): string {
  return `${revision} ${key}=${value}`;
}

/** Time between two acknowledged writes, in milliseconds. */
export interface Pause {
  readonly from: number;
  readonly to: number;
}

export interface Writer {
  /** Acknowledged writes in order. */
  readonly acknowledged: readonly StoreEvent[];
  readonly pauses: readonly Pause[];
  /** Stops after the current write. */
  stop(): Promise<void>;
}

/** Delay between two writes, to limit CPU use. */
const writeRestMs = 4;

/** Writes one key after another. Each is repeated until a member acknowledges it. */
export function startWriter(urls: () => readonly string[]): Writer {
  const acknowledged: StoreEvent[] = [];
  const pauses: Pause[] = [];
  const endpoint = steadyEndpoint(urls);
  let last = performance.now();
  const endPause = (): void => {
    const now = performance.now();
    pauses.push({ from: last, to: now });
    last = now;
  };
  const write = async (): Promise<void> => {
    const count = acknowledged.length + 1;
    const event = { key: `${keyPrefix}${count}`, value: `value ${count}` };
    const revision = await tryPut(endpoint.current(), event);
    if (revision === undefined) {
      endpoint.next();
      return;
    }
    endPause();
    acknowledged.push({ ...event, revision });
  };
  const writing = repeat(write, writeRestMs);
  void writing.ended.then(endPause);
  return { acknowledged, pauses, stop: writing.stop };
}

/** The revision of the write. Undefined without acknowledgement: it may have succeeded or not. */
export async function tryPut(
  url: string,
  { key, value }: Omit<StoreEvent, "revision">,
): Promise<number | undefined> {
  try {
    const response = (await etcdCall(url, "kv/put", {
      key: base64(key),
      value: base64(value),
    })) as { readonly header?: { readonly revision?: string } };
    return Number(response.header?.revision);
  } catch {
    return undefined;
  }
}

export interface Reader {
  readonly reads: () => number;
  /** Reads that missed a write acknowledged before they began. */
  readonly lost: readonly string[];
  stop(): Promise<void>;
}

const readRestMs = 10;

/** Reads the last acknowledged write, linearizably, from another endpoint each time. */
export function startReader(
  urls: () => readonly string[],
  acknowledged: readonly StoreEvent[],
): Reader {
  const lost: string[] = [];
  const endpoint = steadyEndpoint(urls);
  let reads = 0;
  const read = async (): Promise<void> => {
    const newest = acknowledged.at(-1);
    const response = newest && (await tryRead(endpoint.current(), newest.key));
    endpoint.next();
    if (newest === undefined || response === undefined) return;
    reads += 1;
    if (!isAsNew(response, newest))
      lost.push(`${JSON.stringify(response)} after ${newest.revision}`);
  };
  return { reads: () => reads, lost, stop: repeat(read, readRestMs).stop };
}

/** A write that timed out at its first endpoint may be applied a second time, with the same value. */
function isAsNew({ value, revision }: ReadResult, newest: StoreEvent): boolean {
  return value === newest.value && revision >= newest.revision;
}

async function tryRead(url: string, key: string): Promise<ReadResult | undefined> {
  try {
    const response = (await etcdCall(url, "kv/range", { key: base64(key) })) as {
      readonly header?: { readonly revision?: string };
      readonly kvs?: readonly { readonly value?: string }[];
    };
    const value = response.kvs?.[0]?.value;
    return {
      value: value === undefined ? undefined : fromBase64(value),
      revision: Number(response.header?.revision),
    };
  } catch {
    return undefined;
  }
}

interface ReadResult {
  readonly value: string | undefined;
  /** Revision of the store at the time of the read. */
  readonly revision: number;
}

export interface Watcher {
  /** In the order in which they arrived. */
  readonly events: readonly StoreEvent[];
  /** How often the stream was resumed. */
  readonly resumed: () => number;
  stop(): Promise<void>;
}

const watchRestMs = 20;

/** Watches from a revision on. If the stream breaks, it continues at another endpoint after the last revision seen. */
export function startWatcher(urls: () => readonly string[], fromRevision: number): Watcher {
  const events: StoreEvent[] = [];
  const endpoint = steadyEndpoint(urls);
  const over = new AbortController();
  const { signal } = over;
  const onEvent = (event: StoreEvent): void => void events.push(event);
  let streams = 0;
  const watch = async (): Promise<void> => {
    streams += 1;
    const next = (events.at(-1)?.revision ?? fromRevision - 1) + 1;
    try {
      await followWrites(endpoint.current(), next, { onEvent, signal });
    } catch {
      // The next stream delivers everything that this one missed.
    }
    endpoint.next();
  };
  const watching = repeat(watch, watchRestMs);
  return {
    events,
    resumed: () => streams - 1,
    stop: async () => {
      over.abort();
      await watching.stop();
    },
  };
}

/**
 * Follows all writes below the prefix on one member, from a revision on (etcd v3.6 `/v3/watch`, one JSON object
 * per line). Returns when the stream ends; rejects if it breaks or falls silent.
 */
async function followWrites(
  url: string,
  fromRevision: number,
  watch: { readonly onEvent: (event: StoreEvent) => void; readonly signal: AbortSignal },
): Promise<void> {
  const silent = new AbortController();
  const timer = setTimeout(() => {
    silent.abort(new Error("the watch timed out"));
  }, silenceMs);
  try {
    const response = await fetch(`${url}/v3/watch`, {
      method: "POST",
      body: JSON.stringify({ create_request: rangeFrom(fromRevision) }),
      signal: AbortSignal.any([watch.signal, silent.signal]),
    });
    for await (const line of linesOf(response)) {
      timer.refresh();
      for (const event of eventsIn(line)) watch.onEvent(event);
    }
  } finally {
    clearTimeout(timer);
  }
}

/** After this silence a watcher tries another endpoint, in milliseconds. */
const silenceMs = 1_000;

interface WatchLine {
  readonly result?: {
    readonly canceled?: boolean;
    readonly compact_revision?: string;
    readonly header?: { readonly revision?: string };
    readonly events?: readonly {
      readonly kv?: {
        readonly key?: string;
        readonly value?: string;
        readonly mod_revision?: string;
      };
    }[];
  };
}

function rangeFrom(revision: number): object {
  const last = keyPrefix.length - 1;
  const end = keyPrefix.slice(0, last) + String.fromCharCode(keyPrefix.charCodeAt(last) + 1);
  return {
    key: base64(keyPrefix),
    range_end: base64(end),
    start_revision: String(revision),
  };
}

async function* linesOf(response: Response): AsyncGenerator<string> {
  const decoder = new TextDecoder();
  let rest = "";
  for await (const part of response.body ?? []) {
    const lines = (rest + decoder.decode(part as Uint8Array, { stream: true })).split("\n");
    rest = lines.pop() ?? "";
    yield* lines.filter((line) => line !== "");
  }
}

function eventsIn(line: string): readonly StoreEvent[] {
  const { result } = JSON.parse(line) as WatchLine;
  if (result?.canceled === true) throw new Error("the watch was cancelled");
  return (result?.events ?? []).map(({ kv }) => ({
    key: fromBase64(kv?.key ?? ""),
    value: fromBase64(kv?.value ?? ""),
    revision: Number(kv?.mod_revision ?? 0),
  }));
}

/** How long a client waits for one endpoint, in milliseconds. */
const requestTimeoutMs = 500;

/** One call of etcd's JSON gateway. Rejects if the member returns an error or times out. */
export async function etcdCall(url: string, path: string, body: object): Promise<unknown> {
  const response = await fetch(`${url}/v3/${path}`, {
    method: "POST",
    body: JSON.stringify(body),
    signal: AbortSignal.timeout(requestTimeoutMs),
  });
  const text = await response.text();
  if (!response.ok) throw new Error(`${url}: ${text.slice(0, 200)}`);
  return JSON.parse(text);
}

export function base64(text: string): string {
  return Buffer.from(text, "utf8").toString("base64");
}

function fromBase64(text: string): string {
  return Buffer.from(text, "base64").toString("utf8");
}

/** Rotates through the endpoints, and stays on one while it works. */
function steadyEndpoint(urls: () => readonly string[]) {
  let turn = 0;
  return {
    current: (): string => {
      const all = urls();
      return all[turn % all.length] ?? "";
    },
    next: (): void => {
      turn += 1;
    },
  };
}

/** Repeats `turn` until it is stopped, and finishes the current turn. */
function repeat(turn: () => Promise<void>, restMs: number) {
  let isOver = false;
  const work = async (): Promise<void> => {
    while (!isOver) {
      await turn();
      await sleep(restMs);
    }
  };
  const ended = work();
  return {
    ended,
    stop: async (): Promise<void> => {
      isOver = true;
      await ended;
    },
  };
}
