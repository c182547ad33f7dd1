import { setImmediate } from "node:timers/promises";

/** Time of the world. Everything in the world waits by `after`; nothing there reads a real clock. */
export interface SimulatedClock {
  /** Milliseconds of world time since the start. */
  now(): number;
  /** Runs the callback once after so many milliseconds of world time. */
  after(ms: number, callback: () => void): { cancel(): void };
  /**
   * Calls `look` after `ms`, and again after as many as it gives, until it gives undefined. A look that is repeated
   * must change nothing.
   */
  repeat(ms: number, look: () => number | undefined): { cancel(): void };
}

export interface VirtualClock extends SimulatedClock {
  /** Lets so many milliseconds pass and runs, in order, every callback that falls due in them. */
  advance(ms: number): void;
  /**
   * Jumps to the next callback that is more than a repeated look, and runs all that wait for the same moment; false when
   * none is waiting.
   */
  advanceToNext(): boolean;
}

/** Time that only moves when told to. Callbacks of one time run in the order in which they were set. */
export function virtualClock(): VirtualClock {
  const timers = timerQueue();
  let time = 0;
  let order = 0;
  let wasOnlyLook = false;

  const run = (timer: Timer): void => {
    time = Math.max(time, timer.at);
    wasOnlyLook = false;
    timer.callback();
  };
  const set = (ms: number, callback: () => void): Timer => {
    const timer = { at: time + Math.max(0, ms), order: order++, callback, isCancelled: false };
    timers.add(timer);
    return timer;
  };

  return {
    now: () => time,
    after(ms, callback) {
      const timer = set(ms, callback);
      return {
        cancel: () => {
          timer.isCancelled = true;
        },
      };
    },
    repeat(ms, look) {
      const again = (): void => {
        const next = look();
        if (next === undefined || timer.isCancelled) return;
        timer = set(next, again);
        wasOnlyLook = true;
      };
      let timer = set(ms, again);
      return {
        cancel: () => {
          timer.isCancelled = true;
        },
      };
    },
    advance(ms) {
      const end = time + ms;
      for (let next = timers.peek(); next !== undefined && next.at <= end; next = timers.peek()) {
        timers.take();
        run(next);
      }
      time = end;
    },
    advanceToNext() {
      // Those that are set from now on have their own turn.
      let until: number | undefined;
      for (let next = timers.peek(); next !== undefined; next = timers.peek()) {
        if (until !== undefined && (next.at > time || next.order >= until)) break;
        timers.take();
        run(next);
        if (!wasOnlyLook) until ??= order;
      }
      return until !== undefined;
    },
  };
}

interface ScaledClock extends SimulatedClock {
  /** Cancels every callback that waits. */
  close(): void;
}

/** Real time, shortened: a factor of 0.01 makes a minute last 0.6 s. Waiting callbacks keep no program alive. */
export function scaledClock(factor: number): ScaledClock {
  const start = performance.now();
  const timers = new Set<NodeJS.Timeout>();
  // A timer may fire a moment early; for its callback the time that it waited for has come.
  let reached = 0;
  const now = (): number => Math.max(reached, (performance.now() - start) / factor);

  const after: SimulatedClock["after"] = (ms, callback) => {
    const due = now() + Math.max(0, ms);
    const timer = setTimeout(
      () => {
        timers.delete(timer);
        reached = Math.max(reached, due);
        callback();
      },
      Math.max(0, ms) * factor,
    );
    timer.unref();
    timers.add(timer);
    return {
      cancel: () => {
        clearTimeout(timer);
        timers.delete(timer);
      },
    };
  };

  return {
    now,
    after,
    repeat(ms, look) {
      const again = (): void => {
        const next = look();
        if (next !== undefined) timer = after(next, again);
      };
      let timer = after(ms, again);
      return {
        cancel: () => {
          timer.cancel();
        },
      };
    },
    close() {
      for (const timer of timers) clearTimeout(timer);
      timers.clear();
    },
  };
}

export interface Timer {
  /** Milliseconds of world time. */
  readonly at: number;
  /** Of timers of one time the lower one comes first. */
  readonly order: number;
  readonly callback: () => void;
  isCancelled: boolean;
}

