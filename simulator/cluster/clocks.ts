import { setImmediate } from "node:timers/promises";

/** Simulated time. The simulated cluster waits only through `after` and never reads a real clock. */
export interface SimulatedClock {
  /** Simulated milliseconds since the start. */
  now(): number;
  /** Runs the callback once after `ms` simulated milliseconds. */
  after(ms: number, callback: () => void): { cancel(): void };
  /**
   * Calls `poll` after `ms`, and again after the delay that it returns, until it returns undefined. A poll that
   * returns a delay must have no side effects.
   */
  repeat(ms: number, poll: () => number | undefined): { cancel(): void };
}

export interface VirtualClock extends SimulatedClock {
  /** Advances by `ms` and runs the callbacks that become due, in order. */
  advance(ms: number): void;
  /**
   * Advances to the next callback that is not a repeating poll, and runs all callbacks due at that time. Returns
   * false if none is pending.
   */
  advanceToNext(): boolean;
}

/** A clock that is advanced explicitly. Callbacks due at the same time run in the order they were scheduled. */
export function virtualClock(): VirtualClock {
  const timers = timerQueue();
  let time = 0;
  let order = 0;
  let wasOnlyPoll = false;

  const run = (timer: Timer): void => {
    time = Math.max(time, timer.at);
    wasOnlyPoll = false;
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
    repeat(ms, poll) {
      const again = (): void => {
        const next = poll();
        if (next === undefined || timer.isCancelled) return;
        timer = set(next, again);
        wasOnlyPoll = true;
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
      // Timers scheduled from here on are left for the next call.
      let until: number | undefined;
      for (let next = timers.peek(); next !== undefined; next = timers.peek()) {
        if (until !== undefined && (next.at > time || next.order >= until)) break;
        timers.take();
        run(next);
        if (!wasOnlyPoll) until ??= order;
      }
      return until !== undefined;
    },
  };
}

interface ScaledClock extends SimulatedClock {
  /** Cancels all pending callbacks. */
  close(): void;
}

/** Scaled real time: with a factor of 0.01, a minute lasts 0.6 s. Pending callbacks do not keep the process alive. */
export function scaledClock(factor: number): ScaledClock {
  const start = performance.now();
  const timers = new Set<NodeJS.Timeout>();
  // A timer may fire slightly early, but its callback must see the time that it was scheduled for.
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
    repeat(ms, poll) {
      const again = (): void => {
        const next = poll();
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
  /** In simulated milliseconds. */
  readonly at: number;
  /** Breaks ties between timers that are due at the same time. */
  readonly order: number;
  readonly callback: () => void;
  isCancelled: boolean;
}

/** Timers, the earliest first. */
interface TimerQueue {
  add(timer: Timer): void;
  /** Returns the next timer that was not cancelled, without removing it. */
  peek(): Timer | undefined;
  /** Removes and returns the next timer that was not cancelled. */
  take(): Timer | undefined;
}

/** A binary heap, because thousands of timers can be pending. */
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

/** The start date of every simulation, in milliseconds since the Unix epoch. */
export const simulationEpoch = Date.UTC(2026, 0, 1);

/** Cached, because many objects are written in the same second. */
let last = { second: 0, text: textOf(0) };

function textOf(second: number): string {
  return new Date(second * 1_000).toISOString().replace(".000Z", "Z");
}

/** Simulated time in RFC 3339 with second precision, as Kubernetes formats it. */
export function timestampOf({ clock }: { readonly clock: SimulatedClock }): string {
  const second = Math.floor((simulationEpoch + clock.now()) / 1_000);
  if (second !== last.second) last = { second, text: textOf(second) };
  return last.text;
}

/** Yield to the event loop after this many callbacks, so that real timers and file I/O can run. */
const callbacksBetweenTurns = 1_000;

/** Advances the clock until the promise settles, and returns its result. Throws if no timer is pending. */
export async function settle<T>(clock: VirtualClock, promise: Promise<T>): Promise<T> {
  let isSettled = false;
  const outcome = promise.finally(() => {
    isSettled = true;
  });
  outcome.catch(() => undefined);
  await setImmediate();
  for (let callbacks = 1; !isSettledNow(); callbacks += 1) {
    if (!clock.advanceToNext())
      throw new Error("The promise never settled, and no timer is pending.");
    await (callbacks % callbacksBetweenTurns === 0 ? setImmediate() : drainMicrotasks());
  }
  return outcome;

  function isSettledNow(): boolean {
    return isSettled;
  }
}

const done = Promise.resolve();

/** Resolves once the microtask queue is empty. Much faster than an event loop iteration. */
export function drainMicrotasks(): Promise<void> {
  return new Promise((resolve) => {
    // Avoids `queueMicrotask`, for which Node.js creates an AsyncResource on every call.
    void done.then(() => {
      process.nextTick(resolve);
    });
  });
}

/** Resolves after `ms` on this clock. */
export function pause(clock: SimulatedClock, ms: number): Promise<void> {
  return new Promise((resolve) => clock.after(ms, resolve));
}
