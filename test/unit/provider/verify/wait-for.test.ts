import assert from "node:assert/strict";
import fc from "fast-check";
import type { Message } from "../../../../provider/errors/message";
import { render } from "../../../../provider/errors/render";
import { rememberSecrets } from "../../../../provider/errors/redact";
import { PortError } from "../../../../provider/ports";
import {
  type PollResult,
  withRetry,
  type Wait,
  waitFor,
  type WaitResult,
} from "../../../../provider/verify/wait-for";
import { settle, virtualClock } from "../../../../simulator/cluster/clocks";
import { simulate } from "../../../simulation/simulate";
import { sampleError } from "../../../support/sample-error";
import { eventLines } from "../../../../provider/model/progress-event";
import { adaptivePause } from "../../../../provider/verify/wait-pacing";

interface Outcome<T> {
  readonly result: WaitResult<T>;
  readonly lines: readonly string[];
  readonly tookMs: number;
}

/** Waits in virtual time. Each poll returns the next result, and the last one repeats. */
async function waitWith<T>(
  results: readonly [() => PollResult<T>, ...(() => PollResult<T>)[]],
  wait: Partial<Wait<T>> = {},
  clock = virtualClock(),
): Promise<Outcome<T>> {
  const lines: string[] = [];
  const record = (line: Message): void => void lines.push(render(line));
  let polls = 0;
  const result = await settle(
    clock,
    waitFor<T>(
      {
        clock: {
          now: () => clock.now(),
          sleep: (ms) => new Promise((resolve) => void clock.after(ms, resolve)),
        },
        reporter: { emit: eventLines(record), info: record, warn: record },
      },
      {
        what: "the moon",
        deadlineMs: 100_000,
        intervalMs: 10_000,
        poll: () => {
          const response = results[Math.min(polls++, results.length - 1)] ?? results[0];
          return new Promise((resolve) => {
            resolve(response());
          });
        },
        ...wait,
      },
    ),
  );
  return { result, lines, tookMs: clock.now() };
}

const yes = (): PollResult<string> => ({ kind: "passed", value: "up" });
const no = (): PollResult<string> => ({ kind: "waiting", reason: "still down" });

const silence = (): never => {
  throw new PortError({ kind: "unreachable", message: "request timed out" });
};

