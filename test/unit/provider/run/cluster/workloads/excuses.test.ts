import assert from "node:assert/strict";
import type { KnownFacts } from "../../../../../../provider/run/job/run-state";
import {
  failsWithChange,
  isRecoveryExcused,
} from "../../../../../../provider/run/cluster/workloads/excuses";
import type { Standing } from "../../../../../../provider/run/job/owners/excuse";
import { allowing, buildRequest } from "../../../../../support/request-builder";
import { inCrashLoop, withContainer } from "../../../../../support/pods";
import { jobStateAfter } from "../../job-state";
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

describe("isRecoveryExcused", () => {
  const template: Standing["template"] = {
    worked: "now",
    hasExpiredPod: false,
    wasBroken: false,
    failsWithoutChange: false,
    isUsersRollout: false,
  };
  const usual = { exitsAsBefore: false, isExpired: false, predatesUpgrade: false, template };
  const lost = { allow: allowing("lose-workload:default/db") };
  // prettier-ignore
  const rows: readonly [string, string, Partial<Standing>, object, boolean][] = [
    ["a pod without an excuse", "ReplicaSet", {}, {}, false],
    ["a member in brokenPods", "StatefulSet", {}, { brokenPods: { matchLabels: { app: "db" } } }, true],
    ["a member that the user has given up", "StatefulSet", {}, lost, true],
    ["a replica that exits as before", "ReplicaSet", { exitsAsBefore: true }, {}, true],
    ["a member that exits as before", "StatefulSet", { exitsAsBefore: true }, {}, false],
    ["a pod that failed long after the last job", "ReplicaSet", { isExpired: true }, {}, false],
    ["a pod that failed before the upgrade", "ReplicaSet", { predatesUpgrade: true }, {}, false],
    ["a template that fails without the change", "ReplicaSet", { template: { ...template, failsWithoutChange: true } }, {}, false],
    ["a template that the user has just deployed", "ReplicaSet", { template: { ...template, isUsersRollout: true } }, {}, false],
    ["a template that was never seen working", "ReplicaSet", { template: { ...template, worked: "never" } }, {}, false],
  ];
  for (const [title, kind, standing, request, expected] of rows)
    it(`is ${expected} for ${title}`, () => {
      const run = {
        ...jobStateAfter(),
        request: { ...buildRequest(), ...request },
        ports: { clock: { now: () => 0 } },
        hopRecord: { current: { kind: "kubernetes" } },
        workloads: { standingOf: () => ({ ...usual, ...standing }) },
      } as unknown as KnownFacts;
      const identity = {
        namespace: "default",
        labels: { app: "db" },
        controller: { kind, name: "db" },
      };
      assert.equal(isRecoveryExcused(run, buildPodFacts({ ...identity, ready: false })), expected);
    });
});
