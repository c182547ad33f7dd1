import assert from "node:assert/strict";
import { PortError } from "../../../../../../provider/ports";
import type { RunState } from "../../../../../../provider/run/job/run-state";
import {
  chooseRestart,
  tryNewPods,
} from "../../../../../../provider/run/upgrade/node/try-new-pods";
import { templateKey } from "../../../../../../provider/workloads/workload";
import {
  deployment,
  injectObjects,
} from "../../../../../../simulator/cluster/defects/workload-defects";
import { simulate } from "../../../../../simulation/simulate";
import { sampleError } from "../../../../../support/sample-error";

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

describe("tryNewPods, if a detached pod cannot return to its ReplicaSet", () => {
  for (const [title, verdict, code] of [
    ["fails with that", undefined, "CLUSTER_CALL_FAILED"],
    ["keeps the error of a regression", sampleError("CHANGE_BREAKS_PODS"), "CHANGE_BREAKS_PODS"],
  ] as const)
    it(title, async () => {
      const { sim, settle, start } = simulate();
      injectObjects(sim, [deployment({ name: "shop", replicas: 1 })]);
      await settle(start().ports.clock.sleep(60_000));
      const run = await start().begin();
      const { kubernetes } = run.ports;
      const [pod] = await settle(kubernetes.podsIn("default"));
      run.workloads.presume(templateKey(pod ?? assert.fail()), true);
      const setPodDetached: typeof kubernetes.setPodDetached = (each, isDetached) =>
        isDetached
          ? kubernetes.setPodDetached(each, true)
          : Promise.reject(new PortError({ kind: "other", message: "denied" }));
      const requirePodsHealthy = (): Promise<void> =>
        verdict === undefined ? Promise.resolve() : Promise.reject(verdict);
      const failing: RunState = {
        ...run,
        ports: { ...run.ports, kubernetes: { ...kubernetes, setPodDetached } },
        analysis: { ...run.analysis, requirePodsHealthy },
      };
      await assert.rejects(settle(tryNewPods(failing, pod?.node ?? "")), { code });
    });
});
