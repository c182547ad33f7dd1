import assert from "node:assert/strict";
import { cordonAnnotation } from "../../../../../../provider/model/node";
import type { UpgradeNode } from "../../../../../../provider/model/plan";
import type { CommandResult, Talosctl, UpgradeCommand } from "../../../../../../provider/ports";
import { drain } from "../../../../../../provider/run/cluster/drain/drain";
import { bootImage, rebootModeFor } from "../../../../../../provider/run/upgrade/node/boot-image";
import { startTurn } from "../../../../../../provider/run/upgrade/node/node-turn";
import type { ReplacedPods } from "../../../../../../provider/run/job/owners/turns";
import { pendingNodes } from "../../../../../../provider/run/job/progress";
import { runUpgrade } from "../../../../../../provider/run/run";
import type { RunState } from "../../../../../../provider/run/job/run-state";
import { startMember, stopMember } from "../../../../../../simulator/cluster/etcd/membership";
import { armFault } from "../../../../../../simulator/cluster/faults";
import {
  simulate,
  type Simulation,
  type SimulationOptions,
} from "../../../../../simulation/simulate";
import { buildCommandResult } from "../../../../../support/command-result-builder";
import {
  buildSnapshot,
  vanillaSchematicId,
  withNode,
} from "../../../../../support/snapshot-builder";
import { withCordon } from "../../../../../support/with-cordon";

const onlyTalos = { kubernetesVersion: "1.35.1" };

/** Boots one node with a misbehaving talosctl. Returns the upgrade commands and the run. */
async function bootWith(
  kind: "upgrade-control-plane-node" | "upgrade-worker",
  misbehave: (scenario: {
    readonly simulation: Simulation;
    readonly talosctl: Talosctl;
    readonly node: string;
    readonly tries: number;
  }) => Talosctl["upgrade"],
  { pace, ...options }: SimulationOptions & { readonly pace?: number } = {},
): Promise<{ commands: readonly UpgradeCommand[]; run: RunState; simulation: Simulation }> {
  const simulation = simulate({ sim: onlyTalos, ...options });
  const begun = await simulation.start().begin();
  const [change] = pendingNodes(begun, kind);
  const node = begun.snapshot.nodes.find(({ name }) => name === change?.node);
  assert.ok(change !== undefined && node !== undefined);
  const commands: UpgradeCommand[] = [];
  const { talosctl } = begun.ports;
  const upgrade: Talosctl["upgrade"] = (...given) => {
    commands.push(given[0]);
    const scenario = { simulation, talosctl, node: node.name, tries: commands.length };
    return misbehave(scenario)(...given);
  };
  const clock = { ...begun.ports.clock, pace };
  const run = { ...begun, ports: { ...begun.ports, clock, talosctl: { ...talosctl, upgrade } } };
  const { request, ports } = begun;
  // The state after a drain.
  await simulation.settle(
    ports.kubernetes.patchNode(node.name, {
      unschedulable: true,
      annotations: { [cordonAnnotation]: "false" },
    }),
  );
  const { drain: settings, allow } = request;
  const replaced: ReplacedPods = new Map();
  const emptied = { evicted: new Set<string>(), deleted: new Set<string>(), replaced };
  await simulation.settle(
    drain(ports, { node: node.name, settings, brokenPods: undefined, allow, ...emptied }),
  );
  await simulation.settle(bootImage({ ...startTurn(run, change), replaced }));
  return { commands, run, simulation };
}

const succeeded = buildCommandResult();
const killed: CommandResult = { ...succeeded, exitCode: undefined, signal: "SIGKILL" };

function ended(end: Partial<CommandResult>): Talosctl["upgrade"] {
  return () => Promise.resolve({ ...succeeded, ...end });
}

function upgradeNormally({ talosctl }: { readonly talosctl: Talosctl }): Talosctl["upgrade"] {
  return (...given) => talosctl.upgrade(...given);
}

/** A talosctl whose installer runs until it is terminated, while another etcd member is down. */
function installWhileAnotherIsDown({
  simulation,
  node,
}: {
  readonly simulation: Simulation;
  readonly node: string;
}): Talosctl["upgrade"] {
  const { sim } = simulation;
  const name = sim.etcd.members.find((member) => member.node !== node)?.node ?? "";
  const other = sim.nodes.get(name);
  assert.ok(other !== undefined);
  return (_command, { signal }) => {
    stopMember(sim, other);
    return new Promise((resolve) => {
      signal?.addEventListener("abort", () => {
        startMember(sim, other);
        resolve(killed);
      });
    });
  };
}

const refused = ended({ exitCode: 1, stderr: "desc = failed to acquire upgrade mutex: timeout" });