describe("waitFor", () => {
  it("reports no timeout of its condition if the last poll got no answer", async () => {
    await assert.rejects(waitWith([no, silence]), { code: "CLUSTER_CALL_FAILED" });
  });

  it("takes silence for a timeout if it waits for a response", async () => {
    const { result } = await waitWith([no, silence], { awaitsResponse: true });
    assert.equal(result.kind, "timed-out");
  });

  it("redacts a secret before truncating the reason", async () => {
    rememberSecrets("password: correct-horse-battery");
    const reason = `${"x".repeat(185)} correct-horse-battery`;
    const { lines } = await waitWith([() => ({ kind: "waiting", reason, remedy: "Repair it." })], {
      deadlineMs: 1,
    });
    assert.doesNotMatch(lines.join(), /correct/);
  });

  const events: readonly [string, eventMs: number, tookMs: number][] = [
    ["at its event", 3_000, 3_000],
    ["after the minimum delay if its event comes sooner", 1, 250],
    ["after the full interval without an event", 99_000, 10_000],
  ];
  for (const [title, eventMs, expectedMs] of events)
    it(`polls again ${title}`, async () => {
      const clock = virtualClock();
      const nextEvent = () => new Promise<void>((resolve) => void clock.after(eventMs, resolve));
      assert.equal((await waitWith([no, yes], { nextEvent }, clock)).tookMs, expectedMs);
    });

  it("restarts the deadline on each new minimum of missing items", async () => {
    const missing = (count: number) => (): PollResult<string> => ({
      kind: "waiting",
      reason: `${String(count)} are missing`,
      missing: count,
    });
    const slow = { deadlineMs: 10_000, intervalMs: 8_000 };
    const { result } = await waitWith([missing(3), missing(2), missing(1), yes], slow);
    assert.equal(result.kind, "passed");
    // A result without a count does not affect the minimum.
    const uncounted = Array.from({ length: 12 }, (_, index) => [no, missing(12 - index)]).flat();
    const short = { deadlineMs: 3_000, intervalMs: 8_000 };
    const between = await waitWith([no, ...uncounted, yes], short);
    assert.equal(between.result.kind, "passed");
    assert.ok(between.tookMs > 6_000, String(between.tookMs));
    const back = await waitWith([missing(2), missing(3), missing(2)], slow);
    assert.equal(back.result.kind, "timed-out");
    assert.equal(back.tookMs, 10_000);
  });

  it("returns the value of the first passing poll without waiting", async () => {
    const { result, tookMs, lines } = await waitWith([yes]);
    assert.deepEqual(result, { kind: "passed", value: "up" });
    assert.equal(tookMs, 0);
    assert.deepEqual(lines, []);
  });

  for (const [title, results, passedAt, expectedMs] of [
    ["an old pass", [yes], -10_000, 0],
    ["a recent pass", [yes], -4_000, 6_000],
    ["no pass", [yes], undefined, 10_000],
    ["a pass that a failed poll follows", [no, yes], -10_000, 10_250],
  ] as const)
    it(`confirms within ${expectedMs} ms after ${title} before the wait`, async () => {
      const wait = { consecutivePasses: 2, passedAt: () => passedAt };
      assert.equal((await waitWith(results, wait)).tookMs, expectedMs);
    });

  it("times out at the deadline with the last reason", async () => {
    const { result, tookMs } = await waitWith([no]);
    assert.deepEqual(result, { kind: "timed-out", lastReason: "still down", remedy: "" });
    assert.equal(tookMs, 100_000);
  });

  it("polls a last time at the deadline", async () => {
    const { result, tookMs } = await waitWith([no, no, yes], { deadlineMs: 300 });
    assert.equal(result.kind, "passed");
    assert.equal(tookMs, 300);
  });

  it("polls once more after a poll that spanned the deadline", async () => {
    const clock = virtualClock();
    let polls = 0;
    const poll = (): Promise<PollResult<string>> =>
      new Promise((resolve) => {
        const response = polls++ === 0 ? no() : yes();
        clock.after(response.kind === "waiting" ? 200_000 : 0, () => {
          resolve(response);
        });
      });
    const { result, tookMs } = await waitWith([no], { poll }, clock);
    assert.deepEqual([result.kind, polls, tookMs], ["passed", 2, 200_000]);
  });

  it("detects completion at most 10% late, with a bounded number of polls", async () => {
    for (const overAfterMs of [1_000, 20_000, 90_000]) {
      let polls = 0;
      const clock = virtualClock();
      const poll = (): Promise<PollResult<string>> => {
        polls += 1;
        return Promise.resolve(clock.now() >= overAfterMs ? yes() : no());
      };
      const { tookMs } = await waitWith([yes], { poll }, clock);
      assert.ok(tookMs <= overAfterMs * 1.1 + 250, `${overAfterMs}: ${tookMs} ms`);
      assert.ok(polls <= 60, `${polls} looks`);
    }
  });

  it("polls immediately when woken", async () => {
    const clock = virtualClock();
    let isOver = false;
    const wakeUp = new Promise<void>((resolve) => {
      clock.after(61_234, () => {
        isOver = true;
        resolve();
      });
    });
    const poll = (): Promise<PollResult<string>> => Promise.resolve(isOver ? yes() : no());
    const { tookMs } = await waitWith([yes], { poll, wakeUp }, clock);
    assert.equal(tookMs, 61_234);
  });

  it("counts consecutive passes only while the key stays the same", async () => {
    const at = (value: string) => (): PollResult<string> => ({ kind: "passed", value });
    const { result, tookMs } = await waitWith([at("a"), at("b"), at("b")], {
      consecutivePasses: 2,
      passIntervalMs: 3_000,
      sameIn: (value) => value,
    });
    assert.deepEqual(result, { kind: "passed", value: "b" });
    assert.equal(tookMs, 6_000);
  });

  it("starts counting again when a pass is followed by a failure", async () => {
    const { result, tookMs } = await waitWith([yes, no, yes, yes], { consecutivePasses: 2 });
    assert.equal(result.kind, "passed");
    assert.equal(tookMs, 10_000 + 1_000 + 10_000);
  });

  it("reports each new reason once, then a heartbeat every 30 s, prefixed with the node", async () => {
    const { lines } = await waitWith([no], { node: "cp-1", deadlineMs: 65_000 });
    assert.equal(lines.length, 3);
    assert.equal(lines[0], "cp-1: waiting for the moon: still down");
    assert.match(lines[1] ?? "", /^cp-1: still waiting for the moon \(3\d s\): still down$/);
    assert.match(lines[2] ?? "", /^cp-1: still waiting for the moon \(1 min \d s\): still down$/);
  });

  it("treats a PortError as not yet", async () => {
    const fail = (): never => {
      throw new PortError({ kind: "unreachable", message: "no route" });
    };
    const { result, lines } = await waitWith<string>([fail, yes]);
    assert.equal(result.kind, "passed");
    assert.deepEqual(lines, ["waiting for the moon: no route"]);
  });

  it("reports the cause of a failed observation", async () => {
    const fail = (): never => {
      throw sampleError("CLUSTER_CALL_FAILED", { values: { reason: "no quorum" } });
    };
    const { lines } = await waitWith<string>([fail, yes]);
    assert.deepEqual(lines, ["waiting for the moon: no quorum."]);
  });

  it("throws the error of a failed poll immediately", async () => {
    const error = sampleError("RUN_BROKE");
    await assert.rejects(waitWith([no, () => ({ kind: "failed", error })]), error);
  });

  it("rethrows an unexpected error from the poll", async () => {
    const broken = (): never => {
      throw new TypeError("undefined is not a function");
    };
    await assert.rejects(waitWith<string>([broken]), TypeError);
  });

  it("truncates a long reason in the status, and returns it in full", async () => {
    const reason = "x".repeat(500);
    const { result, lines } = await waitWith(
      [() => ({ kind: "waiting", reason, remedy: "Repair it." })],
      {
        deadlineMs: 1_000,
      },
    );
    assert.deepEqual(result, { kind: "timed-out", lastReason: reason, remedy: "Repair it." });
    assert.equal(lines[0], `waiting for the moon: ${"x".repeat(200)}…`);
  });
});

