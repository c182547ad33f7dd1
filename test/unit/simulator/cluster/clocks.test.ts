import assert from "node:assert/strict";
import fc from "fast-check";
import {
  pause,
  scaledClock,
  settle,
  type Timer,
  timerQueue,
  timestampOf,
  virtualClock,
} from "../../../../simulator/cluster/clocks";
import { smallCluster } from "./fixtures/small-cluster";

describe("virtualClock", () => {
  it("runs callbacks in time order, and ties in the order they were scheduled", () => {
    fc.assert(
      fc.property(fc.array(fc.nat(50), { maxLength: 40 }), (waits) => {
        const clock = virtualClock();
        const ran: { wait: number; index: number; at: number }[] = [];
        waits.forEach((wait, index) =>
          clock.after(wait, () => ran.push({ wait, index, at: clock.now() })),
        );
        clock.advance(50);
        const expected = waits
          .map((wait, index) => ({ wait, index, at: wait }))
          .sort((left, right) => left.wait - right.wait || left.index - right.index);
        assert.deepEqual(ran, expected);
      }),
    );
  });

  it("runs a nested timer that becomes due in the same advance", () => {
    const clock = virtualClock();
    const times: number[] = [];
    clock.after(10, () => clock.after(5, () => times.push(clock.now())));
    clock.advance(14);
    assert.deepEqual(times, []);
    clock.advance(1);
    assert.deepEqual(times, [15]);
  });

  it("advances to the next callback and returns false when none is left", () => {
    const clock = virtualClock();
    clock.after(1_000, () => undefined);
    assert.equal(clock.advanceToNext(), true);
    assert.equal(clock.now(), 1_000);
    assert.equal(clock.advanceToNext(), false);
  });

  it("does not run cancelled callbacks", () => {
    const clock = virtualClock();
    const timer = clock.after(1, () => assert.fail("ran"));
    timer.cancel();
    assert.equal(clock.advanceToNext(), false);
  });

  it("repeats a poll after the delay it returns, and skips over repeating polls", () => {
    const clock = virtualClock();
    const polls: number[] = [];
    const pauses = [3, 4];
    clock.repeat(2, () => {
      polls.push(clock.now());
      return pauses.shift();
    });
    clock.after(4, () => polls.push(-1));
    assert.equal(clock.advanceToNext(), true);
    assert.deepEqual(polls, [2, -1]);
    assert.equal(clock.advanceToNext(), true);
    assert.deepEqual(polls, [2, -1, 5, 9]);
    assert.equal(clock.advanceToNext(), false);
  });

  it("stops repeating a cancelled poll, even if it is cancelled while running", () => {
    const clock = virtualClock();
    let polls = 0;
    const looking = clock.repeat(1, () => {
      polls += 1;
      if (polls === 2) looking.cancel();
      return 1;
    });
    clock.advance(10);
    assert.equal(polls, 2);
  });
});

describe("scaledClock", () => {
  it("lets a virtual hour pass in a few real milliseconds", async () => {
    const clock = scaledClock(1e-6);
    const hour = 3_600_000;
    await new Promise<void>((resolve) => clock.after(hour, resolve));
    assert.ok(clock.now() >= hour);
    clock.close();
  });

  it("has reached a callback's scheduled time when it runs", async () => {
    const clock = scaledClock(0.01);
    const lateness = await Promise.all(
      [100, 150, 250, 333].map(
        (wait) =>
          new Promise<number>((resolve) => {
            const due = clock.now() + wait;
            clock.after(wait, () => resolve(clock.now() - due));
          }),
      ),
    );
    assert.ok(
      lateness.every((late) => late >= 0),
      lateness.join(", "),
    );
    clock.close();
  });

  it("does not run callbacks after cancel or close", async () => {
    const clock = scaledClock(1e-6);
    clock.after(1, () => assert.fail("cancelled")).cancel();
    const other = scaledClock(1e-6);
    other.after(1, () => assert.fail("closed"));
    other.close();
    await new Promise<void>((resolve) => clock.after(10_000_000, resolve));
    clock.close();
  });

  it("repeats a poll until it returns undefined", async () => {
    const clock = scaledClock(1e-6);
    const pauses = [1_000, 2_000, undefined];
    let polls = 0;
    await new Promise<void>((resolve) =>
      clock.repeat(500, () => {
        const pause = pauses[polls++];
        if (pause === undefined) resolve();
        return pause;
      }),
    );
    assert.equal(polls, 3);
    assert.ok(clock.now() >= 3_500);
    clock.close();
  });
});

