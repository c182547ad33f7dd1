import assert from "node:assert/strict";
import { podFacts } from "../../../../provider/adapters/kubernetes/pod-facts";
import {
  exitsAsBefore,
  failsAsBefore,
  findUnsteadiness,
  hasFailedLongAfter,
  isUnreadySince,
} from "../../../../provider/workloads/past-failures";
import type { PodFacts } from "../../../../provider/workloads/pod";

const now = Date.UTC(2026, 0, 1);
const [hour, week] = [3_600, 604_800];
const ago = (seconds: number): number => now - seconds * 1_000;

/** All times are in seconds. Without `up`, the container is in its backoff. */
interface Status {
  readonly up?: number;
  readonly readyFor?: number;
  readonly unreadyFor?: number;
  readonly restarts?: number;
  readonly lastRun?: number;
}

function podWith({ up, readyFor, unreadyFor = 0, restarts = 0, lastRun }: Status): PodFacts {
  const ready = readyFor !== undefined;
  const state =
    up === undefined
      ? ({ kind: "waiting", reason: "CrashLoopBackOff" } as const)
      : ({ kind: "running", startedAt: ago(up) } as const);
  const container = {
    image: "",
    ready,
    restartCount: restarts,
    state,
    lastRunMs: lastRun && lastRun * 1_000,
  };
  return {
    ...podFacts({ metadata: { namespace: "default", name: "web", uid: "web" } }),
    ready,
    createdAt: ago(2 * week),
    readyChangedAt: ago(readyFor ?? unreadyFor),
    containers: [container],
  };
}

describe("findUnsteadiness", () => {
  // prettier-ignore
  for (const [title, status, expected] of [
    ["has always worked", { up: hour, readyFor: hour - 10 }, undefined],
    ["has just exited after five minutes", { up: 60, readyFor: 55, restarts: 1, lastRun: 300 }, { runMs: 300_000 }],
    ["exited once at its start", { up: hour, readyFor: hour, restarts: 1, lastRun: 2 }, undefined],
    ["was in a crash loop an hour ago", { up: hour, readyFor: hour, restarts: 5, lastRun: 2 }, { hasCrashed: true }],
    ["was restarted by reboots", { up: 60, readyFor: 55, restarts: 9, lastRun: week }, undefined],
    ["flapped an hour ago", { up: week, readyFor: hour }, {}],
    ["flapped yesterday", { up: week, readyFor: 24 * hour }, undefined],
    ["has just lost its readiness", { up: week, unreadyFor: 10 }, {}],
  ] as const)
    it(`is ${JSON.stringify(expected)} for a pod that ${title}`, () => {
      assert.deepEqual(findUnsteadiness(podWith(status), [], now), expected);
    });

  it("ignores what has also interrupted the node's system pods", () => {
    const pod = podWith({ up: week, readyFor: hour });
    assert.equal(
      findUnsteadiness(pod, [{ ...pod, uid: "dns", namespace: "kube-system" }], now),
      undefined,
    );
  });
});

describe("exitsAsBefore, for a pod that used to run for five minutes", () => {
  // prettier-ignore
  for (const [title, status, expected] of [
    ["runs again", { up: 10, readyFor: 5, restarts: 4, lastRun: 280 }, true],
    ["waits for its restart", { unreadyFor: 200, restarts: 6, lastRun: 300 }, true],
    ["exits much sooner", { up: 10, readyFor: 5, restarts: 4, lastRun: 60 }, false],
    ["no longer becomes ready", { unreadyFor: 900, restarts: 6, lastRun: 300 }, false],
    ["runs without being ready", { up: 100, unreadyFor: 100, restarts: 4, lastRun: 300 }, false],
  ] as const)
    it(`is ${expected} if it ${title}`, () => {
      assert.equal(exitsAsBefore(podWith(status), 300_000, now), expected);
    });
});

describe("failsAsBefore", () => {
  const [flapped, crashed] = [{ template: "web" }, { template: "web", hasCrashed: true }] as const;
  // prettier-ignore
  for (const [title, status, expected] of [
    ["runs, and is not ready", { up: hour, unreadyFor: 600 }, [true, true]],
    ["is in its backoff", { restarts: 6, lastRun: 2 }, [false, true]],
    ["is between two crashes", { up: 1, restarts: 6, lastRun: 2 }, [false, true]],
    ["has never started", {}, [false, false]],
  ] as const)
    it(`is ${expected.join(" after a flap, and ")} after a crash, for a pod that ${title}`, () => {
      const results = [flapped, crashed].map((before) => failsAsBefore(podWith(status), before, now));
      assert.deepEqual(results, expected);
    });
});

describe("isUnreadySince, an hour ago", () => {
  for (const [status, expected] of [
    [{ unreadyFor: 2 * hour }, true],
    [{ unreadyFor: 600 }, false],
    [{ up: week, readyFor: week }, false],
  ] as const)
    it(`is ${expected} for ${JSON.stringify(status)}`, () => {
      assert.equal(isUnreadySince(podWith(status), ago(hour)), expected);
    });
});

describe("hasFailedLongAfter, for a run of last week", () => {
  // prettier-ignore
  for (const [title, status, expected] of [
    ["works", { up: hour, readyFor: hour }, false],
    ["has been unready for an hour", { up: 2 * week, unreadyFor: hour }, true],
    ["has been unready since an hour after the run", { up: 2 * week, unreadyFor: week - hour }, false],
    ["has been crashing for an hour", { unreadyFor: 60, restarts: 15, lastRun: 20 }, true],
    ["has been crashing all week, without a probe", { unreadyFor: 60, restarts: 1_850, lastRun: 20 }, false],
  ] as const)
    it(`is ${expected} if the pod ${title}`, () => {
      assert.equal(hasFailedLongAfter(podWith(status), ago(week), now), expected);
    });
});
