import assert from "node:assert/strict";
import { setTimeout as sleep } from "node:timers/promises";
import { runHealthChecks } from "../../../provider/health-checks/run-health-checks";
import type { HealthCheck } from "../../../provider/model/request";
import {
  type LeaseContent,
  type LeaseKey,
  type Leases,
  recordAnnotation,
} from "../../../provider/ports/leases";
import type { ObjectCount } from "../../../provider/ports/object-counts";
import { maxRecordLength } from "../../../provider/state/run-record";
import type { KubernetesUnderTest } from "./kubernetes-under-test";

/** The access review behavior that the preflight checks rely on. */
export function accessContract(cluster: () => Pick<KubernetesUnderTest, "send">): void {
  const review = (spec: object) =>
    cluster().send({
      method: "POST",
      path: "/apis/authorization.k8s.io/v1/selfsubjectaccessreviews",
      body: {
        apiVersion: "authorization.k8s.io/v1",
        kind: "SelfSubjectAccessReview",
        spec,
      },
    });

  it("allows an administrator everything, and does not persist reviews", async () => {
    const leases = { group: "coordination.k8s.io", resource: "leases", namespace: "kube-system" };
    for (const verb of ["get", "create", "update", "delete"]) {
      const { code, body } = await review({ resourceAttributes: { ...leases, verb } });
      assert.equal(code, 201);
      assert.equal((body.status as { readonly allowed: boolean }).allowed, true);
    }
    const eviction = { group: "", resource: "pods", subresource: "eviction", verb: "create" };
    assert.equal((await review({ resourceAttributes: eviction })).code, 201);
  });
}

const mapsPath = "/api/v1/namespaces/default/configmaps";

/** Object counts and the etcd revision that they belong to. */
export function countContract(cluster: () => KubernetesUnderTest): void {
  const countMaps = async (): Promise<ObjectCount> => {
    const counts = await cluster().api.objectCounts();
    const maps = counts.find(({ resource }) => resource === "configmaps");
    assert.ok(maps !== undefined);
    return maps;
  };

  it("returns exact object counts with their revision", async () => {
    const before = await countMaps();
    for (const name of ["count-a", "count-b", "count-c"]) {
      const body = { apiVersion: "v1", kind: "ConfigMap", metadata: { name } };
      const { code } = await cluster().send({ method: "POST", path: mapsPath, body });
      assert.equal(code, 201);
    }
    const after = await countMaps();
    assert.equal(after.count, before.count + 3);
    assert.ok(after.revision >= before.revision + 3);
    await cluster().send({ method: "DELETE", path: `${mapsPath}/count-b` });
    const last = await countMaps();
    assert.equal(last.count, before.count + 2);
    assert.ok(last.revision > after.revision);
  });
}

const apiVersion = "ceph.rook.io/v1";

const definitions = "/apis/apiextensions.k8s.io/v1/customresourcedefinitions";

const definition = {
  apiVersion: "apiextensions.k8s.io/v1",
  kind: "CustomResourceDefinition",
  metadata: { name: "cephclusters.ceph.rook.io" },
  spec: {
    group: "ceph.rook.io",
    names: { kind: "CephCluster", plural: "cephclusters", singular: "cephcluster" },
    scope: "Namespaced",
    versions: [
      {
        ...{ name: "v1", served: true, storage: true },
        schema: {
          openAPIV3Schema: { type: "object", "x-kubernetes-preserve-unknown-fields": true },
        },
      },
    ],
  },
};

