import assert from "node:assert/strict";
import { execa } from "execa";
import { rmSync, statSync, writeFileSync } from "node:fs";
import { join, resolve } from "node:path";
import {
  talosctlBinary,
  titleOf,
  useWireCluster,
  type WireCluster,
  type WirePair,
} from "../wire-cluster";

const program = resolve(__dirname, "../../../../cli/pulumi-talos-upgrade.js");

interface Taken {
  readonly places: readonly string[];
  readonly sha256: string;
  readonly revision: number;
}

/** The backup commands of the CLI with the real talosctl. */
export function backupCommandsSuite(pair: WirePair): void {
  describe(`The backup commands with ${titleOf(pair)}`, function () {
    const cluster = useWireCluster(pair);
    let taken: Taken;

    it("take a backup and change nothing in the cluster", async () => {
      const { exitCode, stdout, stderr } = await run(cluster(), pair, [
        ...["backup", "--talosconfig", cluster().simulator.talosconfigPath],
        ...["--directory", "backups", "--json"],
      ]);
      assert.equal(exitCode, 0, stderr);
      assert.match(stderr, /^Generated the backup key .*$/);
      taken = JSON.parse(stdout) as Taken;
      const [path = ""] = taken.places;
      assert.equal(join(path, ".."), join(cluster().scratch, "backups"));
      assert.equal(statSync(path).mode & 0o777, 0o600);
      const { log } = cluster().simulator.sim;
      assert.ok(log.some(({ action }) => action === "etcd-snapshot"));
      assert.deepEqual(
        log.filter(({ isMutation }) => isMutation),
        [],
      );
    });

    it("verify and list the backup", async () => {
      const [path = ""] = taken.places;
      const verified = await run(cluster(), pair, ["verify-backup", path, "--json"]);
      assert.equal(verified.exitCode, 0, verified.stderr);
      const verification = JSON.parse(verified.stdout) as Record<string, unknown>;
      assert.deepEqual(
        [
          verification["verdict"],
          verification["manifest"],
          verification["sha256"],
          verification["revision"],
        ],
        ["proven", "same", taken.sha256, taken.revision],
      );
      const listed = await run(cluster(), pair, ["list-backups", "backups", "--json"]);
      const { backups } = JSON.parse(listed.stdout) as { backups: { readonly place: string }[] };
      assert.deepEqual(
        backups.map(({ place }) => place),
        [path],
      );
    });

    it("find the cluster's key without the key file", async () => {
      const { scratch, simulator, controlPlanes } = cluster();
      rmSync(join(scratch, "config"), { recursive: true });
      writeFileSync(join(scratch, "controlplane.yaml"), controlPlanes[0]?.machineConfig ?? "");
      const verify = async (...flags: readonly string[]) =>
        (await run(cluster(), pair, ["verify-backup", ...taken.places, ...flags])).exitCode;
      assert.equal(await verify(), 1);
      assert.equal(await verify("--talosconfig", simulator.talosconfigPath), 0);
      assert.equal(await verify("--identity", "controlplane.yaml"), 0);
    });

    it("print the backup's location", async () => {
      const { talosconfigPath } = cluster().simulator;
      const line = ["backup", "--talosconfig", talosconfigPath, "--directory", "others"];
      const { exitCode, stdout } = await run(cluster(), pair, [...line, "--level", "checksum"]);
      assert.equal(exitCode, 0);
      assert.match(stdout, /etcd backup at .*\/others\/.*\.snapshot\.age: \d+ bytes, revision \d+/);
    });
  });
}

async function run({ scratch }: WireCluster, pair: WirePair, words: readonly string[]) {
  const binary = await talosctlBinary(pair.client);
  assert.ok("path" in binary);
  return execa("node", [program, ...words], {
    cwd: scratch,
    reject: false,
    env: {
      HOME: scratch,
      XDG_CONFIG_HOME: join(scratch, "config"),
      CI: "",
      PULUMI_TALOS_UPGRADE_TEMPORARY_FOLDERS: "",
      PULUMI_TALOS_UPGRADE_TALOSCTL: binary.path,
    },
  });
}
