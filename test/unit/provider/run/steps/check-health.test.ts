import assert from "node:assert/strict";
import type { CommandResult } from "../../../../../provider/ports";
import type { RunState } from "../../../../../provider/run/run-state";
import {
  checkHealth,
  failingHealthCheck,
  isAboutCordons,
} from "../../../../../provider/run/steps/check-health";
import { armFault } from "../../../../../simulator/cluster/faults";
import { buildCommandResult } from "../../../../support/command-result-builder";
import { cordonByHuman } from "../../../../simulation/node-objects";
import { simulate } from "../../../../simulation/simulate";
import { perform } from "./perform";

const failed = buildCommandResult({ exitCode: 1, stderr: "no route to host", durationMs: 1_000 });

async function beginWith(answer: (stopping: RunState["stopping"]) => Promise<CommandResult>) {
  const simulation = simulate();
  const run = await simulation.start().begin();
  const talosctl = { ...run.ports.talosctl, health: () => answer(run.stopping) };
  return { simulation, run: { ...run, ports: { ...run.ports, talosctl } } };
}

describe("step check-health", () => {
  it("is due only where the cluster is to be changed", async () => {
    assert.equal(checkHealth.isDue(await simulate().start().begin()), true);
    const done = simulate({ sim: { talosVersion: "1.13.0", kubernetesVersion: "1.35.1" } });
    assert.equal(checkHealth.isDue(await done.start().begin()), false);
  });

  it("passes on a healthy cluster and changes nothing", async () => {
    const simulation = simulate();
    const engine = simulation.start();
    await perform(simulation, await engine.begin(), checkHealth);
    assert.deepEqual(simulation.sim.log, []);
    assert.ok(engine.ports.reporter.lines.every(({ kind }) => kind === "status"));
  });

  it("passes soon although a human has cordoned a node, and says so", async () => {
    const simulation = simulate();
    cordonByHuman(simulation.sim, "demo-worker-1");
    const engine = simulation.start();
    await perform(simulation, await engine.begin(), checkHealth);
    assert.ok(simulation.clock.now() <= 90_000, `took ${simulation.clock.now()} ms`);
    const said = engine.ports.reporter.lines.filter(({ kind }) => kind === "info");
    assert.match(said.at(-1)?.text ?? "", /These nodes are cordoned[^]*demo-worker-1/);
  });

  it("does not wait for a worker that is gone and that Talos discovery still remembers", async () => {
    const simulation = simulate();
    armFault(simulation.sim, { kind: "operator-removes-worker", node: "demo-worker-2" });
    const engine = simulation.start();
    await perform(simulation, await engine.begin(), checkHealth);
    const said = engine.ports.reporter.lines.map(({ text }) => text);
    assert.ok(said.some((text) => /^Skipped, [^]*: demo-worker-2\./.test(text)));
  });

  it("judges by itself where etcd has a network of its own, which talosctl takes for a failure", async () => {
    const { simulation, run } = await beginWith(() => assert.fail("talosctl was asked"));
    const told: string[] = [];
    const reporter = { ...run.ports.reporter, info: (line: string) => void told.push(line) };
    const etcd = run.snapshot.etcd.map((view) => ({
      ...view,
      members: view.members.map((member) => ({ ...member, peerUrls: ["https://[fd00::2]:2380"] })),
    }));
    const apart = {
      ...run,
      snapshot: { ...run.snapshot, etcd },
      ports: { ...run.ports, reporter },
    };
    await perform(simulation, apart, checkHealth);
    assert.match(told.at(-1) ?? "", /cannot judge [^]*fd00::2/);
    const [node] = simulation.sim.nodes.values();
    node?.diagnostics.push({ message: "an address is taken", details: [] });
    await assert.rejects(perform(simulation, apart, checkHealth), /address is taken/);
  });

  it("gives talosctl the addresses that Kubernetes lists, where it reaches nodes at others", async () => {
    const simulation = simulate();
    const run = await simulation.start().begin();
    const asked: unknown[] = [];
    const { talosctl } = run.ports;
    const health: typeof talosctl.health = (_node, options) => {
      asked.push(options.nodes);
      return Promise.resolve({ ...failed, exitCode: 0 });
    };
    const nodes = run.snapshot.nodes.map((node, at) => ({ ...node, address: `100.64.0.${at}` }));
    const ports = { ...run.ports, talosctl: { ...talosctl, health } };
    const byVpn = { ...run, ports, snapshot: { ...run.snapshot, nodes } };
    await simulation.settle(checkHealth.action(byVpn, 300_000));
    const [controlPlane, workers] = [
      ["10.5.0.2", "10.5.0.3", "10.5.0.4"],
      ["10.5.0.5", "10.5.0.6"],
    ];
    assert.deepEqual(asked, [{ controlPlane, workers }]);
  });

  it("names what ended talosctl where the check has said nothing yet", async () => {
    const simulation = simulate();
    const run = await simulation.start().begin();
    armFault(simulation.sim, { kind: "kubernetes-api-away" });
    await assert.rejects(
      perform(simulation, run, checkHealth),
      /all k8s nodes to report: [^]*the Kubernetes API does not answer[^]*Code: HEALTH_CHECK_FAILED$/,
    );
  });

  it("names the check of talosctl that fails, cordon or not", async () => {
    for (const cordoned of [false, true]) {
      const simulation = simulate();
      if (cordoned) cordonByHuman(simulation.sim, "demo-worker-1");
      const run = await simulation.start().begin();
      armFault(simulation.sim, { kind: "kubelet-not-ready", node: "demo-worker-2" });
      simulation.clock.advance(1_000);
      await assert.rejects(
        perform(simulation, run, checkHealth),
        /all k8s nodes to report ready: [^]*demo-worker-2[^]*Code: HEALTH_CHECK_FAILED$/,
      );
    }
  });

  it("tells what talosctl said where it came to no check", async () => {
    const { simulation, run } = await beginWith(() => Promise.resolve(failed));
    await assert.rejects(
      perform(simulation, run, checkHealth),
      /no route to host[^]*Code: HEALTH_CHECK_FAILED$/,
    );
  });

  it("calls a talosctl that was interrupted a stop, and no failure", async () => {
    const { simulation, run } = await beginWith((stopping) => {
      stopping.ask({ cause: "cancelled", reason: "a human asked for it" });
      return Promise.resolve(failed);
    });
    await assert.rejects(
      perform(simulation, run, checkHealth),
      /before it changed anything[^]*Code: RUN_STOPPED$/,
    );
  });

  it("does not take the word of talosctl for it", async () => {
    const simulation = simulate();
    const run = await simulation.start().begin();
    armFault(simulation.sim, { kind: "etcd-alarm", node: "demo-control-plane-1" });
    await assert.rejects(
      perform(simulation, run, checkHealth),
      /etcd-alarms: etcd is out of space[^]*talosctl etcd defrag[^]*Code: CHECKS_FAILED$/,
    );
  });
});

