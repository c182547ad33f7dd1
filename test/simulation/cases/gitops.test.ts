import assert from "node:assert/strict";
import {
  type CiliumOptions,
  installCilium,
  setCiliumManifest,
} from "../../../simulator/cluster/add-ons/cilium";
import { installFlux } from "../../../simulator/cluster/add-ons/flux";
import type { SimulatedCluster } from "../../../simulator/cluster/types";
import type { Outcome } from "../runner/pulumi";
import { caseCluster, type CaseCluster } from "./case-cluster";

function gitOpsCluster(cilium: CiliumOptions): CaseCluster {
  const cluster = caseCluster({ controlPlanes: 3, workers: 0 });
  installCilium(cluster.sim, cilium);
  installFlux(cluster.sim);
  return cluster;
}

function ciliumVersion({ kubernetes }: SimulatedCluster): string | undefined {
  const agent = JSON.stringify(kubernetes.get("DaemonSet", "kube-system", "cilium"));
  return /cilium\/cilium:v([\d.]+)/.exec(agent)?.[1];
}

function assertDone(outcome: Outcome): void {
  assert.equal(outcome.kind, "done", JSON.stringify(outcome));
}

describe("three control-plane nodes with Cilium and Flux", () => {
  it("upgrade with default settings", async () => {
    const { up, sim } = gitOpsCluster({});
    assertDone(await up());
    const ready = (namespace: string, name: string): unknown =>
      (sim.kubernetes.get("Deployment", namespace, name)?.status as { readyReplicas?: number })
        .readyReplicas;
    assert.deepEqual(
      [ready("kube-system", "cilium-operator"), ready("flux-system", "helm-controller")],
      [2, 1],
    );
  });
});

describe("a bootstrap manifest that is older than the live Cilium", () => {
  /** Returns the cluster and the text of the refusal. */
  async function refused(): Promise<CaseCluster & { readonly text: string }> {
    const cluster = gitOpsCluster({ bootstrapVersion: "1.16.5" });
    const logged = cluster.sim.log.length;
    const outcome = await cluster.up();
    assert.ok(outcome.kind === "refused", JSON.stringify(outcome));
    assert.deepEqual(
      outcome.reasons.map(({ code }) => code),
      ["manifest-downgrade"],
    );
    const text = outcome.reasons[0]?.text ?? "";
    assert.match(text, /cilium 1\.19\.4 → 1\.16\.5/);
    assert.deepEqual(cluster.sim.log.slice(logged), []);
    return { ...cluster, text };
  }

  for (const [remedy, version] of [
    ["updated", "1.19.4"],
    ["removed", undefined],
  ] as const) {
    it(`blocks the upgrade until it is ${remedy}`, async () => {
      const { up, sim } = await refused();
      setCiliumManifest(sim, version);
      assertDone(await up());
      assert.equal(ciliumVersion(sim), "1.19.4");
    });
  }

  it("is applied with the printed override", async () => {
    const { up, sim, text } = await refused();
    const allow: unknown = JSON.parse(/pulumi config set allow '(.*)'/.exec(text)?.[1] ?? "");
    assertDone(await up({ allow }));
    assert.equal(ciliumVersion(sim), "1.16.5");
  });

  it("does not block an upgrade of Talos alone", async () => {
    const { up, sim } = gitOpsCluster({ bootstrapVersion: "1.16.5" });
    assertDone(await up({ upgradeType: "os", kubernetesVersion: undefined }));
    assert.equal(ciliumVersion(sim), "1.19.4");
  });
});
