import assert from "node:assert/strict";
import { describeVersionCounts } from "../../../../../provider/plan/lines/version-counts";
import { buildRequest } from "../../../../support/request-builder";
import { buildSnapshot, withNode } from "../../../../support/snapshot-builder";

const versions = { talosVersion: "1.13.0", kubernetesVersion: "1.35.1" };
const done = buildSnapshot({ controlPlaneNodes: 1, workers: 2, ...versions });
const [member, ...workers] = done.nodes;

describe("describeVersionCounts", () => {
  for (const [situation, snapshot, request, counts] of [
    [
      "counts each part by itself",
      withNode(done, "demo-worker-1", { kubeletVersion: "1.34.1" }),
      {},
      "control plane 1/1, kube-proxy 3/3, kubelets 2/3, Talos 3/3",
    ],
    [
      "does not count a control plane without an API server",
      withNode(done, "demo-control-plane-1", { components: [] }),
      {},
      "control plane 0/1, kube-proxy 3/3, kubelets 3/3, Talos 3/3",
    ],
    [
      "says how many nodes are unknown, and omits a missing kube-proxy",
      {
        ...done,
        nodes: workers,
        kubeProxy: [],
        unreadable: [{ name: member?.name ?? "", address: "", role: member?.role, reason: "" }],
      },
      {},
      "control plane 0/1 (1 unknown), kubelets 2/3 (1 unknown), Talos 2/3 (1 unknown)",
    ],
    [
      "does not count a node that waits for another image",
      done,
      { schematicId: "ab".repeat(32), kubernetesVersion: undefined },
      "Talos 0/3",
    ],
  ] as const)
    it(situation, () => {
      const text = describeVersionCounts(snapshot, buildRequest({ ...versions, ...request }));
      assert.equal(text.split(": ")[1], counts);
    });
});
