import assert from "node:assert/strict";
import { fork } from "node:child_process";
import { once } from "node:events";
import { mkdtemp, readdir, rm, stat } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { type Simulator, startSimulator } from "../../../simulator/start-simulator";
import { imageVersion } from "../../../simulator/cluster/compatibility";
import { findEtcd, findKubeApiserver, findTalosctl } from "../../../scripts/find-tools";
import {
  describeLoad,
  handOffsIn,
  assertLoad,
  startLoad,
  type LeaderReport,
  type LoadReport,
} from "./load";
import type { RollResult } from "./roll-process";

/** Real time per simulated time: a boot of a minute takes 2.4 s, longer than two elections. */
const factor = 0.04;
const request = {
  talosVersion: "1.13.0",
  kubernetesVersion: "1.35.1",
  // The real kube-apiserver has no pod network to probe.
  allow: ["overrule:pod-network@1.13.0"],
};
const sim = {
  controlPlanes: 3,
  workers: 2,
  talosVersion: "1.12.0",
  kubernetesVersion: "1.34.1",
  workloads: [{ namespace: "default", name: "web", replicas: 3, minAvailable: 2 }],
};

describe("a rolling upgrade with real etcd members, a real kube-apiserver and the real talosctl", () => {
  it("3+2 nodes, Kubernetes and then Talos: no acknowledged write and no event is lost", async () => {
    const directory = await mkdtemp(join(tmpdir(), "quorum-wire-"));
    const [etcd, kubeApiserver] = await Promise.all([findEtcd(), findKubeApiserver()]);
    const real = { etcd, kubeApiserver };
    const simulator = await startSimulator({ directory, factor, sim, checker: {}, real });
    try {
      const report = await rollUnderLoad(simulator);
      const moves = `API server killed and started elsewhere ${report.apiserverMoves} times`;
      process.stdout.write(`${describeLoad("wire", report, [moves])}\n`);
      assert.deepEqual(report.outcome, { kind: "done", text: "" });
      assertUpgraded(simulator);
      assertLoad(report, { least: 100 });
      await assertServersConsistent(simulator, report);
    } finally {
      await simulator.servers?.stop();
      simulator.stop();
      await rm(directory, { recursive: true, force: true, maxRetries: 5 });
    }
  });
});

function assertUpgraded({ sim: { nodes, violations } }: Simulator): void {
  for (const { name, running, kubelet } of nodes.values()) {
    const runs = { name, talos: running.talosVersion, kubelet: imageVersion(kubelet.image) };
    assert.deepEqual(runs, {
      name,
      talos: request.talosVersion,
      kubelet: request.kubernetesVersion,
    });
  }
  assert.deepEqual(violations, []);
}

async function assertServersConsistent({ sim: { etcd }, servers }: Simulator, report: RollReport) {
  assert.ok(servers);
  assert.deepEqual(servers.mirror.refusals, []);
  assert.ok(report.apiserverMoves >= 1, "the API server outlived its node");
  const [member] = servers.etcd.members.values();
  assert.ok(member);
  const listed = (await member.gateway.members()).map(({ id }) => id);
  assert.deepEqual(etcd.members.map(({ id }) => id).toSorted(), listed.toSorted());
  const { databaseSizeBytes } = await member.gateway.status();
  assert.ok(report.backupBytes > 32 && report.backupBytes <= databaseSizeBytes + 32);
  // The etcd key of the Node.
  const node = await member.gateway.get("/registry/minions/demo-worker-1");
  assert.match(node ?? "", /demo-worker-1/);
}

/** The result of an upgrade, with its measurements. */
interface RollReport extends LoadReport, LeaderReport {
  readonly outcome: RollResult;
  /** Real time of the run, in milliseconds. */
  readonly runMs: number;
  /** How often the API server went down with its node and started on another. */
  readonly apiserverMoves: number;
  readonly backupBytes: number;
}

/** Upgrades the cluster under load, with the real talosctl and the real lifecycle. */
async function rollUnderLoad(simulator: Simulator): Promise<RollReport> {
  const { servers, sim, directory } = simulator;
  if (servers === undefined) throw new Error("The servers are not real.");
  const urls = [...servers.etcd.members.values()].map(({ clientUrl }) => clientUrl);
  const backups = join(directory, "backups");
  const before = sim.etcd.term;
  const load = startLoad(() => urls, 1);
  try {
    const began = performance.now();
    const outcome = await runInProcess(simulator, { ...request, backup: { directory: backups } });
    const runMs = performance.now() - began;
    simulator.checker?.finish();
    return {
      ...(await load.finish()),
      outcome,
      runMs,
      leaderChanges: sim.etcd.term - before,
      handOffs: handOffsIn(sim),
      apiserverMoves: servers.apiserver.process.starts() - 1,
      backupBytes: await bytesOf(backups),
    };
  } finally {
    await load.stop();
  }
}

async function runInProcess(simulator: Simulator, request: object): Promise<RollResult> {
  const child = fork(join(__dirname, "roll-process.js"), {
    execArgv: [],
    stdio: ["ignore", "ignore", "ignore", "ipc"],
    env: {
      ...process.env,
      CI: "",
      NO_PROXY: "127.0.0.1,localhost",
      PULUMI_TALOS_UPGRADE_TALOSCTL: await findTalosctl("1.13.0"),
      PULUMI_TALOS_UPGRADE_PACE: "0.1",
      PULUMI_TALOS_UPGRADE_MIRRORS: simulator.mirrors,
      // The simulator is in a temporary directory, where backups are otherwise refused.
      PULUMI_TALOS_UPGRADE_TEMPORARY_FOLDERS: join(simulator.directory, "tmp"),
    },
  });
  try {
    const received = once(child, "message");
    child.send({ ...request, talosconfig: simulator.talosconfig });
    const [result] = (await Promise.race([received, once(child, "exit").then(refuse)])) as [
      RollResult,
    ];
    return result;
  } finally {
    if (child.connected) child.disconnect();
  }
}

function refuse(): never {
  throw new Error("The upgrade process exited without a result.");
}

async function bytesOf(dir: string): Promise<number> {
  const files = await readdir(dir);
  const sizes = await Promise.all(files.map(async (file) => (await stat(join(dir, file))).size));
  return Math.max(0, ...sizes);
}
