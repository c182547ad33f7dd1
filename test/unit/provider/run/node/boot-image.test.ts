import assert from "node:assert/strict";
import { cordonMark } from "../../../../../provider/model/node";
import type { UpgradeNode } from "../../../../../provider/model/plan";
import type { CommandResult, Talosctl, UpgradeCommand } from "../../../../../provider/ports";
import { drain } from "../../../../../provider/run/drain/drain";
import type { ReplacedPods } from "../../../../../provider/run/drain/pods";
import {
  bootImage,
  installAndReboot,
  rebootModeFor,
} from "../../../../../provider/run/node/boot-image";
import { pendingNodes } from "../../../../../provider/run/progress";
import type { RunState } from "../../../../../provider/run/run-state";
import { startMember, stopMember } from "../../../../../simulator/cluster/etcd/membership";
import { armFault } from "../../../../../simulator/cluster/faults";
import { buildCommandResult } from "../../../../support/command-result-builder";
import { buildSnapshot, vanillaSchematicId, withNode } from "../../../../support/snapshot-builder";
import { simulate, type Simulation, type SimulationOptions } from "../../../../simulation/simulate";

const onlyTalos = { kubernetesVersion: "1.35.1" };

/** How talosctl misbehaves on one node of a cluster; gives how often it was asked, and the run. */
async function bootWith(
  kind: "upgrade-control-plane-node" | "upgrade-worker",
  misbehave: (scenario: {
    readonly simulation: Simulation;
    readonly talosctl: Talosctl;
    readonly node: string;
    readonly tries: number;
  }) => Talosctl["upgrade"],
  options: SimulationOptions = {},
): Promise<{ asked: readonly UpgradeCommand[]; run: RunState; simulation: Simulation }> {
  const simulation = simulate({ sim: onlyTalos, ...options });
  const begun = await simulation.start().begin();
  const [change] = pendingNodes(begun, kind);
  const node = begun.snapshot.nodes.find(({ name }) => name === change?.node);
  assert.ok(change !== undefined && node !== undefined);
  const asked: UpgradeCommand[] = [];
  const { talosctl } = begun.ports;
  const upgrade: Talosctl["upgrade"] = (...given) => {
    asked.push(given[0]);
    const scenario = { simulation, talosctl, node: node.name, tries: asked.length };
    return misbehave(scenario)(...given);
  };
  const run = { ...begun, ports: { ...begun.ports, talosctl: { ...talosctl, upgrade } } };
  const { request, ports } = begun;
  // As it is when its drain is over.
  await simulation.settle(
    ports.kubernetes.patchNode(node.name, {
      unschedulable: true,
      annotations: { [cordonMark]: "false" },
    }),
  );
  const { drain: settings, allow } = request;
  const replaced: ReplacedPods = new Map();
  const emptied = { evicted: new Set<string>(), deleted: new Set<string>(), replaced };
  await simulation.settle(drain(ports, { node: node.name, settings, allow, ...emptied }));
  await simulation.settle(bootImage(run, { node, change, deadlineMs: 1_800_000, replaced }));
  return { asked, run, simulation };
}

const well = buildCommandResult();
const killed: CommandResult = { ...well, exitCode: undefined, signal: "SIGKILL" };

function ended(end: Partial<CommandResult>): Talosctl["upgrade"] {
  return () => Promise.resolve({ ...well, ...end });
}

function upgradeWell({ talosctl }: { readonly talosctl: Talosctl }): Talosctl["upgrade"] {
  return (...given) => talosctl.upgrade(...given);
}

