import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer, get } from "node:https";
import type { IncomingMessage, RequestListener } from "node:http";
import type { AddressInfo } from "node:net";
import type { TLSSocket } from "node:tls";
import {
  connectThrough,
  fetchThrough,
  proxyAgent,
  proxyFor,
  unusedProxy,
} from "../../../../../provider/adapters/system/proxies";
import { withTimeout } from "../../../../../provider/ports/waiting";
import { createCertificateAuthority } from "../../../../../simulator/pki/certificate-authority";
import { redact } from "../../../../../provider/errors/redact";
import {
  startHangingProxy,
  startLoopbackProxy,
  startLoopbackSocks,
} from "../../../../support/loopback-proxy";
import { refusingPort } from "../../../../support/refusing-port";

describe("connectThrough", () => {
  const server = { host: "api.localhost", port: 443 };

  it("reports proxy errors without the password", async () => {
    const { port, stop } = await refusingPort();
    const wrong = [
      ["ftp://me:secret@proxy:7", /^the proxy ftp:\/\/proxy:7 .*scheme.* http:/],
      [
        `http://me:secret@127.0.0.1:${port}`,
        /^the proxy http:\/\/127\.0\.0\.1:\d+ refused the connection$/,
      ],
      [
        `socks5://127.0.0.1:${port}`,
        /^the proxy socks5:\/\/127\.0\.0\.1:\d+ failed: connect ECONNREFUSED/,
      ],
    ] as const;
    for (const [proxy, words] of wrong) {
      await assert.rejects(connectThrough(new URL(proxy), server), ({ message }: Error) => {
        assert.match(message, words);
        return !message.includes("secret");
      });
    }
    stop();
  });
});

async function startWeb(respond: RequestListener) {
  const now = Date.now();
  const validity = { notBefore: new Date(now - 60_000), notAfter: new Date(now + 3_600_000) };
  const authority = await createCertificateAuthority("web", validity);
  const names = { dnsNames: ["web.localhost", "localhost"], addresses: ["127.0.0.1"] };
  const { certificate: cert, privateKey: key } = await authority.issueServer(names, validity);
  const web = createServer({ cert, key }, respond);
  await once(web.listen(0, "127.0.0.1"), "listening");
  return { web, ca: authority.certificate, port: (web.address() as AddressInfo).port };
}

describe("proxyAgent", () => {
  it("sends HTTPS requests through HTTP and SOCKS proxies, except to localhost", async () => {
    const { web, ca, port } = await startWeb((_request, response) => {
      response.end("here");
    });
    const getVia = async (host: string, variables: Record<string, string>) => {
      const agent = proxyAgent(variables);
      const request = get({ host, port, agent, ca });
      const [response] = (await once(request, "response")) as [IncomingMessage];
      const text = (await response.toArray()).join("");
      agent.destroy();
      return text;
    };
    for (const start of [startLoopbackProxy, startLoopbackSocks]) {
      const proxy = await start(port);
      assert.equal(await getVia("web.localhost", { HTTPS_PROXY: proxy.url }), "here");
      assert.equal(await getVia("localhost", { HTTPS_PROXY: proxy.url }), "here");
      assert.deepEqual(proxy.requests, [`web.localhost:${String(port)}`]);
      proxy.stop();
    }
    web.close();
  });

  // Node.js would take the server's part of the handshake for stray data, and fail the request.
  it("gives a request its socket only after the TLS handshake", async () => {
    const { web, ca, port } = await startWeb((_request, response) => void response.end());
    const proxy = await startLoopbackProxy(port);
    const agent = proxyAgent({ HTTPS_PROXY: proxy.url });
    try {
      const request = get({ host: "web.localhost", port, agent, ca });
      const [socket] = (await once(request, "socket")) as [TLSSocket];
      assert.equal(socket.authorized, true);
      await once(request, "response");
    } finally {
      agent.destroy();
      proxy.stop();
      web.close();
    }
  });
});

