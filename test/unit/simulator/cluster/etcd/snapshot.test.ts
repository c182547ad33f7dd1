import assert from "node:assert/strict";
import { createHash } from "node:crypto";
import fc from "fast-check";
import { readContent } from "../../../../../provider/backup/verify/read-content";
import { writeDatabase } from "../../../../../simulator/cluster/etcd/bbolt";
import { commitWrite } from "../../../../../simulator/cluster/etcd/membership";
import {
  etcdBuckets,
  keyValue,
  readKeyValue,
  registryKey,
  restoreSnapshot,
} from "../../../../../simulator/cluster/etcd/snapshot";
import type { SimulatedCluster } from "../../../../../simulator/cluster/types";
import { smallCluster, simulatedError } from "../fixtures/small-cluster";

describe("keyValue", () => {
  it("writes the fields of mvccpb.KeyValue (etcd v3.6.0 api/mvccpb/kv.proto)", () => {
    const bytes = keyValue({
      key: "a",
      createRevision: 300,
      modRevision: 300,
      version: 1,
      value: "bc",
    });
    // 1: "a" · 2: varint 300 = ac 02 · 3: the same · 4: 1 · 5: "bc"
    assert.equal(bytes.toString("hex"), "0a016110ac0218ac0220012a026263");
  });
});

describe("readKeyValue", () => {
  it("decodes what keyValue encoded", () => {
    const numbers = fc.nat(Number.MAX_SAFE_INTEGER);
    fc.assert(
      fc.property(fc.string(), fc.string(), numbers, (key, value, modRevision) => {
        const bytes = keyValue({ key, createRevision: 1, modRevision, version: 1, value });
        const expected = { key, modRevision, value };
        assert.deepEqual(readKeyValue(bytes), {
          ...expected,
          key: Buffer.from(key).toString(),
          value: Buffer.from(value).toString(),
        });
      }),
    );
  });

  it("throws on a truncated message", () => {
    assert.throws(() => readKeyValue(Buffer.from("18ff", "hex")), RangeError);
  });
});

const prefixes = ["/registry/minions/", "/registry/pods/", "/registry/services/specs/"];

function contentOf(sim: SimulatedCluster) {
  const database = writeDatabase(etcdBuckets(sim));
  return readContent(
    (offset, length) => Promise.resolve(database.subarray(offset, offset + length)),
    prefixes,
  );
}

describe("etcdBuckets", () => {
  it("contain the Kubernetes objects, the members and the current revision", async () => {
    const { sim } = smallCluster();
    const { revision, counts, memberIds } = await contentOf(sim);
    assert.equal(revision, sim.etcd.revision);
    assert.deepEqual(memberIds, sim.etcd.members.map(({ id }) => id.toString(16)).sort());
    assert.deepEqual(
      counts,
      Object.fromEntries(
        ["Node", "Pod", "Service"].map((kind, index) => [
          prefixes[index],
          sim.kubernetes.list(kind).length,
        ]),
      ),
    );
  });

  it("contain the current revision even if the last write left no object", async () => {
    const { sim } = smallCluster();
    commitWrite(sim.etcd);
    assert.equal((await contentOf(sim)).revision, sim.etcd.revision);
    const pod = sim.kubernetes.list("Pod")[0];
    assert.ok(pod !== undefined);
    sim.kubernetes.delete("Pod", pod.metadata.namespace, pod.metadata.name);
    const { revision, counts } = await contentOf(sim);
    assert.equal(revision, sim.etcd.revision);
    assert.equal(counts["/registry/pods/"], sim.kubernetes.list("Pod").length);
  });

  it("store each object as the API server serves it", () => {
    const { sim } = smallCluster();
    const values = etcdBuckets(sim)
      .find(({ name }) => name === "key")
      ?.entries.map(({ value }) => readKeyValue(value));
    const node = values?.find(({ key }) => key === "/registry/minions/demo-worker-1");
    const object = sim.kubernetes.get("Node", undefined, "demo-worker-1");
    assert.deepEqual(JSON.parse(node?.value ?? ""), object);
    assert.equal(String(node?.modRevision), object?.metadata.resourceVersion);
  });
});