/** A talosctl whose installer works until it is ended, and an etcd in which another member is gone for as long. */
function installWhileAnotherGoes({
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
  it("notes what the node runs then, and in which boot it was told", async () => {
    const { run, simulation } = await bootWith("upgrade-worker", upgradeWell);
    const [name] = run.record.upgraded.keys();
    assert.ok(name !== undefined);
    assert.equal(simulation.sim.nodes.get(name)?.running.talosVersion, "1.13.0");
    const leftBoot = run.record.leftBoots.get(name);
    assert.ok(leftBoot !== undefined && leftBoot !== simulation.sim.nodes.get(name)?.bootId);
  });

  // reference: talosctl exits by what its own stream tells (v1.9 to v1.14 cmd/talosctl/pkg/talos/action/tracker.go).
  it("resolves an exit 1 after a good upgrade by looking", async () => {
    const { asked } = await bootWith("upgrade-worker", ({ talosctl }) => async (...given) => ({
      ...(await talosctl.upgrade(...given)),
      exitCode: 1,
      stderr: "rpc error: code = Unavailable desc = error reading from server: EOF",
    }));
    assert.equal(asked.length, 1);
  });

  it("resolves a kill in the middle of a good upgrade by looking", async () => {
    const { asked } = await bootWith("upgrade-worker", ({ talosctl, simulation }) => (...given) => {
      void talosctl.upgrade(...given);
      return new Promise((resolve) => {
        simulation.clock.after(15_000, () => {
          resolve(
            buildCommandResult({ exitCode: undefined, signal: "SIGKILL", durationMs: 15_000 }),
          );
        });
      });
    });
    assert.equal(asked.length, 1);
  });

  it("does not believe an exit 0 without an upgrade, and does not ask again for it", async () => {
    let tries = 0;
    const lazy = ({ tries: count }: { tries: number }): Talosctl["upgrade"] => {
      tries = count;
      return ended({});
    };
    await assert.rejects(bootWith("upgrade-worker", lazy), /Code: NODE_NOT_UPGRADED$/);
    assert.equal(tries, 1);
  });

  it("does not ask again for a node that somebody has made schedulable meanwhile", async () => {
    const uncordon = ({ simulation, node }: { simulation: Simulation; node: string }) => {
      armFault(simulation.sim, { kind: "operator-uncordons", node });
      return refused;
    };
    await assert.rejects(bootWith("upgrade-worker", uncordon), /Code: DRAIN_OVERRULED$/);
  });

  it("asks again after a refusal for an upgrade that is under way, a minute later", async () => {
    const { asked, simulation } = await bootWith("upgrade-worker", ({ tries, talosctl }) =>
      tries < 3 ? refused : upgradeWell({ talosctl }),
    );
    assert.equal(asked.length, 3);
    assert.ok(simulation.clock.now() >= 120_000);
  });

  it("asks again at the address that the node has got meanwhile", async () => {
    const address = "10.5.200.7";
    const { asked } = await bootWith("upgrade-worker", ({ simulation, node, tries, talosctl }) => {
      if (tries > 1) return upgradeWell({ talosctl });
      armFault(simulation.sim, { kind: "endpoint-moves", node, address });
      return refused;
    });
    assert.deepEqual(
      asked.slice(1).map(({ node }) => node),
      [address],
    );
  });

  it("gives up on a node that refuses for ever", async () => {
    await assert.rejects(
      bootWith("upgrade-worker", () => refused),
      /refused the upgrade 5 times[^]*Code: NODE_BUSY$/,
    );
  });

  it("gives up on a control-plane node that may never go down when its installer is done", async () => {
    await assert.rejects(
      bootWith("upgrade-control-plane-node", installWhileAnotherGoes),
      (error: Error) => {
        assert.match(
          error.message,
          /demo-control-plane-[^]*does not answer[^]*Code: QUORUM_AT_RISK$/,
        );
        return true;
      },
    );
  });

  it("does not ask again while another node is down for somebody else", async () => {
    await assert.rejects(
      bootWith("upgrade-worker", ({ simulation, tries, talosctl }) => {
        const other = simulation.sim.nodes.get("demo-worker-2");
        assert.ok(other !== undefined);
        other.isUp = false;
        return tries === 1 ? refused : upgradeWell({ talosctl });
      }),
      /demo-worker-2[^]*Code: CHECKS_FAILED$/,
    );
  });

  it("has a node hand off that has become the leader since the guard", async () => {
    const simulation = simulate({ sim: onlyTalos });
    const run = await simulation.start().begin();
    const [change] = pendingNodes(run, "upgrade-control-plane-node");
    const node = run.snapshot.nodes.find(({ name }) => name === change?.node);
    assert.ok(change !== undefined && node !== undefined);
    const { etcd } = simulation.sim;
    etcd.leader = etcd.members.find((member) => member.node === node.name)?.id;
    let leaderWhenAsked: string | undefined;
    const { talosctl } = run.ports;
    const upgrade: Talosctl["upgrade"] = (...given) => {
      leaderWhenAsked = etcd.members.find(({ id }) => id === etcd.leader)?.node;
      return talosctl.upgrade(...given);
    };
    const ports = { ...run.ports, talosctl: { ...talosctl, upgrade } };
    const boot = { node, change, deadlineMs: 1_800_000, replaced: new Map() };
    await simulation.settle(bootImage({ ...run, ports }, boot));
    assert.ok(leaderWhenAsked !== undefined && leaderWhenAsked !== node.name);
  });

  it("reboots as the request says for a canary", async () => {
    const { asked } = await bootWith("upgrade-worker", upgradeWell, {
      request: { canaryRebootMode: "powercycle" },
    });
    assert.equal(asked[0]?.rebootMode, "powercycle");
  });
});