/** User-defined health checks on custom resources. */
export function customObjectsContract(cluster: () => KubernetesUnderTest): void {
  const check = (expression: string, objectKind = "CephCluster"): HealthCheck => ({
    ...{ kind: "object", apiVersion, objectKind, expression, timeoutMs: 0 },
    ...{ namespace: undefined, name: undefined, labels: undefined, description: undefined },
    skipAfterHooks: false,
  });
  const reasons = async (...checks: readonly HealthCheck[]): Promise<readonly string[]> => {
    const external = { run: refuse, send: refuse };
    const failed = await runHealthChecks(checks, { kubernetes: cluster().api, external });
    return failed.map(({ reason }) => reason);
  };

  it("evaluates health checks on custom resources", async () => {
    const { send } = cluster();
    const healthy = check('status.ceph.health == "HEALTH_OK"');
    assert.deepEqual(await reasons(healthy), [
      `the API server does not serve CephCluster in ${apiVersion}`,
    ]);
    const made = await send({ method: "POST", path: definitions, body: definition });
    assert.equal(made.code, 201, JSON.stringify(made.body));
    const path = "/apis/ceph.rook.io/v1/namespaces/contract/cephclusters";
    // The API server needs a moment to serve a new kind.
    while ((await send({ method: "GET", path })).code === 404) await sleep(100);
    for (const [name, health] of [
      ["one", "HEALTH_OK"],
      ["two", "HEALTH_WARN"],
    ]) {
      const body = {
        ...{ apiVersion, kind: "CephCluster", metadata: { name } },
        status: { ceph: { health } },
      };
      const { code, body: response } = await send({ method: "POST", path, body });
      assert.equal(code, 201, JSON.stringify(response));
    }
    assert.deepEqual(await reasons(check("has(status.ceph)")), []);
    const [reason = "", ...others] = await reasons(healthy, check("has(status.ceph)"));
    assert.deepEqual(others, []);
    assert.match(reason, /contract\/two/);
    // A reason is stored, and what a check has read may be secret.
    assert.doesNotMatch(reason, /HEALTH_WARN/);
  });
}

function refuse(): Promise<never> {
  return Promise.reject(new Error("Unexpected external call."));
}

/** The API server behavior that reading the journals of earlier releases relies on. */
export function journalContract(cluster: () => KubernetesUnderTest): void {
  it("removes a journal, even if it is already gone", async () => {
    const { journals, send } = cluster();
    const key: LeaseKey = { namespace: "kube-system", name: "gone-journal" };
    assert.equal(await journals.read(key), undefined);
    const data = { "journal.json": 'text "ä"' };
    const body = { apiVersion: "v1", kind: "ConfigMap", metadata: key, data };
    const path = "/api/v1/namespaces/kube-system/configmaps";
    assert.equal((await send({ method: "POST", path, body })).code, 201);
    assert.equal(await journals.read(key), 'text "ä"');
    await journals.remove(key);
    assert.equal(await journals.read(key), undefined);
    await journals.remove(key);
  });
}

const content: LeaseContent = {
  holder: "alice@laptop, run 1",
  durationMs: 60_000,
  acquiredAt: Date.parse("2026-01-01T00:00:00.123Z"),
  renewedAt: Date.parse("2026-01-01T00:00:20.456Z"),
  transitions: 2,
  annotations: { "a.test/note": "worker-1" },
};

/** The behavior that a Lease holder relies on. */
export function leaseContract(leases: () => Leases): void {
  const key = (name: string): LeaseKey => ({ namespace: "kube-system", name });

  it("preserves all fields of a Lease", async () => {
    assert.equal(await leases().read(key("absent")), undefined);
    const made = await leases().create({ ...key("kept"), ...content });
    assert.deepEqual({ ...made, ...content, ...key("kept") }, made);
    assert.deepEqual(await leases().read(key("kept")), made);
  });

  it("lets only one of two writers create a Lease", async () => {
    await leases().create({ ...key("made"), ...content });
    const again = leases().create({ ...key("made"), ...content, holder: "bob" });
    await assert.rejects(again, { kind: "conflict" });
    assert.equal((await leases().read(key("made")))?.holder, content.holder);
  });

  it("lets only one of two writers replace a Lease, including its annotations", async () => {
    const made = await leases().create({ ...key("replaced"), ...content });
    const mine = { ...made, holder: "bob", annotations: {} };
    const replaced = await leases().replace(mine);
    assert.deepEqual(replaced, { ...mine, resourceVersion: replaced.resourceVersion });
    await assert.rejects(leases().replace({ ...made, holder: "eve" }), { kind: "conflict" });
    assert.deepEqual(await leases().read(key("replaced")), replaced);
  });

  it("accepts the longest run record in multi-byte characters", async () => {
    const annotations = { [recordAnnotation]: "€".repeat(maxRecordLength) };
    const made = await leases().create({ ...key("long"), ...content, annotations });
    assert.deepEqual(made.annotations, annotations);
  });

  it("releases a Lease by clearing its holder", async () => {
    const made = await leases().create({ ...key("free"), ...content });
    const given = {
      holder: "",
      durationMs: undefined,
      acquiredAt: undefined,
      renewedAt: undefined,
    };
    const free = await leases().replace({ ...made, ...given });
    assert.deepEqual({ ...free, ...given }, free);
  });
}
