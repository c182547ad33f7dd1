import assert from "node:assert/strict";
import { pacedClock } from "../../../../provider/adapters/system/clock";
import type { Message } from "../../../../provider/errors/message";
import { UpgradeError } from "../../../../provider/errors/upgrade-error";
import { PortError, type Ports } from "../../../../provider/ports";
import {
  awaitConditions,
  type Condition,
  type Verdict,
} from "../../../../provider/verify/await-conditions";
import { sampleError } from "../../../support/sample-error";
import { eventLines, type EmitProgress } from "../../../../provider/model/progress-event";

/** Times are in seconds. A span includes its start, but not its end. */
type Span = readonly [number, number];

interface Script {
  readonly fails?: readonly Span[];
  readonly throws?: readonly Span[];
  readonly deadline?: number;
  readonly confirm?: number;
  /** How long each probe takes. */
  readonly takes?: number;
  readonly verdict?: (now: number, blocked: number) => Verdict | undefined;
  readonly more?: Partial<Condition>;
}

const always: readonly Span[] = [[0, Infinity]];
const stop = sampleError("RUN_STOPPED");

/** Waits for conditions `a`, `b` and so on, which are probed every second. */
async function run(scripts: readonly Script[], stopAt = Infinity, pace = 1) {
  let ms = 0;
  let rounds = 0;
  const lines: string[] = [];
  const probes: string[] = [];
  const waits = new Set<unknown>();
  const shown: string[] = [];
  const log = (line: string): void => void lines.push(line);
  const sleep = (delay: number): Promise<void> => Promise.resolve(void (ms += delay));
  const emit: EmitProgress = (event) => {
    eventLines(log)(event);
    if (event.kind === "wait-ended") waits.delete(event.wait);
    if (event.kind !== "wait-started") return;
    waits.add(event.wait);
    shown.push(`${event.wait.node}: ${event.wait.what}`);
  };
  const ports = {
    clock: pacedClock({ now: () => ms, sleep }, pace),
    reporter: { emit, info: log },
  };
  const isIn = (spans: readonly Span[] = []): boolean =>
    spans.some(([from, to]) => ms >= from * 1_000 && ms < to * 1_000);
  const conditions = scripts.map((script, index): Condition => {
    const what = "abc".charAt(index);
    const error = (reasons: string, remedy: Message): UpgradeError =>
      sampleError("CHECKS_FAILED", { values: { what, reasons, remedy } });
    return {
      what,
      intervalMs: 1_000,
      ...(script.confirm !== undefined && { confirmMs: script.confirm * 1_000 }),
      ...(script.deadline !== undefined && { deadline: { ms: script.deadline * 1_000, error } }),
      probe: async ({ blockedMs, wasWaiting, reads }) => {
        probes.push(`${what}${String(reads)}${wasWaiting ? "w" : ""}`);
        assert.ok(probes.length < 10_000, "the wait does not end");
        await sleep((script.takes ?? 0) * 1_000);
        if (isIn(script.throws)) throw new PortError({ kind: "unreachable", message: "no route" });
        if (isIn(script.fails)) return { kind: "waiting", reason: `${what} fails` };
        return script.verdict?.(ms / 1_000, blockedMs / 1_000) ?? { kind: "passed" };
      },
      ...script.more,
    };
  });
  const result: unknown = await awaitConditions(ports as unknown as Ports, {
    node: "w-1",
    conditions,
    newReads: () => (rounds += 1),
    interruption: () => (ms >= stopAt * 1_000 ? stop : undefined),
  }).catch((error: unknown) => error);
  assert.equal(waits.size, 0);
  if (!(result instanceof UpgradeError)) assert.equal(result, rounds);
  const error = result instanceof UpgradeError ? result : undefined;
  const outcome = error === undefined ? "passed" : String(error.values["what"] ?? error.code);
  return { outcome, seconds: ms / 1_000, probes: probes.join(" "), lines, shown, error };
}

