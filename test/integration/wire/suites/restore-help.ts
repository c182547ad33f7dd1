import assert from "node:assert/strict";
import { execa } from "execa";
import { readdirSync, readFileSync, renameSync, writeFileSync } from "node:fs";
import { join, resolve } from "node:path";
import { defaultLease } from "../../../../provider/inputs/defaults";
import { pauseAnnotation } from "../../../../provider/state/pause";
import { loseEtcd } from "../../../../simulator/cluster/operations/etcd";
import { ephemeralOf } from "../../../../simulator/cluster/node/ephemeral";
import { tempDirectory } from "../../../support/temp-directory";
import { waitUntil } from "../wait-until";
import {
  nodeAt,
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
    const canRename = pair.talos >= "1.13";
    const volume = "/var/lib/longhorn";
    const withVolume = () =>
      cluster().controlPlanes.filter((node) => ephemeralOf(node).directories.has(volume)).length;

    it("do nothing to a cluster whose etcd is healthy", async () => {
      const snapshot = await takeBackup(cluster(), pair);
      const script = await restoreHelp(cluster(), snapshot);
      const { exitCode, stderr } = await run(cluster(), pair, script);
      assert.equal(exitCode, 1);
      assert.match(stderr, /^ {2}ROLL_BACK=yes sh recover.sh\nCode: ETCD_NOT_LOST$/m);
      const { log } = cluster().simulator.sim;
      assert.deepEqual(
        log.filter(({ isMutation }) => isMutation),
        [],
      );
    });

    it("run one talosctl command, but only with this cluster's certificate authority", async () => {
      const script = await restoreHelp(cluster(), await takeBackup(cluster(), pair));
      const options = { env: { TALOSCONFIG: "/of/another/cluster" } };
      const args = ["talosctl", "--nodes", cluster().workers[0]?.address ?? ""];
      const { stdout } = await run(cluster(), pair, script, {
        ...options,
        args: [...args, "version"],
      });
      assert.match(stdout, new RegExp(`Server:[^]*v${pair.talos}`));
      const failed = await run(cluster(), pair, script, { args: [...args, "unknown"] });
      assert.equal(failed.exitCode, 1);
      const foreign = script.replace(/(?<="talosAuthority": ")\w+/, "0".repeat(64));
      for (const each of [[], [...args, "version"]]) {
        const env = { ROLL_BACK: "yes" };
        const { stderr } = await run(cluster(), pair, foreign, { args: each, env });
        assert.match(stderr, /Code: TALOSCONFIG_FOREIGN/);
      }
      const { stderr } = await run(cluster(), pair, script, { args: ["--help"] });
      assert.match(stderr, /Code: RESTORE_FAILED/);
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
      for (const node of cluster().controlPlanes) ephemeralOf(node).directories.set(volume, "data");
      let { exitCode, stdout, stderr } = await run(cluster(), pair, script);
      assert.equal(withVolume(), 3);
      if (!canRename) {
        assert.match(
          stderr,
          /has \/var\/lib\/longhorn\.[^]*Changed so far: nothing[^]*RESTORE_NEEDS_WIPE/,
        );
        const [, WIPE_EPHEMERAL = ""] =
          /^ {2}WIPE_EPHEMERAL=(\S+) sh recover.sh$/m.exec(stderr) ?? [];
        ({ exitCode, stdout, stderr } = await run(cluster(), pair, script, {
          env: { WIPE_EPHEMERAL },
        }));
      }
      assert.equal(exitCode, 0, stderr);
      assert.equal(withVolume(), canRename ? 3 : 0);
      assert.match(script, /^# The snapshot belongs to this cluster: /m);
      assert.doesNotMatch(script, /AGE-SECRET-KEY|--identity/);
      assert.equal(stdout.includes("/var/lib/etcd.before-restore"), canRename);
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

    if (!canRename) return;

    for (const signal of ["SIGKILL", "SIGINT"] as const) {
      it(`finish after a ${signal}, and need no credentials once they have begun`, async () => {
        const { sim, talosconfigPath } = cluster().simulator;
        const script = await restoreHelp(cluster(), await takeBackup(cluster(), pair));
        const from = sim.log.length;
        const hasLogged = (wanted: string) =>
          sim.log.slice(from).some(({ action }) => action === wanted);
        const env = { ROLL_BACK: "yes" };
        const killed = await run(cluster(), pair, script, {
          env,
          meanwhile: async (child) => {
            await waitUntil("a directory is renamed", () => hasLogged("rename-etcd"));
            child.kill(signal);
          },
        });
        assert.ok(killed.failed && !hasLogged("bootstrap"));
        if (signal === "SIGINT") assert.match(killed.stderr, /Changed so far: .*renamed/);
        const { exitCode, stdout, stderr } = await run(cluster(), pair, script, {
          env,
          meanwhile: async () => {
            await waitUntil("the nodes reboot", () => hasLogged("reboot"));
            renameSync(talosconfigPath, `${talosconfigPath}.gone`);
          },
        }).finally(() => renameSync(`${talosconfigPath}.gone`, talosconfigPath));
        assert.equal(exitCode, 0, stderr);
        const keptOn = (index: number) => [
          ...ephemeralOf(nodeAt(cluster().controlPlanes, index)).directories.keys(),
        ];
        assert.deepEqual(keptOn(0), keptOn(2));
        const removals = stdout.match(/^ {2}sh recover.sh talosctl .*\/bin\/rm.*/gm) ?? [];
        for (const command of removals) {
          const args = command.trim().split(" ").slice(2);
          assert.equal((await run(cluster(), pair, script, { args })).exitCode, 0);
        }
        assert.deepEqual([0, 1, 2].map(keptOn), [[volume], [volume], [volume]]);
      });
    }
  });
}

/** Takes a backup, and returns the path of its snapshot. */
async function takeBackup(cluster: WireCluster, pair: WirePair): Promise<string> {
  const { talosconfigPath } = cluster.simulator;
  const args = ["backup", "--talosconfig", talosconfigPath, "--directory", "backups", "--json"];
  // A backup needs a client of the nodes' minor, so an older one has to report their version.
  const path = join(cluster.scratch, "talosctl");
  const shim = `[ "$1" != version ] || exec echo Talos v${pair.talos}\nexec "${(await talosctlOf(pair)).path}" "$@"`;
  writeFileSync(path, `#!/bin/sh\n${shim}\n`, { mode: 0o700 });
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

interface RunOptions {
  readonly args?: readonly string[];
  readonly env?: Readonly<Record<string, string>>;
  readonly meanwhile?: (child: { kill: (signal: NodeJS.Signals) => unknown }) => Promise<void>;
}

/** Runs the printed script, with shorter pauses because the simulator is faster. It must leave no file behind. */
async function run(
  { scratch }: WireCluster,
  pair: WirePair,
  script: string,
  { args = [], env, meanwhile }: RunOptions = {},
) {
  writeFileSync(join(scratch, "recover.sh"), script);
  const TMPDIR = tempDirectory();
  const child = execa("sh", ["recover.sh", ...args], {
    cwd: scratch,
    reject: false,
    stdin: "ignore",
    env: {
      ...env,
      PULUMI_TALOS_UPGRADE_TALOSCTL: (await talosctlOf(pair)).path,
      PULUMI_TALOS_UPGRADE_PACE: "0.05",
      TMPDIR,
      HOME: scratch,
      NO_PROXY: "127.0.0.1,localhost",
      no_proxy: "127.0.0.1,localhost",
    },
  });
  const [result] = await Promise.all([child, meanwhile?.(child)]);
  await waitUntil("its private directory is removed", () => readdirSync(TMPDIR).length === 0);
  return result;
}
