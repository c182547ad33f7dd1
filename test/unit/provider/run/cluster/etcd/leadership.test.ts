import assert from "node:assert/strict";
import { PortError, type Ports, type TalosApi } from "../../../../../../provider/ports";
import {
  chooseControlPlaneNode,
  handOffLeadership,
  leads,
  readEtcd,
} from "../../../../../../provider/run/cluster/etcd/leadership";
import type { UpgradeNode } from "../../../../../../provider/model/plan";
import { pendingNodes } from "../../../../../../provider/run/job/progress";
import type { RunState } from "../../../../../../provider/run/job/run-state";
import { buildCommandResult } from "../../../../../support/command-result-builder";
import { buildEtcd } from "../../../../../support/snapshot-builder";
import { simulate, type Simulation } from "../../../../../simulation/simulate";

describe("leadership", () => {
  type EtcdStatus = Awaited<ReturnType<TalosApi["etcdStatus"]>>;

  async function handOff(simulation: Simulation, change: Partial<Ports["talosctl"]> = {}) {
    const run = await simulation.start().begin();
    const { etcd } = simulation.sim;
    const leader = etcd.members.find(({ id }) => id === etcd.leader)?.node ?? "";
    const controlPlane = run.snapshot.nodes.filter(({ role }) => role === "controlplane");
    const node = controlPlane.find(({ name }) => name === leader);
    assert.ok(node !== undefined);
    const ports = { ...run.ports, talosctl: { ...run.ports.talosctl, ...change } };
    await simulation.settle(handOffLeadership(ports, { node, controlPlane }));
    return { leader, follower: etcd.members.find(({ id }) => id === etcd.leader)?.node };
  }

  describe("handOffLeadership", () => {
    it("returns when every member follows a new leader", async () => {
      const { leader, follower } = await handOff(simulate());
      assert.ok(follower !== undefined && follower !== leader);
    });

    it("does not trust exit code 0, and limits its attempts", async () => {
      let attempts = 0;
      const forfeitLeadership: Ports["talosctl"]["forfeitLeadership"] = () => {
        attempts += 1;
        return Promise.resolve(buildCommandResult());
      };
      await assert.rejects(
        handOff(simulate(), { forfeitLeadership }),
        /it is still the leader[^]*Code: LEADER_NOT_HANDED_OFF$/,
      );
      assert.equal(attempts, 3);
    });

    it("ignores a talosctl failure if leadership has moved", async () => {
      const simulation = simulate();
      const { talosctl } = (await simulation.start().begin()).ports;
      const forfeitLeadership: Ports["talosctl"]["forfeitLeadership"] = async (...given) => ({
        ...(await talosctl.forfeitLeadership(...given)),
        exitCode: 1,
      });
      const { leader, follower } = await handOff(simulation, { forfeitLeadership });
      assert.notEqual(follower, leader);
    });
  });

  describe("handOffLeadership until all members agree", () => {
    /** How long a transfer takes if the members' status is altered for ten seconds. */
    async function timeWith(
      alter: (status: EtcdStatus, index: number, leader: string) => EtcdStatus,
    ): Promise<number> {
      const simulation = simulate();
      const run = await simulation.start().begin();
      const controlPlane = run.snapshot.nodes.filter(({ role }) => role === "controlplane");
      const { talos } = run.ports;
      const [status] = await simulation.settle(
        Promise.all(controlPlane.map(({ address }) => talos.etcdStatus(address))),
      );
      const leader = status?.leaderId ?? "";
      const node = controlPlane.find(({ name }) => name === leaderOf(simulation));
      assert.ok(node !== undefined);
      const until = simulation.clock.now() + 10_000;
      const etcdStatus: typeof talos.etcdStatus = async (address) => {
        const real = await talos.etcdStatus(address);
        const index = controlPlane.findIndex((each) => each.address === address);
        return simulation.clock.now() < until ? alter(real, index, leader) : real;
      };
      const ports = { ...run.ports, talos: { ...talos, etcdStatus } };
      const before = simulation.clock.now();
      await simulation.settle(handOffLeadership(ports, { node, controlPlane }));
      return simulation.clock.now() - before;
    }

    it("waits while one member still follows the old leader", async () => {
      for (const slow of [0, 1, 2]) {
        const tookMs = await timeWith((status, index, leader) =>
          index === slow ? { ...status, leaderId: leader } : status,
        );
        assert.ok(tookMs >= 10_000 && tookMs < 20_000, String(tookMs));
      }
    });

    it("waits while there is no leader", async () => {
      const tookMs = await timeWith((status) => ({ ...status, leaderId: "0" }));
      assert.ok(tookMs >= 10_000 && tookMs < 20_000, String(tookMs));
    });

    it("does not wait if all members follow the new leader immediately", async () => {
      assert.ok((await timeWith((status) => status)) < 5_000);
    });
  });

  function leaderOf({ sim }: Simulation): string | undefined {
    return sim.etcd.members.find(({ id }) => id === sim.etcd.leader)?.node;
  }

  describe("leads", () => {
    it("is true only for the leader, and never for a single member", () => {
      const views = buildEtcd(["cp-1", "cp-2", "cp-3"]);
      assert.deepEqual(
        views.map(({ node }) => leads(views, node)),
        [true, false, false],
      );
      assert.equal(leads(buildEtcd(["cp-1"]), "cp-1"), false);
      assert.equal(leads(views, "cp-9"), false);
    });
  });
});