describe("bootImage", () => {
  it("records the new version and the previous boot id", async () => {
    const { run, simulation } = await bootWith("upgrade-worker", upgradeNormally);
    const [name] = run.changes.upgraded.keys();
    assert.ok(name !== undefined);
    assert.equal(simulation.sim.nodes.get(name)?.running.talosVersion, "1.13.0");
    const previousBootId = run.changes.upgraded.get(name)?.previousBootId;
    assert.ok(
      previousBootId !== undefined && previousBootId !== simulation.sim.nodes.get(name)?.bootId,
    );
  });

  // talosctl's exit code depends on its own event stream (v1.9 to v1.14 cmd/talosctl/pkg/talos/action/tracker.go).
  it("ignores exit code 1 if the node was upgraded", async () => {
    const { commands } = await bootWith("upgrade-worker", ({ talosctl }) => async (...given) => ({
      ...(await talosctl.upgrade(...given)),
      exitCode: 1,
      stderr: "rpc error: code = Unavailable desc = error reading from server: EOF",
    }));
    assert.equal(commands.length, 1);
  });

  it("ignores a killed talosctl if the node was upgraded", async () => {
    const { commands } = await bootWith(
      "upgrade-worker",
      ({ talosctl, simulation }) =>
        (...given) => {
          void talosctl.upgrade(...given);
          return new Promise((resolve) => {
            simulation.clock.after(15_000, () => {
              resolve(
                buildCommandResult({ exitCode: undefined, signal: "SIGKILL", durationMs: 15_000 }),
              );
            });
          });
        },
    );
    assert.equal(commands.length, 1);
  });

  it("fails without a retry on exit code 0 if the node was not upgraded", async () => {
    let tries = 0;
    const lazy = ({ tries: count }: { tries: number }): Talosctl["upgrade"] => {
      tries = count;
      return ended({});
    };
    await assert.rejects(bootWith("upgrade-worker", lazy), /Code: NODE_NOT_UPGRADED$/);
    assert.equal(tries, 1);
  });

  it("does not retry on a node that was uncordoned meanwhile", async () => {
    const uncordon = ({ simulation, node }: { simulation: Simulation; node: string }) => {
      armFault(simulation.sim, { kind: "operator-uncordons", node });
      return refused;
    };
    await assert.rejects(bootWith("upgrade-worker", uncordon), /Code: DRAIN_OVERRULED$/);
  });

  it("retries a minute after a refusal because of another upgrade", async () => {
    const { commands, simulation } = await bootWith("upgrade-worker", ({ tries, talosctl }) =>
      tries < 3 ? refused : upgradeNormally({ talosctl }),
    );
    assert.equal(commands.length, 3);
    assert.ok(simulation.clock.now() >= 120_000);
  });

  // As on a real Talos 1.12 machine (test/e2e/real/machine.test.ts).
  it("stops talosctl from waiting once a slow download has cost it the connection", async () => {
    const simulation = simulate({
      sim: { ...onlyTalos, durations: { pullImage: 100_000 } },
    });
    const waits: (boolean | undefined)[] = [];
    const { ports, upgrade } = simulation.start();
    const talosctl: Talosctl = {
      ...ports.talosctl,
      upgrade: (command, options) => {
        waits.push(command.wait);
        return ports.talosctl.upgrade(command, options);
      },
    };
    const result = await simulation.settle(
      runUpgrade({ ...upgrade, ports: { ...ports, talosctl } }),
    );
    assert.ifError(result.kind === "failed" ? result.error : undefined);
    assert.deepEqual(waits, [true, false, false, false, false, false]);
    const retries = ports.reporter.lines.filter(({ text }) => text.includes("too_many_pings"));
    assert.deepEqual(
      retries.map(({ kind }) => kind),
      ["info"],
    );
    for (const node of simulation.sim.nodes.values())
      assert.equal(node.running.talosVersion, "1.13.0");
  });

  it("fails if talosctl loses the connection without waiting, too", async () => {
    let tries = 0;
    const cutOff = ({ tries: count }: { tries: number }): Talosctl["upgrade"] => {
      tries = count;
      return ended({ exitCode: 1, stderr: 'debug data: "too_many_pings"' });
    };
    await assert.rejects(bootWith("upgrade-worker", cutOff), /Code: NODE_NOT_UPGRADED$/);
    assert.equal(tries, 2);
  });

  it("retries at the node's new address", async () => {
    const address = "10.5.200.7";
    const { commands } = await bootWith(
      "upgrade-worker",
      ({ simulation, node, tries, talosctl }) => {
        if (tries > 1) return upgradeNormally({ talosctl });
        armFault(simulation.sim, { kind: "endpoint-moves", node, address });
        return refused;
      },
    );
    assert.deepEqual(
      commands.slice(1).map(({ node }) => node),
      [address],
    );
  });

  it("gives up on a node that keeps refusing", async () => {
    await assert.rejects(
      bootWith("upgrade-worker", () => refused),
      /5 times[^]*Code: NODE_BUSY$/,
    );
  });

  it("gives up on a control-plane node whose reboot is unsafe after every install", async () => {
    await assert.rejects(
      bootWith("upgrade-control-plane-node", installWhileAnotherIsDown),
      (error: Error) => {
        assert.match(error.message, /demo-control-plane-[^]*Code: QUORUM_AT_RISK$/);
        return true;
      },
    );
  });

  it("does not retry while another node is down", async () => {
    await assert.rejects(
      bootWith("upgrade-worker", ({ simulation, tries, talosctl }) => {
        const other = simulation.sim.nodes.get("demo-worker-2");
        assert.ok(other !== undefined);
        other.isUp = false;
        return tries === 1 ? refused : upgradeNormally({ talosctl });
      }),
      /demo-worker-2[^]*Code: CHECKS_FAILED$/,
    );
  });

  it("transfers leadership from a node that became the leader after the guard", async () => {
    const simulation = simulate({ sim: onlyTalos });
    const run = await simulation.start().begin();
    const [change] = pendingNodes(run, "upgrade-control-plane-node");
    const node = run.snapshot.nodes.find(({ name }) => name === change?.node);
    assert.ok(change !== undefined && node !== undefined);
    const { etcd } = simulation.sim;
    etcd.leader = etcd.members.find((member) => member.node === node.name)?.id;
    let leaderAtUpgrade: string | undefined;
    const { talosctl } = run.ports;
    const upgrade: Talosctl["upgrade"] = (...given) => {
      leaderAtUpgrade = etcd.members.find(({ id }) => id === etcd.leader)?.node;
      return talosctl.upgrade(...given);
    };
    const ports = { ...run.ports, talosctl: { ...talosctl, upgrade } };
    const turn = startTurn({ ...run, ports }, change);
    run.progress.nodes.startUpgrade(node.name);
    await simulation.settle(withCordon(ports, node.name, () => bootImage(turn)));
    assert.ok(leaderAtUpgrade !== undefined && leaderAtUpgrade !== node.name);
  });

  it("uses canaryRebootMode for a canary", async () => {
    const { commands } = await bootWith("upgrade-worker", upgradeNormally, {
      request: { canaryRebootMode: "powercycle" },
    });
    assert.equal(commands[0]?.rebootMode, "powercycle");
  });

  it("upgrades one node through the other nodes' endpoints", async () => {
    const { commands, run } = await bootWith("upgrade-control-plane-node", upgradeNormally);
    const [change] = pendingNodes(run, "upgrade-control-plane-node");
    assert.deepEqual(commands, [
      {
        node: change?.address,
        image: change?.image,
        legacy: false,
        rebootMode: "default",
        wait: true,
        endpoints: ["10.5.0.3", "10.5.0.4"],
      },
    ]);
  });

  it("terminates a talosctl that lingers after the node has booted", async () => {
    let signal: AbortSignal | undefined;
    const { simulation } = await bootWith(
      "upgrade-worker",
      ({ talosctl }) =>
        (command, options) => {
          signal = options.signal;
          return talosctl.upgrade(command, options).then(() => new Promise(() => undefined));
        },
    );
    assert.equal(signal?.aborted, true);
    assert.ok(simulation.clock.now() < 600_000);
  });

  it("waits half as long for a lingering talosctl at a pace of 0.5", async () => {
    const endAt = async (pace: number) => {
      const { simulation } = await bootWith(
        "upgrade-worker",
        ({ talosctl }) =>
          (...given) =>
            talosctl.upgrade(...given).then(() => new Promise(() => undefined)),
        { pace },
      );
      return simulation.clock.now();
    };
    assert.equal((await endAt(1)) - (await endAt(0.5)), 60_000);
  });
});