describe("adaptivePause", () => {
  it("starts at 250 ms and grows with the elapsed time", () => {
    assert.equal(adaptivePause(0, 5_000), 250);
    assert.equal(adaptivePause(20_000, 5_000), 2_000);
    assert.equal(adaptivePause(3_600_000, 5_000), 5_000);
  });

  it("is an integer that never shrinks or exceeds its bound", () => {
    fc.assert(
      fc.property(fc.nat(), fc.nat(), fc.integer({ min: 1, max: 60_000 }), (a, b, longest) => {
        const [first, second] = [Math.min(a, b), Math.max(a, b)];
        const pause = adaptivePause(second, longest);
        assert.ok(adaptivePause(first, longest) <= pause && pause <= longest);
        assert.ok(Number.isInteger(pause) && pause > 0);
      }),
    );
  });
});

export const silent = new PortError({ kind: "unreachable", message: "connection refused" });

describe("withRetry", () => {
  it("retries while the API is unreachable", async () => {
    const { settle, start } = simulate();
    let calls = 0;
    const request = () => (++calls < 4 ? Promise.reject(silent) : Promise.resolve("here"));
    const response = withRetry(start().ports, {
      node: "w-1",
      what: "a response",
      request,
    });
    assert.equal(await settle(response), "here");
    assert.equal(calls, 4);
  });

  it("gives up after two minutes with the last error", async () => {
    const { settle, start, clock } = simulate();
    const request = () => Promise.reject(silent);
    await assert.rejects(
      settle(withRetry(start().ports, { node: "w-1", what: "a response", request })),
      /w-1: waited for a response: connection refused[^]*Code: CLUSTER_CALL_FAILED$/,
    );
    assert.ok(clock.now() >= 120_000 && clock.now() < 130_000, String(clock.now()));
  });

  it("does not retry for a node that has left", async () => {
    const { settle, start, clock } = simulate();
    const request = () =>
      Promise.reject(sampleError("NODE_LEFT_KUBERNETES", { values: { node: "w-1" } }));
    await assert.rejects(
      settle(withRetry(start().ports, { node: "w-1", what: "a response", request })),
      { code: "NODE_LEFT_KUBERNETES" },
    );
    assert.ok(clock.now() < 1_000, String(clock.now()));
  });
});

describe("a wait during which the cluster keeps going down", () => {
  it("ends without a verdict", async () => {
    const clock = virtualClock();
    const ignore = (): void => undefined;
    const ports = {
      clock: {
        now: () => clock.now(),
        sleep: (ms: number) => new Promise<void>((resolve) => void clock.after(ms, resolve)),
      },
      reporter: { emit: ignore, info: ignore, warn: ignore },
      connection: {
        // It ends after an hour, so that the test does.
        outages: () => Math.floor(Math.min(clock.now(), 3_600_000) / 30_000),
        confirm: () => Promise.resolve(),
      },
    };
    const poll = () => Promise.resolve({ kind: "waiting", reason: "not yet" } as const);
    const wait = waitFor(ports, {
      what: "the moon",
      deadlineMs: 100_000,
      intervalMs: 10_000,
      poll,
    });
    await assert.rejects(settle(clock, wait), { code: "CLUSTER_CALL_FAILED" });
  });
});
