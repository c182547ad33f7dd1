import assert from "node:assert/strict";
import { execa } from "execa";
import { type Recovery, recoveryScript } from "../../../../../cli/backup/restore/recovery-script";
import { bareRecovery, exampleRecovery } from "./example-recovery";

/** Without comments and empty lines: what would be run. */
function commandsOf(recovery: Recovery): string[] {
  return recoveryScript(recovery)
    .split("\n")
    .filter((line) => line !== "" && !line.startsWith("#"));
}

/** What the numbered steps would run. */
function stepsOf(recovery: Recovery): string[] {
  const commands = commandsOf(recovery);
  return commands.slice(commands.lastIndexOf("}") + 1);
}

/** Runs the shortest recovery with another talosctl, without pauses and with few tries. */
function runWith(
  talosctl: string,
  env: Readonly<Record<string, string>> = {},
  known: Partial<Recovery> = {},
) {
  const spoken = `exec 3>&2\nsleep() { :; }\ntalosctl() { echo "$@" >&3; ${talosctl}; }`;
  const location = { kind: "file", path: __filename } as const;
  const input = recoveryScript({ ...bareRecovery, location, ...known })
    .replace("set -eu", `set -eu\n${spoken}`)
    .replaceAll("240", "12");
  return execa("sh", ["-s"], { reject: false, env, input });
}

