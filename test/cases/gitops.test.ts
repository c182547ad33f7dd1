import assert from "node:assert/strict";
import { type CiliumOptions, installCilium } from "../../sandbox/world/add-ons/cilium";
import { installFlux } from "../../sandbox/world/add-ons/flux";
import type { Outcome } from "../simulation/play/pulumi";
import { caseCluster, type CaseCluster } from "./case-cluster";

function gitOpsCluster(cilium: CiliumOptions): CaseCluster {
  const cluster = caseCluster({ controlPlanes: 3, workers: 0 });
  installCilium(cluster.world, cilium);
  installFlux(cluster.world);
  return cluster;
}

function assertDone(outcome: Outcome): void {
  assert.equal(outcome.kind, "done", JSON.stringify(outcome));
}

describe("three control-plane nodes with Cilium and Flux", () => {
  it("upgrade with default settings", async () => {
    const { up, world } = gitOpsCluster({});
    assertDone(await up());
    const ready = (namespace: string, name: string): unknown =>
      (world.kubernetes.get("Deployment", namespace, name)?.status as { readyReplicas?: number })
        .readyReplicas;
    assert.deepEqual(
      [ready("kube-system", "cilium-operator"), ready("flux-system", "helm-controller")],
      [2, 1],
    );
  });
});
