import assert from "node:assert/strict";
import { defaultDrain } from "../../../../../../provider/inputs/defaults";
import { expectationOf } from "../../../../../../provider/run/cluster/checks/checks";
import {
  upgradeNodeAlone,
  upgradeNode,
} from "../../../../../../provider/run/upgrade/node/upgrade-node";
import { pendingNodes } from "../../../../../../provider/run/job/progress";
import { evictablePods } from "../../../../../../provider/run/cluster/drain/pods";
import type { RunState } from "../../../../../../provider/run/job/run-state";
import { armFault } from "../../../../../../simulator/cluster/faults";
import { withoutDigest } from "../../../../../../simulator/cluster/factory/registry";
import { simulate, type Simulation } from "../../../../../simulation/simulate";
import { mutations } from "../../../../../simulation/assertions";
import { cordonedNodes } from "../../../../../simulation/node-objects";
import { buildPodFacts } from "../../pods";
import { backup } from "../steps/perform";
import { allowing, withoutSurge } from "../../../../../support/request-builder";

const solo = { namespace: "default", name: "solo", replicas: 1, minAvailable: undefined };

describe("upgradeNodeAlone", () => {
  it("names a last replica, and waits until it is ready again", async () => {
    const { sim, start, settle } = simulate({
      sim: { workers: 1, kubernetesVersion: "1.35.1", workloads: [solo] },
      request: { ...withoutSurge, nodes: ["demo-worker-1"] },
    });
    const engine = start();
    const run = await engine.begin();
    run.progress.backup = backup;
    const [change] = pendingNodes(run, "upgrade-worker");
    assert.ok(change !== undefined);
    await settle(upgradeNodeAlone(run, change));
    assert.match(
      engine.ports.reporter.lines.map(({ text }) => text).join("\n"),
      /^demo-worker-1: .*last ready replica of Deployment default\/solo, .*unavailable/m,
    );
    const [deployment] = sim.kubernetes.list("Deployment", "default");
    assert.equal((deployment?.status as { readyReplicas: number }).readyReplicas, 1);
  });

  it("does not warn if a PDB keeps a replica ready throughout", async () => {
    const web = { namespace: "default", name: "web", replicas: 3, minAvailable: 2 };
    const { sim, start, settle } = simulate({
      sim: { workers: 2, kubernetesVersion: "1.35.1", workloads: [web] },
      request: { nodes: ["demo-worker-1"] },
    });
    // All three pods are on this node, as after the other worker's upgrade.
    for (const pod of sim.kubernetes.list("Pod", "default"))
      sim.kubernetes.update({
        ...pod,
        spec: { ...(pod.spec as object), nodeName: "demo-worker-1" },
      });
    const engine = start();
    const run = await engine.begin();
    run.progress.backup = backup;
    const [change] = pendingNodes(run, "upgrade-worker");
    assert.ok(change !== undefined);
    await settle(upgradeNodeAlone(run, change));
    const warnings = engine.ports.reporter.lines.filter(({ kind }) => kind === "warn");
    assert.deepEqual(warnings, []);
  });

  it("does not warn if every workload has a ready replica on another node", async () => {
    const { start, settle } = simulate({
      sim: { workers: 2, kubernetesVersion: "1.35.1", workloads: [] },
      request: { nodes: ["demo-worker-1"] },
    });
    const engine = start();
    const run = await engine.begin();
    run.progress.backup = backup;
    const [change] = pendingNodes(run, "upgrade-worker");
    assert.ok(change !== undefined);
    await settle(upgradeNodeAlone(run, change));
    assert.deepEqual(
      engine.ports.reporter.lines.filter(({ kind }) => kind === "warn"),
      [],
    );
  });
});

type Kind = "upgrade-control-plane-node" | "upgrade-worker";

/** Upgrades a node that already has its image, as it would after the pull step. */
async function upgradeFirst(simulation: Simulation, run: RunState, kind: Kind): Promise<void> {
  const [change] = pendingNodes(run, kind);
  const images = simulation.sim.nodes.get(change?.node ?? "")?.images;
  images?.system.add(withoutDigest(change?.image ?? ""));
  await upgradeUnprepared(simulation, run, kind);
}

async function upgradeUnprepared({ settle }: Simulation, run: RunState, kind: Kind): Promise<void> {
  const [change] = pendingNodes(run, kind);
  assert.ok(change !== undefined);
  await settle(upgradeNode(run, change));
}

const stop = { cause: "cancelled", reason: "the user cancelled it" } as const;
// Kubernetes is up to date, so the first hop upgrades Talos.
const onlyTalos = { kubernetesVersion: "1.35.1" };

