import assert from "node:assert/strict";
import {
  failureReason,
  isImageNotFound,
  isStalled,
  slowLoopMs,
} from "../../../../provider/workloads/failing-pods";
import { podFacts } from "../../../../provider/adapters/kubernetes/pod-facts";

const now = Date.UTC(2026, 0, 1);
const ago = (seconds: number): string => new Date(now - seconds * 1_000).toISOString();

function restarted(restartCount: number, upSeconds: number, lastRunSeconds: number): object {
  const terminated = { startedAt: ago(upSeconds + lastRunSeconds), finishedAt: ago(upSeconds) };
  return {
    ready: true,
    restartCount,
    state: { running: { startedAt: ago(upSeconds) } },
    lastState: { terminated },
  };
}

describe("whether a pod fails, and whether it is stalled", () => {
  // Its container, for how many seconds it has been unready, whether it fails, and whether it is stalled.
  // prettier-ignore
  const rows: readonly (readonly [string, object, number, boolean, boolean])[] = [
    ["it is Ready between two crashes", restarted(40, 5, 10), 0, true, false],
    ["it crashes every five minutes", restarted(40, 290, 300), 0, true, false],
    ["it has outlived a long run by ten minutes", restarted(40, 600, 540), 0, false, false],
    ["it has recovered", restarted(40, 120, 10), 0, false, false],
    ["it was restarted by many reboots", restarted(40, 5, 86_400), 0, false, false],
    ["it has crashed twice", { restartCount: 2, state: { waiting: { reason: "CrashLoopBackOff" } } }, 30, false, true],
    ["it has just crashed again", { restartCount: 3, state: { terminated: { exitCode: 1 } } }, 1, true, false],
    ["its init container has succeeded at last", { restartCount: 3, state: { terminated: { exitCode: 0 } } }, 0, false, false],
    ["it cannot pull", { state: { waiting: { reason: "ImagePullBackOff" } } }, 30, true, true],
    ["its pull has just failed again", { state: { waiting: { reason: "ErrImagePull" } } }, 30, true, true],
    ["its container cannot be created", { state: { waiting: { reason: "CreateContainerError" } } }, 30, true, true],
    ["it is unready between two crashes", { ...restarted(40, 5, 10), ready: false }, 15, true, false],
    ["it starts slowly", { ready: false, state: { running: {} } }, 900, false, false],
    ["it never becomes ready", { ready: false, state: { running: {} } }, 3_600, true, false],
    ["its node is down", { ready: true, state: { running: {} } }, 3_600, false, false],
  ];
  for (const [title, container, unreadySeconds, fails, stalled] of rows)
    it(`${title}: ${fails}, ${stalled}`, () => {
      const ready = {
        type: "Ready",
        status: unreadySeconds === 0 ? "True" : "False",
        lastTransitionTime: ago(unreadySeconds),
      };
      const status = { conditions: [ready], containerStatuses: [container] };
      const pod = podFacts({ status } as never);
      assert.deepEqual([failureReason(pod, now) !== undefined, isStalled(pod)], [fails, stalled]);
    });
});

describe("whether a failed pull shows that an image is gone", () => {
  for (const [cause, expected] of [
    ["example.org/db:1: not found", true],
    [`example.org/db@sha256:${"a".repeat(64)}: not found`, true],
    ["pull access denied, repository does not exist or may require authorization", false],
    ["unexpected status from HEAD request: 429 Too Many Requests", false],
    ["failed to authorize: failed to fetch anonymous token: 404 Not Found", false],
    ["dial tcp 192.0.2.1:443: i/o timeout", false],
  ] as const)
    it(`${cause}: ${expected}`, () => {
      assert.equal(
        isImageNotFound(`failed to resolve reference "example.org/db:1": ${cause}`),
        expected,
      );
    });
});

describe("slowLoopMs", () => {
  for (const [restarts, lastRunMinutes, expectedMinutes] of [
    [3, 15, 18],
    [3, 30, 36],
    [2, 15, 0],
    [3, 9, 0],
    [3, 31, 0],
  ] as const)
    it(`is ${expectedMinutes} min after ${restarts} exits and a last run of ${lastRunMinutes} min`, () => {
      const status = { containerStatuses: [restarted(restarts, 5, lastRunMinutes * 60)] };
      assert.equal(slowLoopMs(podFacts({ status } as never)), expectedMinutes * 60_000);
    });
});