const cases: readonly (readonly [
  apiVersion: string,
  kind: string,
  namespace: string | undefined,
  key: string,
])[] = [
  ["v1", "Node", undefined, "/registry/minions/it"],
  ["v1", "Service", "web", "/registry/services/specs/web/it"],
  ["v1", "Endpoints", "web", "/registry/services/endpoints/web/it"],
  ["apps/v1", "Deployment", "web", "/registry/deployments/web/it"],
  ["networking.k8s.io/v1", "NetworkPolicy", "web", "/registry/networkpolicies/web/it"],
  ["networking.k8s.io/v1", "Ingress", "web", "/registry/ingresses/web/it"],
  [
    "apiextensions.k8s.io/v1",
    "CustomResourceDefinition",
    undefined,
    "/registry/apiextensions.k8s.io/customresourcedefinitions/it",
  ],
  ["cert-manager.io/v1", "Certificate", "web", "/registry/cert-manager.io/certificates/web/it"],
];

describe("registryKey", () => {
  for (const [apiVersion, kind, namespace, key] of cases) {
    it(`is ${key}`, () => {
      const metadata = { name: "it", ...(namespace === undefined ? {} : { namespace }) };
      assert.equal(registryKey({ apiVersion, kind, metadata }), key);
    });
  }
});

/** A snapshot of these writes, from revision 1 on; a write without a value is a deletion. */
function snapshotOf(writes: readonly { readonly key: string; readonly value?: string }[]): Buffer {
  const entries = writes.map(({ key, value }, index) => {
    const revision = Buffer.alloc(17, "_");
    revision.writeBigUInt64BE(BigInt(index + 1), 0);
    revision.writeBigUInt64BE(0n, 9);
    const record = { key, createRevision: 1, modRevision: index + 1, version: 1 };
    return {
      key: value === undefined ? Buffer.concat([revision, Buffer.from("t")]) : revision,
      value: keyValue({ ...record, value: value ?? "" }),
    };
  });
  const database = writeDatabase([{ name: "key", entries }]);
  return Buffer.concat([database, createHash("sha256").update(database).digest()]);
}

function pod(name: string, resourceVersion: string): { key: string; value: string } {
  const metadata = { namespace: "default", name, uid: name, resourceVersion };
  const value = JSON.stringify({ apiVersion: "v1", kind: "Pod", metadata });
  return { key: `/registry/pods/default/${name}`, value };
}

describe("restoreSnapshot", () => {
  it("keeps the last write of every key and drops deleted keys", () => {
    const { sim, controlPlane } = smallCluster();
    const file = snapshotOf([
      pod("one", "1"),
      pod("two", "2"),
      pod("one", "3"),
      { key: "/registry/pods/default/two" },
      { key: "compact_rev_key", value: "{}" },
    ]);
    restoreSnapshot(sim, controlPlane(1), { file, skipHashCheck: false });
    assert.equal(sim.etcd.revision, 5);
    assert.deepEqual(
      sim.kubernetes.list("Pod").map(({ metadata }) => [metadata.name, metadata.resourceVersion]),
      [["one", "3"]],
    );
    assert.deepEqual(sim.kubernetes.list("Node"), []);
    assert.deepEqual(
      sim.etcd.members.map(({ node, id }) => [node, id === sim.etcd.leader]),
      [[controlPlane(1).name, true]],
    );
  });

  it("rejects a snapshot of a real cluster", () => {
    const { sim, controlPlane } = smallCluster();
    const file = snapshotOf([{ key: "/registry/pods/default/one", value: "k8s\0binary" }]);
    const { members } = sim.etcd;
    const before = [...members];
    assert.throws(
      () => restoreSnapshot(sim, controlPlane(1), { file, skipHashCheck: false }),
      simulatedError("internal", /not taken from a simulated cluster/),
    );
    assert.deepEqual(members, before);
  });
});
