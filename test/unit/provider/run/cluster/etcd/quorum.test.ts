import assert from "node:assert/strict";
import type { UpgradeError } from "../../../../../../provider/errors/upgrade-error";
import { PortError } from "../../../../../../provider/ports";
import {
  controlPlaneNow,
  guardEtcd,
  keepsQuorum,
  isSafeNow,
  obstacleReader,
  obstaclesToRollback,
} from "../../../../../../provider/run/cluster/etcd/quorum";
import type { RunState } from "../../../../../../provider/run/job/run-state";
import type { Fault } from "../../../../../../simulator/cluster/fault";
import { armFault } from "../../../../../../simulator/cluster/faults";
import type { SimulatedCluster } from "../../../../../../simulator/cluster/types";
import { simulate, type Simulation } from "../../../../../simulation/simulate";
import { sampleError } from "../../../../../support/sample-error";
import type { Node } from "../../../../../../provider/model/node";
import { requireConditions } from "../../../../../../provider/run/cluster/workloads/require-conditions";
import { buildSnapshot, withEtcdView } from "../../../../../support/snapshot-builder";
import { allowing } from "../../../../../support/request-builder";

async function guard(simulation: Simulation, run: RunState): Promise<void> {
  const node = run.snapshot.nodes.find(({ role }) => role === "controlplane");
  assert.ok(node !== undefined);
  await simulation.settle(guardQuorum(run, node));
}

function stop(sim: SimulatedCluster, index: number): { readonly start: () => void } {
  const member = sim.etcd.members[index];
  assert.ok(member !== undefined);
  member.isStarted = false;
  return { start: () => void (member.isStarted = true) };
}

async function guardQuorum(run: RunState, node: Node): Promise<void> {
  const before = `before ${node.name} went down`;
  await requireConditions(run, [keepsQuorum(run, node)], { node: node.name, before });
}

