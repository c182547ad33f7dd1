import assert from "node:assert/strict";
import fc from "fast-check";
import {
  kubernetesLeases,
  leaseFacts,
  leaseObject,
} from "../../../../../provider/adapters/kubernetes/kubernetes-leases";
import type { LeaseFacts, Leases } from "../../../../../provider/ports/leases";
import { systemClock } from "../../../../../provider/adapters/system/clock";
import {
  type ApiResponse,
  type ApiRequest,
  type FakeApiServer,
  startApiServer,
  statusBody,
} from "./fake-api-server";

const key = { namespace: "kube-system", name: "upgrade" };
const lease: LeaseFacts = { ...leaseFacts({}), ...key, uid: "u", resourceVersion: "7" };

describe("kubernetesLeases", () => {
  let server: FakeApiServer;
  let leases: Leases;
  let respond: (request: ApiRequest) => ApiResponse;
  before(async () => {
    server = await startApiServer((request) => respond(request));
    leases = kubernetesLeases(server.kubeconfig, { clock: systemClock });
  });
  after(() => {
    server.stop();
  });

  it("reads the Lease by namespace and name, and retries a transient failure", async () => {
    const requests: string[] = [];
    respond = ({ method, path }) => {
      requests.push(`${method} ${path}`);
      if (requests.length === 1) return { status: 503, body: statusBody(503, "starting") };
      return { status: 200, body: { metadata: lease, spec: { holderIdentity: "bob" } } };
    };
    assert.equal((await leases.read(key))?.holder, "bob");
    const path = "GET /apis/coordination.k8s.io/v1/namespaces/kube-system/leases/upgrade";
    assert.deepEqual(requests, [path, path]);
  });

  it("does not retry a failed write", async () => {
    let requests = 0;
    respond = () => {
      requests += 1;
      return "hangUp";
    };
    await assert.rejects(leases.replace(lease), { kind: "unreachable" });
    assert.equal(requests, 1);
  });

  it("sends the UID and resource version with an update", async () => {
    respond = ({ body }) => ({ status: 200, body });
    await leases.replace(lease);
    const { method, body } = server.requests.at(-1) ?? {};
    assert.equal(method, "PUT");
    const { uid, resourceVersion } = (body as { metadata: Partial<LeaseFacts> }).metadata;
    assert.deepEqual([uid, resourceVersion], ["u", "7"]);
  });

  it("sends back the metadata that others put on the Lease", async () => {
    const metadata = {
      ...{ ...key, uid: "u", resourceVersion: "7", annotations: { a: "b" } },
      labels: { "app.kubernetes.io/managed-by": "Helm" },
      finalizers: ["example.org/keep"],
      ownerReferences: [{ kind: "ConfigMap", name: "owner" }],
    };
    respond = ({ body = { metadata } }) => ({ status: 200, body });
    const found = await leases.read(key);
    assert.ok(found !== undefined);
    await leases.replace(await leases.replace({ ...found, holder: "ann" }));
    assert.deepEqual((server.requests.at(-1)?.body as { metadata: object }).metadata, metadata);
  });

  it("reports a forbidden read", async () => {
    respond = () => ({ status: 403, body: statusBody(403, "leases is forbidden") });
    await assert.rejects(leases.read(key), { kind: "not-permitted", message: /forbidden/ });
  });
});

const time = fc.option(fc.integer({ min: 0, max: 4e12 }), { nil: undefined });
const facts: fc.Arbitrary<LeaseFacts> = fc.record(
  {
    namespace: fc.string(),
    name: fc.string(),
    uid: fc.string(),
    resourceVersion: fc.string(),
    holder: fc.string(),
    durationMs: fc.option(
      fc.integer({ min: 1, max: 2 ** 31 - 1 }).map((seconds) => seconds * 1000),
      { nil: undefined },
    ),
    acquiredAt: time,
    renewedAt: time,
    transitions: fc.nat(),
    annotations: fc.dictionary(fc.string(), fc.string(), { noNullPrototype: true }),
  },
  { noNullPrototype: true },
);

describe("lease objects", () => {
  it("survive a round trip", () => {
    fc.assert(
      fc.property(facts, (given) => {
        const object: unknown = JSON.parse(JSON.stringify(leaseObject(given)));
        assert.deepEqual(leaseFacts(object as object), given);
      }),
    );
  });

  it("are parsed whatever they contain", () => {
    const record = fc.option(fc.dictionary(fc.string(), fc.jsonValue()), { nil: undefined });
    const known = fc.record(
      {
        holderIdentity: fc.jsonValue(),
        leaseDurationSeconds: fc.jsonValue(),
        acquireTime: fc.jsonValue(),
        renewTime: fc.jsonValue(),
        leaseTransitions: fc.jsonValue(),
        annotations: fc.jsonValue(),
      },
      { requiredKeys: [] },
    );
    fc.assert(
      fc.property(record, fc.oneof(record, known), (metadata, spec) => {
        const read = leaseFacts({ ...(metadata && { metadata }), ...(spec && { spec }) });
        assert.equal(typeof read.holder, "string");
        assert.ok(read.durationMs === undefined || read.durationMs > 0);
        assert.ok(Number.isSafeInteger(read.transitions));
      }),
    );
  });

  it("have times with six fractional digits, as MicroTime requires", () => {
    const at = Date.parse("2026-01-01T00:00:00.123Z");
    const object = JSON.stringify(
      leaseObject({ ...leaseFacts({}), acquiredAt: at, renewedAt: at }),
    );
    assert.match(object, /"renewTime":"2026-01-01T00:00:00\.123000Z"/);
  });
});
