import assert from "node:assert/strict";
import type { Hop, UpgradeNode } from "../../../../../provider/model/plan";
import {
  approximately,
  hopDuration,
  nodesDuration,
  type Pace,
  paceDuring,
  paceOf,
  planDuration,
  assumedPace,
} from "../../../../../provider/plan/lines/estimate";
import { makePlan } from "../../../../../provider/plan/make-plan";
import { buildRequest } from "../../../../support/request-builder";
import { buildSnapshot } from "../../../../support/snapshot-builder";

const pace: Pace = {
  durations: { kubernetesMs: 1000, controlPlaneNodeMs: 100, workerMs: 10 },
  workerConcurrency: 2,
};

function nodes(controlPlane: number, workers: number): UpgradeNode[] {
  const node = { node: "n", address: "a", from: "1", to: "2", image: "i", legacy: false };
  return [
    ...Array.from({ length: controlPlane }, () => ({
      ...node,
      kind: "upgrade-control-plane-node" as const,
    })),
    ...Array.from({ length: workers }, () => ({ ...node, kind: "upgrade-worker" as const })),
  ];
}

describe("nodesDuration", () => {
  it("counts control-plane nodes one at a time and workers in parallel", () => {
    assert.equal(nodesDuration(nodes(3, 0), pace), 300);
    assert.equal(nodesDuration(nodes(0, 5), pace), 30);
    assert.equal(nodesDuration(nodes(1, 1), pace), 110);
    assert.equal(nodesDuration([], pace), 0);
  });
});

describe("hopDuration", () => {
  it("is the sum of its changes", () => {
    const hop: Hop = { kind: "talos", from: "1", to: "2", reason: "", hazards: [], changes: [] };
    const kubernetes = { kind: "upgrade-kubernetes", from: "1", to: "2", prune: false } as const;
    assert.equal(hopDuration({ ...hop, changes: [kubernetes] }, pace), 1000);
    assert.equal(hopDuration({ ...hop, changes: nodes(1, 2) }, pace), 120);
  });
});

describe("approximately", () => {
  it("formats minutes and hours, never zero", () => {
    const minute = 60_000;
    assert.deepEqual(
      [0, 20_000, 2 * minute, 89_000, 59.4 * minute, 60 * minute, 80 * minute].map(approximately),
      ["~1 min", "~1 min", "~2 min", "~1 min", "~59 min", "~1 h", "~1 h 20 min"],
    );
  });
});

describe("assumedPace", () => {
  it("gives a Kubernetes patch more time for each node, and less with parallel workers", () => {
    const estimate = (workers: number, atOnce: number): string =>
      approximately(assumedPace({ controlPlaneNodes: 3, workers }, atOnce).durations.kubernetesMs);
    assert.deepEqual(
      [estimate(3, 1), estimate(50, 1), estimate(50, 10)],
      ["~10 min", "~54 min", "~27 min"],
    );
  });
});

const snapshot = buildSnapshot({ workers: 4 });

describe("paceOf", () => {
  it("uses the requested worker concurrency, but leaves one worker up", () => {
    const atOnce = (workersParallel: Parameters<typeof buildRequest>[0]) =>
      paceOf({ snapshot, request: buildRequest(workersParallel) }).workerConcurrency;
    assert.equal(atOnce({}), 1);
    assert.equal(atOnce({ workersParallel: { kind: "count", count: 2 } }), 2);
    assert.equal(atOnce({ workersParallel: { kind: "count", count: 9 } }), 3);
    assert.equal(atOnce({ workersParallel: { kind: "percent", percent: 50 } }), 2);
    assert.equal(atOnce({ workersParallel: { kind: "percent", percent: 1 } }), 1);
  });
});

describe("planDuration", () => {
  it("sums the hops, using measured durations if available", () => {
    const request = buildRequest({ kubeletDrains: "never" });
    const { plan } = makePlan(snapshot, request);
    const minute = 60_000;
    assert.equal(approximately(planDuration(plan, { snapshot, request })), "~34 min");
    const durations = { kubernetesMs: minute, workerMs: 5 * minute };
    const kubelets = (7 * minute) / 4;
    assert.equal(
      planDuration(plan, { snapshot, request, durations }),
      (1 + 3 * 3 + 4 * 5) * minute + kubelets,
    );
  });

  it("adds the soak time, for Talos and for the kubelets", () => {
    const soakMs = 10 * 60_000;
    const added = (workers: number, workerGroups: readonly string[] = []) => {
      const cluster = buildSnapshot({ workers });
      const request = buildRequest({ workerGroups });
      const { plan } = makePlan(cluster, request);
      const durationOf = (soaking: typeof request) =>
        planDuration(plan, { snapshot: cluster, request: soaking });
      return (durationOf({ ...request, soakMs }) - durationOf(request)) / soakMs;
    };
    // On the only worker, the last watch grows from two minutes to the soak time.
    assert.deepEqual([added(0), added(1), added(4), added(4, ["zone=a"])], [2, 1.8, 2, 4]);
  });

  it("continues with the widest wave for the workers that a run has left", () => {
    const context = { snapshot: buildSnapshot({ workers: 40 }), request: buildRequest() };
    const { plan } = makePlan(context.snapshot, context.request);
    const hop = plan.hops.at(-1) ?? assert.fail();
    const last = (count: number): Hop => ({ ...hop, changes: hop.changes.slice(-count) });
    const during = paceDuring(plan, context);
    assert.equal(hopDuration(last(10), during), hopDuration(last(1), during));
  });

  it("is zero for an empty plan", () => {
    assert.equal(planDuration({ hops: [] }, { snapshot, request: buildRequest() }), 0);
  });
});
