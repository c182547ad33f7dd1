import assert from "node:assert/strict";
import fc from "fast-check";
import { rememberSecrets } from "../../../../provider/errors/redact";
import { UpgradeError } from "../../../../provider/errors/upgrade-error";
import { PortError } from "../../../../provider/ports";
import {
  adaptivePause,
  type Look,
  withRetry,
  type Wait,
  waitFor,
  type WaitResult,
} from "../../../../provider/verify/wait-for";
import { settle, virtualClock } from "../../../../simulator/cluster/clocks";
import { simulate } from "../../../simulation/simulate";

interface Outcome<T> {
  readonly result: WaitResult<T>;
  readonly lines: readonly string[];
  readonly tookMs: number;
}

/** Waits in virtual time with a look that gives these answers, the last one for ever. */
async function waitWith<T>(
  answers: readonly [() => Look<T>, ...(() => Look<T>)[]],
  wait: Partial<Wait<T>> = {},
  clock = virtualClock(),
): Promise<Outcome<T>> {
  const lines: string[] = [];
  const tell = (line: string): void => void lines.push(line);
  let looks = 0;
  const result = await settle(
    clock,
    waitFor<T>(
      {
        clock: {
          now: () => clock.now(),
          sleep: (ms) => new Promise((resolve) => void clock.after(ms, resolve)),
        },
        reporter: { status: tell, info: tell, warn: tell },
      },
      {
        what: "the moon",
        deadlineMs: 100_000,
        intervalMs: 10_000,
        look: () => {
          const answer = answers[Math.min(looks++, answers.length - 1)] ?? answers[0];
          return new Promise((resolve) => {
            resolve(answer());
          });
        },
        ...wait,
      },
    ),
  );
  return { result, lines, tookMs: clock.now() };
}

const yes = (): Look<string> => ({ kind: "passed", value: "up" });
const no = (): Look<string> => ({ kind: "waiting", reason: "still down" });

