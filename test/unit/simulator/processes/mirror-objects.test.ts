import assert from "node:assert/strict";
import * as fc from "fast-check";
import {
  changeableOf,
  changeReal,
  collectionOf,
  createReal,
  hasStatus,
  isTerminating,
  keyOf,
  mergePatchOf,
  pullChange,
  pullCreation,
  pullRemoval,
  PushRefused,
  removeReal,
  clientFieldsOf,
  textOf,
} from "../../../../simulator/processes/mirror-objects";
import { mergePatch } from "../../../../simulator/kubernetes-api/patches";
import type { KubernetesObject } from "../../../../simulator/cluster/object-store";
import { testCluster } from "../talos-api/fixtures/test-call";
import { openTwoClusters, type TwoClusters } from "./fixtures/two-clusters";

describe("pulling changes from the API server", () => {
  const map: KubernetesObject = {
    apiVersion: "v1",
    kind: "ConfigMap",
    metadata: { name: "one", namespace: "default", uid: "real" },
    data: { a: "1" },
  };

  it("creates and deletes objects", () => {
    const { sim } = testCluster();
    const { simulated: made } = pullCreation(sim, map);
    assert.notEqual(made.metadata.uid, "real");
    assert.deepEqual(sim.kubernetes.get("ConfigMap", "default", "one")?.data, { a: "1" });
    pullRemoval(sim, map);
    assert.equal(sim.kubernetes.get("ConfigMap", "default", "one"), undefined);
  });

  it("applies only the changed fields", () => {
    const { sim } = testCluster();
    const agreed = pullCreation(sim, map);
    sim.kubernetes.update({ ...map, metadata: { ...map.metadata, labels: { own: "yes" } } });
    pullChange(sim, agreed, { ...map, data: { a: "2" } });
    const now = sim.kubernetes.get("ConfigMap", "default", "one");
    assert.deepEqual([now?.data, now?.metadata.labels], [{ a: "2" }, { own: "yes" }]);
  });

  it("detects a cordon, an eviction and a deletion", () => {
    const { sim } = testCluster({
      workloads: [{ namespace: "default", name: "web", replicas: 2, minAvailable: undefined }],
    });
    const actions = (): readonly string[] => sim.log.map(({ action }) => action);
    const node = sim.kubernetes.list("Node")[0];
    const [first, second] = sim.kubernetes.list("Pod", "default");
    assert.ok(node && first && second);
    const cordoned = { ...node, spec: { ...(node.spec as object), unschedulable: true } };
    pullChange(sim, { simulated: node, real: node }, cordoned);
    const reason = "EvictionByEvictionAPI";
    const evicted = { conditions: [{ type: "DisruptionTarget", status: "True", reason }] };
    const deletionTimestamp = "2026-01-01T00:00:00Z";
    const leaving = (pod: KubernetesObject): KubernetesObject => ({
      ...pod,
      metadata: { ...pod.metadata, deletionTimestamp },
    });
    pullChange(sim, { simulated: first, real: first }, { ...leaving(first), status: evicted });
    pullChange(sim, { simulated: second, real: second }, leaving(second));
    assert.deepEqual(actions(), ["cordon", "evict", "kubernetes-delete"]);
  });
});

