import assert from "node:assert/strict";
import { kubernetesApi } from "../../../../../provider/adapters/kubernetes/kubernetes-api";
import { kubernetesClient } from "../../../../../provider/adapters/kubernetes/kubernetes-client";
import { podFacts } from "../../../../../provider/adapters/kubernetes/pod-facts";
import { unlessPortError } from "../../../../../provider/ports";
import {
  type ApiResponse,
  type FakeApiServer,
  startApiServer,
  statusBody,
} from "./fake-api-server";

function podWith(httpGet: object = {}, { hostNetwork = false, ready = "True" } = {}) {
  const readinessProbe = { httpGet: { port: 80, ...httpGet }, timeoutSeconds: 1 };
  const containers = [
    { name: "web", readinessProbe, ports: [{ name: "admin", containerPort: 9000 }] },
  ];
  return {
    metadata: { namespace: "apps", name: "web", uid: "1" },
    spec: { hostNetwork, containers },
    status: { conditions: [{ type: "Ready", status: ready }] },
  };
}

const ok = (body: unknown): ApiResponse => ({ status: 200, body });
const status = (code: number, message: string): ApiResponse => ({
  status: code,
  body: statusBody(code, message),
});
const noRoute = status(503, "error trying to reach service: dial tcp: no route to host");

describe("podProxy", () => {
  let server: FakeApiServer;
  let responses = { proxy: ok({}), pod: ok({}) };
  before(async () => {
    server = await startApiServer(({ path }) =>
      path.includes("/proxy") ? responses.proxy : responses.pod,
    );
  });
  after(() => server.stop());
  const clock = { now: () => 0, sleep: () => Promise.resolve() };
  const probe = (pod = podWith(), address?: string) =>
    kubernetesApi(server.kubeconfig, { clock }).probePod(podFacts(pod), address);

  for (const [pod, path] of [
    [podWith(), "http:web:80/proxy/"],
    [
      podWith({ port: "admin", scheme: "HTTPS", path: "ready?full=1" }),
      "https:web:9000/proxy/ready?full=1",
    ],
    [podWith({ port: "missing" }), undefined],
    [podWith({ host: "localhost" }), undefined],
    [podWith({ path: "/../../../secrets" }), undefined],
    [podWith({ path: "/%2e%2e/log" }), undefined],
    [podWith({}, { hostNetwork: true }), undefined],
  ] as const)
    it(`requests ${path ?? "nothing"} for ${JSON.stringify(pod.spec.containers[0]?.readinessProbe.httpGet)}`, async () => {
      responses = { proxy: ok({}), pod: ok(pod) };
      const sent = server.requests.length;
      await probe(pod);
      assert.equal(server.requests[sent]?.path, path && `/api/v1/namespaces/apps/pods/${path}`);
    });

  const rows: [string, ApiResponse, string, ApiResponse?][] = [
    ["a large response", ok("x".repeat(1_000_000)), "reached"],
    ["the pod's own refusal", { status: 403, body: "no" }, "reached"],
    ["the API server's refusal", status(403, "forbidden"), "forbidden"],
    ["a failed connection to the pod", noRoute, "unreachable"],
    ["a timeout", "silence", "unreachable"],
    ["a pod that is no longer ready", noRoute, "unknown", ok(podWith({}, { ready: "False" }))],
    ["an API server that fails afterwards", noRoute, "no answer", "hangUp"],
    ["an API server that is shutting down", status(503, "shutting down"), "no answer"],
    ["a load balancer's error", { status: 502, body: "Bad Gateway" }, "no answer"],
    ["throttling", status(429, "too many requests"), "no answer"],
    ["a connection that is reset", "hangUp", "no answer"],
    ["a timeout of an API server that is gone", "silence", "no answer", "hangUp"],
    ["a pod's own error", { status: 503, body: "not ready" }, "unknown"],
  ];
  for (const [title, proxy, result, pod = ok(podWith())] of rows)
    it(`returns ${result} for ${title}`, async () => {
      responses = { proxy, pod };
      assert.equal((await unlessPortError(probe(), "unreachable")) ?? "no answer", result);
    });

  it("does not send a liveness probe, which fails during a slow start", () => {
    const containers = [{ name: "web", livenessProbe: { httpGet: { port: 80 } } }];
    assert.equal(podFacts({ spec: { containers } }).httpProbe, undefined);
  });

  it("does not use the endpoint in place of a node that cannot be addressed", async () => {
    responses = { proxy: ok({}), pod: ok(podWith()) };
    assert.equal(await probe(podWith(), "127.0.0.1"), "unknown");
  });
});

describe("probeApiServer", () => {
  const clock = { now: () => 0, sleep: () => Promise.resolve() };
  for (const [title, response, expected] of [
    ["a version", ok({}), true],
    ["a refusal", status(401, "Unauthorized"), true],
    ["a connection that is reset", "hangUp", "no answer"],
  ] as const)
    it(`returns ${expected} for ${title}`, async () => {
      const server = await startApiServer(() => response);
      const client = kubernetesClient(server.kubeconfig, {});
      try {
        const api = kubernetesApi(server.kubeconfig, { clock, nodeClient: async () => client });
        const result = await unlessPortError(api.probeApiServer("node"), "unreachable");
        assert.equal(result ?? "no answer", expected);
      } finally {
        await server.stop();
      }
    });
});
