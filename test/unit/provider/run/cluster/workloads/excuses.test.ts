import assert from "node:assert/strict";
import type { UnsteadyTemplate } from "../../../../../../provider/model/regression";
import type { BegunHop } from "../../../../../../provider/model/unresolved";
import { makePlan } from "../../../../../../provider/plan/make-plan";
import { templateKey } from "../../../../../../provider/workloads/workload";
import type { KnownFacts } from "../../../../../../provider/run/job/run-state";
import {
  extraPatienceMs,
  failsWithChange,
  isNewComponent,
  isTemplateExcused,
  isRecoveryExcused,
} from "../../../../../../provider/run/cluster/workloads/excuses";
import type { Standing } from "../../../../../../provider/run/job/owners/excuse";
import { allowing, buildRequest } from "../../../../../support/request-builder";
import { inCrashLoop, withContainer } from "../../../../../support/pods";
import { buildSnapshot } from "../../../../../support/snapshot-builder";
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

describe("failsWithChange, outside a rollback", () => {
  for (const [title, allow, expected] of [
    ["in an upgrade", [], false],
    ["on a node that a repair has yet to reach", ["repair-from:1.13.4"], true],
  ] as const)
    it(`is ${expected} for a crashing pod ${title}`, () => {
      const snapshot = buildSnapshot({ talosVersion: "1.13.4", kubernetesVersion: "1.35.1" });
      const request = buildRequest({ talosVersion: "1.13.9", allow: allowing(...allow) });
      const run = {
        ...jobStateAfter(),
        request,
        snapshot,
        before: snapshot,
        planned: makePlan(snapshot, request),
        direction: { kind: "apply" },
        ports: { clock: { now: () => 0 } },
      } as KnownFacts;
      assert.equal(failsWithChange(run, buildPodFacts({ ready: false, ...inCrashLoop })), expected);
    });
});

describe("isTemplateExcused", () => {
  const pod = buildPodFacts();
  const regressions = [{ signal: "pods", subject: templateKey(pod) }];
  for (const [title, hop, hasWorked, expected] of [
    ["has never worked", undefined, false, true],
    ["has never worked, but has a regression", { kind: "talos", regressions }, false, false],
    ["was deployed during a Talos hop", { kind: "talos" }, true, false],
    ["was deployed during a Kubernetes hop", { kind: "kubernetes" }, true, true],
  ] as const)
    it(`is ${expected} for a template that ${title}`, () => {
      const run = jobStateAfter(hop as BegunHop | undefined) as KnownFacts;
      run.workloads.presume(templateKey(pod), hasWorked);
      assert.equal(isTemplateExcused(run, pod), expected);
    });
});

describe("isNewComponent", () => {
  const repair = { kind: "kubernetes", to: "1.35.2", isRepair: true, isUpgrade: true };
  const component = {
    isMirror: true,
    images: ["example.org/sidecar:v1", "registry.k8s.io/kube-scheduler:v1.35.2"],
  };
  for (const [title, hop, pod, expected] of [
    ["a component that a repair has installed", repair, {}, true],
    ["one before the first change", undefined, {}, false],
    ["one in a Talos hop", { ...repair, kind: "talos" }, {}, false],
    ["one in an ordinary upgrade", { ...repair, isRepair: false }, {}, false],
    ["one in a revert", { ...repair, isUpgrade: false }, {}, false],
    ["one of another version", { ...repair, to: "1.35.3" }, {}, false],
    ["an application with its image", repair, { isMirror: false }, false],
  ] as const)
    it(`is ${expected} for ${title}`, () => {
      const facts = buildPodFacts({ ...component, ...pod });
      assert.equal(isNewComponent(hop as BegunHop | undefined, facts), expected);
    });
});

describe("extraPatienceMs", () => {
  const minuteMs = 60_000;
  const starting = withContainer({ kind: "running", startedAt: 0 });
  type Before = Omit<UnsteadyTemplate, "template"> | undefined;
  // prettier-ignore
  const rows: readonly (readonly [string, Before, object, waitMinutes: number, minutes: number])[] = [
    ["a pod without a history", undefined, starting, 60, 0],
    ["a pod that is unready, as it was before", {}, starting, 60, 30],
    ["the same with a short drain.waitSeconds", {}, starting, 20, 20],
    ["a pod that was broken before", { wasBroken: true }, starting, 60, 0],
    ["a pod that crashes for the first time", {}, inCrashLoop, 60, 0],
  ];
  for (const [title, before, facts, waitMinutes, minutes] of rows)
    it(`is ${minutes} minutes for ${title}`, () => {
      const request = {
        timeouts: { recoveryMs: 10 * minuteMs },
        drain: { waitMs: waitMinutes * minuteMs },
      };
      const run = { ...jobStateAfter(), request, ports: { clock: { now: () => 0 } } } as KnownFacts;
      const pod = buildPodFacts({ ready: false, ...facts });
      if (before !== undefined) run.workloads.store(pod, before);
      assert.equal(extraPatienceMs(run, pod), minutes * minuteMs);
    });
});
