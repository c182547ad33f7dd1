import assert from "node:assert/strict";
import { createHash } from "node:crypto";
import type { CommandResult, ValidationMode } from "../../../../provider/ports";
import { createLifeline } from "../../../../simulator/in-process/lifeline";
import { cutShort } from "../../../../simulator/in-process/talosctl-port";
import {
  Killed,
  runCommand,
  type RunningCommand,
} from "../../../../simulator/in-process/talosctl/command";
import { armFault } from "../../../../simulator/cluster/faults";
import { imageOf } from "../cluster/fixtures/small-world";
import { startCluster, upgradeWorker } from "./start-world";

const command = { deadlineMs: 600_000 };

describe("talosctlPort", () => {
  it("tells its version without asking the world", async () => {
    const { ports, settle } = startCluster({}, { talosctlVersion: "1.12.0" });
    assert.equal(await settle(ports.talosctl.version()), "1.12.0");
  });

  it("may fail after it has done its work", async () => {
    const started = startCluster({}, { talosctlFault: () => "fails-after-success" });
    assert.equal((await upgradeWorker(started, "1.13.0")).exitCode, 1);
    assert.equal(started.sim.nodes.get("demo-worker-1")?.running.talosVersion, "1.13.0");
  });

  it("may hang until its deadline", async () => {
    const started = startCluster({}, { talosctlFault: () => "hangs-after-success" });
    const { exitCode, timedOut } = await upgradeWorker(started, "1.13.0");
    assert.deepEqual([exitCode, timedOut], [undefined, true]);
    assert.ok(started.clock.now() >= 1_800_000);
  });
});

describe("the word of talosctl", () => {
  it("is cut short in the middle of a wait, also by what is armed later", async () => {
    const { sim, clock, settle } = startCluster();
    const lifeline = createLifeline(sim);
    const seen: unknown[] = [];
    const body = async (command: RunningCommand): Promise<void> => {
      const cut = cutShort(command, "upgrade");
      await cut.wait(10_000);
      armFault(sim, { kind: "talosctl-killed", command: "upgrade", afterMs: 15_000 });
      await cut.wait(60_000).catch((error: unknown) => {
        seen.push(error);
        throw error;
      });
    };
    const result = await settle(runCommand({ sim, lifeline }, { deadlineMs: 100_000 }, body));
    assert.equal(clock.now(), 15_000);
    assert.ok(seen[0] instanceof Killed);
    assert.equal(result.signal, "SIGKILL");
    assert.equal(sim.fired.get("talosctl-killed"), 1);
  });
});

describe("simulated talosctl etcd snapshot", () => {
  async function snapshotOf(node: string, talosctlFault?: () => "damages-file") {
    const { sim, ports, settle } = startCluster({}, { ...(talosctlFault && { talosctlFault }) });
    const result = await settle(ports.talosctl.etcdSnapshot(node, "/srv/a", command));
    const bytes = ports.files.contents.get("/srv/a") ?? Buffer.alloc(0);
    const digest = createHash("sha256").update(bytes.subarray(0, -32)).digest();
    return { sim, result, size: bytes.length, isSound: digest.equals(bytes.subarray(-32)) };
  }

  it("writes the database with its SHA-256 tail and tells about it", async () => {
    const { sim, result, size, isSound } = await snapshotOf("10.5.0.2");
    assert.deepEqual([result.exitCode, size % 512, isSound], [0, 32, true]);
    assert.match(result.stdout, new RegExp(`saved to "/srv/a" \\(${size} bytes\\)`));
    assert.match(result.stdout, new RegExp(`revision ${sim.etcd.revision}, total keys`));
  });

  it("damages the file, and nothing else, where that is its fault", async () => {
    const { sim, result, size, isSound } = await snapshotOf("10.5.0.2", () => "damages-file");
    assert.deepEqual([result.exitCode, size % 512, isSound], [0, 32, false]);
    const actions = sim.log.map(({ action }) => action);
    assert.deepEqual(actions, ["etcd-snapshot", "etcd-snapshot-damaged"]);
  });

  it("fails on a node without a started member", async () => {
    const { result, size } = await snapshotOf("10.5.0.5");
    assert.deepEqual([result.exitCode, size], [1, 0]);
  });
});

