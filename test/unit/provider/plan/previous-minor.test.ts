import assert from "node:assert/strict";
import type { ClusterSnapshot } from "../../../../provider/model/snapshot";
import { canReturnTo } from "../../../../provider/plan/previous-minor";
import { buildComponents, buildSnapshot, withNode } from "../../../support/snapshot-builder";

describe("canReturnTo", () => {
  const [old, next] = ["1.34.1", "1.35.0"];

  function upgraded(count: number, ...names: readonly string[]): ClusterSnapshot {
    const components = buildComponents(old).map((pod) =>
      names.includes(pod.name) ? { ...pod, version: next } : pod,
    );
    let snapshot = buildSnapshot();
    for (const { name } of snapshot.nodes.slice(0, count))
      snapshot = withNode(snapshot, name, { components });
    return snapshot;
  }

  for (const [title, snapshot, expected] of [
    ["a patch", buildSnapshot({ kubernetesVersion: "1.34.4" }), true],
    ["one new API server", upgraded(1, "kube-apiserver"), true],
    ["one old API server", upgraded(2, "kube-apiserver"), true],
    ["no old API server", upgraded(3, "kube-apiserver"), false],
    ["a new scheduler", upgraded(1, "kube-apiserver", "kube-scheduler"), false],
    [
      "a new kubelet",
      withNode(upgraded(1, "kube-apiserver"), "demo-worker-1", { kubeletVersion: next }),
      false,
    ],
  ] as const)
    it(`is ${expected} with ${title}`, () => {
      assert.equal(canReturnTo(snapshot, old), expected);
    });
});
