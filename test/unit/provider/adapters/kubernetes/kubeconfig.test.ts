import assert from "node:assert/strict";
import { resolve } from "node:path";
import fc from "fast-check";
import { parse, stringify } from "yaml";
import {
  inClusterKubeconfig,
  parseKubeconfig,
  resolveRelativePaths,
} from "../../../../../provider/adapters/kubernetes/kubeconfig";

const base64 = (text: string): string => Buffer.from(text).toString("base64");

function kubeconfig(parts: { cluster?: object; user?: object; current?: unknown } = {}): string {
  const { cluster = {}, user = {}, current = "admin@c" } = parts;
  return stringify({
    clusters: [
      { name: "other", cluster: { server: "https://other:6443" } },
      { name: "c", cluster: { server: "https://10.5.0.2:6443", ...cluster } },
    ],
    users: [{ name: "admin", user }],
    contexts: [
      { name: "admin@c", context: { cluster: "c", user: "admin" } },
      { name: "admin@gone", context: { cluster: "gone", user: "admin" } },
      { name: "nobody@c", context: { cluster: "c", user: "nobody" } },
    ],
    "current-context": current,
  });
}

describe("parseKubeconfig", () => {
  it("reads the certificates of the current context, as Talos issues them", () => {
    const text = kubeconfig({
      cluster: { "certificate-authority-data": base64("CA") },
      user: { "client-certificate-data": base64("CRT"), "client-key-data": base64("KEY") },
    });
    assert.deepEqual(parseKubeconfig(text), {
      server: "https://10.5.0.2:6443",
      plain: { tls: { ca: "CA", cert: "CRT", key: "KEY" }, token: undefined },
    });
  });

  it("reads a token and TLS verification options", () => {
    const text = kubeconfig({
      cluster: { "insecure-skip-tls-verify": true, "tls-server-name": "api.local" },
      user: { token: "t" },
    });
    assert.deepEqual(parseKubeconfig(text).plain, {
      tls: { servername: "api.local", rejectUnauthorized: false },
      token: "t",
    });
  });

  const others: readonly { cluster?: object; user?: object }[] = [
    { user: { exec: { command: "aws" } } },
    { user: { "auth-provider": { name: "oidc" } } },
    { user: { tokenFile: "/token" } },
    { user: { username: "u", password: "p" } },
    { user: { token: "t", as: "somebody" } },
    { user: { "client-certificate": "/crt", "client-key": "/key" } },
    { cluster: { "proxy-url": "socks5://localhost:1080" } },
    { cluster: { "certificate-authority": "/ca" } },
    { cluster: { server: "http://localhost:8001" } },
  ];
  for (const other of others) {
    it(`does not treat ${JSON.stringify(other)} as inline credentials`, () => {
      assert.equal(parseKubeconfig(kubeconfig(other)).plain, undefined);
    });
  }

  it("reports an invalid kubeconfig without quoting it", () => {
    const table: readonly (readonly [string, RegExp])[] = [
      ["secret: [unclosed", /^the kubeconfig .*YAML: line 1, column 18 \(bad indent\)$/],
      ["secret", /not a kubeconfig/],
      [kubeconfig({ current: "none" }), /has no cluster/],
      [kubeconfig({ current: "admin@gone" }), /has no cluster/],
      [kubeconfig({ current: null }), /has no cluster/],
      [kubeconfig({ current: "nobody@c" }), /has no user/],
    ];
    for (const [text, message] of table) {
      assert.throws(() => parseKubeconfig(text), { kind: "other", message });
    }
  });
});

const directory = resolve("/clusters/demo");

describe("resolveRelativePaths", () => {
  it("resolves relative paths against the kubeconfig's directory", () => {
    const absolute = resolve("/etc/client.key");
    const text = `clusters:
  - name: c
    cluster: { server: "https://c:6443", certificate-authority: ca.crt }
users:
  - name: u
    user: { client-certificate: ../pki/client.crt, client-key: ${JSON.stringify(absolute)} }
  - name: plugin
    user: { exec: { command: ./bin/login, args: [ca.crt] } }
current-context: x
`;
    assert.deepEqual(parse(resolveRelativePaths(text, directory)), {
      clusters: [
        {
          name: "c",
          cluster: {
            server: "https://c:6443",
            "certificate-authority": resolve(directory, "ca.crt"),
          },
        },
      ],
      users: [
        {
          name: "u",
          user: {
            "client-certificate": resolve(directory, "../pki/client.crt"),
            "client-key": absolute,
          },
        },
        {
          name: "plugin",
          user: { exec: { command: resolve(directory, "bin/login"), args: ["ca.crt"] } },
        },
      ],
      "current-context": "x",
    });
  });

  it("returns input without relative paths unchanged", () => {
    const plugin = "users: [{ name: u, user: { exec: { command: kubelogin } } }] # in PATH\n";
    for (const text of ["", "a: [", "[]", "clusters: 1\nusers: [1, { user: 2 }]\n", plugin]) {
      assert.equal(resolveRelativePaths(text, directory), text);
    }
  });
});

const pod = { host: "10.96.0.1", port: "443", token: "a.b.c", certificateAuthority: "PEM\n" };

describe("inClusterKubeconfig", () => {
  it("round-trips any token and CA certificate", () => {
    fc.assert(
      fc.property(fc.string({ minLength: 1 }), fc.string({ minLength: 1 }), (token, ca) => {
        const text = inClusterKubeconfig({ ...pod, token, certificateAuthority: ca });
        const { server, plain } = parseKubeconfig(text);
        assert.equal(server, "https://10.96.0.1:443");
        assert.equal(plain?.token ?? "", token.trim());
        assert.equal(plain?.tls.ca, Buffer.from(ca).toString("utf8"));
        assert.equal(plain.tls.rejectUnauthorized, undefined);
      }),
    );
  });

  it("puts an IPv6 address in brackets", () => {
    const text = inClusterKubeconfig({ ...pod, host: "fd00::1", port: "6443" });
    assert.equal(parseKubeconfig(text).server, "https://[fd00::1]:6443");
  });
});