describe("keepsQuorum", () => {
  it("requires two polls of a healthy etcd", async () => {
    const simulation = simulate();
    const run = await simulation.start().begin();
    const observe = () => assert.fail("all members respond at their known addresses");
    await guard(simulation, { ...run, observe });
    assert.ok(simulation.clock.now() >= 2_000);
  });

  const between: Record<string, readonly [(simulation: Simulation) => unknown, boolean]> = {
    "a short wait": [({ settle, start }) => settle(start().ports.clock.sleep(20_000)), false],
    "a long wait": [({ settle, start }) => settle(start().ports.clock.sleep(40_000)), true],
    "an election": [({ sim }) => (sim.etcd.term += 1), true],
    // It outlasts the retries of a dropped read.
    "a member's restart": [({ sim, clock }) => clock.after(1_300, stop(sim, 2).start), true],
  };
  for (const [title, [happen, isRepeated]] of Object.entries(between))
    it(`${isRepeated ? "polls twice again" : "counts its earlier pass"} after ${title}`, async () => {
      const simulation = simulate();
      const run = await simulation.start().begin();
      await guard(simulation, run);
      await happen(simulation);
      const started = simulation.clock.now();
      await guard(simulation, run);
      assert.equal(simulation.clock.now() - started >= 2_000, isRepeated);
    });

  const third = "demo-control-plane-3";
  const downtime = ["control-plane-downtime"] as const;
  /** The members, a fault, what is allowed, and whether a member may go down or the components may restart. */
  const rows: readonly (readonly [
    1 | 2 | 3,
    Fault | "down" | undefined,
    boolean,
    boolean,
    boolean,
  ])[] = [
    [3, undefined, false, true, true],
    [3, "down", false, false, false],
    [3, "down", true, false, false],
    [3, { kind: "etcd-learner", node: third }, false, false, false],
    [3, { kind: "etcd-alarm", node: third }, true, false, false],
    [3, { kind: "etcd-lists-differ", node: third }, false, false, false],
    [3, { kind: "etcd-lagging", node: third, entries: 20_000 }, false, false, false],
    [2, undefined, false, false, true],
    [2, undefined, true, true, true],
    [1, undefined, false, false, true],
    [1, undefined, true, true, true],
  ];
  for (const [controlPlanes, fault, allowsDowntime, mayGoDown, mayRestart] of rows) {
    const state = typeof fault === "object" ? fault.kind : (fault ?? "healthy");
    it(`${mayGoDown ? "passes" : "refuses"} with ${controlPlanes} members, ${state}${allowsDowntime ? ", downtime allowed" : ""}`, async () => {
      const simulation = simulate({
        sim: { controlPlanes, workers: 0, workloads: [] },
        request: { allow: allowsDowntime ? allowing(...downtime) : [] },
      });
      const run = await simulation.start().begin();
      if (fault === "down") stop(simulation.sim, 2);
      else if (fault !== undefined) armFault(simulation.sim, fault);
      const passes = (work: Promise<void>): Promise<boolean> =>
        work.then(
          () => true,
          (error: UpgradeError) => (error.code === "QUORUM_AT_RISK" ? false : assert.fail(error)),
        );
      assert.equal(await passes(guard(simulation, run)), mayGoDown);
      assert.equal(await passes(simulation.settle(guardEtcd(run))), mayRestart);
    });
  }

  it("confirms only etcd, and ends at a stop request", async () => {
    const simulation = simulate();
    const run = await simulation.start().begin();
    await guard(simulation, run);
    assert.equal(run.progress.health.latest?.isComplete, false);
    run.stopping.requestStop({ cause: "cancelled", reason: "the user cancelled it" });
    await assert.rejects(guard(simulation, run), /before demo-control-plane-1 went down/);
    await assert.rejects(simulation.settle(guardEtcd(run)), /before Kubernetes was changed/);
  });

  it("waits for a member that comes back", async () => {
    const simulation = simulate();
    const run = await simulation.start().begin();
    const member = stop(simulation.sim, 2);
    simulation.clock.after(30_000, () => {
      member.start();
    });
    await guard(simulation, run);
    assert.ok(simulation.clock.now() >= 30_000);
  });

  it("waits for a lagging member, however small the lag", async () => {
    const simulation = simulate();
    const run = await simulation.start().begin();
    const node = "demo-control-plane-3";
    const clear = armFault(simulation.sim, { kind: "etcd-lagging", node, entries: 40 });
    simulation.clock.after(30_000, clear);
    await guard(simulation, run);
    assert.ok(simulation.clock.now() >= 30_000);
  });

  it("passes under constant writes if every member keeps up", async () => {
    const simulation = simulate({ sim: { etcdWritesBetweenPolls: 2_000 } });
    const run = await simulation.start().begin();
    await guard(simulation, run);
    assert.ok(simulation.clock.now() < 10_000);
  });

  it("finds a member whose address has changed", async () => {
    const simulation = simulate();
    const run = await simulation.start().begin();
    const node = "demo-control-plane-3";
    armFault(simulation.sim, { kind: "endpoint-moves", node, address: "10.5.200.9" });
    await guard(simulation, run);
    assert.ok(simulation.clock.now() < 60_000);
  });

  it("finds a member that joined after the last observation", async () => {
    const simulation = simulate();
    const run = await simulation.start().begin();
    const joined = "demo-control-plane-3";
    const nodes = run.snapshot.nodes.filter(({ name }) => name !== joined);
    await guard(simulation, { ...run, snapshot: { ...run.snapshot, nodes } });
    assert.ok(simulation.clock.now() < 60_000);
  });

  it("refuses if a member stays down, and names it", async () => {
    const simulation = simulate();
    const run = await simulation.start().begin();
    stop(simulation.sim, 2);
    await assert.rejects(guard(simulation, run), /demo-control-plane-3[^]*Code: QUORUM_AT_RISK$/);
  });

  it("transfers leadership first, and passes only when another member leads", async () => {
    const simulation = simulate();
    const run = await simulation.start().begin();
    const { etcd } = simulation.sim;
    const leader = etcd.members.find(({ id }) => id === etcd.leader)?.node;
    const node = run.snapshot.nodes.find(({ name }) => name === leader);
    assert.ok(node !== undefined);
    assert.equal(await simulation.settle(isSafeNow(run, node)), false);
    await simulation.settle(guardQuorum(run, node));
    assert.notEqual(etcd.members.find(({ id }) => id === etcd.leader)?.node, leader);
    assert.equal(await simulation.settle(isSafeNow(run, node)), true);
  });

  it("transfers leadership after another member's address has changed", async () => {
    const simulation = simulate();
    const run = await simulation.start().begin();
    const { etcd } = simulation.sim;
    const leader = etcd.members.find(({ id }) => id === etcd.leader)?.node;
    const controlPlane = run.snapshot.nodes.filter(({ role }) => role === "controlplane");
    const node = controlPlane.find(({ name }) => name === leader);
    const other = controlPlane.find(({ name }) => name !== leader);
    assert.ok(node !== undefined && other !== undefined);
    const address = "10.5.200.9";
    armFault(simulation.sim, { kind: "endpoint-moves", node: other.name, address });
    await simulation.settle(guardQuorum(run, node));
    assert.equal(await simulation.settle(isSafeNow(run, node)), true);
    assert.deepEqual(await simulation.settle(obstacleReader(run, node.name)()), []);
  });

  it("ignores the installing node's own lag, but not another member's", async () => {
    const simulation = simulate();
    const run = await simulation.start().begin();
    const [node = "", other = ""] = [...simulation.sim.nodes.keys()];
    armFault(simulation.sim, { kind: "etcd-lagging", node, entries: 100_000 });
    assert.deepEqual(await simulation.settle(obstacleReader(run, node)()), []);
    const [obstacle] = await simulation.settle(obstacleReader(run, other)());
    assert.match(obstacle?.what ?? "", new RegExp(`^etcd on ${node} `));
  });

  it("gives up on a leader that keeps being re-elected", async () => {
    const simulation = simulate();
    const run = await simulation.start().begin();
    const { etcd } = simulation.sim;
    const { leader } = etcd;
    const name = etcd.members.find(({ id }) => id === leader)?.node;
    const node = run.snapshot.nodes.find((each) => each.name === name);
    assert.ok(node !== undefined);
    const { talosctl } = run.ports;
    const forfeitLeadership: typeof talosctl.forfeitLeadership = async (...given) => {
      const result = await talosctl.forfeitLeadership(...given);
      simulation.clock.after(1_000, () => void (etcd.leader = leader));
      return result;
    };
    const ports = { ...run.ports, talosctl: { ...talosctl, forfeitLeadership } };
    await assert.rejects(
      simulation.settle(guardQuorum({ ...run, ports }, node)),
      /elected again[^]*Code: LEADER_NOT_HANDED_OFF$/,
    );
  });

  it("does not count polls with different leaders or terms as consecutive", async () => {
    const simulation = simulate();
    const run = await simulation.start().begin();
    const { etcd } = simulation.sim;
    let isFlapping = true;
    const flap = (): void => {
      if (!isFlapping) return;
      etcd.term += 1;
      simulation.clock.after(1_500, flap);
    };
    flap();
    simulation.clock.after(20_000, () => void (isFlapping = false));
    await guard(simulation, run);
    assert.ok(simulation.clock.now() >= 20_000);
  });
});

