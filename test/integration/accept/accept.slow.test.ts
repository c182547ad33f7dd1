import assert from "node:assert/strict";
import { execFile, spawnSync } from "node:child_process";
import { existsSync } from "node:fs";
import { mkdir, mkdtemp, readFile, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout } from "node:timers/promises";
import type { Context } from "mocha";
import { runTalosctl, type Access } from "../../e2e/accept/commands";
import { observeCluster } from "../../e2e/accept/observe";
import { startWatching } from "../../e2e/accept/watch";
import { startSimulator, type Simulator } from "../../../simulator/start-simulator";
import { armFault } from "../../../simulator/cluster/faults";
import { findTalosctl } from "../../../scripts/find-tools";
import { projectRoot } from "../../../scripts/project-root";
import { skipBecause } from "../../support/skip-because";

const sim = { talosVersion: "1.12.0", kubernetesVersion: "1.34.1", workers: 0, workloads: [] };
const machines = join(projectRoot(), "scratch/accept/machines");

describe("accept", function () {
  let directory: string;
  let talosctl: string;
  let simulator: Simulator | undefined;

  before(async function () {
    const kubectl = spawnSync("kubectl", ["version", "--client"]);
    if (kubectl.error !== undefined) skipBecause(this, "kubectl is not on PATH");
    directory = await mkdtemp(join(tmpdir(), "accept-"));
    talosctl = await findTalosctl("1.13.0");
  });

  afterEach(async () => {
    await simulator?.servers?.stop();
    simulator?.stop();
    simulator = undefined;
  });

  after(async () => {
    if (directory) await rm(directory, { recursive: true, force: true, maxRetries: 5 });
  });

  it("upgrades a cluster and reports no problems", async () => {
    simulator = await startSimulator({ directory, factor: 0.05, sim, checker: {} });
    const { code, printed } = await accept(simulator, "--to", "1.13.0/1.35.1", "--yes");
    assert.equal(code, 0, printed);
    simulator.checker?.finish();
    // The invariant checker would attribute the acceptance test's own writes to the upgrade.
    const ours = ({ detail }: { readonly detail: string }) => !detail.includes("default/accept-");
    assert.deepEqual(simulator.sim.violations.filter(ours), []);
    const report = await readFile(join(projectRoot(), "scratch/accept/report.txt"), "utf8");
    assert.match(report, /control-plane-3 .* Talos 1\.13\.0 +Kubernetes 1\.35\.1/);
    assert.doesNotMatch(report, /WRONG|demo|10\.5\.0|127\.0/);
  });

  it("changes nothing without --to", async () => {
    simulator = await startSimulator({ directory, sim });
    const { code, printed } = await accept(simulator);
    assert.equal(code, 0, printed);
    assert.match(printed, /Nothing was changed/);
    assert.deepEqual(
      simulator.sim.log.filter(({ isMutation }) => isMutation),
      [],
    );
  });

  it("creates a cluster with --create, upgrades it without prompting, and destroys it", async function () {
    requireMachines(this);
    // State left by a killed run.
    await mkdir(join(machines, "state/accept"), { recursive: true });
    const { code, printed, commands } = await create("", "--to", "1.13.0/1.34.1");
    assert.equal(code, 0, printed);
    assert.match(printed, /control-plane-3 .*Talos 1\.13\.0/);
    const [left = "", created = "", ...destroyed] = commands;
    assert.match(left, /^cluster destroy --name accept /);
    assert.match(created, /^cluster create qemu .*--talos-version v1\.13\.0 .*--controlplanes 3 /);
    assert.deepEqual(destroyed, [left]);
    assert.equal(existsSync(machines), false);
  });

  it("destroys the cluster on Ctrl-C during creation", async function () {
    requireMachines(this);
    const { code, printed, commands } = await create("kill -INT $PPID; sleep 1");
    assert.equal(code, 130, printed);
    assert.deepEqual(
      commands.map((command) => command.split(" ")[1]),
      ["create", "destroy"],
    );
    assert.equal(existsSync(machines), false);
  });

  it("detects two control-plane nodes that are down at once", async () => {
    simulator = await startSimulator({ directory, sim });
    const access = accessTo(simulator);
    const { nodes } = await observeCluster(access, { minutes: 1 });
    const watching = startWatching(access, nodes);
    const two = nodes.filter(({ isControlPlane }) => isControlPlane).slice(0, 2);
    const clears: (() => void)[] = [];
    for (const { name, address } of two) {
      clears.push(armFault(simulator.sim, { kind: "node-stays-down", node: name }));
      await runTalosctl(access, ["-n", address, "reboot", "--wait=false"]);
    }
    await setTimeout(30_000);
    for (const clear of clears) clear();
    const { down } = await watching.finish();
    assert.deepEqual(
      down,
      two.map(({ name }) => name),
    );
  });

  function accessTo({ talosconfigPath, kubeconfigPath }: Simulator): Access {
    return {
      talosctl,
      kubectl: "kubectl",
      talosconfig: talosconfigPath,
      kubeconfig: kubeconfigPath,
    };
  }

  function requireMachines(context: Context) {
    if (process.getuid?.() !== 0)
      skipBecause(context, "only root can create virtual machines without a prompt");
    if (!existsSync("/dev/kvm")) skipBecause(context, "this machine has no /dev/kvm");
  }

  /** Uses a talosctl whose `cluster create` returns the simulator, and runs `meanwhile` during creation. */
  async function create(meanwhile: string, ...flags: string[]) {
    simulator = await startSimulator({ directory, sim: { ...sim, talosVersion: "1.13.0" } });
    const log = join(directory, "commands");
    await writeFile(log, "");
    const creating = join(directory, "talosctl");
    const script = `#!/bin/sh
[ "$1" = cluster ] || exec ${talosctl} "$@"
command="$*"
if [ "$2" = create ]; then
  while [ $# -gt 0 ]; do
    [ "$1" != --state ] || mkdir -p "$2/accept"
    [ "$1" != --talosconfig-destination ] || cp ${simulator.talosconfigPath} "$2"
    shift
  done
  ${meanwhile || ":"}
fi
echo "$command" >> ${log}
`;
    await writeFile(creating, script, { mode: 0o700 });
    const made = ["--create", "3+0", "--from", "1.13.0/1.34.1"];
    const access = ["--kubeconfig", simulator.kubeconfigPath];
    const ended = await runAccept(simulator, creating, [...made, ...access, ...flags]);
    return { ...ended, commands: (await readFile(log, "utf8")).trimEnd().split("\n") };
  }

  function accept(cluster: Simulator, ...flags: string[]) {
    const { talosconfigPath, kubeconfigPath } = cluster;
    const access = ["--talosconfig", talosconfigPath, "--kubeconfig", kubeconfigPath];
    return runAccept(cluster, talosctl, [...access, ...flags]);
  }

  function runAccept({ mirrors }: Simulator, client: string, flags: readonly string[]) {
    const program = join(projectRoot(), "dist/test/e2e/accept/accept.js");
    return run(process.execPath, [program, ...flags], {
      PULUMI_TALOS_UPGRADE_TALOSCTL: client,
      PULUMI_TALOS_UPGRADE_MIRRORS: mirrors,
      PULUMI_TALOS_UPGRADE_PACE: "0.1",
      PULUMI_TALOS_UPGRADE_TEMPORARY_FOLDERS: join(directory, "tmp"),
    });
  }
});

interface Ended {
  readonly code: number;
  readonly printed: string;
}

function run(program: string, command: readonly string[], variables = {}): Promise<Ended> {
  const env = { ...process.env, ...variables, NO_PROXY: "127.0.0.1" };
  return new Promise((resolve) => {
    const child = execFile(program, command, { env }, (_, stdout, stderr) => {
      resolve({ code: child.exitCode ?? 1, printed: stdout + stderr });
    });
  });
}
