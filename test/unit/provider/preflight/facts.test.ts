import assert from "node:assert/strict";
import {
  kubernetesMoves,
  nodeMoves,
  reachesKubernetesMinor,
  rebootedNodes,
} from "../../../../provider/preflight/facts";
import { assessNodes } from "../../../../provider/preflight/assess-nodes";
import { buildFacts } from "../../../support/facts-builder";
import { buildPlacedPod, buildPlan } from "../../../support/preflight-cluster";
import { buildSnapshot } from "../../../support/snapshot-builder";
import { hasFinished } from "../../../../provider/workloads/pod";
import { buildRequest } from "../../../support/request-builder";

const snapshot = buildSnapshot();
const plan = buildPlan(snapshot);

describe("the moves of a plan", () => {
  it("are split into Kubernetes and node upgrades", () => {
    assert.deepEqual(
      kubernetesMoves(plan).map(({ to }) => to),
      ["1.35.1"],
    );
    assert.equal(nodeMoves(plan).length, snapshot.nodes.length);
  });

  it("reboot each node once in the list, however many hops it has", () => {
    const changes = [...plan.changes, ...plan.changes].toReversed();
    assert.deepEqual(
      rebootedNodes({ snapshot, plan: { ...plan, changes } }).map(({ name }) => name),
      snapshot.nodes.map(({ name }) => name),
    );
  });

  it("enter the minors between the start and the target", () => {
    assert.equal(reachesKubernetesMinor(plan, 34), false);
    assert.equal(reachesKubernetesMinor(plan, 35), true);
    assert.equal(reachesKubernetesMinor(plan, 36), false);
  });
});

describe("the pods of drained nodes", () => {
  const drainedNodes = (facts: ReturnType<typeof buildFacts>) =>
    assessNodes(facts).flatMap(({ node, evicted: pods }) =>
      pods.length > 0 ? { node, pods } : [],
    );

  it("are those that the drain evicts, by node and by name", () => {
    const pods = [
      buildPlacedPod("c", { node: "demo-worker-2" }),
      buildPlacedPod("b"),
      buildPlacedPod("a"),
      buildPlacedPod("static", { isMirror: true }),
      buildPlacedPod("agent", { controller: { kind: "DaemonSet", name: "agent" } }),
      buildPlacedPod("done", { phase: "Succeeded" }),
      buildPlacedPod("waiting", { node: "" }),
    ];
    assert.deepEqual(
      drainedNodes(buildFacts({ pods })).map((drained) => [
        drained.node,
        drained.pods.map(({ name }) => name),
      ]),
      [
        ["demo-worker-1", ["a", "b"]],
        ["demo-worker-2", ["c"]],
      ],
    );
  });

  it("exclude nodes that are not rebooted, and are empty if pods were not read", () => {
    const snapshot = buildSnapshot();
    const changes = buildPlan(snapshot).changes.filter(({ kind }) => kind !== "upgrade-worker");
    const plan = buildPlan(snapshot, { changes });
    const request = buildRequest({ kubeletDrains: "never" });
    assert.deepEqual(drainedNodes(buildFacts({ plan, request })), []);
    assert.deepEqual(drainedNodes(buildFacts({ pods: undefined })), []);
  });

  it("exclude finished pods", () => {
    assert.deepEqual(
      ["Pending", "Running", "Succeeded", "Failed"].map((phase) => hasFinished({ phase })),
      [false, false, true, true],
    );
  });
});
