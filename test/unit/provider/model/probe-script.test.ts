import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { once } from "node:events";
import { existsSync, mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { type AddressInfo, createServer, type Server } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { promisify } from "node:util";
import {
  type CheckOutcome,
  connectTo,
  parseOutcomes,
  type ProbeCheck,
  probeScript,
} from "../../../../provider/model/probe-script";

const tools = ["dash", "timeout", "getent", "openssl"];

describe("the script of a temporary pod", () => {
  let directory: string;
  const servers: Server[] = [];

  before(function () {
    // macOS has neither getent nor timeout.
    if (!tools.every((tool) => existsSync(`/usr/bin/${tool}`))) this.skip();
  });
  beforeEach(() => {
    directory = mkdtempSync(join(tmpdir(), "probe-script-"));
  });
  afterEach(() => {
    for (const server of servers.splice(0)) server.close();
    rmSync(directory, { recursive: true });
  });

  /** Its PATH has only the tools. `replaced` has the body of a script for some, or null for one that is missing. */
  async function run(
    checks: readonly ProbeCheck[],
    replaced: Readonly<Record<string, string | null>> = {},
  ): Promise<readonly CheckOutcome[]> {
    for (const tool of tools) {
      const [path, body] = [join(directory, tool), replaced[tool]];
      if (body === undefined) symlinkSync(`/usr/bin/${tool}`, path);
      else if (body !== null) writeFileSync(path, `#!/bin/sh\n${body}\n`, { mode: 0o755 });
    }
    const options = { cwd: directory, env: { PATH: directory } };
    await promisify(execFile)("dash", ["-c", probeScript, "probe", "results", ...checks], options);
    return parseOutcomes(readFileSync(join(directory, "results"), "utf8"), checks.length);
  }

  async function listen(response: string): Promise<number> {
    const server = createServer((socket) => socket.on("error", () => undefined).end(response));
    servers.push(server);
    await once(server.listen(0, "127.0.0.1"), "listening");
    return (server.address() as AddressInfo).port;
  }

  it("distinguishes a server that does not speak TLS from a closed port, and resolves a name", async () => {
    const [open, closed] = [await listen("HTTP/1.1 400 Bad Request\r\n\r\n"), await listen("")];
    await once(servers.pop()?.close() ?? assert.fail(), "close");
    const checks = [connectTo("127.0.0.1", closed), connectTo("127.0.0.1", open)];
    assert.deepEqual(await run([...checks, "resolve=localhost"]), ["refused", "ok", "ok"]);
  });

  const both = ["resolve=localhost", connectTo("127.0.0.1", 9)] as const;
  const rows: readonly (readonly [string, Record<string, string | null>, CheckOutcome])[] = [
    ["each tool times out", { timeout: "exit 124" }, "failed"],
    [
      "the name or the route is missing",
      { getent: "exit 2", openssl: "echo connect:errno=113 >&2; exit 1" },
      "failed",
    ],
    ["the tools are missing", { getent: null, openssl: null }, "error"],
    ["timeout is missing", { timeout: null }, "error"],
    ["the tools crash", { getent: "exit 139", openssl: "exit 139" }, "error"],
    [
      "only the first attempt fails",
      { timeout: '[ -e "$2.tried" ] || { : >"$2.tried"; exit 124; }; echo SSL_connect:' },
      "ok",
    ],
  ];
  for (const [title, replaced, outcome] of rows)
    it(`reports ${outcome} if ${title}`, async () => {
      assert.deepEqual(await run(both, replaced), [outcome, outcome]);
    });

  it("passes each target to its tool as one argument, and evaluates none", async () => {
    const text = "-x $(: >made) `: >made` ; : >made ' \" * =";
    const record = 'for last; do :; done; printf %s "$last" >"$0.argument"';
    await run([`resolve=${text}`, `connect=${text}`], { getent: record, openssl: record });
    for (const tool of ["getent", "openssl"])
      assert.equal(readFileSync(join(directory, `${tool}.argument`), "utf8"), text);
    assert.equal(existsSync(join(directory, "made")), false);
  });

  it("has nothing that the kubelet would expand", () => {
    assert.doesNotMatch(probeScript, /\$\$|\$\(\w+\)/);
  });
});

describe("parseOutcomes", () => {
  it("takes a missing or unknown line for an error", () => {
    assert.deepEqual(parseOutcomes("2 ok\n10 failed\n1 fail", 3), ["error", "error", "ok"]);
  });
});