describe("fetchThrough", () => {
  it("keeps its deadline while the proxy hangs", async () => {
    const proxy = await startHangingProxy("http");
    const init = { headers: {}, signal: AbortSignal.timeout(50) };
    const response = fetchThrough(new URL("https://web.localhost"), init, {
      HTTPS_PROXY: proxy.url,
    });
    await assert.rejects(withTimeout(5_000, response), { name: "TimeoutError" }).finally(() => {
      proxy.stop();
    });
  });

  it("sends bodies and follows redirects through the proxy", async () => {
    const { web, port } = await startWeb((request, response) => {
      if (request.url === "/moved") response.writeHead(302, { location: "/here" }).end();
      else request.pipe(response);
    });
    const proxy = await startLoopbackProxy(port);
    const variables = { HTTPS_PROXY: proxy.url };
    const at = (path: string) => new URL(path, `https://web.localhost:${String(port)}`);
    const headers = { "content-type": "text/plain" };
    await assert.rejects(fetchThrough(at("/"), { headers }, variables), {
      code: "UNABLE_TO_VERIFY_LEAF_SIGNATURE",
    });
    process.env["NODE_TLS_REJECT_UNAUTHORIZED"] = "0";
    try {
      const posted = { method: "POST", headers, body: "body" };
      assert.equal(await (await fetchThrough(at("/"), posted, variables)).text(), "body");
      assert.equal((await fetchThrough(at("/moved"), { headers }, variables)).status, 200);
      const asIs = await fetchThrough(at("/moved"), { headers, redirect: "manual" }, variables);
      assert.deepEqual([asIs.status, asIs.headers.get("location")], [302, "/here"]);
      const late = { headers, signal: AbortSignal.abort(new Error("too late")) };
      await assert.rejects(fetchThrough(at("/"), late, variables), /too late/);
    } finally {
      delete process.env["NODE_TLS_REJECT_UNAUTHORIZED"];
      proxy.stop();
      web.close();
    }
  });
});

const proxy = "http://proxy.example.org:3128";

function hostFor(
  host: string,
  variables: Readonly<Record<string, string | undefined>>,
  port = 6443,
): string | undefined {
  return proxyFor({ host, port }, variables)?.host;
}

describe("proxyFor", () => {
  it("takes HTTPS_PROXY in either case, with or without a scheme, and no other variable", () => {
    for (const variables of [
      { HTTPS_PROXY: proxy },
      { https_proxy: proxy },
      { HTTPS_PROXY: "proxy.example.org:3128", https_proxy: "http://another:1" },
    ]) {
      assert.equal(hostFor("10.5.0.2", variables), "proxy.example.org:3128");
    }
    assert.equal(hostFor("10.5.0.2", { HTTP_PROXY: proxy, ALL_PROXY: proxy }), undefined);
    assert.equal(hostFor("10.5.0.2", {}), undefined);
    assert.equal(hostFor("10.5.0.2", { HTTPS_PROXY: "http://" }), undefined);
  });

  it("explains why a configured proxy is ignored", () => {
    assert.match(
      unusedProxy({ ALL_PROXY: "socks5://a:1" }) ?? "",
      /^ALL_PROXY is set, but talosctl/,
    );
    assert.match(unusedProxy({ https_proxy: "socks5:a:1" }) ?? "", /^HTTPS_PROXY .*valid/);
    assert.equal(unusedProxy({ HTTPS_PROXY: proxy, all_proxy: proxy }), undefined);
    assert.equal(unusedProxy({}), undefined);
  });

  it("registers the proxy password for redaction, even without a scheme", () => {
    hostFor("10.5.0.2", { HTTPS_PROXY: "ann:quiet-%w@proxy.example.org" });
    const output = 'invalid proxy address "ann:quiet-%w@proxy.example.org"';
    assert.equal(redact(output), 'invalid proxy address "ann:[redacted]@proxy.example.org"');
  });

  it("never proxies loopback", () => {
    for (const host of ["localhost", "127.0.0.1", "127.8.0.1", "::1"]) {
      assert.equal(hostFor(host, { HTTPS_PROXY: proxy }), undefined);
    }
  });

  // golang.org/x/net http/httpproxy/proxy.go, Config.NoProxy
  const table: readonly (readonly [string, string, boolean])[] = [
    ["*", "api.example.org", true],
    ["example.org", "api.example.org", true],
    ["example.org", "example.org", true],
    ["example.org", "notexample.org", false],
    [".example.org", "example.org", false],
    ["*.example.org", "api.example.org", true],
    ["10.5.0.2", "10.5.0.2", true],
    ["10.5.0.2", "10.5.0.3", false],
    ["other, 10.0.0.0/8", "10.5.0.2", true],
    ["10.0.0.0/8", "192.168.0.2", false],
    ["fd00::/8", "fd00::2", true],
    ["fd00::2", "fd00::2", true],
    ["[fd00::2]:6443", "fd00::2", true],
    ["10.5.0.2:6443", "10.5.0.2", true],
    ["10.5.0.2:50000", "10.5.0.2", false],
    ["10.5.0.2/99, ,", "10.5.0.2", false],
  ];
  for (const [exceptions, host, isExcepted] of table) {
    it(`${isExcepted ? "bypasses" : "uses"} the proxy for ${host} if NO_PROXY is ${exceptions}`, () => {
      const found = hostFor(host, { HTTPS_PROXY: proxy, no_proxy: exceptions });
      assert.equal(found === undefined, isExcepted);
    });
  }
});
