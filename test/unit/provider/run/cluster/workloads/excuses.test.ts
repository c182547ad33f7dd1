import assert from "node:assert/strict";
import type { KnownFacts } from "../../../../../../provider/run/job/run-state";
import { failsWithChange } from "../../../../../../provider/run/cluster/workloads/excuses";
import { buildRequest } from "../../../../../support/request-builder";
import { inCrashLoop, withContainer } from "../../../../../support/pods";
import { buildPodFacts } from "../../pods";

describe("failsWithChange, in a rollback", () => {
  const now = 100_000_000;
  const run = {
    request: buildRequest(),
    direction: { kind: "revert" },
    ports: { clock: { now: () => now, timeOfDay: () => now } },
    progress: { clockOffsetMs: 0 },
    workloads: { knownStartMs: () => 0 },
  } as unknown as KnownFacts;
  const startingFor = (minutes: number) => {
    const startedAt = now - minutes * 60_000;
    return { ...withContainer({ kind: "running", startedAt }), readyChangedAt: startedAt };
  };

  for (const [title, kind, facts, expected] of [
    ["a ready pod", "StatefulSet", { ready: true }, false],
    ["a pod without a controller", undefined, inCrashLoop, false],
    ["a member in a crash loop", "StatefulSet", inCrashLoop, true],
    ["a member that has been recovering for 20 minutes", "StatefulSet", startingFor(20), false],
    ["a member that has been recovering for two hours", "StatefulSet", startingFor(120), true],
    ["a replica that has just started", "ReplicaSet", startingFor(1), false],
    ["a replica that has been starting for 20 minutes", "ReplicaSet", startingFor(20), true],
  ] as const)
    it(`is ${expected} for ${title}`, () => {
      const controller = kind && { kind, name: "db" };
      const pod = buildPodFacts({ ready: false, controller, ...facts });
      assert.equal(failsWithChange(run, pod), expected);
    });
});
