import assert from "node:assert/strict";
import { stringify } from "yaml";
import fc from "fast-check";
import type {
  CertificateAuthority,
  KeyPair,
} from "../../../../../simulator/pki/certificate-authority";
import {
  addressOf,
  type Endpoint,
  otherEndpoints,
  isAddress,
  parseEndpoint,
  parseTalosconfig,
  wrongPortRemedy,
} from "../../../../../provider/adapters/talos/talosconfig";
import { assertLike } from "../../../../support/assert-like";
import { currentValidity, talosAuthority } from "./fake-apid";

const base64 = (text: string): string => Buffer.from(text).toString("base64");
const now = Date.now();

describe("parseTalosconfig", () => {
  let authority: CertificateAuthority;
  let client: KeyPair;

  before(async () => {
    authority = await talosAuthority();
    const subject = { commonName: undefined, organizations: ["os:admin"] };
    client = await authority.issueClient(subject, currentValidity);
  });

  const context = (change: Readonly<Record<string, unknown>> = {}) => ({
    endpoints: ["127.0.0.1:6000", "cp-2"],
    nodes: ["10.0.0.2"],
    ca: base64(authority.certificate),
    crt: base64(client.certificate),
    key: base64(client.talosPrivateKey),
    ...change,
  });
  const problems = (text: string, name?: string): readonly string[] => {
    const parsed = parseTalosconfig(text, { context: name, now });
    assert.equal(parsed.kind, "problems");
    return parsed.problems;
  };
  const withContext = (change: Readonly<Record<string, unknown>>) =>
    stringify({ context: "prod", contexts: { prod: context(change) } });

  it("takes the current context, or the one named", () => {
    const text = stringify({
      context: "prod",
      contexts: { prod: context(), lab: context({ endpoints: ["lab"] }) },
    });
    const current = parseTalosconfig(text, { now });
    const named = parseTalosconfig(text, { context: "lab", now });
    assert.equal(current.kind, "access");
    assert.equal(named.kind, "access");
    assert.equal(current.access.context, "prod");
    assert.deepEqual(
      current.access.endpoints.map(({ text: written }) => written),
      ["127.0.0.1:6000", "cp-2"],
    );
    assert.deepEqual(named.access.endpoints, [{ text: "lab", host: "lab", port: 50000 }]);
  });

  it("reads proxy-url, added in Talos 1.14", () => {
    const parsed = parseTalosconfig(withContext({ "proxy-url": "direct" }), { now });
    assert.equal(parsed.kind, "access");
    assert.equal(parsed.access.proxy, "direct");
  });

  it("reads the older key target as an endpoint", () => {
    const parsed = parseTalosconfig(withContext({ endpoints: undefined, target: "old" }), { now });
    assert.equal(parsed.kind, "access");
    assert.equal(parsed.access.endpoints[0]?.host, "old");
  });

  it("lists the available contexts", () => {
    const text = stringify({ context: "", contexts: { prod: context(), lab: context() } });
    assertLike(problems(text), ["… no current context … lab, prod"]);
    assert.deepEqual(problems(text, "prd"), ['it has no context "prd", only lab, prod']);
  });

  it("reports all problems of a context at once", () => {
    const text = withContext({ endpoints: ["a b"], ca: undefined, key: undefined });
    assertLike(problems(text), [
      '… "prod": endpoint "a b" … host:port …',
      'in context "prod": ca is missing',
      'in context "prod": key is missing',
    ]);
    assert.deepEqual(problems(withContext({ endpoints: ["ann:quiet@cp-1"] })), [
      'in context "prod": endpoint "…@cp-1" is not a host, host:port or https address',
    ]);
    assert.deepEqual(problems(withContext({ endpoints: [] })), [
      'in context "prod": endpoints is empty',
    ]);
  });

  it("rejects Omni authentication", () => {
    const text = withContext({
      crt: undefined,
      auth: { siderov1: { identity: "me@example.org" } },
    });
    assert.match(problems(text).join(), /client certificate \(crt and key\)/);
  });

  it("rejects other files without quoting them", () => {
    assert.deepEqual(problems("secret: [unclosed"), [
      "it is not readable YAML: line 1, column 18 (bad indent)",
    ]);
    assert.deepEqual(problems("contexts: {a: {}}\ncontext: constructor"), [
      'it has no context "constructor", only a',
    ]);
    assertLike(problems("just text"), ["… YAML … contexts"]);
    assert.deepEqual(problems("apiVersion: v1"), ["it has no contexts"]);
  });
});

