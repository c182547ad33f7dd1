import assert from "node:assert/strict";
import { chooseRestart } from "../../../../../../provider/run/upgrade/node/try-new-pods";

describe("chooseRestart", () => {
  const usual = { canSurge: false, isProtected: false, hasLocalTraffic: false };
  for (const [title, kind, replicas, facts, expected] of [
    ["a single replica that can be surged", "Deployment", 1, { canSurge: true }, "surge"],
    ["a single replica that cannot", "Deployment", 1, {}, undefined],
    ["one of two replicas", "Deployment", 2, {}, "evict"],
    ["the last ready one of two", "Deployment", 2, { readyReplicas: 1 }, undefined],
    ["a pod with data", "Deployment", 3, { canSurge: true, isProtected: true }, undefined],
    ["a load balancer's target", "Deployment", 3, { hasLocalTraffic: true }, undefined],
    ["one of two members", "StatefulSet", 2, {}, undefined],
    ["one of three members", "StatefulSet", 3, {}, "evict"],
    ["a member of a degraded set", "StatefulSet", 3, { readyReplicas: 2 }, undefined],
    ["a pod of an operator's own kind", "Cluster", 3, {}, undefined],
  ] as const)
    it(`is ${expected} for ${title}`, () => {
      const all = { ...usual, kind, replicas, readyReplicas: replicas, ...facts };
      assert.equal(chooseRestart(all), expected);
    });
});