describe("waitFor", () => {
  it("leaves no half of a secret where it cuts an answer", async () => {
    rememberSecrets("password: correct-horse-battery");
    const reason = `${"x".repeat(185)} correct-horse-battery`;
    const { lines } = await waitWith([() => ({ kind: "waiting", reason, remedy: "Repair it." })], {
      deadlineMs: 1,
    });
    assert.doesNotMatch(lines.join(), /correct/);
  });

  it("begins its deadline anew whenever fewer things are missing than ever before", async () => {
    const missing = (count: number) => (): Look<string> => ({
      kind: "waiting",
      reason: `${String(count)} are missing`,
      missing: count,
    });
    const slow = { deadlineMs: 10_000, intervalMs: 8_000 };
    const { result } = await waitWith([missing(3), missing(2), missing(1), yes], slow);
    assert.equal(result.kind, "passed");
    // An answer that tells no number is neither progress nor none.
    const untold = Array.from({ length: 12 }, (_, place) => [no, missing(12 - place)]).flat();
    const short = { deadlineMs: 3_000, intervalMs: 8_000 };
    const between = await waitWith([no, ...untold, yes], short);
    assert.equal(between.result.kind, "passed");
    assert.ok(between.tookMs > 6_000, String(between.tookMs));
    const back = await waitWith([missing(2), missing(3), missing(2)], slow);
    assert.equal(back.result.kind, "timed-out");
    assert.equal(back.tookMs, 10_000);
  });

  it("gives the value of the first look that passes, without waiting", async () => {
    const { result, tookMs, lines } = await waitWith([yes]);
    assert.deepEqual(result, { kind: "passed", value: "up" });
    assert.equal(tookMs, 0);
    assert.deepEqual(lines, []);
  });

  it("gives up with the last answer when time is over, and not before", async () => {
    const { result, tookMs } = await waitWith([no]);
    assert.deepEqual(result, { kind: "timed-out", lastAnswer: "still down", remedy: "" });
    assert.equal(tookMs, 100_000);
  });

  it("looks a last time when the deadline comes before the next look", async () => {
    const { result, tookMs } = await waitWith([no, no, yes], { deadlineMs: 300 });
    assert.equal(result.kind, "passed");
    assert.equal(tookMs, 300);
  });

  it("looks once more after a look that lasted until time was over", async () => {
    const clock = virtualClock();
    let looks = 0;
    const look = (): Promise<Look<string>> =>
      new Promise((resolve) => {
        const answer = looks++ === 0 ? no() : yes();
        clock.after(answer.kind === "waiting" ? 200_000 : 0, () => {
          resolve(answer);
        });
      });
    const { result, tookMs } = await waitWith([no], { look }, clock);
    assert.deepEqual([result.kind, looks, tookMs], ["passed", 2, 200_000]);
  });

  it("sees what is over at most a tenth of its time late, and does not look all the time", async () => {
    for (const overAfterMs of [1_000, 20_000, 90_000]) {
      let looks = 0;
      const clock = virtualClock();
      const look = (): Promise<Look<string>> => {
        looks += 1;
        return Promise.resolve(clock.now() >= overAfterMs ? yes() : no());
      };
      const { tookMs } = await waitWith([yes], { look }, clock);
      assert.ok(tookMs <= overAfterMs * 1.1 + 250, `${overAfterMs}: ${tookMs} ms`);
      assert.ok(looks <= 60, `${looks} looks`);
    }
  });

  it("looks at once when it is woken", async () => {
    const clock = virtualClock();
    let isOver = false;
    const wakeUp = new Promise<void>((resolve) => {
      clock.after(61_234, () => {
        isOver = true;
        resolve();
      });
    });
    const look = (): Promise<Look<string>> => Promise.resolve(isOver ? yes() : no());
    const { tookMs } = await waitWith([yes], { look, wakeUp }, clock);
    assert.equal(tookMs, 61_234);
  });

  it("counts passes in a row only while what must be the same is the same", async () => {
    const at = (value: string) => (): Look<string> => ({ kind: "passed", value });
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

  it("tells each new answer once, then a heartbeat every 30 s, with the node's name first", async () => {
    const { lines } = await waitWith([no], { node: "cp-1", deadlineMs: 65_000 });
    assert.equal(lines.length, 3);
    assert.equal(lines[0], "cp-1: waiting for the moon: still down");
    assert.match(lines[1] ?? "", /^cp-1: still waiting for the moon \(3\d s\): still down$/);
    assert.match(lines[2] ?? "", /^cp-1: still waiting for the moon \(1 min \d s\): still down$/);
  });

  it("takes an error of a port for not yet", async () => {
    const fail = (): never => {
      throw new PortError({ kind: "unreachable", message: "no route" });
    };
    const { result, lines } = await waitWith<string>([fail, yes]);
    assert.equal(result.kind, "passed");
    assert.deepEqual(lines, ["waiting for the moon: no route"]);
  });

  it("tells why an observation failed, not only that it did", async () => {
    const fail = (): never => {
      throw new UpgradeError("CLUSTER_CALL_FAILED", { values: { reason: "no quorum" } });
    };
    const { lines } = await waitWith<string>([fail, yes]);
    assert.deepEqual(lines, ["waiting for the moon: no quorum."]);
  });

  it("throws the error of a hopeless look at once", async () => {
    const error = new UpgradeError("RUN_BROKE");
    await assert.rejects(waitWith([no, () => ({ kind: "hopeless", error })]), error);
  });

  it("does not hide a mistake in the look", async () => {
    const broken = (): never => {
      throw new TypeError("undefined is not a function");
    };
    await assert.rejects(waitWith<string>([broken]), TypeError);
  });

  it("cuts a long answer in a line, and gives it whole at the end", async () => {
    const reason = "x".repeat(500);
    const { result, lines } = await waitWith(
      [() => ({ kind: "waiting", reason, remedy: "Repair it." })],
      {
        deadlineMs: 1_000,
      },
    );
    assert.deepEqual(result, { kind: "timed-out", lastAnswer: reason, remedy: "Repair it." });
    assert.equal(lines[0], `waiting for the moon: ${"x".repeat(200)}…`);
  });
});

describe("adaptivePause", () => {
  it("is a quarter of a second at first and grows with what was waited", () => {
    assert.equal(adaptivePause(0, 5_000), 250);
    assert.equal(adaptivePause(20_000, 5_000), 2_000);
    assert.equal(adaptivePause(3_600_000, 5_000), 5_000);
  });

  it("never shrinks, never exceeds its bound, and is a whole number", () => {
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

describe("patiently", () => {
  it("asks again while the API does not answer", async () => {
    const { settle, start } = simulate();
    let asked = 0;
    const ask = () => (++asked < 4 ? Promise.reject(silent) : Promise.resolve("here"));
    const answer = withRetry(start().ports, { node: "w-1", what: "an answer", ask });
    assert.equal(await settle(answer), "here");
    assert.equal(asked, 4);
  });

  it("gives up after two minutes and says what it heard last", async () => {
    const { settle, start, clock } = simulate();
    const ask = () => Promise.reject(silent);
    await assert.rejects(
      settle(withRetry(start().ports, { node: "w-1", what: "an answer", ask })),
      /w-1: waited for an answer: connection refused[^]*Code: CLUSTER_CALL_FAILED$/,
    );
    assert.ok(clock.now() >= 120_000 && clock.now() < 130_000, String(clock.now()));
  });

  it("does not go on asking for a node that has left", async () => {
    const { settle, start, clock } = simulate();
    const ask = () =>
      Promise.reject(new UpgradeError("NODE_LEFT_KUBERNETES", { values: { node: "w-1" } }));
    await assert.rejects(
      settle(withRetry(start().ports, { node: "w-1", what: "an answer", ask })),
      { code: "NODE_LEFT_KUBERNETES" },
    );
    assert.ok(clock.now() < 1_000, String(clock.now()));
  });
});
