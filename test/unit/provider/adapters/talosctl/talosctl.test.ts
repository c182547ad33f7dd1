import assert from "node:assert/strict";
import { chmodSync, existsSync, readdirSync, readFileSync, statSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import type { Talosctl } from "../../../../../provider/ports";
import {
  parseClientVersion,
  readVersion,
  talosctl,
  withPrivateFile,
} from "../../../../../provider/adapters/talosctl/talosctl";
import { assertLike } from "../../../../support/assert-like";
import { tempDirectory } from "../../../../support/temp-directory";
import { realTalosctl, testedVersions, testEnvironment } from "./real-talosctl";

/** A fake talosctl that prints a version and records its arguments. */
function recorder(directory: string, version: string): string {
  const path = join(directory, `talosctl-${version}`);
  const script = `#!${process.execPath}
const argv = process.argv.slice(2);
if (argv[0] === "version") console.log("Client:\\nTalos v${version}");
if (argv[0] === "validate") console.error("unknown: " + require("node:fs").readFileSync(argv[2]));
require("node:fs").appendFileSync(${JSON.stringify(join(directory, "calls"))}, JSON.stringify(argv) + "\\n");
`;
  writeFileSync(path, script);
  chmodSync(path, 0o700);
  return path;
}

describe("talosctl", () => {
  let directory: string;
  beforeEach(() => {
    directory = tempDirectory();
  });
  const calls = (): string[][] =>
    readFileSync(join(directory, "calls"), "utf8")
      .trim()
      .split("\n")
      .map((line) => JSON.parse(line) as string[]);
  const open = (version: string): Talosctl =>
    talosctl({
      path: recorder(directory, version),
      talosconfigPath: join(directory, "talosconfig"),
      context: "prod",
      environment: {},
    });
  const command = { deadlineMs: 20_000 };

  it("reads its version once and adapts the arguments to it", async () => {
    const client = open("1.13.2");
    const upgrade = {
      node: "10.5.0.2",
      image: "i",
      legacy: true,
      rebootMode: "default" as const,
      endpoints: ["b:1"],
    };
    const result = await client.upgrade(upgrade, command);
    await client.upgradeKubernetes({ node: "10.5.0.2", to: "1.35.1", prune: false }, command);
    assert.equal(await client.version(), "1.13.2");
    assert.equal(result.exitCode, 0);
    const [first, second, third, ...more] = calls();
    assert.deepEqual(first, ["version", "--client", "--short"]);
    assert.ok(second?.includes("--legacy") && second.includes("b:1"));
    assert.ok(third?.includes("--manifests-no-prune"));
    assert.deepEqual(more, []);
  });

  it("pulls on one node, and validates from a temporary file", async () => {
    const client = open("1.13.2");
    await client.pullImage("10.5.0.2", "a/b:v1", command);
    const configuration = "machine: { authToken: quiet-one }";
    const { stderr } = await client.validateConfiguration(
      configuration,
      { mode: "metal" },
      command,
    );
    assert.equal(stderr, "unknown: machine: { authToken: [redacted] }\n");
    const [pull, validate, ...more] = calls();
    assert.deepEqual(pull?.slice(-3), ["--namespace", "system", "a/b:v1"]);
    assert.deepEqual(
      [validate?.[0], ...(validate?.slice(3) ?? [])],
      ["validate", "--mode", "metal"],
    );
    const path = validate?.[2] ?? "";
    assert.ok(path.startsWith(directory));
    assert.equal(existsSync(path), false);
    assert.deepEqual(more, []);
  });

  it("kills an aborted upgrade immediately, before it can request a reboot", async () => {
    const path = join(directory, "talosctl");
    const script = `#!/bin/sh
[ "$1" = version ] && { echo "Talos v1.13.0"; exit 0; }
trap 'echo rebooting; exit 0' INT TERM
echo installing
while :; do sleep 0.05; done
`;
    writeFileSync(path, script, { mode: 0o700 });
    const client = talosctl({
      path,
      talosconfigPath: join(directory, "talosconfig"),
      context: "prod",
      environment: { PATH: "/bin:/usr/bin" },
    });
    const ending = new AbortController();
    const upgrade = { node: "a", image: "i", legacy: false, endpoints: [] } as const;
    const { signal, stdout } = await client.upgrade(
      { ...upgrade, rebootMode: "default" },
      {
        ...command,
        signal: ending.signal,
        onLine: () => {
          ending.abort();
        },
      },
    );
    assert.deepEqual([signal, stdout], ["SIGKILL", "installing\n"]);
  });

  it("passes no unsupported flags to older clients", async () => {
    const client = open("1.12.0");
    const upgrade = {
      node: "10.5.0.2",
      image: "i",
      legacy: true,
      rebootMode: "default" as const,
      endpoints: [],
    };
    await client.upgrade(upgrade, command);
    const [, argv] = calls();
    assert.ok(!argv?.some((word) => /legacy|drain|progress/.test(word)), String(argv));
  });

  it("runs health and snapshot against one node of the named context", async () => {
    const client = open("1.13.0");
    await client.health("10.5.0.2", command);
    await client.etcdSnapshot("10.5.0.3", join(directory, "etcd.db"), command);
    const [health, snapshot] = calls();
    const connection = ["--talosconfig", join(directory, "talosconfig"), "--context", "prod"];
    assert.deepEqual(health?.slice(0, 7), ["health", ...connection, "--nodes", "10.5.0.2"]);
    assert.deepEqual(snapshot, [
      ...["etcd", "snapshot", ...connection, "--nodes", "10.5.0.3"],
      join(directory, "etcd.db"),
    ]);
  });

  it("explains a failure, but not a success", async () => {
    const path = join(directory, "talosctl-failing");
    const text = "rpc error: code = PermissionDenied desc = not authorized";
    writeFileSync(
      path,
      `#!${process.execPath}\nconsole.error("${text}"); process.exitCode = process.argv[2] === "etcd" ? 0 : 1;`,
    );
    chmodSync(path, 0o700);
    const client = talosctl({ path, talosconfigPath: "", context: undefined, environment: {} });
    const failed = await client.health("10.5.0.2", command);
    assertLike(failed.explanation, "… talosconfig … permission: not authorized");
    const passed = await client.etcdSnapshot("10.5.0.2", "etcd.db", command);
    assert.deepEqual([passed.exitCode, passed.explanation], [0, undefined]);
  });
});

describe("readVersion", () => {
  it("rejects a binary that prints no version", async () => {
    await assert.rejects(readVersion(process.execPath, {}), /TALOSCTL_UNREADABLE/);
  });
});

describe("parseClientVersion", () => {
  it("reads the short and the long form of talosctl 1.9 to 1.13", () => {
    assert.equal(parseClientVersion("Client:\nTalos v1.9.5\n"), "1.9.5");
    const long = "Client:\n\tTag:         v1.13.0\n\tSHA:         undefined\n";
    assert.equal(parseClientVersion(long), "1.13.0");
    assert.equal(parseClientVersion("Talos v1.14.0-rc.1"), "1.14.0-rc.1");
  });
  it("returns undefined for other output", () => {
    assert.equal(parseClientVersion("v1.2.3"), undefined);
    assert.equal(parseClientVersion("Talos none"), undefined);
    assert.equal(parseClientVersion(""), undefined);
  });

  it("handles a megabyte of repetitive input", () => {
    for (const piece of ["\n", " ", "\t", "Tag: ", "Talos v"])
      assert.equal(parseClientVersion(piece.repeat(1_000_000 / piece.length)), undefined);
  });

  for (const version of testedVersions) {
    it(`reads the real talosctl ${version}`, async function () {
      assert.equal(await readVersion(await realTalosctl(this, version), testEnvironment), version);
    });
  }
});

describe("withPrivateFile", () => {
  let directory: string;
  beforeEach(() => {
    directory = tempDirectory();
  });

  it("creates a private file in its own directory and removes it afterwards", async () => {
    const path = await withPrivateFile(directory, "secret", (file) => {
      assert.equal(readFileSync(file, "utf8"), "secret");
      assert.equal(statSync(file).mode & 0o777, 0o600);
      assert.equal(statSync(dirname(file)).mode & 0o777, 0o700);
      return Promise.resolve(file);
    });
    assert.equal(existsSync(path), false);
    assert.deepEqual(readdirSync(directory), []);
  });

  it("uses unique paths and cleans up after a failure", async () => {
    const paths = await Promise.all(
      [1, 2].map(() => withPrivateFile(directory, "x", (file) => Promise.resolve(file))),
    );
    assert.notEqual(paths[0], paths[1]);
    await assert.rejects(
      withPrivateFile(directory, "x", () => Promise.reject(new Error("failed"))),
    );
    assert.deepEqual(readdirSync(directory), []);
  });

  it("reports where writing failed and how to investigate", async () => {
    const gone = join(directory, "scratch", "gone");
    await assert.rejects(
      withPrivateFile(gone, "secret", () => Promise.resolve()),
      ({ message }: Error) =>
        message.includes(`cannot write a file in ${gone}: `) &&
        message.includes(`ls -la ${join(directory, "scratch")}.`),
    );
  });
});
