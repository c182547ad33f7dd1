import assert from "node:assert/strict";
import { readdirSync } from "node:fs";
import { execa } from "execa";
import { parsePlan } from "../../../../../cli/backup/recover/plan";
import type { Recovery } from "../../../../../cli/backup/restore/recovery";
import { recoveryScript } from "../../../../../cli/backup/restore/recovery-script";
import { assertLike } from "../../../../support/assert-like";
import { tempDirectory } from "../../../../support/temp-directory";
import { bareRecovery, exampleRecovery } from "./example-recovery";

/** Prints the arguments that it gets on the first line, and then the plan. */
const executable = ["sh", "-c", 'echo "$*"; cat <&3', "upgrader"];

/** Runs the script with a stand-in for this package. */
async function run(recovery: Recovery, ...args: readonly string[]) {
  const cwd = tempDirectory();
  const input = recoveryScript({ ...recovery, cli: { ...recovery.cli, executable } });
  const { stdout } = await execa("sh", ["-s", "--", ...args], { cwd, input });
  assert.deepEqual(readdirSync(cwd), []);
  const [words = "", ...json] = stdout.split("\n");
  return { words, plan: parsePlan(json.join("\n")) };
}

function manualCommands(recovery: Recovery): string[] {
  return [...(recoveryScript(recovery).match(/(?<=^# {4}).*/gm) ?? [])];
}

// The restore itself is tested in ../recover, and with the real talosctl in test/integration/wire/restore-help.slow.test.ts.
describe("recoveryScript", () => {
  it("passes its arguments and its plan to this package", async () => {
    const { words, plan } = await run(exampleRecovery, "talosctl", "dmesg");
    assert.equal(words, "sh talosctl dmesg");
    assert.deepEqual(plan, {
      version: 1,
      directory: "/",
      flags: { stack: "prod" },
      talosAuthority: "d".repeat(64),
      snapshot: {
        location: exampleRecovery.location,
        bucket: { pathStyle: false },
        encryption: exampleRecovery.encryption,
        sha256: "b".repeat(64),
        isDatabaseCopy: false,
      },
      nodes: [
        { name: "demo-cp-1", address: "10.5.0.2", isReachable: true },
        { name: "demo-cp-2", address: "10.5.0.3", isReachable: false },
      ],
      workers: exampleRecovery.workers,
    });
  });

  for (const hasChecksum of [true, false, undefined]) {
    it(`skips the checksum only of a file that is known to have none: ${String(hasChecksum)}`, async () => {
      const { plan } = await run({ ...bareRecovery, hasChecksum });
      assert.equal(plan.snapshot.isDatabaseCopy, hasChecksum === false);
    });
  }

  it("prints the commands for an unreachable machine: its replacement, the rename, and then the wipes", () => {
    const talosctl = "sh <this file> talosctl --nodes 10.5.0.3";
    assertLike(manualCommands(exampleRecovery), [
      "cd / && … read-backup /backups/demo-4193.demo-cp-2.… --identity key.txt --stack=prod | talosctl apply-config --insecure --file /dev/stdin --nodes 10.5.0.3",
      `${talosctl} debug ghcr.io/siderolabs/kubelet:v1.34.1 --namespace system --args /bin/mv,-T,/host/var/lib/etcd,/host/var/lib/etcd.before-restore && ${talosctl} reboot --wait=false`,
      `${talosctl} reset --graceful=false …=ETCD`,
      `${talosctl} reset --graceful=false …=EPHEMERAL`,
    ]);
  });

  it("decrypts a machine configuration with age if only age can", () => {
    const encryption = { kind: "external-identity", path: "/my key" } as const;
    const [command = ""] = manualCommands({ ...exampleRecovery, encryption });
    assertLike(command, "… --raw --stack=prod | age --decrypt --identity '/my key' | talosctl …");
  });

  it("does not print a URL's signature", async () => {
    const location = { kind: "web", url: "https://a.example/db?X-Amz-Signature=MARKER" } as const;
    assert.doesNotMatch(recoveryScript({ ...exampleRecovery, location }), /MARKER/);
    const { plan } = await run({ ...exampleRecovery, location });
    assert.deepEqual(plan.snapshot.location, {
      kind: "web",
      url: "https://a.example/db",
      isSigned: true,
    });
  });

  it("keeps arbitrary names as text", async () => {
    const name = "a'b\nPLAN\ntouch x\n$(touch y) `touch z` \"\\";
    const path = `/backups/${name}/demo.snapshot.age`;
    const { plan } = await run({
      ...exampleRecovery,
      cluster: name,
      notes: [name],
      kubeletImage: name,
      cli: { directory: name, executable, flags: { context: name } },
      location: { kind: "file", path },
      nodes: exampleRecovery.nodes.map((node) => ({ ...node, name, address: name })),
      workers: [{ name, address: name }],
    });
    assert.deepEqual(
      [plan.directory, plan.nodes[1]?.name, plan.snapshot.location],
      [name, name, { kind: "file", path }],
    );
  });
});
