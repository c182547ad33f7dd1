import assert from "node:assert/strict";
import { execa } from "execa";
import { type Recovery, recoveryScript } from "../../../../../cli/backup/restore/recovery-script";
import { assertLike } from "../../../../support/assert-like";
import { bareRecovery, exampleRecovery } from "./example-recovery";

/** The script without comments and empty lines. */
function commandsOf(recovery: Recovery): string[] {
  return recoveryScript(recovery)
    .split("\n")
    .filter((line) => line !== "" && !line.startsWith("#"));
}

/** The commands of the numbered steps. */
function stepsOf(recovery: Recovery): string[] {
  const commands = commandsOf(recovery);
  return commands.slice(commands.lastIndexOf("}") + 1);
}

/** Runs a minimal recovery with a fake talosctl, no delays and few retries. */
function runWith(
  talosctl: string,
  env: Readonly<Record<string, string>> = {},
  known: Partial<Recovery> = {},
) {
  const stubs = `exec 3>&2\nsleep() { :; }\ntalosctl() { echo "$@" >&3; ${talosctl}; }`;
  const location = { kind: "file", path: __filename } as const;
  const input = recoveryScript({ ...bareRecovery, location, ...known })
    .replace("set -eu", `set -eu\n${stubs}`)
    .replaceAll("240", "12");
  return execa("sh", ["-s"], { reject: false, env, input });
}