// Forms: Talos v1.13 pkg/machinery/client/connection.go (reduceURLsToAddresses) and resolver/roundrobin.go.
describe("parseEndpoint", () => {
  const table: readonly (readonly [string, string | undefined])[] = [
    ["10.0.0.2", "10.0.0.2:50000"],
    ["cp.example.org", "cp.example.org:50000"],
    ["10.0.0.2:36901", "10.0.0.2:36901"],
    ["fd00::2", "[fd00::2]:50000"],
    ["[fd00::2]", "[fd00::2]:50000"],
    ["[fd00::2]:6000", "[fd00::2]:6000"],
    ["https://lb.example.org", "lb.example.org:443"],
    ["https://lb.example.org:8443/", "lb.example.org:8443"],
    ["https://[fd00::2]", "[fd00::2]:443"],
    ["", undefined],
    ["10.0.0.2:0", undefined],
    ["10.0.0.2:70000", undefined],
    ["10.0.0.2:port", undefined],
    ["[10.0.0.2]:50000", undefined],
    ["https://host/path", undefined],
    ["two words", undefined],
    ["user@host", undefined],
  ];
  for (const [text, expected] of table) {
    it(`reads ${JSON.stringify(text)} as ${expected ?? "nothing"}`, () => {
      const endpoint = parseEndpoint(text);
      assert.equal(endpoint && addressOf(endpoint), expected);
    });
  }

  it("round-trips every address and port", () => {
    const hosts = fc.oneof(fc.ipV4(), fc.ipV6(), fc.domain());
    fc.assert(
      fc.property(hosts, fc.integer({ min: 1, max: 65535 }), (host, port) => {
        const read = parseEndpoint(addressOf({ text: "", host, port }));
        assert.deepEqual([read?.host, read?.port], [host, port]);
      }),
    );
  });
});

describe("isAddress", () => {
  it("distinguishes IP addresses from host names", () => {
    const check = (text: string) => {
      const endpoint = parseEndpoint(text);
      return endpoint && isAddress(endpoint);
    };
    assert.deepEqual(["127.0.0.1:1", "::1", "localhost"].map(check), [true, true, false]);
  });
});

const endpoints = ["10.5.0.2", "10.5.0.3", "lb.example.org:443"].map((text) => {
  const endpoint = parseEndpoint(text);
  assert.ok(endpoint);
  return endpoint;
});
const all = endpoints.map(({ text }) => text);

function othersOf(
  node: string,
  nodeName: string | undefined,
  names: readonly (string | undefined)[],
): Promise<string[]> {
  return otherEndpoints(node, {
    endpoints,
    nameOf: (endpoint: Endpoint) => Promise.resolve(names[endpoints.indexOf(endpoint)]),
    nameOfNode: () => Promise.resolve(nodeName),
  });
}

describe("otherEndpoints", () => {
  it("leaves out the node's own endpoint", async () => {
    assert.deepEqual(await othersOf("10.5.0.3", "cp-2", ["cp-1", "cp-2", "cp-3"]), [
      "10.5.0.2",
      "lb.example.org:443",
    ]);
  });
  it("knows the node by its address where an endpoint has taken another name", async () => {
    assert.deepEqual(await othersOf("10.5.0.2", "cp-1", ["renamed", "cp-2", "cp-3"]), [
      "10.5.0.3",
      "lb.example.org:443",
    ]);
  });
  it("omits unresponsive endpoints if another remains", async () => {
    assert.deepEqual(await othersOf("10.5.0.3", "cp-2", ["cp-1", "cp-2", undefined]), ["10.5.0.2"]);
  });
  it("returns all endpoints if none is known to belong to another node", async () => {
    assert.deepEqual(await othersOf("10.5.0.3", undefined, ["cp-1", "cp-2", "cp-3"]), all);
    assert.deepEqual(await othersOf("10.5.0.3", "cp-2", [undefined, "cp-2", undefined]), all);
  });
});

describe("wrongPortRemedy", () => {
  const remedyFor = (...texts: string[]) =>
    wrongPortRemedy(texts.flatMap((text) => parseEndpoint(text) ?? []));

  it("removes the scheme and port only if no endpoint can be the Talos API", () => {
    assert.match(
      remedyFor("https://cp-1", "https://cp-2:6443") ?? "",
      /config endpoint cp-1 cp-2$/,
    );
    assert.equal(remedyFor("https://cp-1", "https://cp-2:50000"), undefined);
  });
});
