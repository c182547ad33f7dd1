import assert from "node:assert/strict";
import { makePlan } from "../../../../../../provider/plan/make-plan";
import type { RunState } from "../../../../../../provider/run/job/run-state";
import { withoutExcusedLosses } from "../../../../../../provider/run/cluster/workloads/excused-losses";
import { workloadOf } from "../../../../../../provider/workloads/workload";
import { buildRequest, allowing } from "../../../../../support/request-builder";
import { buildSnapshot } from "../../../../../support/snapshot-builder";
import { jobStateAfter } from "../../job-state";
import { buildPodFacts } from "../../pods";

const [drained, alsoDrained, unrepaired] = [
  "demo-control-plane-1",
  "demo-control-plane-2",
  "demo-worker-1",
];

describe("withoutExcusedLosses", () => {
  for (const [title, isRepair, kind, nodes, isAwaited] of [
    ["an upgrade waits for any pod", false, "ReplicaSet", [drained], true],
    ["a repair does not wait for a stateless pod", true, "ReplicaSet", [drained], false],
    ["a repair of one node waits for a stateful pod", true, "StatefulSet", [drained], true],
    [
      "a repair of several nodes does not wait for a stateful pod",
      true,
      "StatefulSet",
      [drained, alsoDrained],
      false,
    ],
  ] as const)
    it(`${title} that fails on a node with the old version`, () => {
      const snapshot = buildSnapshot({ talosVersion: "1.13.4", kubernetesVersion: "1.35.1" });
      const request = buildRequest({
        talosVersion: "1.13.9",
        kubernetesVersion: "1.35.1",
        allow: isRepair ? allowing("repair-from:1.13.4") : [],
      });
      const run = {
        ...jobStateAfter(),
        request,
        snapshot,
        before: snapshot,
        planned: makePlan(snapshot, request),
        ports: { clock: { now: () => 0 } },
      } as RunState;
      const pod = buildPodFacts({
        node: unrepaired,
        ready: false,
        controller: { kind, name: "app" },
      });
      const workloads = [{ owner: workloadOf(pod), text: "", unreadyPods: [pod], isDown: false }];
      const losses = nodes.map((node) => ({
        node,
        isDeleted: false,
        workloads,
        unhealthy: [],
        resources: [],
      }));
      assert.deepEqual(withoutExcusedLosses(run, losses)[0]?.workloads, isAwaited ? workloads : []);
    });
});
