import assert from "node:assert/strict";
import { watchKind } from "../../../../simulator/processes/api-client";
import { waitUntil } from "../../../integration/wire/wait-until";
import { openTwoClusters, type TwoClusters } from "./fixtures/two-clusters";

const path = "/api/v1/namespaces/default/configmaps";

const map = { apiVersion: "v1", kind: "ConfigMap", metadata: { name: "one" }, data: { a: "b" } };

describe("apiClient", () => {
  let clusters: TwoClusters;

  before(async () => {
    clusters = await openTwoClusters();
  });

  after(() => clusters.close());

  it("sends sequential requests over keep-alive connections", async () => {
    const { api } = clusters;
    const body = { gracePeriodSeconds: 0 };
    const codes = [
      (await api.send({ method: "POST", path, body: map })).code,
      (await api.send({ method: "POST", path, body: map })).code,
      (await api.send({ method: "DELETE", path: `${path}/one`, body })).code,
      (await api.send({ method: "GET", path: `${path}/one` })).code,
    ];
    assert.deepEqual(codes, [201, 409, 200, 404]);
  });

  it("reports each watch event until the watch ends", async () => {
    const { api, simulator } = clusters;
    const seen: unknown[] = [];
    const ended = api.watch(`${path}?watch=true&resourceVersion=0&timeoutSeconds=1`, (event) =>
      seen.push(event),
    );
    await api.send({ method: "POST", path, body: map });
    await ended;
    assert.deepEqual(
      seen.map((event) => (event as { type: string }).type),
      ["ADDED"],
    );
    assert.ok(simulator.sim.kubernetes.get("ConfigMap", "default", "one"));
  });

  it("rejects if no server is listening", async () => {
    const other = await openTwoClusters();
    await other.close();
    await assert.rejects(other.api.send({ method: "GET", path }), /ECONNREFUSED/);
  });
});

describe("watchKind", () => {
  let clusters: TwoClusters;

  before(async () => {
    clusters = await openTwoClusters();
  });

  after(() => clusters.close());

  it("reports existing objects, changes, and deletions missed while disconnected", async () => {
    const { kubernetes } = clusters.simulator.sim;
    const create = (name: string): unknown =>
      kubernetes.create({
        apiVersion: "v1",
        kind: "ConfigMap",
        metadata: { name, namespace: "default" },
      });
    create("first");
    const seen: string[] = [];
    let breaks = (): void => undefined;
    const api: TwoClusters["api"] = {
      ...clusters.api,
      watch: (watchPath, onEvent) =>
        Promise.race([
          clusters.api.watch(watchPath, onEvent),
          new Promise<void>((resolve) => (breaks = resolve)),
        ]),
    };
    const stop = watchKind({ api, clock: clusters.clock }, path, ({ type, object }) =>
      seen.push(`${type} ${object.metadata.name}`),
    );
    const has = (text: string) => waitUntil(text, () => seen.includes(text));
    await has("ADDED first");
    create("second");
    await has("ADDED second");
    kubernetes.delete("ConfigMap", "default", "first");
    breaks();
    await has("DELETED first");
    stop();
  });
});