/** Timers, the earliest first. */
interface TimerQueue {
  add(timer: Timer): void;
  /** The next timer that was not cancelled, which stays. */
  peek(): Timer | undefined;
  /** Takes the next timer that was not cancelled. */
  take(): Timer | undefined;
}

/** A binary heap: the timers that wait are thousands, and each of them is taken once. */
export function timerQueue(): TimerQueue {
  const heap: Timer[] = [];

  const peek = (): Timer | undefined => {
    while (heap[0]?.isCancelled === true) removeFirst(heap);
    return heap[0];
  };
  return {
    add(timer) {
      heap.push(timer);
      moveUp(heap, heap.length - 1);
    },
    peek,
    take() {
      const first = peek();
      if (first !== undefined) removeFirst(heap);
      return first;
    },
  };
}

function removeFirst(heap: Timer[]): void {
  const last = heap.pop();
  if (last === undefined || heap.length === 0) return;
  heap[0] = last;
  moveDown(heap);
}

function moveDown(heap: Timer[]): void {
  let index = 0;
  for (;;) {
    const left = 2 * index + 1;
    const child = isEarlier(heap[left + 1], heap[left]) ? left + 1 : left;
    if (!swapIfEarlier(heap, child, index)) return;
    index = child;
  }
}

function isEarlier(left: Timer | undefined, right: Timer | undefined): boolean {
  if (left === undefined || right === undefined) return false;
  return left.at < right.at || (left.at === right.at && left.order < right.order);
}

function swapIfEarlier(heap: Timer[], lower: number, upper: number): boolean {
  const [below, above] = [heap[lower], heap[upper]];
  if (below === undefined || above === undefined || !isEarlier(below, above)) return false;
  heap[lower] = above;
  heap[upper] = below;
  return true;
}

function moveUp(heap: Timer[], from: number): void {
  let index = from;
  while (index > 0) {
    const parent = (index - 1) >> 1;
    if (!swapIfEarlier(heap, index, parent)) return;
    index = parent;
  }
}

/** The date at which every world begins, in milliseconds since 1970. */
export const beginning = Date.UTC(2026, 0, 1);

/** Many objects are written in one moment. */
let last = { second: 0, text: textOf(0) };

function textOf(second: number): string {
  return new Date(second * 1_000).toISOString().replace(".000Z", "Z");
}

/** World time as RFC 3339 with seconds, as Kubernetes writes it. */
export function timestampOf({ clock }: { readonly clock: SimulatedClock }): string {
  const second = Math.floor((beginning + clock.now()) / 1_000);
  if (second !== last.second) last = { second, text: textOf(second) };
  return last.text;
}

/** After so many callbacks the event loop gets a turn, for real timers and files. */
const callbacksBetweenTurns = 1_000;

/** Moves the clock until the promise is settled, and gives its outcome. Throws when nothing is left to wait for. */
export async function settle<T>(clock: VirtualClock, promise: Promise<T>): Promise<T> {
  let isSettled = false;
  const outcome = promise.finally(() => {
    isSettled = true;
  });
  outcome.catch(() => undefined);
  await setImmediate();
  for (let callbacks = 1; !isSettledNow(); callbacks += 1) {
    if (!clock.advanceToNext()) throw new Error("Nothing is left to wait for: never settled.");
    await (callbacks % callbacksBetweenTurns === 0 ? setImmediate() : chainsEnd());
  }
  return outcome;

  function isSettledNow(): boolean {
    return isSettled;
  }
}

const done = Promise.resolve();

/** Resolves when no other promise has anything left to do: many times as fast as a turn of the event loop. */
export function chainsEnd(): Promise<void> {
  return new Promise((resolve) => {
    // For each call of `queueMicrotask` Node.js makes an AsyncResource.
    void done.then(() => {
      process.nextTick(resolve);
    });
  });
}

/** Resolves after so many milliseconds of this clock. */
export function pause(clock: SimulatedClock, ms: number): Promise<void> {
  return new Promise((resolve) => clock.after(ms, resolve));
}