describe("isSafeNow", () => {
  it("is false if a member is unreachable, and rethrows other errors", async () => {
    const simulation = simulate();
    const run = await simulation.start().begin();
    const node = run.snapshot.nodes.find(({ role }) => role === "worker");
    assert.ok(node !== undefined);
    assert.equal(await simulation.settle(isSafeNow(run, node)), true);
    const failing = (error: Error): RunState => ({
      ...run,
      ports: {
        ...run.ports,
        talos: { ...run.ports.talos, etcdMembers: () => Promise.reject(error) },
      },
    });
    const disconnected = failing(new PortError({ kind: "unreachable", message: "no response" }));
    assert.equal(await simulation.settle(isSafeNow(disconnected, node)), false);
    const unreachable = sampleError("CLUSTER_UNREACHABLE", {
      values: { reason: "no quorum" },
    });
    const unseen = { ...disconnected, observe: () => Promise.reject(unreachable) };
    assert.equal(await simulation.settle(isSafeNow(unseen, node)), false);
    const [obstacle] = await simulation.settle(obstacleReader(unseen, node.name)());
    assert.deepEqual([obstacle?.what.includes("no quorum"), obstacle?.remedy], [true, ""]);
    const buggy = failing(new TypeError("ours"));
    await assert.rejects(simulation.settle(isSafeNow(buggy, node)), /ours/);
  });
});