describe("upgradeNode", () => {
  it("cordons and drains before the upgrade, and returns only when the cluster is healthy", async () => {
    const simulation = simulate({ sim: { ...onlyTalos, seed: 4 } });
    const run = await simulation.start().begin();
    await upgradeFirst(simulation, run, "upgrade-worker");
    const actions = simulation.sim.log
      .filter(({ node, isMutation }) => isMutation && node === "demo-worker-1")
      .map(({ action }) => action);
    assert.equal(actions[0], "cordon");
    assert.ok(actions.indexOf("upgrade") > 0);
    assert.ok(actions.lastIndexOf("uncordon") > actions.lastIndexOf("upgrade"));
    assert.equal(run.changes.upgraded.get("demo-worker-1")?.to, "1.13.0");
    assert.equal(run.progress.nodes.inFlight.size, 0);
    const observed = await simulation.settle(run.observe());
    assert.ok(
      observed.nodes.every(({ machineReady, kubernetesReady }) => machineReady && kubernetesReady),
    );
    assert.deepEqual(cordonedNodes(simulation.sim), []);
  });

  for (const kind of ["upgrade-worker", "upgrade-control-plane-node"] as const) {
    it(`follows a node to the address with which it comes back (${kind})`, async () => {
      const simulation = simulate({ sim: onlyTalos });
      const { sim, clock } = simulation;
      const run = await simulation.start().begin();
      const node = pendingNodes(run, kind)[0]?.node ?? "";
      const hasGone = (): boolean =>
        sim.log.some((entry) => entry.node === node && entry.action === "down");
      const move = (): void => {
        if (!hasGone()) void clock.after(1_000, move);
        else armFault(sim, { kind: "endpoint-moves", node, address: "10.5.200.9" });
      };
      move();
      await upgradeFirst(simulation, run, kind);
      assert.equal(run.changes.upgraded.get(node)?.to, "1.13.0");
      assert.deepEqual(cordonedNodes(sim), []);
    });
  }

  it("pulls a missing image first, and does not drain if the pull fails", async () => {
    const simulation = simulate({ sim: onlyTalos });
    const { sim } = simulation;
    const run = await simulation.start().begin();
    const [change] = pendingNodes(run, "upgrade-worker");
    const missing = { kind: "image-missing", reference: change?.image ?? "" } as const;
    const clear = armFault(sim, missing);
    await assert.rejects(
      upgradeUnprepared(simulation, run, "upgrade-worker"),
      /Code: IMAGE_NOT_PULLED$/,
    );
    assert.deepEqual(mutations(sim), []);
    clear();
    await upgradeUnprepared(simulation, run, "upgrade-worker");
    const [first, second] = mutations(sim).filter((line) => !/ (Event|Pod) /.test(line));
    assert.match(first ?? "", /^demo-worker-1 pull-image /);
    assert.match(second ?? "", /^demo-worker-1 cordon /);
  });

  it("pulls the image again if it was removed before the drain", async () => {
    const hook = { kind: "command", command: ["long"], timeoutMs: 60_000 } as const;
    const hooks = { beforeRun: [], beforeNode: [hook], afterNode: [], afterRun: [] };
    const simulation = simulate({ sim: onlyTalos, request: { hooks } });
    const { sim } = simulation;
    const run = (): { exitCode: number; outcome: string } => {
      sim.nodes.get("demo-worker-1")?.images.system.clear();
      return { exitCode: 0, outcome: "" };
    };
    const begun = await simulation.start({ external: { run } }).begin();
    await upgradeFirst(simulation, begun, "upgrade-worker");
    assert.match(
      mutations(sim).join("\n"),
      /^demo-worker-1 pull-image [^\n]*\ndemo-worker-1 cordon /m,
    );
  });

  it("does not touch a node that has left the cluster since it was planned", async () => {
    const simulation = simulate({ sim: onlyTalos });
    const run = await simulation.start().begin();
    const nodes = run.snapshot.nodes.filter(({ name }) => name !== "demo-worker-1");
    const left = { ...run, snapshot: { ...run.snapshot, nodes } };
    await assert.rejects(
      upgradeFirst(simulation, left, "upgrade-worker"),
      /demo-worker-1[^]*Code: NODE_LEFT_KUBERNETES$/,
    );
    assert.deepEqual(mutations(simulation.sim), []);
  });

  it("does not touch a node while another is unhealthy", async () => {
    const simulation = simulate({ sim: onlyTalos });
    const run = await simulation.start().begin();
    armFault(simulation.sim, { kind: "kubelet-not-ready", node: "demo-worker-2" });
    await assert.rejects(
      upgradeFirst(simulation, run, "upgrade-worker"),
      /demo-worker-2 is not Ready[^]*Code: CHECKS_FAILED$/,
    );
    assert.deepEqual(mutations(simulation.sim), []);
  });

  it("does not touch a control-plane node while etcd has an alarm", async () => {
    const simulation = simulate({ sim: onlyTalos });
    const run = await simulation.start().begin();
    armFault(simulation.sim, { kind: "etcd-alarm", node: "demo-control-plane-3" });
    await assert.rejects(
      upgradeFirst(simulation, run, "upgrade-control-plane-node"),
      /etcd is out of space[^]*Code: CHECKS_FAILED$/,
    );
    assert.deepEqual(mutations(simulation.sim), []);
  });

  it("does not touch a node after a stop request", async () => {
    const simulation = simulate({ sim: onlyTalos });
    const run = await simulation.start().begin();
    run.stopping.requestStop(stop);
    await assert.rejects(
      upgradeFirst(simulation, run, "upgrade-worker"),
      /before demo-worker-1 went down[^]*Code: RUN_STOPPED$/,
    );
    assert.deepEqual(mutations(simulation.sim), []);
  });

  it("does not reboot a drained node after a last-moment stop request", async () => {
    const simulation = simulate({ sim: { ...onlyTalos, workloads: [] } });
    const run = await simulation.start().begin();
    const isDrained = async () =>
      simulation.sim.log.some(({ action }) => action === "cordon") &&
      (await evictablePods(run.ports.kubernetes, "demo-worker-1")).length === 0;
    let calls = 0;
    // The last request before the upgrade lists the PDBs of the remaining pods.
    const pdbs: typeof run.ports.kubernetes.pdbs = async () => {
      if (await isDrained()) run.stopping.requestStop(stop);
      calls += 1;
      return run.ports.kubernetes.pdbs();
    };
    const ports = { ...run.ports, kubernetes: { ...run.ports.kubernetes, pdbs } };
    await assert.rejects(
      upgradeFirst(simulation, { ...run, ports }, "upgrade-worker"),
      /before demo-worker-1 went down[^]*Code: RUN_STOPPED$/,
    );
    assert.ok(calls > 0);
    const wasAnnotated = simulation.sim.log.some(({ action }) => /upgrade|annotate/.test(action));
    assert.ok(!wasAnnotated);
    assert.deepEqual(cordonedNodes(simulation.sim), []);
  });

  it("does not touch a node with pods that the drain settings protect", async () => {
    const simulation = simulate({
      sim: onlyTalos,
      request: {
        drain: defaultDrain,
      },
    });
    const run = await simulation.start().begin();
    const bare = [buildPodFacts({ controller: undefined })];
    const kubernetes = { ...run.ports.kubernetes, podsOnNode: () => Promise.resolve(bare) };
    await assert.rejects(
      upgradeFirst(simulation, { ...run, ports: { ...run.ports, kubernetes } }, "upgrade-worker"),
      /drain\.barePods[^]*Code: DRAIN_REFUSED$/,
    );
    assert.deepEqual(mutations(simulation.sim), []);
  });

  it("stops before the reboot if the drain is blocked, and restores the cordon", async () => {
    const web = { namespace: "default", name: "web", replicas: 4, minAvailable: 4 };
    const simulation = simulate({ sim: { ...onlyTalos, workloads: [web] }, request: withoutSurge });
    const run = await simulation.start().begin();
    await assert.rejects(upgradeFirst(simulation, run, "upgrade-worker"), /DRAIN_BLOCKED/);
    assert.deepEqual(cordonedNodes(simulation.sim), []);
    assert.ok(!simulation.sim.log.some(({ action }) => /upgrade|reboot|down/.test(action)));
    assert.equal(run.progress.nodes.inFlight.size, 0);
    assert.deepEqual(run.progress.timings.all, []);
  });

  it("deletes pods that a PDB blocks with force-drain, and records their names", async () => {
    const web = { namespace: "default", name: "web", replicas: 4, minAvailable: 4 };
    const simulation = simulate({
      sim: { ...onlyTalos, workloads: [web] },
      request: {
        ...withoutSurge,
        allow: allowing("force-drain:default/web"),
        nodes: ["demo-worker-1"],
      },
    });
    const run = await simulation.start().begin();
    await upgradeFirst(simulation, run, "upgrade-worker");
    const notes = run.progress.notes.all.filter((note) => /despite disruption budgets/.test(note));
    assert.equal(notes.length, 1);
    assert.match(notes[0] ?? "", /^pods deleted from demo-worker-1 [^:]+: default\/web-/);
    assert.deepEqual(
      run.progress.timings.all.map(({ kind }) => kind),
      ["workerMs"],
    );
  });

  it("records a requested schematic change", async () => {
    const id = "376567988ad370138ad8b2698212367b8edcb69b5fd68c80be1f2ec7d603b4ba";
    const simulation = simulate({
      sim: onlyTalos,
      request: {
        schematicId: id,
        allow: allowing("generic-image:iscsi-tools", "generic-image:util-linux-tools"),
        nodes: ["demo-worker-1"],
      },
    });
    const run = await simulation.start().begin();
    await upgradeFirst(simulation, run, "upgrade-worker");
    assert.deepEqual([...expectationOf(run).schematics], [["demo-worker-1", id]]);
    assert.equal(run.progress.verification.isPending("talos"), true);
  });
});