describe("chooseControlPlaneNode", () => {
  function leaderOf({ sim }: Simulation): string {
    return sim.etcd.members.find(({ id }) => id === sim.etcd.leader)?.node ?? "";
  }

  async function choose(
    { settle }: Simulation,
    run: RunState,
    pending: readonly UpgradeNode[],
  ): Promise<string> {
    const [first, ...others] = pending;
    assert.ok(first !== undefined);
    const chosen = await settle(chooseControlPlaneNode(run.ports.talos, [first, ...others]));
    return chosen.node;
  }

  it("chooses the leader last, whichever member it is", async () => {
    for (const seed of [1, 2, 3, 4, 5, 6]) {
      const simulation = simulate({ sim: { seed, kubernetesVersion: "1.35.1" } });
      const run = await simulation.start().begin();
      let pending = pendingNodes(run, "upgrade-control-plane-node");
      const order: string[] = [];
      while (pending.length > 0) {
        const next = await choose(simulation, run, pending);
        order.push(next);
        pending = pending.filter(({ node }) => node !== next);
      }
      assert.equal(order.at(-1), leaderOf(simulation));
      assert.equal(new Set(order).size, 3);
    }
  });

  it("reads the leader at the moment of the choice", async () => {
    const simulation = simulate({ sim: { kubernetesVersion: "1.35.1" } });
    const run = await simulation.start().begin();
    const pending = pendingNodes(run, "upgrade-control-plane-node");
    const first = await choose(simulation, run, pending);
    const { etcd } = simulation.sim;
    etcd.leader = etcd.members.find(({ node }) => node === first)?.id;
    assert.notEqual(await choose(simulation, run, pending), first);
  });

  it("treats an unreachable member as a follower, and rethrows other errors", async () => {
    const simulation = simulate({ sim: { kubernetesVersion: "1.35.1" } });
    const run = await simulation.start().begin();
    const [first, ...others] = pendingNodes(run, "upgrade-control-plane-node");
    assert.ok(first !== undefined);
    const failing = (error: Error) => ({ etcdStatus: () => Promise.reject(error) });
    const unreachable = new PortError({ kind: "unreachable", message: "no response" });
    const chosen = await chooseControlPlaneNode(failing(unreachable), [first, ...others]);
    assert.equal(chosen.node, first.node);
    await assert.rejects(
      chooseControlPlaneNode(failing(new TypeError("ours")), [first, ...others]),
      /ours/,
    );
  });
});

describe("readEtcd", () => {
  it("returns each member's own view", async () => {
    const { sim, settle, start } = simulate();
    const run = await start().begin();
    const nodes = run.snapshot.nodes.filter(({ role }) => role === "controlplane");
    const views = await settle(readEtcd(run.ports.talos, nodes));
    assert.deepEqual(
      views.map(({ node, memberId }) => `${node} ${memberId}`),
      sim.etcd.members.map(({ node, id }) => `${node} ${id.toString(16).padStart(16, "0")}`),
    );
    assert.equal(new Set(views.map(({ leaderId }) => leaderId)).size, 1);
  });

  it("returns only the status of a learner", async () => {
    const { sim, settle, start } = simulate();
    const run = await start().begin();
    const nodes = run.snapshot.nodes.filter(({ role }) => role === "controlplane");
    const member = sim.etcd.members.find(({ id }) => id !== sim.etcd.leader);
    assert.ok(member !== undefined);
    member.isLearner = true;
    const views = await settle(readEtcd(run.ports.talos, nodes));
    const summary = views.map(({ node, isLearner, members }) => [node, isLearner, members.length]);
    assert.deepEqual(
      summary,
      nodes.map(({ name }) => (name === member.node ? [name, true, 0] : [name, false, 3])),
    );
  });

  it("throws if a member is unreachable", async () => {
    const { sim, settle, start } = simulate();
    const run = await start().begin();
    const member = sim.etcd.members[1];
    assert.ok(member !== undefined);
    member.isStarted = false;
    const nodes = run.snapshot.nodes.filter(({ role }) => role === "controlplane");
    await assert.rejects(settle(readEtcd(run.ports.talos, nodes)), PortError);
  });
});
