import assert from "node:assert/strict";
import { rememberSecrets } from "../../../../../provider/errors/redact";
import {
  addressOf,
  type WebResponse,
  sendRequest,
  isAllowed,
  resolveAddress,
  statusError,
  unreachable,
  type WebOptions,
} from "../../../../../provider/adapters/system/http";
import { assertLike } from "../../../../support/assert-like";
import { refusingPort } from "../../../../support/refusing-port";
import { rowsOf } from "../../../../support/rows-of";
import { type FakeWeb, recordingClock, withUntrustedWeb, withWeb } from "../image-factory/fake-web";

function get(
  { host }: FakeWeb,
  path = "/",
  options: Partial<WebOptions> = {},
): Promise<WebResponse> {
  const url = new URL(path, `http://${host}`);
  return sendRequest({ method: "GET", url }, { clock: recordingClock(), ...options });
}

describe("sendRequest", () => {
  it("returns other statuses without retrying", () =>
    withWeb(
      ({ path }) => ({ status: Number(path.slice(1)), body: "words" }),
      async (web) => {
        for (const status of [200, 400, 401, 403, 404]) {
          const response = await get(web, `/${status}`);
          assert.deepEqual([response.status, response.text], [status, "words"]);
        }
        assert.equal(web.requests.length, 5);
      },
    ));

  it("makes three attempts on 429 and 5xx, and honors Retry-After up to 5 s", async () => {
    for (const [statuses, wait, slept] of [
      [[503, 503, 503], "2", [2_000, 2_000]],
      [[429, 200], "Mon, 01 Jan 2029 00:00:00 GMT", [300]],
      [[429, 429, 429], "86400", [5_000, 5_000]],
    ] as const) {
      const clock = recordingClock();
      const left: number[] = [...statuses];
      await withWeb(
        () => ({ status: left.shift() ?? 500, headers: { "retry-after": wait } }),
        async (web) => {
          assert.equal((await get(web, "/", { clock })).status, statuses.at(-1));
        },
      );
      assert.deepEqual([clock.slept, left], [slept, []]);
    }
  });

  it("reports an unreachable host with the reason, without retrying", async () => {
    const clock = recordingClock();
    const requesting = (response: "break" | "silence" | "stall", deadlineMs?: number) => () =>
      withWeb(
        () => response,
        (web) => get(web, "/", { clock, ...(deadlineMs === undefined ? {} : { deadlineMs }) }),
      );
    const distrusted = () =>
      withUntrustedWeb(({ host }) =>
        sendRequest({ method: "GET", url: new URL(`https://${host}`) }, { clock }),
      );
    const { port, stop } = await refusingPort();
    const refused = () => get({ host: `127.0.0.1:${port}`, requests: [] }, "/", { clock });
    for (const [message, fail] of [
      [/connection closed/, requesting("break")],
      [/request timed out$/, requesting("silence", 50)],
      [/request timed out$/, requesting("stall", 50)],
      [/not trusted \(\w+\); .* NODE_EXTRA_CA_CERTS/, distrusted],
      [/connection refused$/, refused],
    ] as const)
      await assert.rejects(fail, { kind: "unreachable", message });
    stop();
    assert.deepEqual(clock.slept, []);
  });

  it("follows redirects without sending credentials to another host", () =>
    withWeb(
      ({ headers }) => ({ status: 200, body: headers.authorization ?? "none" }),
      (other) =>
        withWeb(
          ({ path }) =>
            path === "/own"
              ? { status: 200, body: "own" }
              : {
                  status: 307,
                  headers: { location: path === "/in" ? "/own" : `http://${other.host}/out` },
                },
          async ({ host }) => {
            const headers = { Authorization: "Bearer t" };
            const options = { clock: recordingClock() };
            const url = (path: string): URL => new URL(path, `http://${host}`);
            assert.equal(
              (await sendRequest({ method: "GET", url: url("/in"), headers }, options)).text,
              "own",
            );
            const response = await sendRequest({ method: "GET", url: url("/"), headers }, options);
            assert.equal(response.text, "none");
            assert.equal(response.url.host, other.host);
          },
        ),
    ));

  const targets: Readonly<Record<string, readonly [location: string, reason: RegExp]>> = {
    "/circle": ["/circle", /redirected too many times/],
    // The same server, at an address that does not count as loopback.
    "/plain": ["http://0.0.0.0:PORT/", /0\.0\.0\.0:\d+ .*plain HTTP/],
    "/nonsense": ["http://[", /invalid URL/],
  };
  it("rejects redirect loops, redirects to plain HTTP or invalid URLs, and redirected POSTs", () =>
    withWeb(
      ({ path, headers }) => {
        const [, port = ""] = headers.host?.split(":") ?? [];
        return { status: 302, headers: { location: targets[path]?.[0].replace("PORT", port) } };
      },
      async (web) => {
        for (const [path, [, message]] of Object.entries(targets))
          await assert.rejects(get(web, path), { kind: "other", message });
        const url = new URL(`http://${web.host}/circle`);
        const post = sendRequest({ method: "POST", url, body: "x" }, { clock: recordingClock() });
        await assert.rejects(post, /redirected a POST/);
      },
    ));

  it("limits the response size", () =>
    withWeb(
      () => ({ status: 200, body: "x".repeat(5 * 1024 * 1024) }),
      async (web) => {
        await assert.rejects(get(web), { kind: "other", message: /returned more than 4 MiB/ });
      },
    ));
});

