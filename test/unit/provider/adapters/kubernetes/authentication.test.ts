import assert from "node:assert/strict";
import { readFile, writeFile } from "node:fs/promises";
import type { Agent } from "node:https";
import { join } from "node:path";
import { parse, stringify } from "yaml";
import { redact } from "../../../../../provider/errors/redact";
import { authentication } from "../../../../../provider/adapters/kubernetes/authentication";
import { exchange } from "../../../../../provider/adapters/kubernetes/http-exchange";
import { parseKubeconfig } from "../../../../../provider/adapters/kubernetes/kubeconfig";
import { tempDirectory } from "../../../../support/temp-directory";
import { startApiServer } from "./fake-api-server";

interface Kubeconfig {
  clusters: { cluster: Record<string, unknown> }[];
  users: { user: Record<string, unknown> }[];
}

describe("authentication", () => {
  it("sends the kubeconfig's token", async () => {
    const plain = { tls: {}, token: "t-1" };
    const authenticate = authentication("", { server: "https://c", plain });
    assert.deepEqual((await authenticate("kept")).headers, { authorization: "Bearer t-1" });
  });

  it("uses a keep-alive agent for reads and a separate agent for writes", async () => {
    const plain = { tls: {}, token: undefined };
    const authenticate = authentication("", { server: "https://c", plain });
    const [kept, single] = [await authenticate("kept"), await authenticate("single")];
    assert.equal((await authenticate("kept")).agent, kept.agent);
    assert.notEqual(kept.agent, single.agent);
    assert.deepEqual(kept.headers, {});
  });

  it("rejects an invalid key without quoting it", async () => {
    const plain = { tls: { key: "no key" }, token: undefined };
    const authenticate = authentication("", { server: "https://c", plain });
    await assert.rejects(authenticate("kept"), (error) => !String(error).includes("no key"));
  });

  it("delegates other mechanisms to @kubernetes/client-node", async () => {
    const server = await startApiServer(() => ({ status: 200, body: {} }));
    try {
      const config = parse(server.kubeconfig) as Kubeconfig;
      // Impersonation is not handled inline. The certificates still match the server.
      for (const { user } of config.users) user["as"] = "somebody";
      const text = stringify(config);
      const authenticate = authentication(text, parseKubeconfig(text));
      const given = await authenticate("kept");
      assert.equal(new Map(Object.entries(given.headers)).get("Impersonate-User"), "somebody");
      await exchange({
        method: "GET",
        url: `${server.url}/version`,
        headers: {},
        body: "",
        authentication: given,
        timeoutMs: 60_000,
      });
      assert.equal(server.requests.at(-1)?.user, "admin");
    } finally {
      server.stop();
    }
  });

  for (const [name, user, isTrusted] of [
    ["127.0.0.1", {}, true],
    ["127.0.0.1", { as: "ann" }, true],
    ["10.5.0.2", {}, false],
    ["10.5.0.2", { as: "ann" }, false],
  ] as const)
    it(`verifies the server against the tls-server-name ${name}, with the user ${JSON.stringify(user)}`, async () => {
      const server = await startApiServer(() => ({ status: 200, body: {} }));
      try {
        const config = parse(server.kubeconfig) as Kubeconfig;
        for (const { cluster } of config.clusters) cluster["tls-server-name"] = name;
        for (const each of config.users) Object.assign(each.user, user);
        const text = stringify(config);
        const given = await authentication(text, parseKubeconfig(text))("single");
        const request = { method: "GET", url: server.url, headers: {}, body: "" } as const;
        const response = exchange({ ...request, authentication: given, timeoutMs: 60_000 });
        await (isTrusted ? response : assert.rejects(response, /10\.5\.0\.2 is not in the cert/));
        assert.equal(server.requests.length, isTrusted ? 1 : 0);
      } finally {
        server.stop();
      }
    });

  it("sends the token from tokenFile", async () => {
    const directory = tempDirectory();
    const tokenFile = join(directory, "token");
    await writeFile(tokenFile, "t-1\n");
    const authenticate = authenticationOf({ tokenFile });
    assert.deepEqual(Object.values((await authenticate("kept")).headers), ["Bearer t-1"]);
  });

  it("uses a renewed client certificate", async () => {
    const file = join(tempDirectory(), "client.crt");
    const authenticate = authenticationOf({ "client-certificate": file });
    for (const certificate of ["first", "renewed"]) {
      await writeFile(file, certificate);
      const { agent } = await authenticate("kept");
      assert.equal(String((agent as Agent).options.cert as Buffer), certificate);
    }
  });

  it("sends a user name and a password", async () => {
    const { headers } = await authenticationOf({ username: "ann", password: "pass:word" })("kept");
    assert.deepEqual(headers, { Authorization: `Basic ${btoa("ann:pass:word")}` });
  });

  it("resolves merge keys, as kubectl does", async () => {
    const text = [
      "current-context: x",
      "contexts: [{ name: x, context: { cluster: c, user: u } }]",
      "clusters: [{ name: c, cluster: { server: 'https://c' } }]",
      "users: [{ name: base, user: &base { token: t-1 } }, { name: u, user: { <<: *base, as: ann } }]",
    ].join("\n");
    const { headers } = await authentication(text, parseKubeconfig(text))("kept");
    assert.deepEqual(headers, { Authorization: "Bearer t-1", "Impersonate-User": "ann" });
  });

  for (const field of ["tokenFile", "client-key"]) {
    it(`refuses an endless file as ${field}`, async () => {
      await assert.rejects(authenticationOf({ [field]: "/dev/zero" })("kept"), /limit of 4 MiB/);
    });
  }

  for (const [expirationTimestamp, runs] of [
    ["2999-01-01T00:00:00Z", 1],
    [undefined, 1],
    ["2001-01-01T00:00:00Z", 2],
  ] as const)
    it(`runs a credential plugin ${runs} times for a credential that expires ${expirationTimestamp ?? "never"}`, async () => {
      const log = join(tempDirectory(), "log");
      const status = JSON.stringify({ token: "t-1", expirationTimestamp });
      const authenticate = authenticationByPlugin(`
        require("node:fs").appendFileSync(${JSON.stringify(log)}, "run\\n");
        console.log(JSON.stringify({ kind: "ExecCredential", status: ${status} }));
      `);
      const atOnce = await Promise.all([authenticate("kept"), authenticate("single")]);
      for (const { headers } of [...atOnce, await authenticate("kept")]) {
        assert.deepEqual(Object.values(headers), ["Bearer t-1"]);
      }
      assert.equal(await readFile(log, "utf8"), "run\n".repeat(runs));
    });

  for (const provideClusterInfo of [false, true])
    it(`gives a plugin KUBERNETES_EXEC_INFO, with provideClusterInfo ${provideClusterInfo}`, async () => {
      const program =
        "console.log(JSON.stringify({ status: { token: btoa(process.env.KUBERNETES_EXEC_INFO) } }))";
      const { exec } = pluginOf(program);
      const { headers } = await authenticationOf({ exec: { ...exec, provideClusterInfo } })("kept");
      assert.deepEqual(JSON.parse(atob(Object.values(headers).join().replace("Bearer ", ""))), {
        apiVersion: "client.authentication.k8s.io/v1",
        kind: "ExecCredential",
        spec: {
          interactive: false,
          ...(provideClusterInfo && {
            cluster: { server: "https://c", config: { audience: "c" } },
          }),
        },
      });
    });

  it("runs a credential plugin again after it has failed", async () => {
    const directory = tempDirectory();
    const authenticate = authenticationByPlugin(`
        require("node:fs").mkdirSync(${JSON.stringify(join(directory, "asked"))});
        process.exit(1);
      `);
    await assert.rejects(authenticate("kept"), /./);
    await assert.rejects(authenticate("kept"), /EEXIST/);
  });

  for (const [what, user] of [
    ["a plugin that prints a bare token", pluginOf('console.log("quiet-token")')],
    [
      "a plugin with long error output",
      pluginOf(`console.error("token: 0123456789-quiet" + "x".repeat(490)); process.exit(1)`),
    ],
    ["a shell command line as the plugin command", { exec: { command: "login -u ann:quiet-pw" } }],
    ["a plugin command that is too long", { exec: { command: `login ${"quiet ".repeat(1_000)}` } }],
    ["a token given as tokenFile", { tokenFile: "/eyJhbGciOiJSUzI1NiJ9.quiet.quiet" }],
  ] as const)
    it(`leaks no secret from ${what}`, async () => {
      await assert.rejects(authenticationOf(user)("kept"), (error: Error) => {
        assert.equal(error.name, "PortError");
        assert.doesNotMatch(redact(error.message), /quiet/);
        return true;
      });
    });

  it("leaks no secret from an invalid merge key", () => {
    const text = "users: [{ name: u, user: { <<: quiet, token: quiet-token } }]";
    assert.throws(
      () => parseKubeconfig(text),
      (error: Error) => error.name === "PortError" && !/quiet|context/.test(error.message),
    );
  });

  it("registers the credentials that it sends for redaction", async () => {
    const plain = { tls: {}, token: "quiet-plain" };
    await authentication("", { server: "https://c", plain })("kept");
    const status = { token: "quiet-fetched" };
    await authenticationByPlugin(`console.log(${JSON.stringify(JSON.stringify({ status }))})`)(
      "kept",
    );
    assert.equal(redact("no quiet-plain, no quiet-fetched"), "no [redacted], no [redacted]");
  });

  it("explains how to refresh an OIDC token", async () => {
    const ended = { exp: 1 };
    const token = [{}, ended, {}].map((part) =>
      Buffer.from(JSON.stringify(part)).toString("base64url"),
    );
    const config = {
      "id-token": token.join("."),
      "refresh-token": "quiet-renewal",
      ...{ "client-id": "talos", "idp-issuer-url": "nowhere" },
    };
    const authenticate = authenticationOf({ "auth-provider": { name: "oidc", config } });
    await assert.rejects(authenticate("kept"), /its OIDC token .*: run kubectl get nodes/);
  });

  it("times out a hanging credential plugin", async () => {
    const authenticate = authenticationByPlugin("setTimeout(() => undefined, 20_000)", 100);
    await assert.rejects(authenticate("kept"), /credential plugin .* failed: .*0\.1 s/);
  });
});

function authenticationByPlugin(
  program: string,
  timeoutMs?: number,
): ReturnType<typeof authentication> {
  return authenticationOf(pluginOf(program), timeoutMs);
}

function pluginOf(program: string): { readonly exec: object } {
  const apiVersion = "client.authentication.k8s.io/v1";
  return { exec: { apiVersion, command: process.execPath, args: ["-e", program] } };
}

const extensions = [
  { name: "other", extension: { audience: "other" } },
  { name: "client.authentication.k8s.io/exec", extension: { audience: "c" } },
];

function authenticationOf(user: object, timeoutMs?: number): ReturnType<typeof authentication> {
  const text = stringify({
    clusters: [{ name: "c", cluster: { server: "https://c", extensions } }],
    users: [{ name: "u", user }],
    contexts: [{ name: "x", context: { cluster: "c", user: "u" } }],
    "current-context": "x",
  });
  return authentication(text, parseKubeconfig(text), timeoutMs);
}
