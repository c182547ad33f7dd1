import assert from "node:assert/strict";
import { create, type MessageInitShape } from "@bufbuild/protobuf";
import {
  EventType,
  GetRequestSchema,
  LabelTermSchema,
  ListRequestSchema,
  LabelTerm_Operation as Operation,
  ResourceSchema,
  WatchRequestSchema,
  type WatchResponseSchema,
} from "../../../../../simulator/proto/generated/cosi_pb";
import { createResourceHistory } from "../../../../../simulator/talos-api/resources/resource-kind";
import {
  matchesQueries,
  resourceKinds,
  stateService,
} from "../../../../../simulator/talos-api/resources/state-service";
import { announce } from "../../../../../simulator/cluster/record";
import type { SimulatedNode } from "../../../../../simulator/cluster/types";
import { framesOf, testCall, type TestSimulated, testSimulated } from "../fixtures/test-call";

const services = "Services.v1alpha1.talos.dev";

const serviceFor = ({ sim }: TestSimulated) =>
  stateService(createResourceHistory(sim, (ms) => new Date(ms)));

const get = create(GetRequestSchema, { namespace: "runtime", type: services, id: "kubelet" });

describe("stateService", () => {
  it("gets one resource in both forms, or says that there is none", async () => {
    const test = testSimulated();
    const call = testCall(test.sim, test.worker);
    const { resource } = await serviceFor(test).get(call, get);
    assert.equal(resource?.metadata?.id, "kubelet");
    assert.match(resource.spec?.yamlSpec ?? "", /running: true/);
    assert.ok((resource.spec?.protoSpec?.length ?? 0) > 0);
    const stranger = { ...get, id: "nothing" };
    assert.throws(() => serviceFor(test).get(call, stranger), /doesn't exist/);
    assert.throws(() => serviceFor(test).get(call, { ...get, type: "Nothing.x" }), /doesn't exist/);
  });

  it("lists one frame a resource, of an unknown type none", async () => {
    const test = testSimulated();
    const call = testCall(test.sim, test.worker);
    const { list } = serviceFor(test);
    const request = create(ListRequestSchema, { namespace: "runtime", type: services });
    assert.equal((await framesOf(list, call, request)).length, test.worker.services.size);
    assert.deepEqual(await framesOf(list, call, { ...request, type: "Nothing.x" }), []);
  });

  it("keeps the machine configuration from readers", () => {
    const test = testSimulated();
    const type = "MachineConfigs.config.talos.dev";
    const call = testCall(test.sim, test.worker, { roles: ["os:reader"] });
    assert.throws(
      () => serviceFor(test).get(call, { ...get, namespace: "config", type, id: "v1alpha1" }),
      /not authorized/,
    );
  });
});

describe("a watch", () => {
  const watch = (test: TestSimulated, request: MessageInitShape<typeof WatchRequestSchema>) => {
    const ended = new AbortController();
    const frames: MessageInitShape<typeof WatchResponseSchema>[] = [];
    const call = testCall(test.sim, test.worker, { signal: ended.signal });
    const asked = create(WatchRequestSchema, { namespace: "runtime", type: services, ...request });
    const done = serviceFor(test).watch(call, asked, (frame) => frames.push(frame));
    const events = () => frames.flatMap(({ event = [] }) => event);
    return { frames, events, end: () => (ended.abort(), done) };
  };
  const change = ({ sim, worker }: TestSimulated, alter: (node: SimulatedNode) => void): void => {
    alter(worker);
    announce(sim, { kind: "node", node: worker.name });
  };

  it("of one resource begins with an empty frame and the present state", async () => {
    const test = testSimulated();
    const { frames, events, end } = watch(test, { id: "kubelet" });
    assert.deepEqual(frames[0], {});
    assert.deepEqual(
      events().map(({ eventType }) => eventType),
      [EventType.CREATED],
    );
    await end();
  });

  it("tells a restart as destroyed and created, which upgrade-k8s waits for", async () => {
    const test = testSimulated();
    const { events, end } = watch(test, { id: "kubelet" });
    const kubelet = test.worker.services.get("kubelet");
    assert.ok(kubelet);
    change(test, () => (kubelet.state = "Stopping"));
    change(test, () => {
      kubelet.state = "Running";
      kubelet.healthy = false;
    });
    change(test, () => (kubelet.healthy = true));
    await end();
    change(test, () => (kubelet.healthy = false));
    const { CREATED, UPDATED, DESTROYED } = EventType;
    const types = events().map(({ eventType }) => eventType);
    assert.deepEqual(types, [CREATED, DESTROYED, CREATED, UPDATED]);
  });

  it("of one resource that is not there begins with its absence", async () => {
    const test = testSimulated();
    const { events, end } = watch(test, { id: "nothing" });
    const [event] = events();
    assert.equal(event?.eventType, EventType.DESTROYED);
    assert.equal(event.resource?.spec, undefined);
    await end();
  });

  it("of a whole type ends its beginning with a mark, where asked", async () => {
    const test = testSimulated();
    const options = { bootstrapContents: true, labelQuery: [] };
    const { events, end } = watch(test, { options });
    assert.equal(events().at(-1)?.eventType, EventType.BOOTSTRAPPED);
    assert.equal(events().length, test.worker.services.size + 1);
    await end();
    const quiet = watch(test, {});
    assert.deepEqual(quiet.events(), []);
    await quiet.end();
  });
});

describe("resourceKinds", () => {
  it("has every type once, plural before singular", () => {
    const types = resourceKinds.map(({ type }) => type);
    assert.equal(new Set(types).size, types.length);
    for (const { type, singular } of resourceKinds) {
      assert.match(type, /^[A-Z]\w+s\.[a-z0-9.]+$/);
      assert.ok(type.startsWith(singular.slice(0, -1)), type);
    }
  });

  it("guards the machine configuration alone", () => {
    const sensitive = resourceKinds.filter(({ isSensitive }) => isSensitive);
    assert.deepEqual(
      sensitive.map(({ singular }) => singular),
      ["MachineConfig"],
    );
  });
});

const resource = create(ResourceSchema, {
  metadata: { id: "kubelet", labels: { a: "1", b: "x" } },
});

const matches = (...terms: MessageInitShape<typeof LabelTermSchema>[]): boolean => {
  const query = { terms: terms.map((term) => create(LabelTermSchema, term)) };
  return matchesQueries(resource, { labelQuery: [query], idQuery: undefined });
};

describe("matchesQueries", () => {
  it("takes all without queries", () => {
    assert.ok(matchesQueries(resource, undefined));
    assert.ok(matchesQueries(resource, { labelQuery: [], idQuery: undefined }));
  });

  it("compares labels", () => {
    assert.ok(matches({ key: "a", op: Operation.EXISTS }));
    assert.ok(!matches({ key: "c", op: Operation.EXISTS }));
    assert.ok(matches({ key: "c", op: Operation.NOT_EXISTS }));
    assert.ok(matches({ key: "b", op: Operation.EQUAL, value: ["x"] }));
    assert.ok(!matches({ key: "b", op: Operation.EQUAL, value: ["x"], invert: true }));
    assert.ok(matches({ key: "b", op: Operation.IN, value: ["y", "x"] }));
    assert.ok(matches({ key: "a", op: Operation.LT_NUMERIC, value: ["10"] }));
    assert.ok(!matches({ key: "b", op: Operation.LT, value: ["x"] }));
    assert.ok(matches({ key: "b", op: Operation.LTE, value: ["x"] }));
    assert.ok(matches({ key: "a", op: Operation.LTE_NUMERIC, value: ["1"] }));
  });

  it("wants every term of a query, and any of several queries", () => {
    const good = { key: "a", op: Operation.EXISTS };
    const bad = { key: "c", op: Operation.EXISTS };
    assert.ok(!matches(good, bad));
    const labelQuery = [bad, good].map((term) => ({ terms: [create(LabelTermSchema, term)] }));
    assert.ok(matchesQueries(resource, { labelQuery, idQuery: undefined }));
  });

  it("matches the id's pattern", () => {
    const byId = (regexp: string): boolean =>
      matchesQueries(resource, { labelQuery: [], idQuery: { regexp } });
    assert.ok(byId("^kube"));
    assert.ok(!byId("^etcd$"));
  });
});
