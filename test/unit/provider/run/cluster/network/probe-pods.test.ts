import assert from "node:assert/strict";
import { withProbePods } from "../../../../../../provider/run/cluster/network/probe-pods";
import type { RunState } from "../../../../../../provider/run/job/run-state";
import type { PodFacts } from "../../../../../../provider/workloads/pod";
import { simulate } from "../../../../../simulation/simulate";

const node = "demo-worker-1";

function waitingFor(reason: string): (pod: PodFacts) => PodFacts {
  const state = { kind: "waiting", reason } as const;
  return (pod) => ({
    ...pod,
    ready: false,
    containers: pod.containers.map((each) => ({ ...each, ready: false, state })),
  });
}

describe("a temporary pod", () => {
  const creating = waitingFor("ContainerCreating");
  const rows: readonly [string, (pod: PodFacts) => PodFacts, boolean, string, number][] = [
    ["is a target once it is ready, and is then removed", (pod) => pod, true, "ready", 0],
    ["is evidence if a Ready node does not start it, and is kept", creating, true, "unready", 1],
    ["says nothing on a node that is not Ready", creating, false, "", 0],
    ["says nothing without its image", waitingFor("ErrImagePull"), true, "", 0],
    [
      "says nothing if it is rejected",
      (pod) => ({ ...creating(pod), phase: "Failed" }),
      true,
      "",
      0,
    ],
  ];
  for (const [title, change, isNodeReady, expected, left] of rows)
    it(title, async () => {
      const { start, settle } = simulate({ sim: { workers: 1, workloads: [] } });
      const begun = await start().begin();
      const real = begun.ports.kubernetes;
      const kubernetes: RunState["ports"]["kubernetes"] = {
        ...real,
        listProbePods: async () => (await real.listProbePods()).map(change),
        nodes: async (...selection) =>
          (await real.nodes(...selection)).map((each) => ({ ...each, ready: isNodeReady })),
      };
      const run: RunState = { ...begun, ports: { ...begun.ports, kubernetes } };
      const pods = await settle(withProbePods(run, [node], (started) => Promise.resolve(started)));
      assert.equal(pods.map(({ ready }) => (ready ? "ready" : "unready")).join(), expected);
      const remaining = await settle(real.listProbePods());
      assert.equal(remaining.filter(({ terminating }) => !terminating).length, left);
    });
});