const passesUnread = { ifUnreadable: (): Verdict => ({ kind: "passed" }) };
const alternating = (offset: number): Script => ({
  deadline: 25,
  verdict: (now) =>
    Math.floor(now / 10) % 2 === offset ? { kind: "waiting", reason: "flaps" } : undefined,
});

describe("awaitConditions", () => {
  /** The outcome is `passed`, the condition whose deadline has passed, or an error code. */
  const rows: readonly (readonly [string, readonly Script[], string, number])[] = [
    ["no conditions", [], "passed", 0],
    ["all pass", [{}, {}], "passed", 0],
    ["one passes later", [{}, { fails: [[0, 20]] }], "passed", 20],
    [
      "one lapses while a later one is waited for",
      [{ fails: [[10, 40]] }, { fails: [[0, 20]] }],
      "passed",
      40,
    ],
    [
      "one lapses while an earlier one is waited for",
      [{ fails: [[0, 20]] }, { fails: [[10, 40]] }],
      "passed",
      40,
    ],
    ["one lapses during a confirmation", [{ fails: [[5, 30]] }, { confirm: 10 }], "passed", 30],
    ["a deadline passes", [{}, { fails: always, deadline: 30 }], "b", 30],
    ["one passes at its deadline", [{ fails: [[0, 30]], deadline: 30 }], "passed", 30],
    [
      "the cause outlasts the deadline of its effect",
      [{ fails: [[0, 200]] }, { fails: [[0, 205]], deadline: 10 }],
      "passed",
      205,
    ],
    [
      "a deadline starts once the earlier conditions pass",
      [{ fails: [[0, 200]] }, { fails: always, deadline: 10 }],
      "b",
      210,
    ],
    ["two fail in turns", [alternating(0), alternating(1)], "a", 45],
    [
      "a probe gives up",
      [
        {
          verdict: (_, blocked) =>
            blocked < 20 ? { kind: "waiting", reason: "" } : { kind: "failed", error: stop },
        },
      ],
      "RUN_STOPPED",
      20,
    ],
    ["confirmations overlap", [{ confirm: 10 }, { confirm: 2 }], "passed", 10],
    ["a confirmation fails", [{ confirm: 10, fails: [[5, 15]] }], "passed", 25],
    [
      "an earlier pass confirms",
      [{ confirm: 10, verdict: () => ({ kind: "passed", isConfirmed: true }) }],
      "passed",
      0,
    ],
    [
      "the key changes once",
      [{ confirm: 2, verdict: (now) => ({ kind: "passed", key: String(now > 1) }) }],
      "passed",
      4,
    ],
    [
      "the key keeps changing",
      [{ confirm: 2, deadline: 20, verdict: (now) => ({ kind: "passed", key: String(now) }) }],
      "a",
      20,
    ],
    ["a pass is too old to confirm", [{ fails: [[0, 50]] }, { confirm: 10 }], "passed", 60],
    ["a pass is just recent enough", [{ confirm: 30 }], "passed", 30],
    ["a slow probe does not outdate the others", [{ takes: 40 }, { confirm: 2 }], "passed", 42],
    ["a slow probe does not outdate its own pass", [{ takes: 40, confirm: 10 }], "passed", 90],
    [
      "one lapses during a very slow probe",
      [{ takes: 300 }, { confirm: 2, fails: [[100, Infinity]], deadline: 10 }],
      "b",
      602,
    ],
    ["two very slow probes end", [{ takes: 300 }, { takes: 300, confirm: 10 }], "passed", 910],
    ["a request fails briefly", [{ throws: [[0, 60]], deadline: 10 }], "passed", 60],
    ["a request keeps failing", [{ throws: always }], "CLUSTER_CALL_FAILED", 120],
    ["an optional request keeps failing", [{ throws: always, more: passesUnread }], "passed", 120],
    [
      "requests fail twice, with a response between",
      [
        {
          throws: [
            [0, 100],
            [105, 200],
          ],
        },
        { fails: [[0, 106]] },
      ],
      "passed",
      200,
    ],
    [
      "requests fail during a wait",
      [{ fails: [[0, 5]], throws: [[5, 900]], deadline: 300, more: passesUnread }],
      "a",
      300,
    ],
    [
      "requests fail because of a later condition",
      [{ throws: [[0, 300]] }, { fails: [[0, 300]] }],
      "passed",
      300,
    ],
  ];
  for (const [title, scripts, outcome, seconds] of rows)
    it(`${title}: ${outcome} after ${seconds} s`, async () => {
      const result = await run(scripts);
      assert.equal(result.outcome, outcome);
      assert.ok(Math.abs(result.seconds - seconds) < 2.5, `it took ${result.seconds} s`);
    });

  it("reads each condition once if all pass, after the first pass of those that need two", async () => {
    assert.equal((await run([{}, {}])).probes, "a1 b1");
    assert.equal((await run([{}, { confirm: 2 }])).probes, "b1 b2 a2");
  });

  it("shortens a confirmation by the sandbox's pace, but no deadline", async () => {
    const confirmed = await run([{ confirm: 2 }], Infinity, 0.1);
    assert.deepEqual([confirmed.probes, confirmed.seconds], ["a1 a2", 0.2]);
    const failed = await run([{ fails: always, deadline: 30 }], Infinity, 0.1);
    assert.deepEqual([failed.outcome, Math.floor(failed.seconds)], ["a", 30]);
  });

  it("reads only the first failing condition, and the others once a minute", async () => {
    assert.equal((await run([{}, { fails: [[0, 0.5]] }])).probes, "a1 b1 b2w b3w a3");
    const { probes } = await run([{ fails: [[0, 150]] }, { fails: [[0, 150]] }]);
    assert.equal(probes.match(/b/g)?.length, 4);
  });

  it("names every failing condition, with its reason", async () => {
    const { lines, shown } = await run([{ fails: [[0, 5]] }, {}, { fails: [[0, 9]], confirm: 2 }]);
    assert.deepEqual(lines, [
      "w-1: waiting for a and for c: a fails; c fails",
      "w-1: waiting for c: c fails",
    ]);
    assert.deepEqual(shown, ["w-1: a and for c", "w-1: c"]);
  });

  it("announces a long wait once, and passes the reason and the remedy to the error", async () => {
    const waiting = { kind: "waiting", reason: "down", remedy: "Fix it.", upToMs: 9_000 } as const;
    const { lines, error } = await run([{ deadline: 9, verdict: () => waiting }]);
    assert.deepEqual(
      lines.filter((line) => line.includes("up to")),
      ["w-1: waiting up to 9 s for a: down"],
    );
    assert.deepEqual([error?.values["reasons"], error?.values["remedy"]], ["down", "Fix it."]);
    assert.equal((await run([{ deadline: 9, fails: always }])).error?.values["remedy"], "");
  });

  it("prepares only when all have passed, and reads them all again after a change", async () => {
    let calls = 0;
    const onPassed = (): Promise<boolean> => Promise.resolve((calls += 1) === 1);
    const { probes, seconds } = await run([
      { fails: [[0, 2.1]] },
      { confirm: 2, more: { onPassed } },
    ]);
    assert.deepEqual([probes, seconds, calls], ["b1 b2 a2 a3w b3 b4 b5 a5", 4.25, 2]);
  });

  it("ends at an interruption, a lost Lease and a bug", async () => {
    assert.equal((await run([{}], 0)).probes, "");
    assert.equal((await run([{ fails: always }], 20)).outcome, "RUN_STOPPED");
    const failing = (error: Error): Script => ({ more: { probe: () => Promise.reject(error) } });
    assert.equal((await run([failing(sampleError("LEASE_LOST"))])).outcome, "LEASE_LOST");
    await assert.rejects(run([failing(new TypeError("ours"))]), /ours/);
  });
});