describe("recoveryScript", () => {
  it("decrypts, compares, looks whether etcd is lost, wipes and recovers, in this order", () => {
    assert.deepEqual(stepsOf(exampleRecovery), [
      "age --decrypt --identity key.txt --output ./demo-4193.snapshot /backups/demo-4193.snapshot.age",
      "[ -s ./demo-4193.snapshot ] || stop 'There is no snapshot at ./demo-4193.snapshot. Nothing was wiped.'",
      `printf '%s\\n' '${"b".repeat(64)}  ./demo-4193.snapshot' | sha256sum -c`,
      `[ "\${ABSENT_ARE_GONE:-}" = yes ] || stop 'demo-cp-2 did not answer when these commands were printed. Nothing was wiped.' 'If it can be started, start it and print them again: with it etcd may live on.' 'If it is gone for good: ABSENT_ARE_GONE=yes sh <this file>'`,
      "is_lost 10.5.0.2 || stop '10.5.0.2 cannot be reached, or its etcd is healthy after all. Nothing was wiped. Run this again once it can be reached.'",
      "patiently wipe 10.5.0.2 # demo-cp-1",
      "patiently waits 10.5.0.2",
      "talosctl --nodes 10.5.0.2 bootstrap --recover-from=./demo-4193.snapshot",
      "patiently answers 10.5.0.2",
      "talosctl --nodes 10.5.0.2 health --wait-timeout=20m",
    ]);
  });

  it("tells how a new machine gets its configuration and an old one is wiped, and runs nothing of that", () => {
    const script = recoveryScript(exampleRecovery);
    assert.match(
      script,
      /^# \d\. demo-cp-2 did not answer .*\n(# .*\n)*# {4}age --decrypt .*cp-2/m,
    );
    assert.match(script, /^# {4}talosctl apply-config --insecure .* --nodes 10\.5\.0\.3$/m);
    assert.match(script, /^# {4}talosctl --nodes 10\.5\.0\.3 reset --graceful=false .*EPHEMERAL$/m);
    assert.doesNotMatch(commandsOf(exampleRecovery).join("\n"), /apply-config|10\.5\.0\.3/);
  });

  it("is for every node that is known where none answers", () => {
    const nodes = exampleRecovery.nodes.map((node) => ({ ...node, answers: false }));
    const commands = commandsOf({ ...exampleRecovery, nodes }).join("\n");
    assert.match(commands, /wipe 10\.5\.0\.2/);
    assert.match(commands, /wipe 10\.5\.0\.3/);
  });

  it("needs neither manifest nor encryption, and skips a hash that is not there", () => {
    const commands = commandsOf(bareRecovery).join("\n");
    assert.doesNotMatch(commands, /age|sha256sum|skip-hash/);
    const copied = commandsOf({ ...bareRecovery, hasChecksum: false }).join("\n");
    assert.match(copied, /bootstrap --recover-from=\/backups\/db --recover-skip-hash-check$/m);
  });

  it("names context and passphrase", () => {
    const commands = commandsOf({
      ...exampleRecovery,
      context: "prod",
      encryption: { kind: "passphrase" },
    }).join("\n");
    assert.match(commands, /^age --decrypt --output \.\/demo-4193\.snapshot \/backups/m);
    assert.match(commands, /talosctl --context prod --nodes 10\.5\.0\.2 bootstrap/);
  });

  it("fetches what lies elsewhere, and prints no signature of a URL", () => {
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

  it("wipes nothing of a cluster that lives behind a network which fails and comes back", async () => {
    // Every call fails until the third; then Talos and etcd answer again.
    const { exitCode, stderr } = await runWith(
      `calls=$((\${calls:-0} + 1)); [ "$calls" -gt 3 ] || return 1; case "$*" in *service*) echo "HEALTH OK";; esac`,
    );
    assert.equal(exitCode, 1);
    assert.match(stderr, /10\.5\.0\.2 .*Nothing was wiped/s);
    assert.doesNotMatch(stderr, / reset /);
  });

  it("wipes nothing where there is no snapshot to recover from", async () => {
    const lost = `case "$*" in *service*) echo "HEALTH Fail";; *members*) false;; esac`;
    const { exitCode, stderr } = await runWith(
      lost,
      {},
      { location: { kind: "file", path: "/nowhere/db" } },
    );
    assert.equal(exitCode, 1);
    assert.match(stderr, /^There is no snapshot at \/nowhere\/db\. Nothing was wiped\.$/);
  });

  it("wipes nothing while a node is away that may hold the old etcd, until it is told to be gone", async () => {
    const lost = `case "$*" in *reset*) wiped=yes;; *service*) printf 'HEALTH ?\\nSTATE %s\\n' "\${wiped:+Preparing}";; *members*) [ "\${wiped:-}" ];; esac`;
    const [node] = bareRecovery.nodes;
    assert.ok(node);
    const nodes = [
      { ...node, answers: true },
      { ...node, name: "cp-2", answers: false, address: undefined },
    ];
    const refused = await runWith(lost, {}, { nodes });
    assert.equal(refused.exitCode, 1);
    assert.match(refused.stderr, /^cp-2 did not answer .* Nothing was wiped\./);
    const told = await runWith(lost, { ABSENT_ARE_GONE: "yes" }, { nodes });
    assert.equal(told.exitCode, 0, told.stderr);
    assert.match(told.stderr, / reset [^]* bootstrap /);
  });

  it("looks again before each reset, and stops where etcd has come back", async () => {
    const { exitCode, stderr } = await runWith(
      `case "$*" in *service*) echo "HEALTH Fail";; *members*) looks=$((\${looks:-0} + 1)); [ "$looks" -gt 2 ];; *reset*) false;; esac`,
    );
    assert.equal(exitCode, 1);
    assert.equal(stderr.match(/ reset /g)?.length, 1);
    assert.match(stderr, /etcd answers on 10\.5\.0\.2/);
  });

  it("wipes the volume of etcd, too, where it has one of its own", async () => {
    const wipedWith = async (volume: string): Promise<string | undefined> => {
      const { stderr } = await runWith(
        `case "$*" in *volumestatus*) printf 'spec:\n    ${volume}\n';; *reset*) wiped=yes;; *service*) printf 'HEALTH Fail\nSTATE %s\n' "\${wiped:+Preparing}";; *members*) [ "\${wiped:-}" ];; esac`,
      );
      return /--system-labels-to-wipe=(\S+)/.exec(stderr)?.[1];
    };
    assert.equal(await wipedWith("location: /dev/vda5"), "EPHEMERAL,ETCD");
    assert.equal(await wipedWith("type: directory"), "EPHEMERAL");
  });

  it("goes back to the snapshot of a cluster that lives where it is told to", async () => {
    const living = `case "$*" in *reset*) wiped=yes;; *service*) echo "\${wiped:+STATE Preparing}";; esac`;
    assert.doesNotMatch((await runWith(living)).stderr, / reset /);
    const told = await runWith(living, { ROLL_BACK: "yes" });
    assert.equal(told.exitCode, 0, told.stderr);
    assert.match(told.stderr, / reset [^]* bootstrap /);
  });

  it("goes on when what it waits for comes, and gives up on what never comes with what tells why", async () => {
    // The state that is waited for is there; etcd does not answer until it was told to recover.
    const well = await runWith(
      `case "$*" in *service*) printf 'STATE Preparing\\nHEALTH ?\\n';; *members*) [ "\${recovers:-}" ];; *bootstrap*) recovers=yes;; esac`,
    );
    assert.equal(well.exitCode, 0, well.stderr);
    assert.match(well.stderr, /bootstrap[^]*etcd members[^]*health/);
    const never = await runWith(`case "$*" in *service*) echo "HEALTH Fail";; *) false;; esac`);
    assert.equal(never.exitCode, 1);
    assert.equal(never.stderr.match(/ reset /g)?.length, 12);
    assert.match(never.stderr, /Given up after 12 tries[^]*talosctl .*service etcd/);
    assert.doesNotMatch(never.stderr, /bootstrap/);
  });

  it("is a script that a shell reads, whatever names are in it", async () => {
    const wild = "a'b\n$(touch x) `id` \"";
    const nodes = exampleRecovery.nodes.map((node) => ({ ...node, name: `${node.name}${wild}` }));
    const path = `/backups/${wild}/demo.snapshot.age`;
    const script = recoveryScript({
      ...exampleRecovery,
      cluster: wild,
      context: wild,
      location: { kind: "file", path },
      nodes,
    });
    await execa("sh", ["-n"], { input: script });
    const told = await execa("sh", ["-s"], {
      input: script.replace("set -eu", `set -eu\nage() { printf '%s\\n' "$@"; exit; }`),
    });
    assert.ok(told.stdout.endsWith(path));
  });
});
