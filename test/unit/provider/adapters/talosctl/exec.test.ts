import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { status } from "@grpc/grpc-js";
import { exec, explainFailure } from "../../../../../provider/adapters/talosctl/exec";
import { createCertificateAuthority } from "../../../../../simulator/pki/certificate-authority";
import { renderTalosconfig } from "../../../../../simulator/pki/access";
import { waitUntilGone } from "../../../../integration/wire/wait-until";
import { tempDirectory } from "../../../../support/temp-directory";
import {
  currentValidity,
  failure,
  type FakeApid,
  startApid,
  talosAuthority,
} from "../talos/fake-apid";
import { assertLike } from "../../../../support/assert-like";
import { rowsOf } from "../../../../support/rows-of";
import { refusingPort } from "../../../../support/refusing-port";
import { realTalosctl, testedVersions, testEnvironment } from "./real-talosctl";

interface Options extends Partial<Parameters<typeof exec>[1]> {
  readonly environment?: Record<string, string>;
  readonly more?: readonly string[];
}

/** Runs the code with Node.js, with a deadline long enough for a busy machine. */
function run(code: string, { environment = {}, more = [], ...options }: Options = {}) {
  const program = { path: process.execPath, arguments: ["-e", code, ...more], environment };
  return exec(program, { deadlineMs: 120_000, ...options });
}

