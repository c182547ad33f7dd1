import assert from "node:assert/strict";
import { ApiError } from "../../../../../simulator/kubernetes-api/api-error";
import {
  patchObject,
  type PatchOptions,
} from "../../../../../simulator/kubernetes-api/verbs/patch-object";
import type { KubernetesObject } from "../../../../../simulator/cluster/object-store";
import { testCluster } from "../../talos-api/fixtures/test-call";
import { named } from "../fixtures/requests";

const request = named("ConfigMap", "a", "default");

function setUp(data?: Record<string, string>) {
  const store = testCluster().sim.kubernetes;
  if (data) {
    const metadata = { name: "a", namespace: "default" };
    store.create({ apiVersion: "v1", kind: "ConfigMap", metadata, data });
  }
  const patch = (type: string, value: unknown, further: Partial<PatchOptions> = {}) =>
    patchObject(store, request, {
      body: { mediaType: `application/${type}`, value },
      isDryRun: false,
      manager: "talos",
      ...further,
    });
  const dataNow = () => store.get("ConfigMap", "default", "a")?.data;
  return { store, patch, dataNow };
}

describe("patchObject", () => {
  it("supports each patch type", () => {
    const { patch, dataNow } = setUp({ x: "1" });
    patch("merge-patch+json", { data: { y: "2" } });
    patch("strategic-merge-patch+json", { data: { z: "3" } });
    patch("json-patch+json", [{ op: "remove", path: "/data/x" }]);
    assert.deepEqual(dataNow(), { y: "2", z: "3" });
  });

  it("requires the object to exist, except for apply", () => {
    const { patch } = setUp();
    assert.throws(() => patch("merge-patch+json", {}), /not found/);
    assert.throws(() => patch("strange+json", {}), ApiError);
  });

  it("rejects a stale resource version in the patch", () => {
    const { patch } = setUp({ x: "1" });
    const stale = { metadata: { resourceVersion: "1" }, data: { x: "2" } };
    assert.throws(() => patch("merge-patch+json", stale), /has been modified/);
  });

  it("apply creates, updates, and removes fields that are no longer applied", () => {
    const { store, patch, dataNow } = setUp();
    const object = (data: Record<string, string>) => ({
      ...{ apiVersion: "v1", kind: "ConfigMap", metadata: { name: "a" }, data },
    });
    patch("apply-patch+yaml", object({ x: "1", y: "2" }));
    const live = store.get("ConfigMap", "default", "a") as KubernetesObject;
    store.update({ ...live, data: { ...(live.data as object), theirs: "3" } });
    patch("apply-patch+yaml", object({ x: "4" }));
    assert.deepEqual(dataNow(), { x: "4", theirs: "3" });
  });

  it("changes nothing in repeated dry runs", () => {
    const { store, patch, dataNow } = setUp({ x: "1" });
    const before = store.resourceVersion;
    const object = { metadata: { name: "a" }, data: { x: "2" } };
    const dry = patch("apply-patch+yaml", object, { isDryRun: true });
    assert.deepEqual(dry.data, { x: "2" });
    assert.deepEqual(dataNow(), { x: "1" });
    assert.equal(store.resourceVersion, before);
  });

  it("requires a field manager for apply", () => {
    const { patch } = setUp();
    const unnamed = () => patch("apply-patch+yaml", {}, { manager: "" });
    assert.throws(unnamed, /fieldManager is required/);
  });
});