describe("installAndReboot", () => {
  // Kubernetes is there already: the first hop of the plan is that of Talos.
  const onlyTalos = { sim: { kubernetesVersion: "1.35.1" } };

  const obstacles = (): Promise<readonly []> => Promise.resolve([]);
  const expected = { extensions: [], schematic: undefined, extensionsMayGo: false };
  const machine = { systemUuid: "", names: [] };
  const request = {
    ...machine,
    expected,
    rebootMode: "default",
    obstacles,
    deadlineMs: 1_800_000,
  } as const;

  it("brings one node to its image, through endpoints beside it", async () => {
    const { sim, settle, start } = simulate(onlyTalos);
    const run = await start().begin();
    const [change] = pendingNodes(run, "upgrade-control-plane-node");
    assert.ok(change !== undefined);
    const asked: UpgradeCommand[] = [];
    const { talosctl } = run.ports;
    const ports = {
      ...run.ports,
      talosctl: {
        ...talosctl,
        upgrade: (...call: Parameters<typeof talosctl.upgrade>) => {
          asked.push(call[0]);
          return talosctl.upgrade(...call);
        },
      },
    };
    const { reboot, leftBoot } = await settle(installAndReboot(ports, { ...request, change }));
    assert.ok(reboot.kind === "booted");
    assert.notEqual(leftBoot, sim.nodes.get(change.node)?.bootId);
    assert.equal(sim.nodes.get(change.node)?.running.talosVersion, "1.13.0");
    assert.deepEqual(asked, [
      {
        node: change.address,
        image: change.image,
        legacy: false,
        rebootMode: "default",
        endpoints: ["10.5.0.3", "10.5.0.4"],
      },
    ]);
  });

  it("ends a talosctl that lingers after the node is seen to be done", async () => {
    const { clock, settle, start } = simulate(onlyTalos);
    const run = await start({ talosctlFault: () => "hangs-after-success" }).begin();
    const [change] = pendingNodes(run, "upgrade-worker");
    assert.ok(change !== undefined);
    let signal: AbortSignal | undefined;
    const { talosctl } = run.ports;
    const ports = {
      ...run.ports,
      talosctl: {
        ...talosctl,
        upgrade: (...call: Parameters<typeof talosctl.upgrade>) => {
          signal = call[1].signal;
          return talosctl.upgrade(...call);
        },
      },
    };
    await settle(installAndReboot(ports, { ...request, change }));
    assert.equal(signal?.aborted, true);
    assert.ok(clock.now() < 600_000, `took ${clock.now()} ms`);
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

  it("does not take the node itself for one that has proven the system", () => {
    const own = withNode(snapshot, "demo-worker-1", { talosVersion: "1.13.0" });
    assert.equal(rebootModeFor(change("demo-worker-1"), { request, snapshot: own }), "powercycle");
  });

  it("takes another schematic of the same version for a new system", () => {
    const other = "a".repeat(64);
    const replaced = change("demo-worker-1", "1.12.0", other);
    assert.equal(rebootModeFor(replaced, { request, snapshot }), "powercycle");
    const one = withNode(snapshot, "demo-worker-2", {
      schematic: { id: other, factory: undefined },
    });
    assert.equal(rebootModeFor(replaced, { request, snapshot: one }), "default");
  });
});