describe("exec", () => {
  it("returns both streams and the exit code", async () => {
    const result = await run("console.log('out'); console.error('err'); process.exitCode = 3");
    assert.deepEqual(
      [result.stdout, result.stderr, result.exitCode, result.signal, result.timedOut],
      ["out\n", "err\n", 3, undefined, false],
    );
    assert.ok(result.durationMs > 0);
  });

  it("emits lines from both streams as they arrive", async () => {
    const lines: string[] = [];
    await run(
      "process.stdout.write('one\\ntw'); process.stdout.write('o'); console.error('three')",
      { onLine: (line) => lines.push(line) },
    );
    assert.deepEqual(lines.sort(), ["one", "three", "two"]);
  });

  it("passes arguments on as they are, without a shell", async () => {
    const odd = ["$(id)", "; echo no", "a b", "*"];
    const code = "console.log(JSON.stringify(process.argv.slice(1)))";
    const result = await run(code, { more: ["--", ...odd] });
    assert.deepEqual(JSON.parse(result.stdout), odd);
  });

  it("passes a minimal environment, without other clusters' credentials", async () => {
    const environment = {
      HOME: "/home-of-test",
      PATH: "/bin",
      TALOSCONFIG: "/other",
      TALOS_HOME: "/other",
      KUBECONFIG: "/other",
      AWS_SECRET_ACCESS_KEY: "secret",
      PULUMI_CONFIG_PASSPHRASE: "secret",
      HTTPS_PROXY: "http://proxy:3128",
      no_proxy: "10.0.0.0/8",
    };
    const result = await run("console.log(JSON.stringify(process.env))", { environment });
    assert.deepEqual(JSON.parse(result.stdout), {
      HOME: "/home-of-test",
      PATH: "/bin",
      HTTPS_PROXY: "http://proxy:3128",
      no_proxy: "10.0.0.0/8",
      NO_COLOR: "1",
    });
  });

  // A shell starts well before the deadline, even on a busy machine.
  const shell = (script: string, options: { deadlineMs: number; graceMs?: number }) =>
    exec(
      { path: "/bin/sh", arguments: ["-c", script], environment: { PATH: "/bin:/usr/bin" } },
      options,
    );

  it("interrupts at the deadline and ignores the exit code", async () => {
    const script = "trap 'echo interrupted; exit 0' INT; echo up; while :; do sleep 0.05; done";
    const result = await shell(script, { deadlineMs: 10_000 });
    assert.equal(result.timedOut, true);
    assert.equal(result.exitCode, undefined);
    assert.equal(result.stdout, "up\ninterrupted\n");
  });

  it("kills a command that ignores SIGINT", async () => {
    const script = "trap 'echo no' INT; while :; do sleep 0.05; done";
    const result = await shell(script, { deadlineMs: 10_000, graceMs: 5_000 });
    assert.deepEqual([result.timedOut, result.signal, result.stdout], [true, "SIGKILL", "no\n"]);
  });

  it("interrupts the command when the signal is aborted, and reports SIGINT", async () => {
    const ending = new AbortController();
    const result = await run("console.log('up'); setInterval(() => {}, 1000)", {
      signal: ending.signal,
      onLine: () => {
        ending.abort();
      },
    });
    assert.deepEqual(
      [result.exitCode, result.signal, result.timedOut, result.stdout],
      [undefined, "SIGINT", false, "up\n"],
    );
  });

  it("reports the signal that terminated the command", async () => {
    const result = await run("process.kill(process.pid, 'SIGTERM'); setInterval(() => {}, 1000)");
    assert.deepEqual(
      [result.exitCode, result.signal, result.timedOut],
      [undefined, "SIGTERM", false],
    );
  });

  it("keeps the last 64 KiB of a stream", async () => {
    const result = await run("process.stdout.write('some words\\n'.repeat(20000) + 'the end')");
    assert.equal(result.stdout.length, 64 * 1024);
    assert.ok(result.stdout.endsWith("words\nthe end"));
  });

  it("redacts keys in the result and in emitted lines", async () => {
    const lines: string[] = [];
    const pem =
      "-----BEGIN ED25519 PRIVATE KEY-----\\nMC4CAQAwBQYDK2VwBCIEIAAAAAAAAAAAAAAA\\n-----END ED25519 PRIVATE KEY-----";
    const code = `console.log("${pem}"); console.error("token: abcdef.0123456789abcdef")`;
    const result = await run(code, { onLine: (line) => lines.push(line) });
    assert.equal(result.stdout, "[redacted]\n");
    assert.equal(result.stderr, "token: [redacted]\n");
    assert.ok(!lines.join().includes("abcdef.0123"), "a line contains a token");
  });

  it("reports why a command cannot be started", async () => {
    const directory = tempDirectory();
    const notExecutable = join(directory, "talosctl");
    writeFileSync(notExecutable, "text", { mode: 0o600 });
    const start = (path: string) =>
      exec({ path, arguments: [], environment: {} }, { deadlineMs: 1000 });
    await assert.rejects(
      start(join(directory, "absent")),
      /there is no such file[\s\S]*TALOSCTL_NOT_STARTED/,
    );
    await assert.rejects(start(notExecutable), /is not executable[\s\S]*TALOSCTL_NOT_STARTED/);
  });

  it("terminates the child when the parent is terminated by a signal", async () => {
    const directory = tempDirectory();
    const pidFile = join(directory, "pid");
    const moduleFile = join(__dirname, "../../../../../provider/adapters/talosctl/exec.js");
    const child = `require("node:fs").writeFileSync(${JSON.stringify(pidFile)}, String(process.pid)); setInterval(() => {}, 1000); console.log("up")`;
    const parent = spawn(
      process.execPath,
      [
        "-e",
        `require(${JSON.stringify(moduleFile)}).exec(
          { path: process.execPath, arguments: ["-e", ${JSON.stringify(child)}], environment: {} },
          { deadlineMs: 60000, onLine: console.log })`,
      ],
      { stdio: ["ignore", "pipe", "inherit"] },
    );
    parent.stdout.once("data", () => parent.kill("SIGTERM"));
    const signal = await new Promise((resolve) =>
      parent.on("exit", (_code, by) => {
        resolve(by);
      }),
    );
    assert.equal(signal, "SIGTERM");
    const pid = Number(readFileSync(pidFile, "utf8"));
    await waitUntilGone(pid);
    rmSync(directory, { recursive: true, force: true });
  });
});

