import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer, get } from "node:https";
import type { IncomingMessage, RequestListener } from "node:http";
import type { AddressInfo } from "node:net";
import {
  connectThrough,
  fetchThrough,
  proxyAgent,
  proxyFor,
  unusedProxy,
} from "../../../../../provider/adapters/system/proxies";
import { answerWithin } from "../../../../../provider/ports/waiting";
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

  it("says what is wrong with a proxy, and never its password", async () => {
    const { port, stop } = await refusingPort();
    const wrong = [
      ["ftp://me:secret@proxy:7", /^the proxy ftp:\/\/proxy:7 cannot be used: write http:/],
      [
        `http://me:secret@127.0.0.1:${port}`,
        /^the proxy http:\/\/127\.0\.0\.1:\d+ refuses connections$/,
      ],
      [
        `socks5://127.0.0.1:${port}`,
        /^the proxy socks5:\/\/127\.0\.0\.1:\d+ does not help: connect ECONNREFUSED/,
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
  it("takes HTTPS requests through either kind of proxy, and past it where NO_PROXY says so", async () => {
    const { web, ca, port } = await startWeb((_request, answer) => {
      answer.end("here");
    });
    const ask = async (host: string, variables: Record<string, string>) => {
      const agent = proxyAgent(variables);
      const request = get({ host, port, agent, ca });
      const [answer] = (await once(request, "response")) as [IncomingMessage];
      const text = (await answer.toArray()).join("");
      agent.destroy();
      return text;
    };
    for (const start of [startLoopbackProxy, startLoopbackSocks]) {
      const proxy = await start(port);
      assert.equal(await ask("web.localhost", { HTTPS_PROXY: proxy.url }), "here");
      assert.equal(await ask("localhost", { HTTPS_PROXY: proxy.url }), "here");
      assert.deepEqual(proxy.asked, [`web.localhost:${String(port)}`]);
      proxy.stop();
    }
    web.close();
  });
});

describe("fetchThrough", () => {
  it("keeps its deadline while the proxy hangs", async () => {
    const proxy = await startHangingProxy("http");
    const asked = { headers: {}, signal: AbortSignal.timeout(50) };
    const response = fetchThrough(new URL("https://web.localhost"), asked, {
      HTTPS_PROXY: proxy.url,
    });
    await assert.rejects(answerWithin(5_000, response), { name: "TimeoutError" }).finally(() => {
      proxy.stop();
    });
  });

  it("goes through the proxy, with body and redirection, as fetch does without one", async () => {
    const { web, port } = await startWeb((request, answer) => {
      if (request.url === "/moved") answer.writeHead(302, { location: "/here" }).end();
      else request.pipe(answer);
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
      const posted = { method: "POST", headers, body: "told" };
      assert.equal(await (await fetchThrough(at("/"), posted, variables)).text(), "told");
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

  it("says why a proxy that is set is of no use", () => {
    assert.match(
      unusedProxy({ ALL_PROXY: "socks5://a:1" }) ?? "",
      /^ALL_PROXY is set, but talosctl/,
    );
    assert.match(unusedProxy({ https_proxy: "socks5:a:1" }) ?? "", /^HTTPS_PROXY is no address/);
    assert.equal(unusedProxy({ HTTPS_PROXY: proxy, all_proxy: proxy }), undefined);
    assert.equal(unusedProxy({}), undefined);
  });

  it("has its password taken out of what talosctl says of it, also without a scheme", () => {
    hostFor("10.5.0.2", { HTTPS_PROXY: "ann:quiet-%w@proxy.example.org" });
    const said = 'invalid proxy address "ann:quiet-%w@proxy.example.org"';
    assert.equal(redact(said), 'invalid proxy address "ann:[redacted]@proxy.example.org"');
  });

  it("never takes one to this machine itself", () => {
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
    it(`goes ${isExcepted ? "straight" : "by the proxy"} to ${host} where NO_PROXY is ${exceptions}`, () => {
      const found = hostFor(host, { HTTPS_PROXY: proxy, no_proxy: exceptions });
      assert.equal(found === undefined, isExcepted);
    });
  }
});
