import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer, request as httpRequest, type IncomingMessage } from "node:http";
import { accessReviewPath } from "../../../../simulator/kubernetes-api/discovery";
import { handleHttpRequest } from "../../../../simulator/kubernetes-api/handle-request";
import { recordEvents } from "../../../../simulator/kubernetes-api/verbs/read-objects";
import { operations } from "../../../../simulator/cluster/operations";
import { injectDefect } from "../../../../simulator/cluster/defects/inject-defect";
import type { SimulatedCluster } from "../../../../simulator/cluster/types";
import { testCluster } from "../talos-api/fixtures/test-call";

interface RequestInput {
  readonly method?: string;
  readonly type?: string;
  readonly body?: unknown;
}

/** What the current test has opened. */
const opened: (() => void)[] = [];
function closeAfterEach(): void {
  afterEach(() => opened.splice(0).forEach((close) => close()));
}

/** The API without TLS. */
async function serve(sim: SimulatedCluster) {
  const setting = {
    ...{ sim, operations, realClock: sim.clock, calendar: (ms: number) => new Date(ms) },
    history: recordEvents(sim.kubernetes),
  };
  const server = createServer(
    (request, response) => void handleHttpRequest(setting, request, response),
  );
  server.listen(0, "127.0.0.1");
  opened.push(
    () => void server.close(),
    () => server.closeAllConnections(),
  );
  await once(server, "listening");
  const bound = server.address();
  const port = typeof bound === "object" && bound !== null ? bound.port : 0;
  const open = async (path: string, input: RequestInput = {}): Promise<IncomingMessage> => {
    const headers = { "content-type": input.type ?? "application/json" };
    const method = input.method ?? "GET";
    const call = httpRequest({ host: "127.0.0.1", port, path, method, headers });
    call.end(input.body === undefined ? "" : JSON.stringify(input.body));
    const [response] = (await once(call, "response")) as [IncomingMessage];
    return response;
  };
  const send = async (path: string, input?: RequestInput) => {
    const response = await open(path, input);
    const chunks: Buffer[] = [];
    for await (const chunk of response) chunks.push(Buffer.from(chunk as Uint8Array));
    const body: unknown = JSON.parse(Buffer.concat(chunks).toString());
    return { code: response.statusCode, body: body as Record<string, unknown> };
  };
  return { open, send };
}

const configMaps = "/api/v1/namespaces/default/configmaps";

describe("handleHttpRequest", () => {
  closeAfterEach();

  it("handles access reviews, and rejects denied requests", async () => {
    const { sim } = testCluster();
    const { send } = await serve(sim);
    injectDefect(sim, { kind: "missing-permission", verb: "get", resource: "leases" });
    const lease = "/apis/coordination.k8s.io/v1/namespaces/kube-system/leases/ours";
    assert.equal((await send(lease)).code, 403);
    const input = { resourceAttributes: { verb: "get", resource: "leases" } };
    const { code, body } = await send(accessReviewPath, { method: "POST", body: { spec: input } });
    assert.deepEqual([code, body.status], [201, { allowed: false }]);
    assert.equal((await send(accessReviewPath)).code, 404);
  });

  it("serves kubelet leases and metrics", async () => {
    const { sim, worker } = testCluster();
    const { send, open } = await serve(sim);
    const leases = "/apis/coordination.k8s.io/v1/namespaces/kube-node-lease/leases";
    const list = (await send(leases)).body.items as readonly object[];
    assert.equal(list.length, 5);
    const lease = await send(`${leases}/${worker.name}`);
    assert.equal((lease.body.spec as { holderIdentity: string }).holderIdentity, worker.name);
    const metrics = await open("/metrics");
    assert.equal(metrics.statusCode, 200);
    assert.equal(metrics.headers["content-type"], "text/plain");
    metrics.resume();
  });

  it("creates, reads, updates and deletes", async () => {
    const { send } = await serve(testCluster().sim);
    const body = { metadata: { name: "a" }, data: { x: "1" } };
    assert.equal((await send(configMaps, { method: "POST", body })).code, 201);
    assert.equal((await send(configMaps, { method: "POST", body })).body.reason, "AlreadyExists");
    assert.deepEqual((await send(`${configMaps}/a`)).body.data, { x: "1" });
    const changed = { ...body, data: { x: "2" } };
    assert.equal((await send(`${configMaps}/a`, { method: "PUT", body: changed })).code, 200);
    const type = "application/merge-patch+json";
    const patch = { method: "PATCH", type, body: { data: { y: "3" } } };
    const patched = await send(`${configMaps}/a`, patch);
    assert.deepEqual(patched.body.data, { x: "2", y: "3" });
    assert.equal((await send(`${configMaps}/a`, { method: "DELETE" })).code, 200);
    assert.equal((await send(`${configMaps}/a`)).code, 404);
  });

  it("evicts pods within their PDB", async () => {
    const { sim } = testCluster();
    const { send } = await serve(sim);
    const pods = sim.kubernetes.list("Pod", "default").map(({ metadata }) => metadata.name);
    const evict = (name: string | undefined, dryRun: readonly string[]) =>
      send(`/api/v1/namespaces/default/pods/${name ?? ""}/eviction`, {
        method: "POST",
        body: { deleteOptions: { dryRun } },
      });
    assert.equal((await evict(pods[0], ["All"])).code, 201);
    assert.equal((await evict(pods[0], [])).code, 201);
    const refused = await evict(pods[1], []);
    assert.equal(refused.code, 429);
    assert.match(JSON.stringify(refused.body.details), /DisruptionBudget.*web/);
    assert.equal((await evict("nobody", [])).code, 404);
  });

  it("streams a watch until its timeout", async () => {
    const { sim, clock } = testCluster();
    const { send, open } = await serve(sim);
    const response = await open(`${configMaps}?watch=true&timeoutSeconds=30`);
    const body = { metadata: { name: "a" } };
    await send(configMaps, { method: "POST", body });
    const [line] = (await once(response, "data")) as [Buffer];
    assert.match(line.toString(), /^\{"type":"ADDED","object":\{.*"name":"a"/);
    clock.advance(30_000);
    await once(response, "end");
  });

  it("rejects a streaming list before it begins", async () => {
    const { send } = await serve(testCluster().sim);
    const query = "watch=true&sendInitialEvents=true";
    assert.equal((await send(`${configMaps}?${query}`)).code, 422);
  });

  it("serves discovery, and a Status for unknown paths", async () => {
    const { send } = await serve(testCluster().sim);
    assert.equal((await send("/apis")).body.kind, "APIGroupList");
    const stranger = await send("/apis/example.com/v1/things");
    assert.deepEqual([stranger.code, stranger.body.kind], [404, "Status"]);
    assert.equal((await send(configMaps, { method: "PUT", body: {} })).code, 405);
  });
});
