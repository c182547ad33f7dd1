import assert from "node:assert/strict";
import { makePlan } from "../../../../../provider/plan/make-plan";
import { tooNewKubeProxy } from "../../../../../provider/preflight/rules/kube-proxy";
import { buildRequest } from "../../../../support/request-builder";
import { buildSnapshot } from "../../../../support/snapshot-builder";

describe("tooNewKubeProxy", () => {
  for (const [title, controlPlane, workers, upgradeType, hasProxy, isRefused] of [
    ["workers that stay on 1.9", "1.10.9", "1.9.6", "k8s", true, true],
    ["workers that get Talos 1.10 in the same upgrade", "1.10.9", "1.9.6", "both", true, false],
    ["a cluster without kube-proxy", "1.10.9", "1.9.6", "k8s", false, false],
    ["a cluster on 1.9", "1.9.6", "1.9.6", "k8s", true, false],
    ["workers on 1.10", "1.11.0", "1.10.9", "k8s", true, false],
  ] as const)
    it(`${isRefused ? "refuses" : "accepts"} a Kubernetes patch with ${title}`, () => {
      const built = buildSnapshot({ talosVersion: controlPlane, kubernetesVersion: "1.32.9" });
      const nodes = built.nodes.map((node) =>
        node.role === "worker" ? { ...node, talosVersion: workers } : node,
      );
      const pods = nodes.map(({ name }) => ({
        component: "kube-proxy",
        node: name,
        version: "1.32.9",
        ready: true,
      }));
      const snapshot = { ...built, nodes, kubeProxy: hasProxy ? pods : [] };
      const talosVersion = upgradeType === "both" ? controlPlane : undefined;
      const versions = { talosVersion, kubernetesVersion: "1.32.10" };
      const { plan } = makePlan(snapshot, buildRequest({ ...versions, upgradeType }));
      assert.ok(plan.hops.some(({ kind }) => kind === "kubernetes"));
      assert.deepEqual(
        tooNewKubeProxy({ snapshot, plan }).map(({ code }) => code),
        isRefused ? ["kube-proxy-too-new"] : [],
      );
    });
});
