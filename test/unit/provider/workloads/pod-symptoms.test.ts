import assert from "node:assert/strict";
import {
  haveRunSteadily,
  steadyMsFor,
  symptomOf,
} from "../../../../provider/workloads/pod-symptoms";
import type { ContainerState, PodFacts } from "../../../../provider/workloads/pod";
import { buildPodFacts } from "../run/pods";
import { buildPlacedPod } from "../../../support/preflight-cluster";
import { withContainer } from "../../../support/pods";

const now = 1_000_000;
const running = (seconds: number): ContainerState => ({
  kind: "running",
  startedAt: now - seconds * 1_000,
});
const waiting = (reason: string): ContainerState => ({ kind: "waiting", reason });

function pod(state: ContainerState, restartCount: number, facts: Partial<PodFacts> = {}): PodFacts {
  const container = { image: "a:1", ready: false, restartCount, state, lastRunMs: 40_000 };
  return buildPodFacts({ ready: false, containers: [container], ...facts });
}

describe("the symptom of a pod on a changed node", () => {
  // The pod, its restarts when the node was verified, and the result.
  // prettier-ignore
  const rows = [
    ["it is ready", pod(running(5), 0, { ready: true }), 0, "none"],
    ["it is in a crash loop", pod(waiting("CrashLoopBackOff"), 3), 0, "crashing"],
    ["it is ready between two crashes", pod(running(5), 3, { ready: true }), 0, "crashing"],
    ["it has outlived its earlier runs", pod(running(90), 3, { ready: true }), 0, "none"],
    ["it crashed only while its node started", pod(running(5), 40, { ready: true }), 40, "none"],
    ["it has crashed twice", pod(waiting("CrashLoopBackOff"), 1), 0, "backing-off"],
    ["it has just exited", pod({ kind: "terminated", exitCode: 1 }, 0), 0, "backing-off"],
    ["its volume does not mount", pod(waiting("ContainerCreating"), 0), 0, "not-started"],
    ["its container cannot be created", pod(waiting("CreateContainerError"), 0), 0, "not-started"],
    ["it starts slowly", pod(running(900), 0), 0, "starting"],
    ["its image cannot be pulled", pod(waiting("ImagePullBackOff"), 0), 0, "none"],
    ["it is being deleted", pod(waiting("CrashLoopBackOff"), 3, { terminating: true }), 0, "none"],
  ] as const;
  for (const [title, facts, restartsBefore, expected] of rows)
    it(`${title}: ${expected}`, () => {
      assert.equal(symptomOf(facts, restartsBefore, now), expected);
    });
});

describe("steadyMsFor", () => {
  it("is twice as long as a crashing container has lasted, and at least 10 s", () => {
    const pods = [pod(waiting("CrashLoopBackOff"), 3), pod(waiting("ContainerCreating"), 0)];
    assert.deepEqual(pods.map(steadyMsFor), [80_000, 10_000]);
  });
});

describe("haveRunSteadily", () => {
  const running = (startedAt: number | undefined, readyChangedAt: number, ready = true) =>
    buildPlacedPod("agent", {
      ready,
      readyChangedAt,
      ...withContainer({ kind: "running", startedAt }),
    });
  for (const [title, pods, expected] of [
    ["a pod that took 10 s to become ready", [running(0, 10_000)], true],
    ["a pod that was ready at once", [running(0, 0)], false],
    ["such a pod, if another took 10 s more", [running(0, 0), running(0, 10_000)], true],
    ["a pod that has restarted meanwhile", [running(5_000, 5_000), running(0, 10_000)], false],
    ["a pod that is not ready", [running(0, 10_000, false)], false],
    ["an unknown start", [running(undefined, 10_000)], false],
    ["no pods", [], false],
  ] as const)
    it(`is ${expected} for ${title}`, () => assert.equal(haveRunSteadily(pods), expected));
});