describe("simulated talosctl etcd forfeit-leadership", () => {
  it("moves the leader away from the node that has it, and does nothing elsewhere", async () => {
    const { sim, ports, settle } = startCluster({ controlPlanes: 3 });
    const leader = sim.etcd.members.find(({ id }) => id === sim.etcd.leader);
    const address = sim.nodes.get(leader?.node ?? "")?.address ?? "";
    const result = await settle(ports.talosctl.forfeitLeadership(address, command));
    assert.equal(result.exitCode, 0);
    assert.notEqual(sim.etcd.leader, leader?.id);
    const { leader: next } = sim.etcd;
    await settle(ports.talosctl.forfeitLeadership(address, command));
    assert.equal(sim.etcd.leader, next);
  });

  it("fails where no other member can take over", async () => {
    const { ports, settle } = startCluster({ controlPlanes: 1, workers: 0 });
    const { exitCode, stderr } = await settle(
      ports.talosctl.forfeitLeadership("10.5.0.2", command),
    );
    assert.equal(exitCode, 1);
    assert.match(stderr, /only one member/);
  });
});

describe("simulated talosctl image pull", () => {
  it("leaves the image in the node's system namespace and says so from 1.13 on", async () => {
    const { sim, ports, settle } = startCluster({ talosVersion: "1.13.0" });
    const image = imageOf(sim, "1.13.9");
    const result = await settle(ports.talosctl.pullImage("10.5.0.5", image, command));
    assert.equal(result.exitCode, 0);
    assert.match(result.stderr, /^10\.5\.0\.5: pulled image /);
    assert.ok(sim.nodes.get("demo-worker-1")?.images.system.has(image));
  });

  it("says nothing on older nodes", async () => {
    const { sim, ports, settle } = startCluster({ talosVersion: "1.12.0" });
    const pull = ports.talosctl.pullImage("10.5.0.5", imageOf(sim, "1.13.0"), command);
    assert.deepEqual(await settle(pull).then(({ exitCode, stderr }) => [exitCode, stderr]), [
      0,
      "",
    ]);
  });

  it("fails for an image that is not there and a node that is down", async () => {
    const { sim, ports, settle } = startCluster({ talosVersion: "1.13.0" });
    const missing = ports.talosctl.pullImage("10.5.0.5", imageOf(sim, "1.13.99"), command);
    const { exitCode, stderr } = await settle(missing);
    assert.equal(exitCode, 1);
    assert.match(stderr, /not found/);
    const nowhere = ports.talosctl.pullImage("10.9.9.9", imageOf(sim, "1.13.9"), command);
    assert.equal((await settle(nowhere)).exitCode, 1);
  });
});

function validate(
  text: string | undefined,
  mode: ValidationMode = "metal",
): Promise<CommandResult> {
  const { sim, ports, settle } = startCluster();
  const configuration = text ?? sim.nodes.get("demo-worker-1")?.machineConfig ?? "";
  return settle(
    ports.talosctl.validateConfiguration(configuration, { mode }, { deadlineMs: 10_000 }),
  );
}

describe("simulated talosctl validate", () => {
  it("accepts what the nodes run", async () => {
    const { exitCode, stdout } = await validate(undefined);
    assert.equal(exitCode, 0);
    assert.match(stdout, /is valid for metal mode/);
  });

  it("tells what is wrong", async () => {
    const frob = "version: v1alpha1\nmachine:\n  type: frob\n";
    assert.match((await validate(frob)).stderr, /^2 errors occurred:\n.*"metal" mode\n.*"frob"/);
    assert.match((await validate(frob, "cloud")).stderr, /^1 error occurred:\n.*"frob"/);
    const broken = await validate("a: [");
    assert.equal(broken.exitCode, 1);
    assert.match(broken.stderr, /^decode error: /);
  });
});