describe("recoveryScript", () => {
  it("decrypts, verifies the checksum, checks that etcd is lost, wipes and recovers, in this order", () => {
    assertLike(stepsOf(exampleRecovery), [
      "age --decrypt --identity key.txt --output ./demo-4193.snapshot /backups/demo-4193.snapshot.age",
      "[ -s ./demo-4193.snapshot ] || stop '… ./demo-4193.snapshot. Nothing was wiped.'",
      `printf '%s\\n' '${"b".repeat(64)}  ./demo-4193.snapshot' | sha256sum -c`,
      `[ "\${ABSENT_ARE_GONE:-}" = yes ] || stop 'demo-cp-2 … Nothing was wiped.' '… quorum.' '… ABSENT_ARE_GONE=yes sh <this file>'`,
      "is_lost 10.5.0.2 || stop '10.5.0.2 … Nothing was wiped. …'",
      "retry wipe 10.5.0.2 # demo-cp-1",
      "retry is_waiting 10.5.0.2",
      "talosctl --nodes 10.5.0.2 bootstrap --recover-from=./demo-4193.snapshot",
      "retry is_serving 10.5.0.2",
      "talosctl --nodes 10.5.0.2 health --wait-timeout=20m",
    ]);
  });

  it("prints the commands for replacing an unreachable machine as comments", () => {
    const script = recoveryScript(exampleRecovery);
    assert.match(
      script,
      /^# \d\. demo-cp-2 was unreachable .*\n(# .*\n)*# {4}age --decrypt .*cp-2/m,
    );
    assert.match(script, /^# {4}talosctl apply-config --insecure .* --nodes 10\.5\.0\.3$/m);
    assert.match(script, /^# {4}talosctl --nodes 10\.5\.0\.3 reset --graceful=false .*EPHEMERAL$/m);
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
    assert.match(copied, /bootstrap --recover-from=\/backups\/db --recover-skip-hash-check$/m);
  });

  it("supports a context and a passphrase", () => {
    const commands = commandsOf({
      ...exampleRecovery,
      context: "prod",
      encryption: { kind: "passphrase" },
    }).join("\n");
    assert.match(commands, /^age --decrypt --output \.\/demo-4193\.snapshot \/backups/m);
    assert.match(commands, /talosctl --context prod --nodes 10\.5\.0\.2 bootstrap/);
  });

  it("downloads remote snapshots without printing a URL's signature", () => {
    const s3 = { kind: "s3", bucket: "b", key: "talos/demo-4193.snapshot" } as const;
    const fetched = {
      ...bareRecovery,
      location: s3,
      endpoint: "http://127.0.0.1:9000",
      region: "eu",
    };
    assert.ok(
      commandsOf(fetched).includes(
        "aws s3 cp --recursive --exclude '*' --include 'demo-4193.*' --endpoint-url http://127.0.0.1:9000 --region eu s3://b/talos/ ./",
      ),
    );
    const foreign = { ...s3, key: "talos/etcd-2026.db" };
    assert.ok(
      commandsOf({ ...bareRecovery, location: foreign }).includes(
        "aws s3 cp s3://b/talos/etcd-2026.db ./etcd-2026.db",
      ),
    );
    const url = "https://backups.example/demo-4193.snapshot";
    const curl = `curl --fail --location --output ./demo-4193.snapshot`;
    const web = (text: string): Recovery => ({
      ...bareRecovery,
      location: { kind: "web", url: text },
    });
    assert.ok(commandsOf(web(url)).includes(`${curl} ${url}`));
    const signed = recoveryScript(web(`${url}?X-Amz-Signature=secret`));
    assert.ok(!signed.includes("secret"));
    assert.ok(signed.includes(`${curl} "\${SNAPSHOT_URL:?`));
  });

  it("wipes nothing if a healthy cluster is temporarily unreachable", async () => {
    // The first three calls fail. Then Talos and etcd respond again.
    const { exitCode, stderr } = await runWith(
      `calls=$((\${calls:-0} + 1)); [ "$calls" -gt 3 ] || return 1; case "$*" in *service*) echo "HEALTH OK";; esac`,
    );
    assert.equal(exitCode, 1);
    assert.match(stderr, /10\.5\.0\.2 .*Nothing was wiped/s);
    assert.doesNotMatch(stderr, / reset /);
  });

  it("wipes nothing if the snapshot is missing", async () => {
    const lost = `case "$*" in *service*) echo "HEALTH Fail";; *members*) false;; esac`;
    const { exitCode, stderr } = await runWith(
      lost,
      {},
      { location: { kind: "file", path: "/nowhere/db" } },
    );
    assert.equal(exitCode, 1);
    assert.match(stderr, /^.*no snapshot at \/nowhere\/db\. Nothing was wiped\.$/);
  });

  it("wipes nothing while a node is unreachable, unless ABSENT_ARE_GONE is set", async () => {
    const lost = `case "$*" in *reset*) wiped=yes;; *service*) printf 'HEALTH ?\\nSTATE %s\\n' "\${wiped:+Preparing}";; *members*) [ "\${wiped:-}" ];; esac`;
    const [node] = bareRecovery.nodes;
    assert.ok(node);
    const nodes = [
      { ...node, isReachable: true },
      { ...node, name: "cp-2", isReachable: false, address: undefined },
    ];
    const refused = await runWith(lost, {}, { nodes });
    assert.equal(refused.exitCode, 1);
    assert.match(refused.stderr, /^cp-2 could not be reached .* Nothing was wiped\./);
    const result = await runWith(lost, { ABSENT_ARE_GONE: "yes" }, { nodes });
    assert.equal(result.exitCode, 0, result.stderr);
    assert.match(result.stderr, / reset [^]* bootstrap /);
  });

  it("checks again before each reset, and stops if etcd has recovered", async () => {
    const { exitCode, stderr } = await runWith(
      `case "$*" in *service*) echo "HEALTH Fail";; *members*) checks=$((\${checks:-0} + 1)); [ "$checks" -gt 2 ];; *reset*) false;; esac`,
    );
    assert.equal(exitCode, 1);
    assert.equal(stderr.match(/ reset /g)?.length, 1);
    assert.match(stderr, /etcd is responding on 10\.5\.0\.2/);
  });

  it("also wipes a dedicated etcd volume", async () => {
    const wipedWith = async (volume: string): Promise<string | undefined> => {
      const { stderr } = await runWith(
        `case "$*" in *volumestatus*) printf 'spec:\n    ${volume}\n';; *reset*) wiped=yes;; *service*) printf 'HEALTH Fail\nSTATE %s\n' "\${wiped:+Preparing}";; *members*) [ "\${wiped:-}" ];; esac`,
      );
      return /--system-labels-to-wipe=(\S+)/.exec(stderr)?.[1];
    };
    assert.equal(await wipedWith("location: /dev/vda5"), "EPHEMERAL,ETCD");
    assert.equal(await wipedWith("type: directory"), "EPHEMERAL");
  });

  it("rolls back a healthy cluster only if ROLL_BACK is set", async () => {
    const healthy = `case "$*" in *reset*) wiped=yes;; *service*) echo "\${wiped:+STATE Preparing}";; esac`;
    assert.doesNotMatch((await runWith(healthy)).stderr, / reset /);
    const result = await runWith(healthy, { ROLL_BACK: "yes" });
    assert.equal(result.exitCode, 0, result.stderr);
    assert.match(result.stderr, / reset [^]* bootstrap /);
  });

  it("waits for each state, and gives up with troubleshooting commands", async () => {
    // The node is already waiting. etcd responds only after the bootstrap.
    const recovered = await runWith(
      `case "$*" in *service*) printf 'STATE Preparing\\nHEALTH ?\\n';; *members*) [ "\${recovers:-}" ];; *bootstrap*) recovers=yes;; esac`,
    );
    assert.equal(recovered.exitCode, 0, recovered.stderr);
    assert.match(recovered.stderr, /bootstrap[^]*etcd members[^]*health/);
    const never = await runWith(`case "$*" in *service*) echo "HEALTH Fail";; *) false;; esac`);
    assert.equal(never.exitCode, 1);
    assert.equal(never.stderr.match(/ reset /g)?.length, 12);
    assert.match(never.stderr, /Gave up after 12 attempts[^]*talosctl .*service etcd/);
    assert.doesNotMatch(never.stderr, /bootstrap/);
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
      context: hostile,
      location: { kind: "file", path },
      nodes,
    });
    await execa("sh", ["-n"], { input: script });
    const result = await execa("sh", ["-s"], {
      input: script.replace("set -eu", `set -eu\nage() { printf '%s\\n' "$@"; exit; }`),
    });
    assert.ok(result.stdout.endsWith(path));
  });
});