describe("guardEtcd", () => {
  it("names what blocks a restart of the components: a learner or an alarm", async () => {
    const node = "demo-control-plane-2";
    for (const [kind, expected] of [
      ["etcd-learner", /learner/],
      ["etcd-alarm", /out of space \(alarm on demo-control-plane-2\)[^]*talosctl etcd defrag/],
    ] as const) {
      const simulation = simulate();
      const run = await simulation.start().begin();
      armFault(simulation.sim, { kind, node });
      await assert.rejects(simulation.settle(guardEtcd(run)), expected);
    }
  });
});

const name = "demo-control-plane-3";

describe("controlPlaneNow", () => {
  it("updates a node's address, and leaves the others unchanged", async () => {
    const simulation = simulate();
    const run = await simulation.start().begin();
    const { nodes } = run.snapshot;
    armFault(simulation.sim, { kind: "endpoint-moves", node: name, address: "10.5.200.9" });
    const now = await simulation.settle(controlPlaneNow(run, nodes));
    const expected = nodes.map((node) =>
      node.name === name ? { ...node, address: "10.5.200.9" } : node,
    );
    assert.deepEqual(now, expected);
  });

  it("keeps the last state of an unreadable or replaced node", async () => {
    const simulation = simulate();
    const run = await simulation.start().begin();
    const [one, two, three] = run.snapshot.nodes.filter(({ role }) => role === "controlplane");
    assert.ok(one !== undefined && two !== undefined && three !== undefined);
    const node = simulation.sim.nodes.get(one.name);
    assert.ok(node !== undefined);
    node.isUp = false;
    const replaced = { ...two, address: "10.5.0.99", systemUuid: "another" };
    const moved = { ...three, address: "10.5.0.98" };
    const now = await simulation.settle(controlPlaneNow(run, [one, replaced, moved]));
    assert.deepEqual(now, [one, replaced, three]);
  });

  it("adds a control-plane node that has joined, but no worker", async () => {
    const simulation = simulate();
    const run = await simulation.start().begin();
    const all = run.snapshot.nodes.filter(({ role }) => role === "controlplane");
    const now = await simulation.settle(controlPlaneNow(run, all.slice(0, 2)));
    assert.deepEqual(now, all);
  });
});

describe("obstaclesToRollback", () => {
  for (const [title, members, down, allowsDowntime, other, isSafe] of [
    ["all members are healthy", 3, [], false, {}, true],
    ["only its own member is down", 3, [1], false, {}, true],
    ["another member is down", 3, [2], true, {}, false],
    ["its own member and another are down", 5, [1, 2], true, {}, false],
    ["no member responds", 3, [1, 2, 3], true, {}, false],
    ["another member has no leader", 3, [1], false, { leaderId: "0" }, false],
    ["etcd has an alarm", 3, [1], false, { alarms: ["NOSPACE"] }, false],
    ["there are two members", 2, [], false, {}, false],
    ["the only member is down, and downtime is allowed", 1, [1], true, {}, true],
  ] as const)
    it(`finds ${isSafe ? "none" : "one"} if ${title}`, () => {
      const all = withEtcdView(
        buildSnapshot({ controlPlaneNodes: members }),
        "demo-control-plane-3",
        other,
      );
      const etcd = all.etcd.filter(({ node }) => !down.some((each) => node.endsWith(`-${each}`)));
      const obstacles = obstaclesToRollback({ ...all, etcd }, "demo-control-plane-1", {
        allowsDowntime,
      });
      assert.equal(obstacles.length === 0, isSafe);
    });
});
