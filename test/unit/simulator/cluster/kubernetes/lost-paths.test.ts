import assert from "node:assert/strict";
import type { DefectOf } from "../../../../../simulator/cluster/defects/defect";
import { injectDefect } from "../../../../../simulator/cluster/defects/inject-defect";
import { requestReconcile } from "../../../../../simulator/cluster/internals";
import { losePath, nodesShowingLoss } from "../../../../../simulator/cluster/kubernetes/lost-paths";
import { smallCluster } from "../fixtures/small-cluster";

describe("a simulated node that loses a path of its pods", () => {
  const causes: readonly (readonly [Partial<DefectOf<"pod-path-lost">>, number])[] = [
    [{ talosVersion: "1.12.0" }, 5],
    [{ talosVersion: "1.12.1" }, 0],
    [{ talosVersion: "1.12.0", node: "demo-worker-1" }, 1],
    [{ kubeletVersion: "1.34.1" }, 5],
    [{ kubeletVersion: "1.34.2" }, 0],
    [{ image: "registry.k8s.io/kube-proxy:v1.34.1" }, 5],
    [{ image: "registry.k8s.io/kube-proxy:v1.34.2" }, 0],
  ];
  for (const [cause, count] of causes)
    it(`is one of ${count} with ${JSON.stringify(cause)}, until the defect is cleared`, () => {
      const { sim } = smallCluster();
      const clear = injectDefect(sim, { kind: "pod-path-lost", path: "dns", ...cause });
      assert.equal(nodesShowingLoss(sim, "dns").length, count);
      assert.deepEqual(nodesShowingLoss(sim, "services"), []);
      clear();
      assert.deepEqual(nodesShowingLoss(sim, "dns"), []);
    });

  it("does so after the delay, which begins with the cause and again with a boot", () => {
    const { sim, clock, rest, worker } = smallCluster();
    const shownAfter = (seconds: number): number => {
      requestReconcile(sim);
      rest();
      clock.after(seconds * 1_000, () => undefined);
      rest();
      return nodesShowingLoss(sim, "services").length;
    };
    let hasCause = false;
    const affects = (node: unknown): boolean => hasCause && node === worker(1);
    losePath(sim, { path: "services", affects, afterSeconds: 60 });
    assert.equal(shownAfter(600), 0);
    hasCause = true;
    assert.deepEqual([shownAfter(59), shownAfter(1)], [0, 1]);
    worker(1).bootId = "next";
    assert.deepEqual([shownAfter(59), shownAfter(1)], [0, 1]);
  });

  it("shows no loss of other nodes' pods if it is alone", () => {
    const { sim } = smallCluster({ controlPlanes: 1, workers: 0 });
    losePath(sim, { path: "pod-traffic", affects: () => true });
    assert.deepEqual(nodesShowingLoss(sim, "pod-traffic"), []);
  });
});