// Texts: Talos v1.13 and v1.14, internal/app/machined/.../v1alpha1_server.go, cmd/talosctl and pkg/cluster/kubernetes.
describe("explainFailure", () => {
  const rows = rowsOf(`
    another node … mutex | rpc error: code = Unknown desc = failed to acquire upgrade mutex: mutex: Locked by another session
    …: etcd member "cp-2" is not healthy | rpc error: code = Unknown desc = error validating etcd for upgrade: etcd member "cp-2" is not healthy
    … no image ghcr.io/siderolabs/installer:v9.9.9 | error pulling upgrade image: error from node 10.5.0.2: rpc error: code = NotFound desc = failed to pull image "ghcr.io/siderolabs/installer:v9.9.9": not found
    … no image registry.local:5000/installer:v9.9.9 | rpc error: code = NotFound desc = failed to resolve image "registry.local:5000/installer:v9.9.9": failed to resolve reference "registry.local:5000/installer:v9.9.9": registry.local:5000/installer:v9.9.9: not found
    busybox:latest … installer image … | error validating installer image "busybox:latest": exit code 1
    Talos 1.9.0 … too old … 1.13.0 | pre-flight checks failed: host version 1.9.0 is too old to upgrade to Talos 1.13.0
    … code 4 | 10.5.0.2: upgrade failed with exit code 4
    … Kubernetes … 1.33->1.35 | unsupported upgrade path 1.33->1.35 (from "1.33.0" to "1.35.0")
    … Talos 1.15.0 | compatibility with version 1.15.0 is not supported
    … truncated at 4096 bytes | sha256 checksum not found (size 4096)
    the operation timed out | context deadline exceeded
  `);
  for (const [message = "", stderr = ""] of rows) {
    it(`recognizes ${message}`, () => {
      assertLike(explainFailure({ stdout: "", stderr }), message);
    });
  }

  it("also searches stdout, where upgrade-k8s writes, and ignores unknown output", () => {
    const stdout = 'unsupported upgrade path 1.1->1.3 (from "1.1.0" to "1.3.0")';
    assertLike(explainFailure({ stdout, stderr: "" }), "… upgrade path 1.1->1.3");
    assert.equal(explainFailure({ stdout: "done", stderr: "all is well" }), undefined);
  });
});

describe("explainFailure with real talosctl output", () => {
  let directory: string;
  let apid: FakeApid;
  let refusing: Awaited<ReturnType<typeof refusingPort>>;

  before(async () => {
    directory = tempDirectory();
    const authority = await talosAuthority();
    const refuse =
      (code: status, details: string) => (_call: unknown, done: (error: Error) => void) => {
        done(failure(code, details));
      };
    apid = await startApid({
      authority,
      machine: {
        etcdMemberList: refuse(status.PERMISSION_DENIED, "not authorized"),
        etcdAlarmList: refuse(
          status.UNIMPLEMENTED,
          "etcd alarms is only available on control plane nodes",
        ),
        etcdStatus: refuse(status.UNAVAILABLE, "connection error"),
      },
    });
    const stranger = await createCertificateAuthority("talos", currentValidity);
    const subject = { commonName: undefined, organizations: ["os:admin"] };
    const write = async (name: string, by: typeof authority, endpoint: string) => {
      const client = await by.issueClient(subject, currentValidity);
      const text = renderTalosconfig({
        context: "test",
        endpoints: [endpoint],
        authority: by.certificate,
        client,
      });
      writeFileSync(join(directory, name), text, { mode: 0o600 });
    };
    await write("good", authority, apid.endpoint.text);
    await write("stranger", stranger, apid.endpoint.text);
    refusing = await refusingPort();
    await write("nobody", authority, `127.0.0.1:${refusing.port}`);
  });
  after(() => {
    apid.stop();
    refusing.stop();
  });

  const cases: readonly (readonly [string, readonly string[], RegExp])[] = [
    ["nobody", ["etcd", "members"], /^the connection to 127.* was refused$/],
    ["stranger", ["etcd", "members"], /^certificate verification failed: \w/],
    ["good", ["etcd", "members"], / permission: not authorized/],
    ["good", ["etcd", "alarm", "list"], / this call: etcd alarms/],
    ["good", ["etcd", "status"], / is not reachable$/],
    ["good", ["etcd", "members", "--no-such-flag"], / the flag --no-such-flag$/],
  ];
  for (const version of testedVersions) {
    it(`talosctl ${version}`, async function () {
      const path = await realTalosctl(this, version);
      for (const [config, command, message] of cases) {
        const connection = ["--talosconfig", join(directory, config), "--nodes", "10.5.0.2"];
        const result = await exec(
          { path, arguments: [...command, ...connection], environment: testEnvironment },
          { deadlineMs: 60_000 },
        );
        assert.match(
          explainFailure(result) ?? "",
          message,
          `${command.join(" ")}: ${result.stderr}`,
        );
      }
    }).timeout(120_000);
  }

  // Backtracking over a long line can take minutes.
  it("searches only the end of a long output", () => {
    const long = "a:".repeat(1_000_000);
    const stderr = `${long}\nerror validating etcd for upgrade: no leader\n`;
    assertLike(explainFailure({ stdout: long, stderr }), "… etcd …: no leader");
    assert.equal(explainFailure({ stdout: long, stderr: long }), undefined);
  });
});
