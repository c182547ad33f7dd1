import assert from "node:assert/strict";
import fc from "fast-check";
import { HttpFailure } from "../../../../../provider/adapters/kubernetes/http-exchange";
import {
  kubernetesClient,
  type KubernetesClientOptions,
  listAll,
} from "../../../../../provider/adapters/kubernetes/kubernetes-client";
import { withTimeout } from "../../../../../provider/ports/waiting";
import {
  startHangingProxy,
  startLoopbackProxy,
  startLoopbackSocks,
} from "../../../../support/loopback-proxy";
import { type ApiResponse, type FakeApiServer, startApiServer } from "./fake-api-server";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { parse, stringify } from "yaml";
import { tempDirectory } from "../../../../support/temp-directory";

const path = "/api/v1/namespaces/kube-system";

describe("kubernetesClient", () => {
  let server: FakeApiServer;
  let reply: ApiResponse;
  before(async () => {
    server = await startApiServer(() => reply);
  });
  after(() => {
    server.stop();
  });
  const options: KubernetesClientOptions = {
    server: undefined,
    callTimeoutMs: 60_000,
    limiter: (request) => request(),
  };

  it("authenticates with the kubeconfig's certificate", async () => {
    reply = { status: 200, body: { metadata: { uid: "u" } } };
    const { get } = kubernetesClient(server.kubeconfig, options);
    assert.deepEqual(await get(path), { metadata: { uid: "u" } });
    assert.equal(server.requests.at(-1)?.user, "admin");
  });

  const watchWith = (
    events: unknown[],
    more: KubernetesClientOptions = {},
    signal = new AbortController().signal,
  ) =>
    kubernetesClient(server.kubeconfig, { ...options, ...more }).watch({
      ...{ path: "/api/v1/pods?watch=true", seconds: 0, signal },
      onEvent: (event) => events.push(event),
    });

  it("delivers each line of a watch, also one that spans several chunks", async () => {
    const sent = [{ type: "ADDED", object: { text: "é".repeat(200_000) } }, { type: "BOOKMARK" }];
    reply = { status: 200, body: sent.map((event) => `${JSON.stringify(event)}\n`).join("") };
    const events: unknown[] = [];
    await watchWith(events);
    assert.deepEqual(events, sent);
    assert.equal(server.requests.at(-1)?.path, "/api/v1/pods?watch=true&timeoutSeconds=0");
  });

  it("fails a watch that is forbidden, overdue or aborted", async () => {
    reply = { status: 403, body: {} };
    await assert.rejects(watchWith([]), { code: 403 });
    reply = "silence";
    await assert.rejects(watchWith([], { callTimeoutMs: 50 }), { name: "TimeoutError" });
    await assert.rejects(watchWith([], {}, AbortSignal.abort()), { name: "AbortError" });
  });

  it("lets the server option override the kubeconfig", async () => {
    reply = { status: 200, body: {} };
    const elsewhere = server.kubeconfig.replaceAll(server.url, "https://10.255.255.1:6443");
    const { get } = kubernetesClient(elsewhere, { ...options, server: `${server.url}/` });
    await get(path);
    assert.equal(server.requests.at(-1)?.path, path);
  });

  it("uses HTTPS_PROXY, unless the kubeconfig sets proxy-url", async () => {
    const { port } = new URL(server.url);
    const proxies = [
      await startLoopbackProxy(Number(port)),
      await startLoopbackProxy(Number(port)),
    ] as const;
    const [ofEnvironment, own] = proxies;
    try {
      reply = { status: 200, body: {} };
      const behind = "https://api.localhost:6443";
      const named = server.kubeconfig.replaceAll(server.url, behind);
      const variables = { HTTPS_PROXY: ofEnvironment.url };
      await kubernetesClient(named, { ...options, variables }).get(path);
      const withOwn = named.replaceAll(behind, `${behind}\n      proxy-url: ${own.url}`);
      await kubernetesClient(withOwn, { ...options, variables }).get(path);
      assert.deepEqual(
        proxies.map(({ requests: asked }) => asked),
        [["api.localhost:6443"], ["api.localhost:6443"]],
      );
      assert.equal(server.requests.at(-1)?.user, "admin");
    } finally {
      for (const proxy of proxies) proxy.stop();
    }
  });

  for (const source of ["HTTPS_PROXY", "proxy-url"] as const) {
    const clientVia = (proxy: string, behind: string, callTimeoutMs = 60_000) => {
      const isOwn = source === "proxy-url";
      const cluster = isOwn ? `${behind}\n      proxy-url: ${proxy}` : behind;
      const variables: Record<string, string> = isOwn ? {} : { HTTPS_PROXY: proxy };
      const kubeconfig = server.kubeconfig.replaceAll(server.url, cluster);
      return kubernetesClient(kubeconfig, { ...options, variables, callTimeoutMs });
    };

    for (const [title, start, host, target, isTrusted] of [
      [
        "lets a SOCKS proxy resolve the name",
        startLoopbackSocks,
        "api.localhost",
        "api.localhost",
        true,
      ],
      [
        "checks the certificate for the IP address",
        startLoopbackSocks,
        "192.0.2.1",
        "an address",
        false,
      ],
      ["brackets an IPv6 address", startLoopbackProxy, "[2001:db8::1]", "[2001:db8::1]", false],
    ] as const)
      it(`${title} with ${source}`, async () => {
        reply = { status: 200, body: {} };
        const proxy = await start(Number(new URL(server.url).port));
        try {
          const response = clientVia(proxy.url, `https://${host}:6443`).get(path);
          await (isTrusted ? response : assert.rejects(response, /altnames/));
          assert.deepEqual(proxy.requests, [`${target}:6443`]);
        } finally {
          proxy.stop();
        }
      });

    for (const scheme of ["http", "socks5"] as const)
      it(`keeps its deadline while the ${scheme} proxy of ${source} hangs`, async () => {
        const proxy = await startHangingProxy(scheme);
        const response = clientVia(proxy.url, "https://api.localhost:6443", 50).get(path);
        await assert.rejects(withTimeout(5_000, response), { name: "TimeoutError" }).finally(() => {
          proxy.stop();
        });
      });
  }

  it("sends a write once, with its content type", async () => {
    reply = { status: 201, body: {} };
    const { write } = kubernetesClient(server.kubeconfig, options);
    const body = { spec: { unschedulable: true } };
    const contentType = "application/strategic-merge-patch+json";
    await write({ method: "PATCH", path: "/api/v1/nodes/w-1", contentType, body });
    const { user: _user, ...sent } = server.requests.at(-1) ?? {};
    assert.deepEqual(sent, { method: "PATCH", path: "/api/v1/nodes/w-1", contentType, body });
    const before = server.requests.length;
    reply = "hangUp";
    await assert.rejects(write({ method: "POST", path, contentType: "application/json", body }));
    assert.equal(server.requests.length, before + 1);
  });

  it("rejects with the status, headers and body of an error response", async () => {
    reply = { status: 429, body: { message: "busy" }, headers: { "Retry-After": "3" } };
    const { get } = kubernetesClient(server.kubeconfig, options);
    await assert.rejects(get(path), (error) => {
      assert.ok(error instanceof HttpFailure);
      assert.deepEqual([error.code, error.headers["retry-after"]], [429, "3"]);
      assert.deepEqual(JSON.parse(error.body), { message: "busy" });
      return true;
    });
  });

  it("times out a request", async () => {
    reply = "silence";
    const { get } = kubernetesClient(server.kubeconfig, { ...options, callTimeoutMs: 100 });
    await assert.rejects(get(path), { name: "TimeoutError" });
  });

  it("sends no request before the limiter allows it", async () => {
    reply = { status: 200, body: {} };
    const turns: (() => void)[] = [];
    const { get } = kubernetesClient(server.kubeconfig, {
      ...options,
      limiter: async (request) => {
        await new Promise<void>((resolve) => turns.push(resolve));
        return request();
      },
    });
    const before = server.requests.length;
    const waiting = [get(path), get(path)];
    await new Promise((resolve) => setImmediate(resolve));
    assert.equal(server.requests.length, before);
    for (const turn of turns) turn();
    await Promise.all(waiting);
    assert.equal(server.requests.length, before + 2);
  });
});

