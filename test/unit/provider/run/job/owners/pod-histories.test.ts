import assert from "node:assert/strict";
import { PodHistories } from "../../../../../../provider/run/job/owners/pod-histories";
import { buildPodFacts } from "../../pods";

function podWith(restartCount: number, ready = true) {
  const state = { kind: "running", startedAt: 0 } as const;
  return buildPodFacts({ ready, containers: [{ image: "web", ready, restartCount, state }] });
}

function tracking(restarts: number): PodHistories {
  const pods = new PodHistories();
  pods.track([podWith(restarts)], 10, new Set());
  return pods;
}

describe("PodHistories", () => {
  for (const [title, pod, since, wasReadyMs] of [
    ["nothing has changed", podWith(0), 10, undefined],
    ["it has lost its readiness", podWith(0, false), 50, 40],
    ["it has restarted", podWith(1, false), 50, undefined],
  ] as const)
    it(`dates a pod's state if ${title}`, () => {
      const history = tracking(0).of(pod, 50);
      assert.deepEqual([history.since, history.wasReadyMs], [since, wasReadyMs]);
    });

  for (const [restarts, expected] of [
    [2, 2],
    [3, 3],
    [6, 3],
  ] as const)
    it(`lets a reboot explain one restart: ${expected} of ${restarts}, after 2`, () => {
      const pods = tracking(2);
      const pod = podWith(restarts);
      pods.track([pod], 20, new Set([pod.node]));
      pods.noteReboot(pod, 30);
      assert.equal(pods.of(pod, 40).expectedRestarts, expected);
    });

  it("counts only the restarts that it has seen", () => {
    const pods = tracking(2);
    assert.equal(pods.hasTemplateRestarted(podWith(2)), false);
    pods.track([podWith(3)], 20, new Set());
    assert.equal(pods.hasTemplateRestarted(podWith(3)), true);
  });
});
