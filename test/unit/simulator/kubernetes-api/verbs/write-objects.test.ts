import assert from "node:assert/strict";
import { ApiError } from "../../../../../simulator/kubernetes-api/api-error";
import {
  asIfStored,
  createObject,
  deleteObject,
  evictPod,
  objectOf,
  updatedObject,
  updateObject,
} from "../../../../../simulator/kubernetes-api/verbs/write-objects";
import type { KubernetesObject } from "../../../../../simulator/cluster/object-store";
import { ClusterError } from "../../../../../simulator/cluster/cluster-error";
import { testCluster } from "../../talos-api/fixtures/test-call";
import { named } from "../fixtures/requests";

const request = named("ConfigMap", "a", "default");
const collection = { ...request, name: undefined };
const body = { metadata: { name: "a" }, data: { x: "1" } };
const hasCode = (code: number) => (error: unknown) =>
  error instanceof ApiError && error.code === code;

describe("createObject", () => {
  it("stores an object once", () => {
    const { kubernetes } = testCluster().sim;
    const created = createObject(kubernetes, collection, { body, isDryRun: false });
    assert.ok(created.metadata.uid);
    const again = () => createObject(kubernetes, collection, { body, isDryRun: false });
    assert.throws(again, hasCode(409));
  });

  it("stores nothing in a dry run", () => {
    const { kubernetes } = testCluster().sim;
    createObject(kubernetes, collection, { body, isDryRun: true });
    assert.equal(kubernetes.get("ConfigMap", "default", "a"), undefined);
  });

  it("supports generateName, and requires a name otherwise", () => {
    const { kubernetes } = testCluster().sim;
    const unnamed = { metadata: { generateName: "a-" } };
    const { metadata } = createObject(kubernetes, collection, { body: unnamed, isDryRun: false });
    assert.match(metadata.name, /^a-[0-9a-z]{5}$/);
    const nameless = () => createObject(kubernetes, collection, { body: {}, isDryRun: false });
    assert.throws(nameless, hasCode(400));
  });
});

describe("updateObject", () => {
  it("rejects a stale resource version", () => {
    const { kubernetes } = testCluster().sim;
    const { metadata } = createObject(kubernetes, collection, { body, isDryRun: false });
    const next = { metadata, data: { x: "2" } };
    updateObject(kubernetes, request, { body: next, isDryRun: false, manager: "a" });
    const stale = { metadata, data: { x: "3" } };
    const again = () =>
      updateObject(kubernetes, request, { body: stale, isDryRun: false, manager: "a" });
    assert.throws(again, hasCode(409));
    assert.deepEqual(kubernetes.get("ConfigMap", "default", "a")?.data, { x: "2" });
  });

  it("treats a uid as a precondition, even for a deleted object", () => {
    const { kubernetes } = testCluster().sim;
    const { metadata } = createObject(kubernetes, collection, { body, isDryRun: false });
    const put = (uid: string) => () =>
      updateObject(kubernetes, request, {
        body: { metadata: { uid } },
        isDryRun: false,
        manager: "a",
      });
    assert.throws(put("another"), hasCode(409));
    put(metadata.uid ?? "")();
    kubernetes.delete("ConfigMap", "default", "a");
    assert.throws(put(metadata.uid ?? ""), hasCode(409));
    assert.throws(put(""), hasCode(404));
  });

  it("returns the result of a dry run without storing it", () => {
    const { kubernetes } = testCluster().sim;
    createObject(kubernetes, collection, { body, isDryRun: false });
    const next = { data: { x: "2" } };
    const dry = updateObject(kubernetes, request, { body: next, isDryRun: true, manager: "a" });
    assert.deepEqual(dry.data, { x: "2" });
    assert.deepEqual(kubernetes.get("ConfigMap", "default", "a")?.data, { x: "1" });
  });
});

describe("deleteObject", () => {
  it("enforces preconditions", () => {
    const { kubernetes } = testCluster().sim;
    createObject(kubernetes, collection, { body, isDryRun: false });
    const other = { preconditions: { uid: "other" } };
    const wrong = () => deleteObject(kubernetes, request, { body: other, isDryRun: false });
    assert.throws(wrong, hasCode(409));
    deleteObject(kubernetes, request, { body: undefined, isDryRun: true });
    assert.ok(kubernetes.get("ConfigMap", "default", "a"));
    deleteObject(kubernetes, request, { body: undefined, isDryRun: false });
    assert.equal(kubernetes.get("ConfigMap", "default", "a"), undefined);
    const gone = () => deleteObject(kubernetes, request, { body: undefined, isDryRun: false });
    assert.throws(gone, hasCode(404));
  });
});

describe("evictPod", () => {
  const pod = named("Pod", "web", "default");

  it("names the PDB as the cause of a blocked eviction", () => {
    const refuse = (): void => {
      throw new ClusterError("too-many-requests", "The disruption budget web needs 2 healthy pods");
    };
    assert.throws(
      () => evictPod(refuse, pod),
      (error) =>
        error instanceof ApiError &&
        error.code === 429 &&
        error.causes[0]?.reason === "DisruptionBudget" &&
        error.causes[0].message.includes("budget web"),
    );
  });

  it("propagates other errors and reports success", () => {
    const fail = (): void => {
      throw new ClusterError("not-found", "gone");
    };
    assert.throws(() => evictPod(fail, pod), hasCode(404));
    const evicted: string[] = [];
    const answer = evictPod((namespace, name) => evicted.push(namespace, name), pod);
    assert.deepEqual(evicted, ["default", "web"]);
    assert.equal((answer as { status: string }).status, "Success");
  });
});

const stored: KubernetesObject = {
  apiVersion: "v1",
  kind: "ConfigMap",
  metadata: { name: "a", namespace: "default", uid: "u", resourceVersion: "5", generation: 1 },
  spec: { x: 1 },
  status: { phase: "old" },
};

describe("objectOf", () => {
  it("fills in the fields from the path", () => {
    const object = objectOf({ data: {} }, request);
    assert.deepEqual(object, {
      ...{ apiVersion: "v1", kind: "ConfigMap", data: {} },
      metadata: { name: "a", namespace: "default" },
    });
  });

  it("rejects a body that contradicts the path", () => {
    assert.throws(() => objectOf({ kind: "Secret" }, request), /is a Secret/);
    assert.throws(() => objectOf({ metadata: { name: "b" } }, request), /name of the object/);
    const elsewhere = { metadata: { name: "a", namespace: "other" } };
    assert.throws(() => objectOf(elsewhere, request), /namespace/);
    assert.throws(() => objectOf("text", request), /not an object/);
  });
});

describe("updatedObject", () => {
  it("changes the status only through its subresource", () => {
    const wanted = { ...stored, spec: { x: 2 }, status: { phase: "new" } };
    assert.deepEqual(updatedObject(stored, wanted, "status"), {
      ...stored,
      status: { phase: "new" },
    });
    assert.deepEqual(updatedObject(stored, wanted, undefined), { ...stored, spec: { x: 2 } });
  });
});

describe("asIfStored", () => {
  it("increments the generation as the store would, and keeps the identity", () => {
    const wanted = { ...stored, metadata: { name: "a", namespace: "default" }, spec: { x: 2 } };
    const { metadata } = asIfStored(stored, wanted);
    assert.deepEqual([metadata.uid, metadata.resourceVersion, metadata.generation], ["u", "5", 2]);
    assert.equal(asIfStored(stored, stored).metadata.generation, 1);
  });
});