describe("listAll", () => {
  it("follows continue tokens and concatenates the pages", async () => {
    await fc.assert(
      fc.asyncProperty(fc.array(fc.array(fc.nat()), { minLength: 1 }), async (pages) => {
        const requested: (string | null)[] = [];
        const get = (path: string): Promise<unknown> => {
          const { pathname, searchParams } = new URL(path, "https://kubernetes");
          assert.equal(pathname, "/api/v1/nodes");
          assert.equal(searchParams.get("limit"), "500");
          const token = searchParams.get("continue");
          requested.push(token);
          const index = Number(token ?? 0);
          const isLast = index === pages.length - 1;
          // Kubernetes ends with an absent or an empty token.
          const next = isLast ? (pages.length % 2 === 0 ? "" : undefined) : String(index + 1);
          return Promise.resolve({ items: pages[index], metadata: { continue: next } });
        };
        assert.deepEqual(await listAll({ get }, "/api/v1/nodes"), pages.flat());
        assert.deepEqual(
          requested,
          pages.map((_, index) => (index === 0 ? null : String(index))),
        );
      }),
    );
  });

  it("passes the selector and Accept header, and treats null items as empty", async () => {
    const requested: (string | undefined)[] = [];
    const get = (path: string, accept?: string): Promise<unknown> => {
      requested.push(path, accept);
      return Promise.resolve({ items: null });
    };
    const options = { fieldSelector: "spec.nodeName=w&1", accept: "application/json;as=Table" };
    assert.deepEqual(await listAll({ get }, "/api/v1/pods", options), []);
    assert.deepEqual(requested, [
      "/api/v1/pods?limit=500&fieldSelector=spec.nodeName%3Dw%261",
      "application/json;as=Table",
    ]);
  });

  it("converts each page before it requests the next", async () => {
    const events: string[] = [];
    const get = (path: string): Promise<unknown> => {
      events.push("request");
      const isFirst = !path.includes("continue");
      return Promise.resolve(
        isFirst ? { items: [1], metadata: { continue: "2" } } : { items: [2] },
      );
    };
    const convert = (item: number): number => {
      events.push("convert");
      return item * 10;
    };
    assert.deepEqual(await listAll({ get }, "/api/v1/pods", { convert }), [10, 20]);
    assert.deepEqual(events, ["request", "convert", "request", "convert"]);
  });

  it("handles a page with more items than a call accepts as arguments", async () => {
    const get = () => Promise.resolve({ items: Array.from({ length: 200_000 }, () => 1) });
    assert.equal((await listAll({ get }, "/api/v1/pods")).length, 200_000);
  });
});

describe("a credential plugin without an expiry", () => {
  it("runs again only when the server rejects its certificate, and the request is repeated", async () => {
    const statuses = [200, 200, 401, 200, 200];
    const server = await startApiServer(() => ({ status: statuses.shift() ?? 500, body: {} }));
    try {
      const config = parse(server.kubeconfig) as { users: [{ user: Record<string, unknown> }] };
      const [entry] = config.users;
      const [clientCertificateData, clientKeyData] = ["certificate", "key"].map((name) =>
        atob(String(entry.user[`client-${name}-data`])),
      );
      const log = join(tempDirectory(), "log");
      const output = JSON.stringify({ status: { clientCertificateData, clientKeyData } });
      const args = ["-c", 'echo run >> "$0"; printf %s "$1"', log, output];
      entry.user = { exec: { command: "sh", args } };
      const client = kubernetesClient(stringify(config), {});
      for (let request = 0; request < 4; request += 1) await client.get("/version");
      assert.deepEqual([readFileSync(log, "utf8"), statuses], ["run\nrun\n", []]);
    } finally {
      server.stop();
    }
  });
});