const request = { rebootMode: "default", canaryRebootMode: "powercycle" } as const;
const snapshot = buildSnapshot();

function change(node: string, to = "1.13.0", schematic = vanillaSchematicId): UpgradeNode {
  return {
    kind: node.includes("worker") ? "upgrade-worker" : "upgrade-control-plane-node",
    node,
    address: "10.5.0.2",
    from: "1.12.0",
    to,
    image: `factory.talos.dev/metal-installer/${schematic}:v${to}`,
    legacy: false,
  };
}

describe("rebootModeFor", () => {
  it("reboots the first node of each role as a canary", () => {
    const one = withNode(snapshot, "demo-control-plane-1", { talosVersion: "1.13.0" });
    assert.equal(
      rebootModeFor(change("demo-control-plane-1"), { request, snapshot }),
      "powercycle",
    );
    assert.equal(
      rebootModeFor(change("demo-control-plane-2"), { request, snapshot: one }),
      "default",
    );
    assert.equal(rebootModeFor(change("demo-worker-1"), { request, snapshot: one }), "powercycle");
  });

  it("does not count the node itself as a booted canary", () => {
    const own = withNode(snapshot, "demo-worker-1", { talosVersion: "1.13.0" });
    assert.equal(rebootModeFor(change("demo-worker-1"), { request, snapshot: own }), "powercycle");
  });

  it("treats a new schematic at the same version as a new system", () => {
    const other = "a".repeat(64);
    const replaced = change("demo-worker-1", "1.12.0", other);
    assert.equal(rebootModeFor(replaced, { request, snapshot }), "powercycle");
    const one = withNode(snapshot, "demo-worker-2", {
      schematic: { id: other, factory: undefined },
    });
    assert.equal(rebootModeFor(replaced, { request, snapshot: one }), "default");
  });
});
