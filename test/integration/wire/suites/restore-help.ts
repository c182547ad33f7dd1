import assert from "node:assert/strict";
import { execa } from "execa";
import { mkdirSync, readFileSync, symlinkSync, writeFileSync } from "node:fs";
import { delimiter, join, resolve } from "node:path";
import { defaultLease } from "../../../../provider/inputs/defaults";
import { pauseAnnotation } from "../../../../provider/state/pause";
import { loseEtcd } from "../../../../simulator/cluster/operations/etcd";
import {
  talosctlBinary,
  titleOf,
  useWireCluster,
  type WireCluster,
  type WirePair,
} from "../wire-cluster";

const program = resolve(__dirname, "../../../../cli/pulumi-talos-upgrade.js");

/** Runs the commands that `restore-help` prints, with the real talosctl. */
export function restoreHelpSuite(pair: WirePair): void {
  describe(`The commands of restore-help, with ${titleOf(pair)}`, function () {
    const cluster = useWireCluster(pair);

    it("do nothing to a cluster whose etcd is healthy", async () => {
      const snapshot = await takeBackup(cluster(), pair);
      const script = await restoreHelp(cluster(), snapshot);
      const { exitCode, stderr } = await run(cluster(), pair, script);
      assert.equal(exitCode, 1);
      assert.match(stderr, /etcd is responding on .*: it is not lost/);
      const { log } = cluster().simulator.sim;
      assert.deepEqual(
        log.filter(({ isMutation }) => isMutation),
        [],
      );
    });

    it("are printed for another cluster's snapshot only with --other-cluster", async () => {
      const snapshot = await takeBackup(cluster(), pair);
      const manifest = snapshot.replace(/\.snapshot\.age$/, ".manifest.json");
      const original = readFileSync(manifest, "utf8");
      writeFileSync(manifest, original.replace(/(?<="talosAuthority": ")[^"]+/, "0".repeat(64)));
      const args = ["restore-help", snapshot, "--talosconfig", cluster().simulator.talosconfigPath];
      const print = (...more: readonly string[]) =>
        execa("node", [program, ...args, ...more], { reject: false });
      const refused = await print();
      assert.deepEqual([refused.exitCode, refused.stdout], [1, ""]);
      assert.match(refused.stderr, /Code: BACKUP_FOREIGN/);
      const printed = await print("--other-cluster");
      assert.equal(printed.exitCode, 0);
      assert.match(printed.stdout, /^# THE SNAPSHOT BELONGS TO ANOTHER CLUSTER: /m);
      assert.match(printed.stderr, /^THE SNAPSHOT BELONGS TO ANOTHER CLUSTER: /);
    });

    it("recover a cluster whose etcd is lost", async () => {
      const { sim, talosconfigPath } = cluster().simulator;
      // As in the backup of a run, which holds the Lease.
      const { namespace, name: leaseName } = defaultLease;
      sim.kubernetes.create({
        apiVersion: "coordination.k8s.io/v1",
        kind: "Lease",
        metadata: { namespace, name: leaseName },
        spec: {
          holderIdentity: "alice",
          leaseDurationSeconds: 60,
          renewTime: "2020-01-01T00:00:00.000000Z",
        },
      });
      const snapshot = await takeBackup(cluster(), pair);
      sim.kubernetes.delete("Deployment", "default", "web");
      for (const node of cluster().controlPlanes) loseEtcd(sim, node);
      const query = (...args: readonly string[]) =>
        execa("node", [program, ...args, "--talosconfig", talosconfigPath], {
          cwd: cluster().scratch,
          reject: false,
        });
      assert.match((await query("status")).stderr, /ETCD_WITHOUT_LEADER/);
      const script = await restoreHelp(cluster(), snapshot);
      const { exitCode, stdout, stderr } = await run(cluster(), pair, script);
      assert.equal(exitCode, 0, stderr);
      assert.match(script, /^# The snapshot belongs to this cluster: /m);
      assert.doesNotMatch(script, /AGE-SECRET-KEY|--identity/);
      assert.match(stdout, /snapshot: OK/);
      assert.ok(sim.kubernetes.get("Deployment", "default", "web"));
      const { members } = sim.etcd;
      assert.equal(members.length, 3);
      assert.ok(members.every(({ isStarted }) => isStarted));
      for (const { name, ready } of sim.nodes.values()) assert.ok(ready, name);
      assert.deepEqual(
        sim.log.filter(({ action }) => action === "service-restart").map(({ node }) => node),
        cluster().workers.map(({ name }) => name),
      );
      const lease = sim.kubernetes.get("Lease", namespace, leaseName);
      assert.ok(lease?.metadata.annotations?.[pauseAnnotation]);
      assert.match((await query("status")).stdout, /restored from a backup/);
    });
  });
}

/** Takes a backup, and returns the path of its snapshot. */
async function takeBackup(cluster: WireCluster, pair: WirePair): Promise<string> {
  const { talosconfigPath } = cluster.simulator;
  const args = ["backup", "--talosconfig", talosconfigPath, "--directory", "backups", "--json"];
  const { path } = await talosctlOf(pair);
  const { stdout } = await execa("node", [program, ...args], {
    cwd: cluster.scratch,
    // A job generates no key, so only the nodes can decrypt this backup.
    env: { PULUMI_TALOS_UPGRADE_TALOSCTL: path, CI: "true", XDG_CONFIG_HOME: cluster.scratch },
  });
  const { places } = JSON.parse(stdout) as { readonly places: readonly string[] };
  assert.ok(places[0] !== undefined);
  return places[0];
}

async function restoreHelp({ simulator, scratch }: WireCluster, snapshot: string): Promise<string> {
  const args = ["restore-help", snapshot, "--talosconfig", simulator.talosconfigPath];
  const { stdout } = await execa("node", [program, ...args], { cwd: scratch });
  return stdout;
}

async function talosctlOf({ client }: WirePair): Promise<{ readonly path: string }> {
  const binary = await talosctlBinary(client);
  assert.ok("path" in binary);
  return binary;
}

/** Runs the printed script, with shorter pauses and a shorter wait for a lost etcd, because the simulator is faster. */
async function run({ scratch }: WireCluster, pair: WirePair, script: string) {
  const binary = await talosctlOf(pair);
  const dir = join(scratch, "bin");
  if (mkdirSync(dir, { recursive: true }) !== undefined)
    symlinkSync(binary.path, join(dir, "talosctl"));
  return execa("sh", ["-s"], {
    input: script
      .replaceAll("sleep 5", "sleep 0.2")
      .replace(/(?<=is_serving\(\) \{ call )\d+/, "5"),
    cwd: scratch,
    reject: false,
    timeout: 240_000,
    env: {
      PATH: [dir, process.env["PATH"]].join(delimiter),
      HOME: scratch,
      TALOS_HOME: join(scratch, ".talos"),
      NO_PROXY: "127.0.0.1,localhost",
      no_proxy: "127.0.0.1,localhost",
    },
  });
}