// The form of the lines: pkg/cluster/check/check.go and pkg/conditions (v1.9 to v1.14).
const output = [
  'discovered nodes: ["10.5.0.2"]',
  "waiting for etcd to be healthy: ...",
  "waiting for etcd to be healthy: OK",
  "waiting for kube-proxy to report ready: SKIP",
  "waiting for all k8s nodes to report schedulable: ...",
  "waiting for all k8s nodes to report schedulable: some nodes are not schedulable: [demo-worker-1]",
].join("\n");

describe("failingHealthCheck", () => {
  it("is the last one that was waited for, with its last answer", () => {
    assert.deepEqual(failingHealthCheck(`${output}\nhealthcheck error: rpc error\n`), {
      name: "all k8s nodes to report schedulable",
      answer: "some nodes are not schedulable: [demo-worker-1]",
    });
  });

  it("is none where the last one passed, or nothing was waited for", () => {
    assert.equal(failingHealthCheck(output.split("\n").slice(0, 3).join("\n")), undefined);
    assert.equal(failingHealthCheck("error: no route to host"), undefined);
  });
});

describe("isAboutCordons", () => {
  const ours = [{ cordonMark: "false" }];
  const human = [{ cordonMark: undefined }];

  it("attributes the last check to any cordon", () => {
    const name = "all k8s nodes to report schedulable";
    assert.equal(isAboutCordons(name, human), true);
    assert.equal(isAboutCordons(name, []), false);
  });

  it("attributes a CoreDNS without a place to what a run of ours left, not to a human", () => {
    assert.equal(isAboutCordons("coredns to report ready", ours), true);
    assert.equal(isAboutCordons("coredns to report ready", human), false);
  });

  it("attributes nothing else", () => {
    assert.equal(isAboutCordons("etcd to be healthy", ours), false);
  });
});