describe("statusError", () => {
  const error = (status: number, text = "") =>
    statusError({ status, text, headers: {}, url: new URL("https://a.local/x") });

  it("maps statuses to error kinds", () => {
    assert.deepEqual(
      [401, 403, 404, 429, 500].map((status) => error(status).kind),
      ["not-permitted", "not-permitted", "not-found", "other", "other"],
    );
    assertLike(error(401).message, "a.local … HTTP 401 … no credentials");
  });

  it("quotes a one-line body, but not HTML or JSON", () => {
    assert.equal(
      error(400, "invalid schematic\n").message,
      "a.local returned HTTP 400 (invalid schematic)",
    );
    for (const text of ["<html>", '{"errors":[]}', "two\nlines"])
      assert.equal(error(500, text).message, "a.local returned HTTP 500", text);
    rememberSecrets("jointoken=quiet-0123456789");
    const long = `${"x".repeat(190)} quiet-0123456789`;
    assert.doesNotMatch(error(400, long).message, /quiet/);
  });
});

function failed(code: string): Error {
  return Object.assign(new Error("x"), { code });
}

describe("unreachable", () => {
  for (const [code, message] of [
    ["ENOTFOUND", /DNS lookup failed$/],
    ["ECONNREFUSED", /connection refused$/],
    ["ETIMEDOUT", /request timed out$/],
    ["DEPTH_ZERO_SELF_SIGNED_CERT", /is not trusted \(DEPTH_ZERO_SELF_SIGNED_CERT\)/],
    ["ERR_TLS_CERT_ALTNAME_INVALID", /not trusted/],
    ["ESOMETHING", /connection failed \(ESOMETHING\)$/],
  ] as const) {
    it(`explains ${code}`, () => {
      const error = unreachable("a.local", failed(code));
      assert.equal(error.kind, "unreachable");
      assert.match(error.message, message);
    });
  }

  it("unwraps an AggregateError", () => {
    const error = unreachable("a", new AggregateError([failed("ECONNREFUSED")]));
    assert.match(error.message, /refused/);
    assert.match(unreachable("a", "what").message, /connection failed$/);
  });
});

describe("addressOf", () => {
  const options = {
    insecure: ["plain.local:80"],
    mirrors: { "ghcr.io": "mirror.local", "quay.io": "https://127.0.0.1:8443" },
  };
  const hosts = rowsOf(`
    factory.talos.dev     | https://factory.talos.dev/
    registry.local:5000   | https://registry.local:5000/
    plain.local:80        | http://plain.local/
    localhost:5000        | http://localhost:5000/
    127.0.0.1:5000        | http://127.0.0.1:5000/
    [::1]:5000            | http://[::1]:5000/
    127.0.0.1.example.org | https://127.0.0.1.example.org/
    ghcr.io               | https://mirror.local/
    quay.io               | https://127.0.0.1:8443/
    constructor           | https://constructor/
  `);
  for (const [host = "", address] of hosts) {
    it(`${host} is ${address}`, () => {
      assert.equal(addressOf(host, options).href, address);
    });
  }
});

describe("isAllowed", () => {
  it("allows HTTPS, and plain HTTP only for loopback and insecure hosts", () => {
    const options = { insecure: ["plain.local"] };
    for (const url of ["https://a", "http://localhost:1", "http://plain.local"])
      assert.equal(isAllowed(new URL(url), options), true, url);
    for (const url of ["http://a", "http://plain.local:81", "ftp://localhost"])
      assert.equal(isAllowed(new URL(url), options), false, url);
  });
});

describe("resolveAddress", () => {
  it("resolves relative URLs and returns undefined for invalid ones", () => {
    const base = new URL("https://a/b/c");
    assert.equal(resolveAddress("../d", base)?.href, "https://a/d");
    assert.equal(resolveAddress("http://[", base), undefined);
  });
});
