import assert from "node:assert/strict";
import { assessNode } from "../../../../provider/disruption/assess-node";
import type { Fields } from "../../../../provider/model/fields";
import type { KubernetesApi } from "../../../../provider/ports";
import { findLastReplicas } from "../../../../provider/run/cluster/drain/last-replicas";
import { recordBaseline } from "../../../../provider/run/cluster/workloads/workload-baseline";
import { workloadKey } from "../../../../provider/workloads/workload";
import { simulate } from "../../../simulation/simulate";
import { readsFrom } from "../../../support/pods";

const node = "demo-worker-1";

/** What the preview, the drain and the baseline each make of a workload's only pod. */
async function answersFor(owner: Fields, labels: Fields, existing: readonly string[]) {
  const pod = {
    metadata: {
      namespace: "shop",
      name: "web-0",
      labels,
      ownerReferences: [{ ...owner, controller: true }],
    },
    spec: { nodeName: node },
    status: { phase: "Running", conditions: [{ type: "Ready", status: "True" }] },
  };
  const reads = readsFrom(({ apiVersion, kind, name }) => {
    if (kind === "Pod") return Promise.resolve([pod]);
    if (kind === "Node") return Promise.resolve([{ metadata: { name } }]);
    const exists = apiVersion === "apps/v1" && existing.includes(kind);
    return Promise.resolve(exists ? [{ metadata: { name }, status: { readyReplicas: 1 } }] : []);
  });
  const { start, settle } = simulate();
  const begun = await start().begin();
  const podsOnNode = () => reads.listPods({ node });
  const kubernetes: KubernetesApi = { ...begun.ports.kubernetes, ...reads, podsOnNode };
  const run = { ...begun, ports: { ...begun.ports, kubernetes } };
  const view = { request: run.request, pdbs: [], isOnlyOn: () => true };
  await settle(recordBaseline(run, [node], { withReplicas: true }));
  return {
    preview: [...assessNode(node, await podsOnNode(), view).outages.keys()],
    drain: (await findLastReplicas(run, node, [])).map(workloadKey),
    baseline: run.progress.workloadBaselines.get(node)?.ready,
  };
}

describe("the workload of a pod, for the preview, the drain and the baseline", () => {
  const replicaSet = { apiVersion: "apps/v1", kind: "ReplicaSet", name: "web-6d4b9c" };
  const hashed = { "pod-template-hash": "6d4b9c" };
  // The pod's owner and labels, the built-in kinds that exist, and the workload's name and API version.
  // prettier-ignore
  const rows = [
    ["a Deployment", replicaSet, hashed, ["Deployment"], "Deployment shop/web", ""],
    ["an Argo Rollout", replicaSet, { "rollouts-pod-template-hash": "6d4b9c" }, ["ReplicaSet"], "Rollout shop/web", " argoproj.io/v1alpha1"],
    ["a bare ReplicaSet", replicaSet, {}, ["ReplicaSet"], "ReplicaSet shop/web-6d4b9c", ""],
    ["an operator's only instance", { apiVersion: "example.org/v1", kind: "Store", name: "web" }, {}, [], "Store shop/web", " example.org/v1"],
    ["another API group's StatefulSet", { apiVersion: "apps.kruise.io/v1beta1", kind: "StatefulSet", name: "web" }, {}, [], "StatefulSet shop/web", " apps.kruise.io/v1beta1"],
  ] as const;
  for (const [title, owner, labels, existing, name, apiVersion] of rows)
    it(`is the same for ${title}`, async () => {
      assert.deepEqual(await answersFor(owner, labels, existing), {
        preview: [name],
        drain: [name + apiVersion],
        baseline: { [name + apiVersion]: 1 },
      });
    });

  it("is its ReplicaSet for the baseline if the Deployment was deleted without its pods", async () => {
    const { baseline } = await answersFor(replicaSet, hashed, ["ReplicaSet"]);
    assert.deepEqual(baseline, { "ReplicaSet shop/web-6d4b9c": 1 });
  });
});
