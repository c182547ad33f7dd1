import assert from "node:assert/strict";
import { readdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { execa } from "execa";
import { type Recovery, recoveryScript } from "../../../../../cli/backup/restore/recovery-script";
import { assertLike } from "../../../../support/assert-like";
import { tempDirectory } from "../../../../support/temp-directory";
import { bareRecovery, exampleRecovery } from "./example-recovery";

/** The script without comments and empty lines. */
function commandsOf(recovery: Recovery): string[] {
  return recoveryScript(recovery)
    .split("\n")
    .filter((line) => line !== "" && !line.startsWith("#"));
}

/** What the fake commands do instead of their default, as branches of a shell `case` on their arguments. */
interface Scenario {
  readonly args?: readonly string[];
  readonly branches?: string;
  readonly env?: Readonly<Record<string, string>>;
  readonly recovery?: Partial<Recovery>;
}

/** A node whose etcd is lost. As in Talos, `etcd members` does not return unless etcd is running. */
const fakeCommand = (branches: string): string => `#!/bin/sh
echo "$*" >> "$FAKE/calls"
cd "$FAKE"
hang() { touch "hung.$$"; exec sleep 600; }
error() { echo "rpc error: code = $1" >&2; exit 1; }
once() { [ ! -e "once.$1" ] && touch "once.$1"; }
service() { printf 'STATE    %s\\nHEALTH   %s\\n' "$1" "$2"; exit; }
case "$*" in ${branches} esac
for word; do case "$word" in "$TMPDIR"/*) echo content > "$word";; esac; done
case "$*" in
  *service*) [ ! -e recovered ] || service Running OK; [ ! -e wiped ] || service Preparing ?; service Failed ?;;
  *members*) [ -e recovered ] || hang;;
  *volumestatus*) error NotFound;;
  *reset*) touch wiped;;
  *bootstrap*) touch recovered;;
esac`;

/** A second passes only while a call hangs, and every pause between attempts takes five minutes. */
const virtualTime = `now=0
date() { echo "$now"; }
sleep() {
  if [ "$1" = 5 ]; then now=$((now + 300)); return; fi
  until [ -e "$FAKE/hung.$pid" ] || ! kill -0 "$pid"; do command sleep 0.02; done
}`;

/** Runs a minimal recovery. `changes` are the calls that matter, in order. */
async function run({ args = [], branches = "", env = {}, recovery = {} }: Scenario = {}) {
  const directory = tempDirectory();
  for (const name of ["talosctl", "upgrader", "curl", "aws", "age"])
    writeFileSync(join(directory, name), fakeCommand(branches), { mode: 0o700 });
  writeFileSync(join(directory, "calls"), "");
  const location = { kind: "file", path: __filename } as const;
  const script = recoveryScript({ ...bareRecovery, location, ...recovery });
  const cwd = tempDirectory();
  const { exitCode, stdout, stderr } = await execa("sh", ["-s", "--", ...args], {
    cwd,
    reject: false,
    env: {
      ...env,
      TMPDIR: cwd,
      FAKE: directory,
      PATH: `${directory}:${process.env["PATH"] ?? ""}`,
    },
    input: `${virtualTime}\n${script}`,
  });
  assert.deepEqual(readdirSync(cwd), [], "the script left files behind");
  const calls = readFileSync(join(directory, "calls"), "utf8");
  const changes = calls.match(/(?<=^|\d )(reset|bootstrap|pause|health)(?= )/gm) ?? [];
  return { exitCode, stdout, stderr, calls, changes: changes.join(" ") };
}

const everything = "reset bootstrap pause health";
const healthy = "*members*) exit;; *service*) [ -e wiped ] || service Running OK;;";

describe("recoveryScript", () => {
  it("prints the commands for replacing an unreachable machine as comments", () => {
    const commands = recoveryScript(exampleRecovery).match(/(?<=^# {4}).*/gm) ?? [];
    assertLike(
      [...commands],
      [
        "cd / && … read-backup /backups/demo-4193.demo-cp-2.… --identity key.txt | talosctl apply-config --insecure --file /dev/stdin --nodes 10.5.0.3",
        "sh <this file> talosctl --nodes 10.5.0.3 reset --graceful=false …EPHEMERAL",
      ],
    );
    assert.doesNotMatch(commandsOf(exampleRecovery).join("\n"), /apply-config|10\.5\.0\.3/);
  });

  it("targets all known nodes if none is reachable", () => {
    const nodes = exampleRecovery.nodes.map((node) => ({ ...node, isReachable: false }));
    const commands = commandsOf({ ...exampleRecovery, nodes }).join("\n");
    assert.match(commands, /wipe 10\.5\.0\.2/);
    assert.match(commands, /wipe 10\.5\.0\.3/);
  });

  it("works without a manifest or encryption, and skips the hash check for a database copy", () => {
    const commands = commandsOf(bareRecovery).join("\n");
    assert.doesNotMatch(commands, /\bage\b|sha256sum|skip-hash/);
    const copied = commandsOf({ ...bareRecovery, hasChecksum: false }).join("\n");
    assert.match(copied, /bootstrap --recover-from=\/backups\/db --recover-skip-hash-check;/);
  });

  const bucket = { endpoint: "https://s3.example", region: "eu", pathStyle: true };
  const sources: readonly (readonly [string, Partial<Recovery>, ...calls: string[]])[] = [
    [
      "an encrypted snapshot in a bucket",
      {
        location: { kind: "s3", bucket: "b", key: "a.snapshot.age" },
        bucket,
        encryption: { kind: "identity", path: "/key" },
      },
      "read-backup s3://b/a.snapshot.age --endpoint=https://s3.example --region=eu --path-style --raw --output …/snapshot.age",
      "read-backup --talosconfig …/talosconfig --identity /key --output …/snapshot …/snapshot.age",
    ],
    [
      "a snapshot with the default keys",
      {
        location: { kind: "file", path: "/b/a.snapshot.age" },
        encryption: { kind: "default-keys" },
      },
      "read-backup --talosconfig …/talosconfig --output …/snapshot /b/a.snapshot.age",
    ],
    [
      "another tool's snapshot in a bucket",
      { location: { kind: "s3", bucket: "b", key: "03:00.db" }, bucket },
      "s3 cp --endpoint-url https://s3.example --region eu s3://b/03:00.db …/snapshot",
    ],
    [
      "a URL",
      { location: { kind: "web", url: "https://a.example/db" } },
      "--fail --location --output …/snapshot https://a.example/db",
    ],
    [
      "a snapshot with a passphrase",
      { encryption: { kind: "passphrase" } },
      "--decrypt --output …/snapshot …",
    ],
    [
      "a snapshot for a plugin's key",
      { encryption: { kind: "external-identity", path: "/key" } },
      "--decrypt --identity /key --output …/snapshot …",
    ],
  ];
  for (const [title, recovery, ...expected] of sources) {
    it(`recovers from ${title}`, async () => {
      const { changes, calls, stderr } = await run({ recovery });
      assert.equal(changes, everything, stderr);
      assertLike(calls.split("\n").slice(1, 1 + expected.length), expected);
    });
  }

  it("does not print a URL's signature", () => {
    const location = { kind: "web", url: "https://a.example/db?X-Amz-Signature=MARKER" } as const;
    const script = recoveryScript({ ...exampleRecovery, location });
    assert.doesNotMatch(script, /MARKER/);
    assert.match(script, /curl .*SNAPSHOT_URL/);
  });

  it("runs a single talosctl command, with the verified talosconfig", async () => {
    const { exitCode, calls } = await run({
      args: ["talosctl", "dmesg"],
      env: { TALOSCONFIG: "/of/another/cluster" },
      branches: 'dmesg) [ -s "$TALOSCONFIG" ] && exit 7;;',
    });
    assert.equal(exitCode, 7);
    assert.match(calls, /^export-talosconfig --stack=prod --ca-fingerprint=d{64} .*\ndmesg\n$/);
  });

  const absent = {
    nodes: [
      { name: "cp-1", address: "10.5.0.2", isReachable: true, configuration: undefined },
      { name: "cp-2", address: undefined, isReachable: false, configuration: undefined },
    ],
  };
  const recovers: Readonly<Record<string, Scenario & { readonly changes?: string }>> = {
    "etcd has failed and its calls never return": {},
    "etcd is Preparing and its calls never return": {
      branches: "*service*) touch wiped;;",
      changes: "bootstrap pause health",
    },
    "etcd is healthy and ROLL_BACK is set": { branches: healthy, env: { ROLL_BACK: "yes" } },
    "a node is absent and ABSENT_ARE_GONE is set": {
      recovery: absent,
      env: { ABSENT_ARE_GONE: "yes" },
    },
    "the node is unreachable while it reboots": {
      branches: `*service*) if [ -e wiped ]; then
        if once a; then error Unavailable; elif once b; then hang; fi
        if once c; then echo 'service "etcd" is not registered on any nodes'; exit 1; fi
      fi;;`,
    },
    "Talos is not ready for the bootstrap yet": {
      branches: "*bootstrap*) if once a; then error FailedPrecondition; fi;;",
      changes: "reset bootstrap bootstrap pause health",
    },
    "the Kubernetes API starts late": {
      branches: "pause*) if once a; then echo 'Code: CLUSTER_UNREACHABLE'; exit 1; fi;;",
      changes: "reset bootstrap pause pause health",
    },
  };
  for (const [title, { changes = everything, ...scenario }] of Object.entries(recovers)) {
    it(`recovers and pauses if ${title}`, async () => {
      const result = await run(scenario);
      assert.deepEqual([result.exitCode, result.changes], [0, changes], result.stderr);
    });
  }

  const stops: Readonly<Record<string, Scenario & { readonly changes?: string }>> = {
    "the talosconfig is another cluster's": {
      branches: "export-talosconfig*) exit 1;;",
      env: { ROLL_BACK: "yes" },
    },
    "it gets an unknown argument": { args: ["--help"] },
    "the decryption fails": {
      branches: "read-backup*) exit 1;;",
      recovery: { encryption: exampleRecovery.encryption },
    },
    "the snapshot differs from its manifest": { recovery: { manifest: exampleRecovery.manifest } },
    "etcd is healthy": { branches: healthy },
    "etcd is healthy but slow": { branches: "*service*) service Running OK;;" },
    "the node is unreachable": { branches: "--nodes*) error Unavailable;;" },
    "no call returns": { branches: "--nodes*) hang;;" },
    "the snapshot is missing": { recovery: { location: { kind: "file", path: "/nowhere/db" } } },
    "the download never ends": {
      branches: "--fail*) hang;;",
      recovery: { location: { kind: "web", url: "https://backups.example/db" } },
    },
    "a node is absent": { recovery: absent },
    "etcd recovers between two attempts to reset": {
      branches: "*reset*) touch recovered; error Unavailable;;",
      changes: "reset",
    },
    "Talos cannot wipe the volume": {
      branches: `*reset*) error 'Unknown desc = volume "EPHEMERAL" is not located';;`,
      changes: "reset",
    },
    "the talosconfig lacks the role": {
      branches: "*reset*) error PermissionDenied;;",
      changes: "reset",
    },
    "the certificate is rejected": {
      branches: "*reset*) error 'Unavailable desc = x509: certificate has expired';;",
      changes: "reset",
    },
    "the reset stays unavailable for 20 minutes": {
      branches: "*reset*) error Unavailable;;",
      changes: "reset reset reset reset reset",
    },
    "the bootstrap never returns": { branches: "*bootstrap*) hang;;", changes: "reset bootstrap" },
    "the pause cannot read the stack": {
      branches: "pause*) echo 'Code: INPUTS_WRONG'; exit 1;;",
      changes: "reset bootstrap pause",
    },
    "the health check never returns": { branches: "*health*) hang;;", changes: everything },
  };
  for (const [title, { changes = "", ...scenario }] of Object.entries(stops)) {
    it(`fails if ${title}`, async () => {
      const result = await run(scenario);
      assert.deepEqual([result.exitCode, result.changes], [1, changes], result.stderr);
    });
  }

  it("fails at once, with the service's state, if etcd rejects the snapshot", async () => {
    const { exitCode, calls, stderr } = await run({
      branches: "*service*) [ ! -e recovered ] || service Failed 'missing hash';;",
    });
    assert.equal(exitCode, 1);
    assert.match(calls, / bootstrap .*\n.* service etcd\n$/);
    assert.match(stderr, /missing hash/);
  });

  it("fails with the cause and the command to run if it cannot pause", async () => {
    const { exitCode, changes, stderr } = await run({
      branches: "pause*) echo 'Forbidden. Code: COMMAND_BROKE'; exit 1;;",
    });
    assert.deepEqual([exitCode, changes], [1, "reset bootstrap pause"]);
    assert.match(stderr, /Forbidden[^]* pulumi-talos-upgrade pause --reason .* --stack=prod$/);
  });

  it("also wipes a dedicated etcd volume, even if reading it fails once", async () => {
    const wipedWith = async (volume: string): Promise<string | undefined> => {
      const { calls } = await run({
        branches: `*volumestatus*) if once a; then error Unavailable; fi; echo '    ${volume}'; exit;;`,
      });
      return /--system-labels-to-wipe=(\S+)/.exec(calls)?.[1];
    };
    assert.equal(await wipedWith("location: /dev/vda5"), "EPHEMERAL,ETCD");
    assert.equal(await wipedWith("type: directory"), "EPHEMERAL");
  });

  describe("with workers", () => {
    const workers = [5, 6].map((host) => ({ name: `w-${host}`, address: `10.5.0.${host}` }));
    const containers = `*containers*) cat <<TABLE
NODE       NAMESPACE   ID                                    IMAGE   PID   STATUS
10.5.0.5   k8s.io      shop/db-0                             pause   10    SANDBOX_READY
10.5.0.5   k8s.io      └─ shop/db-0:db:a1                    db      11    CONTAINER_RUNNING
10.5.0.5   k8s.io      kube-system/proxy-x                   pause   12    SANDBOX_READY
10.5.0.5   k8s.io      └─ kube-system/proxy-x:init:b2        proxy   0     CONTAINER_EXITED
10.5.0.5   k8s.io      └─ kube-system/proxy-x:proxy:c3       proxy   13    CONTAINER_RUNNING
TABLE
    exit;;`;
    const restartsOn = (host: number) => [
      `--nodes 10.5.0.${host} restart --kubernetes kube-system/proxy-x:proxy:c3`,
      `--nodes 10.5.0.${host} service kubelet restart`,
    ];
    const [container = ""] = restartsOn(5);
    const cases: readonly [string, string, readonly string[], readonly string[]][] = [
      ["every call succeeds", "", [...restartsOn(5), ...restartsOn(6)], []],
      [
        "a container has ended meanwhile",
        `*'restart --kubernetes'*) error 'Unknown desc = container "c3" not found';;`,
        [...restartsOn(5), ...restartsOn(6)],
        [],
      ],
      [
        "a call fails once",
        "*'restart --kubernetes'*) if once a; then error Unavailable; fi;;",
        [container, ...restartsOn(5), ...restartsOn(6)],
        [],
      ],
      ["one of them does not respond", "*10.5.0.5*) hang;;", restartsOn(6), ["10.5.0.5"]],
    ];
    for (const [title, branch, restarts, toReboot] of cases)
      it(`restarts their kubelets and system containers if ${title}`, async () => {
        const result = await run({ recovery: { workers }, branches: `${branch} ${containers}` });
        assert.deepEqual([result.exitCode, result.changes], [0, everything], result.stderr);
        const beforeHealth = /^pause [^]* health /m.exec(result.calls)?.[0] ?? "";
        assert.deepEqual(beforeHealth.match(/.* restart\b.*/g), restarts);
        assert.deepEqual(result.stdout.match(/(?<=--nodes )\S+(?= reboot$)/gm) ?? [], toReboot);
      });

    const interrupt = "kill $PPID; hang";
    const endings: readonly [string, string, boolean][] = [
      ["before the restore", "*reset*) error PermissionDenied;;", false],
      ["because Talos refuses the snapshot", "*bootstrap*) error InvalidArgument;;", false],
      ["because Talos is never ready for it", "*bootstrap*) error FailedPrecondition;;", false],
      ["because etcd cannot read it", "*bootstrap*) rm wiped; exit;;", false],
      ["without a response to the upload", "*bootstrap*) error Unavailable;;", true],
      ["during the upload", `*bootstrap*) ${interrupt};;`, true],
      ["at the pause", "pause*) echo 'Code: INPUTS_WRONG'; exit 1;;", true],
      ["between two workers", `*10.5.0.6*) ${interrupt};;`, true],
      ["in a second run, because etcd responds", healthy, true],
      ["at the health check", "*health*) exit 1;;", false],
    ];
    for (const [title, branch, isDue] of endings)
      it(`${isDue ? "advises" : "does not advise"} a reboot if it stops ${title}`, async () => {
        const result = await run({ recovery: { workers }, branches: `${branch} ${containers}` });
        assert.equal(result.exitCode, 1);
        const toReboot = result.stderr.match(/(?<= talosctl --nodes ).*(?= reboot$)/gm) ?? [];
        assert.deepEqual(toReboot, isDue ? ["10.5.0.5", "10.5.0.6"] : [], result.stderr);
      });
  });

  it("quotes arbitrary names safely", async () => {
    const hostile = "a'b\n$(touch x) `id` \"";
    const nodes = exampleRecovery.nodes.map((node) => ({
      ...node,
      name: `${node.name}${hostile}`,
    }));
    const path = `/backups/${hostile}/demo.snapshot.age`;
    const script = recoveryScript({
      ...exampleRecovery,
      cluster: hostile,
      cli: { directory: hostile, executable: [hostile], flags: [hostile] },
      location: { kind: "file", path },
      nodes,
      workers: [{ name: hostile, address: hostile }],
    });
    await execa("sh", ["-n"], { input: script });
    const { calls } = await run({
      recovery: { ...exampleRecovery, location: { kind: "file", path } },
    });
    assert.ok(calls.endsWith(` ${path}\n`));
  });
});