describe("pushing an object", () => {
  const budget: KubernetesObject = {
    apiVersion: "policy/v1",
    kind: "PodDisruptionBudget",
    metadata: { name: "web", namespace: "default", generation: 3 },
    spec: { minAvailable: 1, selector: { matchLabels: { app: "web" } } },
    status: { disruptionsAllowed: 0, observedGeneration: 3 },
  };
  const map: KubernetesObject = {
    apiVersion: "v1",
    kind: "ConfigMap",
    metadata: { name: "one", namespace: "default" },
    data: { a: "1", b: "1" },
  };

  let clusters: TwoClusters;

  before(async () => {
    clusters = await openTwoClusters();
  });

  after(() => clusters.close());

  const there = ({ kind, metadata }: KubernetesObject): KubernetesObject | undefined =>
    clusters.simulator.sim.kubernetes.get(kind, metadata.namespace, metadata.name);

  it("creates it with its status, using the API server's generation", async () => {
    const { real } = await createReal(clusters.api, budget);
    assert.equal(real.metadata.generation, 1);
    assert.equal((there(budget)?.status as { observedGeneration: number }).observedGeneration, 1);
  });

  it("writes only changed fields, preserving changes by others", async () => {
    const agreed = await createReal(clusters.api, map);
    clusters.simulator.sim.kubernetes.update({ ...map, data: { a: "1", b: "2" } });
    await changeReal(clusters.api, { ...map, data: { a: "3", b: "1" } }, agreed);
    assert.deepEqual(there(map)?.data, { a: "3", b: "2" });
  });

  it("updates an existing object", async () => {
    await createReal(clusters.api, { ...map, data: { a: "4" } });
    assert.deepEqual(there(map)?.data, { a: "4" });
  });

  it("deletes it, even if it is already gone", async () => {
    const key = { kind: "ConfigMap", namespace: "default", name: "one" };
    await removeReal(clusters.api, key);
    await removeReal(clusters.api, key);
    assert.equal(there(map), undefined);
  });

  it("distinguishes permanent errors from retryable ones", async () => {
    const nameless = { ...map, metadata: { namespace: "default", name: "" } };
    await assert.rejects(createReal(clusters.api, nameless), PushRefused);
    assert.equal(isTerminating(map), false);
  });
});

const pod: KubernetesObject = {
  apiVersion: "v1",
  kind: "Pod",
  metadata: {
    name: "a",
    namespace: "default",
    uid: "1",
    resourceVersion: "5",
    labels: { app: "a" },
    ownerReferences: [
      { apiVersion: "v1", kind: "Node", name: "n", uid: "" },
      { apiVersion: "apps/v1", kind: "ReplicaSet", name: "r", uid: "2" },
    ],
  },
  spec: { nodeName: "n" },
  status: { phase: "Running" },
};

describe("a mirrored object", () => {
  it("is identified by kind, namespace and name", () => {
    assert.deepEqual(keyOf(pod), { kind: "Pod", namespace: "default", name: "a" });
    assert.equal(textOf(keyOf(pod)), "Pod default/a");
  });

  it("has a collection path unless its kind is not mirrored", () => {
    assert.equal(collectionOf("Pod", "default"), "/api/v1/namespaces/default/pods");
    assert.equal(collectionOf("Deployment"), "/apis/apps/v1/deployments");
    assert.equal(collectionOf("Event"), undefined);
    assert.deepEqual(["Node", "ConfigMap"].map(hasStatus), [true, false]);
  });

  it("has only client-specified fields, without owners that lack a uid", () => {
    const output = clientFieldsOf(pod);
    assert.equal(output.status, undefined);
    assert.deepEqual((output.metadata as typeof pod.metadata).ownerReferences, [
      { apiVersion: "apps/v1", kind: "ReplicaSet", name: "r", uid: "2" },
    ]);
    assert.equal((output.metadata as typeof pod.metadata).uid, undefined);
  });

  it("allows only metadata changes for a pod", () => {
    assert.deepEqual(Object.keys(changeableOf(pod)), ["metadata"]);
    assert.deepEqual(changeableOf({ ...pod, kind: "ConfigMap" }).spec, { nodeName: "n" });
  });
});

const json = fc.letrec<{ value: unknown; object: Record<string, unknown> }>((tie) => ({
  value: fc.oneof(
    { maxDepth: 3 },
    fc.integer(),
    fc.string(),
    fc.array(fc.integer(), { maxLength: 2 }),
    tie("object"),
  ),
  object: fc.dictionary(fc.constantFrom("a", "b", "c"), tie("value"), { noNullPrototype: true }),
})).object;

describe("mergePatchOf", () => {
  it("transforms any object into any other", () => {
    fc.assert(
      fc.property(json, json, (from, to) => {
        const patch = mergePatchOf(from, to);
        assert.deepEqual(patch === undefined ? from : mergePatch(from, patch), to);
      }),
    );
  });

  it("is undefined for equal objects and minimal otherwise", () => {
    assert.equal(mergePatchOf({ a: { b: [1] } }, { a: { b: [1] } }), undefined);
    assert.deepEqual(mergePatchOf({ a: { b: 1, c: 2 }, d: 3 }, { a: { b: 1, c: 4 } }), {
      d: null,
      a: { c: 4 },
    });
  });
});
