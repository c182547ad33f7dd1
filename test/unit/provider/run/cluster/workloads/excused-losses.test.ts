import assert from "node:assert/strict";
import type { BegunHop } from "../../../../../../provider/model/unresolved";
import { makePlan } from "../../../../../../provider/plan/make-plan";
import type { RunState } from "../../../../../../provider/run/job/run-state";
import { withoutExcusedLosses } from "../../../../../../provider/run/cluster/workloads/excused-losses";
import type { Loss } from "../../../../../../provider/run/cluster/workloads/workload-recovery";
import type { PodFacts } from "../../../../../../provider/workloads/pod";
import { workloadKey, workloadOf } from "../../../../../../provider/workloads/workload";
import { buildRequest, allowing } from "../../../../../support/request-builder";
import { withContainer } from "../../../../../support/pods";
import { buildSnapshot, withNode } from "../../../../../support/snapshot-builder";
import { jobStateAfter } from "../../job-state";
import { buildPodFacts } from "../../pods";

const [repaired, alsoRepaired, unrepaired] = [
  "demo-worker-1",
  "demo-worker-2",
  "demo-control-plane-1",
];
const gpu = "nvidia.com/gpu";

/** A run that replaces the Talos of the control plane. In a repair, `earlier` had failed before it. */
function buildRun(isRepair: boolean, earlier: readonly string[] = []): RunState {
  const to = "1.13.9";
  const snapshot = [repaired, alsoRepaired].reduce(
    (cluster, node) => withNode(cluster, node, { talosVersion: to }),
    buildSnapshot({ talosVersion: "1.13.4", kubernetesVersion: "1.35.1" }),
  );
  const allow = isRepair ? allowing("repair-from:1.13.4") : [];
  const request = buildRequest({ talosVersion: to, kubernetesVersion: "1.35.1", allow });
  const earlierFailures = { nodes: [], regressions: [], workloads: earlier };
  const hop = {
    kind: "talos",
    to,
    isUpgrade: true,
    goal: {},
    tolerated: [],
    nodes: [],
    earlierFailures,
  };
  return {
    ...jobStateAfter(hop as unknown as BegunHop),
    request,
    snapshot,
    before: snapshot,
    planned: makePlan(snapshot, request),
    ports: { clock: { now: () => 0 } },
  } as RunState;
}

function failingPod(kind: string, facts: Partial<PodFacts> = {}): PodFacts {
  return buildPodFacts({
    node: unrepaired,
    ready: false,
    controller: { kind, name: "app" },
    ...facts,
  });
}

function lossOf(node: string, missing: Partial<Loss>): Loss {
  return { node, isDeleted: false, workloads: [], unhealthy: [], resources: [], ...missing };
}

describe("withoutExcusedLosses", () => {
  const [stateless, stateful] = [failingPod("ReplicaSet"), failingPod("StatefulSet")];
  const onNewVersion = { ...stateless, node: repaired };
  const starting = failingPod("ReplicaSet", {
    ...withContainer({ kind: "running", startedAt: 0 }),
    readyChangedAt: 0,
  });
  // prettier-ignore
  const rows: readonly (readonly [string, isRepair: boolean, readonly PodFacts[], readonly string[], isAwaited: boolean])[] = [
    ["an upgrade waits for any pod", false, [stateless], [repaired], true],
    ["a repair does not wait for a stateless pod on the old version", true, [stateless], [repaired], false],
    ["a repair waits for one that is still starting", true, [starting], [repaired], true],
    ["a repair waits if another pod fails on the new version", true, [stateless, onNewVersion], [repaired], true],
    ["a repair waits for a pod that does not exist", true, [], [repaired], true],
    ["a repair of one node waits for a stateful pod", true, [stateful], [repaired], true],
    ["a repair of several nodes does not", true, [stateful], [repaired, alsoRepaired], false],
    ["the examination of a node before its repair counts its own pods", true, [stateless], [unrepaired], true],
    ["it does not count those of other broken nodes", true, [{ ...stateless, node: "demo-control-plane-2" }], [unrepaired], false],
    ["a wait for several nodes is no examination", true, [stateless], [unrepaired, repaired], false],
  ];
  for (const [title, isRepair, unreadyPods, nodes, isAwaited] of rows)
    it(title, () => {
      const workloads = [
        { owner: workloadOf(unreadyPods[0] ?? stateless), text: "", unreadyPods, isDown: false },
      ];
      const losses = nodes.map((node) => lossOf(node, { workloads }));
      const [remaining] = withoutExcusedLosses(buildRun(isRepair), losses);
      assert.deepEqual(remaining?.workloads, isAwaited ? workloads : []);
    });

  const owner = workloadOf(stateless);
  const missing = {
    workloads: [{ owner, text: "", unreadyPods: [onNewVersion], isDown: false }],
    unhealthy: [{ owner, text: "" }],
    resources: [{ name: gpu, text: "" }],
  };
  for (const [title, earlier, nodes, expected] of [
    ["what has failed during a repair", [], [repaired], missing],
    ["nothing that had failed before it", [workloadKey(owner), gpu], [repaired], {}],
    ["all of that on a node that it examines", [workloadKey(owner), gpu], [unrepaired], missing],
    [
      "no resource of a node that it has yet to reach",
      [],
      [unrepaired, repaired],
      { ...missing, resources: [] },
    ],
  ] as const)
    it(`keeps ${title}`, () => {
      const losses = nodes.map((node) => lossOf(node, missing));
      assert.deepEqual(
        withoutExcusedLosses(buildRun(true, earlier), losses)[0],
        lossOf(nodes[0], expected),
      );
    });
});