function timerAt(at: number, order: number): Timer {
  return { at, order, callback: () => undefined, isCancelled: false };
}

describe("timerQueue", () => {
  it("returns timers by time and then by order, skipping cancelled ones", () => {
    const entry = fc.record({ at: fc.nat(20), isCancelled: fc.boolean() });
    fc.assert(
      fc.property(fc.array(entry, { maxLength: 60 }), (entries) => {
        const queue = timerQueue();
        const timers = entries.map(({ at }, order) => timerAt(at, order));
        for (const timer of timers) queue.add(timer);
        entries.forEach(({ isCancelled }, index) => {
          const timer = timers[index];
          if (timer !== undefined) timer.isCancelled = isCancelled;
        });
        const wanted = timers
          .filter(({ isCancelled }) => !isCancelled)
          .sort((left, right) => left.at - right.at || left.order - right.order);
        assert.deepEqual(
          wanted.map(() => queue.take()),
          wanted,
        );
        assert.equal(queue.take(), undefined);
      }),
    );
  });

  it("peeks at the next timer without removing it", () => {
    const queue = timerQueue();
    assert.equal(queue.peek(), undefined);
    const timer = timerAt(1, 0);
    queue.add(timer);
    assert.equal(queue.peek(), timer);
    assert.equal(queue.take(), timer);
  });
});

describe("timestampOf", () => {
  it("formats simulated time as RFC 3339 with second precision", () => {
    const { sim, clock } = smallCluster({ controlPlanes: 1, workers: 0 });
    assert.equal(timestampOf(sim), "2026-01-01T00:00:00Z");
    clock.advance(90_500);
    assert.equal(timestampOf(sim), "2026-01-01T00:01:30Z");
  });
});

describe("settle", () => {
  it("advances the clock as far as the promise needs", async () => {
    const clock = virtualClock();
    const wait = (ms: number) => new Promise<void>((resolve) => clock.after(ms, resolve));
    const chain = wait(10)
      .then(() => wait(20))
      .then(() => "done");
    clock.after(1_000, () => assert.fail("too far"));
    assert.equal(await settle(clock, chain), "done");
    assert.equal(clock.now(), 30);
  });

  it("drains long and nested promise chains between callbacks", async () => {
    const clock = virtualClock();
    const seen: number[] = [];
    const procedure = async (): Promise<void> => {
      while (seen.length < 5) {
        await new Promise<void>((resolve) => clock.after(1, resolve));
        for (let step = 0; step < 50; step += 1) await Promise.all([Promise.resolve(step)]);
        seen.push(clock.now());
      }
    };
    for (let at = 0; at < 5; at += 0.1) clock.after(at, () => undefined);
    await settle(clock, procedure());
    assert.deepEqual(seen, [1, 2, 3, 4, 5]);
  });

  it("lets real timers run during a long simulation", async () => {
    const clock = virtualClock();
    let hasTurn = false;
    setImmediate(() => setImmediate(() => (hasTurn = true)));
    const tick = (): void => void clock.after(1, tick);
    tick();
    await settle(clock, new Promise<void>((resolve) => clock.after(10_000, resolve)));
    assert.ok(hasTurn);
  });

  it("rejects with the error that a callback throws", async () => {
    const clock = virtualClock();
    clock.after(1, () => {
      throw new Error("broken callback");
    });
    await assert.rejects(settle(clock, new Promise(() => undefined)), /broken callback/);
  });

  it("propagates a rejection", async () => {
    await assert.rejects(settle(virtualClock(), Promise.reject(new Error("no"))), /no/);
  });

  it("throws instead of hanging if the promise can never settle", async () => {
    await assert.rejects(settle(virtualClock(), new Promise(() => undefined)), /never settled/);
  });
});

describe("pause", () => {
  it("resolves after the given time and not before", async () => {
    const { clock } = smallCluster();
    let isOver = false;
    const waiting = pause(clock, 50).then(() => (isOver = true));
    clock.advance(49);
    await Promise.resolve();
    assert.equal(isOver, false);
    clock.advance(1);
    await waiting;
    assert.equal(isOver, true);
  });
});
