import assert from "node:assert/strict";
import { execa } from "execa";
import { join, resolve } from "node:path";
import { currentUser } from "../../../cli/lease";
import { fieldsOf } from "../../../provider/model/fields";
import { kubernetesLeases } from "../../../provider/adapters/kubernetes/kubernetes-leases";
import type { Leases } from "../../../provider/ports/leases";
import { stopRequestedOn } from "../../../provider/lease/lease";
import { systemClock } from "../../../provider/adapters/system/clock";
import { startSimulator, type Simulator } from "../../../simulator/start-simulator";
import { tempDirectory } from "../../support/temp-directory";

const program = resolve(__dirname, "../../../cli/pulumi-talos-upgrade.js");
const key = { namespace: "kube-system", name: "pulumi-talos-upgrade" };

describe("the commands that change the Lease, on a cluster", function () {
  const directory = tempDirectory();
  let simulator: Simulator;
  let leases: Leases;

  before(async () => {
    const sim = { controlPlanes: 1, workers: 0, workloads: [] };
    simulator = await startSimulator({ directory: join(directory, "sandbox"), sim });
    leases = kubernetesLeases(simulator.kubeconfig, { clock: systemClock });
  });

  after(() => {
    simulator.stop();
  });

  const run = (...args: readonly string[]) =>
    execa("node", [program, ...args, "--talosconfig", simulator.talosconfigPath], {
      cwd: directory,
      reject: false,
      stdin: "ignore",
    });

  it("report that the Lease is not held", async () => {
    for (const args of [["stop"], ["unlock"], ["unlock", "--yes"]]) {
      const { exitCode, stdout, stderr } = await run(...args);
      assert.deepEqual(
        [exitCode, stdout, stderr],
        [0, "The Lease kube-system/pulumi-talos-upgrade is free.", ""],
      );
    }
  });

  it("request a stop, show the holder and break the Lease", async () => {
    const now = systemClock.now();
    await leases.create({
      ...key,
      holder: "alice@laptop, stack dev, process 1, run 1",
      durationMs: 120_000,
      acquiredAt: now,
      renewedAt: now,
      transitions: 0,
      annotations: {},
    });
    assert.equal((await run("stop")).exitCode, 0);
    const lease = await leases.read(key);
    assert.ok(lease !== undefined && stopRequestedOn(lease) !== undefined);

    const shown = await run("unlock");
    assert.equal(shown.exitCode, 1);
    assert.match(shown.stdout, /owned by alice@laptop, stack dev[^]*has asked it to stop/);
    assert.match(shown.stderr, /add --yes/);
    assert.ok((await leases.read(key)) !== undefined);

    assert.equal((await run("unlock", "--yes")).exitCode, 0);
    assert.equal((await leases.read(key))?.holder, "");
  });

  it("pause and resume upgrades, and status shows who paused them and why", async () => {
    const pauseInStatus = async () =>
      fieldsOf(fieldsOf(JSON.parse((await run("status", "--json")).stdout))["pause"]);
    assert.equal((await run("pause", "--reason", "change freeze")).exitCode, 0);
    const { by, reason } = await pauseInStatus();
    assert.deepEqual([by, reason], [currentUser(), "change freeze"]);
    assert.equal((await run("resume")).exitCode, 0);
    assert.deepEqual(await pauseInStatus(), {});
  });
});
