import assert from "node:assert/strict";
import type { Message } from "../../../../../../provider/errors/message";
import { render } from "../../../../../../provider/errors/render";
import type { CommandResult } from "../../../../../../provider/ports";
import type { RunState } from "../../../../../../provider/run/job/run-state";
import {
  checkHealth,
  failingHealthCheck,
  isAboutCordons,
} from "../../../../../../provider/run/upgrade/steps/check-health";
import { armFault } from "../../../../../../simulator/cluster/faults";
import { buildCommandResult } from "../../../../../support/command-result-builder";
import { cordonByHuman } from "../../../../../simulation/node-objects";
import { simulate } from "../../../../../simulation/simulate";
import { perform } from "./perform";

const failed = buildCommandResult({ exitCode: 1, stderr: "no route to host", durationMs: 1_000 });

async function beginWith(health: (stopping: RunState["stopping"]) => Promise<CommandResult>) {
  const simulation = simulate();
  const run = await simulation.start().begin();
  const talosctl = { ...run.ports.talosctl, health: () => health(run.stopping) };
  return { simulation, run: { ...run, ports: { ...run.ports, talosctl } } };
}

describe("step check-health", () => {
  it("is due only if the cluster will be changed", async () => {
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

  it("passes quickly with a node that the user cordoned, and reports it", async () => {
    const simulation = simulate();
    cordonByHuman(simulation.sim, "demo-worker-1");
    const engine = simulation.start();
    await perform(simulation, await engine.begin(), checkHealth);
    assert.ok(simulation.clock.now() <= 90_000, `took ${simulation.clock.now()} ms`);
    const lines = engine.ports.reporter.lines.filter(({ kind }) => kind === "info");
    assert.match(lines.at(-1)?.text ?? "", /These nodes are cordoned[^]*demo-worker-1/);
  });

  it("does not wait for a removed worker that Talos discovery still lists", async () => {
    const simulation = simulate();
    armFault(simulation.sim, { kind: "operator-removes-worker", node: "demo-worker-2" });
    const engine = simulation.start();
    await perform(simulation, await engine.begin(), checkHealth);
    const lines = engine.ports.reporter.lines.map(({ text }) => text);
    assert.ok(lines.some((text) => /^Skipped, [^]*: demo-worker-2\./.test(text)));
  });

  it("uses the built-in checks if etcd has its own network, which talosctl cannot handle", async () => {
    const { simulation, run } = await beginWith(() => assert.fail("talosctl was run"));
    const logged: string[] = [];
    const reporter = {
      ...run.ports.reporter,
      info: (line: Message) => void logged.push(render(line)),
    };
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
    assert.match(logged.at(-1) ?? "", /talosctl health cannot be used[^]*fd00::2/);
    const [node] = simulation.sim.nodes.values();
    node?.diagnostics.push({ message: "an address is taken", details: [] });
    await assert.rejects(perform(simulation, apart, checkHealth), /address is taken/);
  });

  it("passes talosctl the addresses that Kubernetes lists, even if nodes are reached at others", async () => {
    const simulation = simulate();
    const run = await simulation.start().begin();
    const nodeLists: unknown[] = [];
    const { talosctl } = run.ports;
    const health: typeof talosctl.health = (_node, options) => {
      nodeLists.push(options.nodes);
      return Promise.resolve({ ...failed, exitCode: 0 });
    };
    const nodes = run.snapshot.nodes.map((node, at) => ({ ...node, address: `100.64.0.${at}` }));
    const ports = { ...run.ports, talosctl: { ...talosctl, health } };
    const byVpn = { ...run, ports, snapshot: { ...run.snapshot, nodes } };
    await simulation.settle(checkHealth.action(byVpn));
    const [controlPlane, workers] = [
      ["10.5.0.2", "10.5.0.3", "10.5.0.4"],
      ["10.5.0.5", "10.5.0.6"],
    ];
    assert.deepEqual(nodeLists, [{ controlPlane, workers }]);
  });

  it("reports talosctl's error if the check has no status yet", async () => {
    const simulation = simulate();
    const run = await simulation.start().begin();
    armFault(simulation.sim, { kind: "kubernetes-api-away" });
    await assert.rejects(
      perform(simulation, run, checkHealth),
      /all k8s nodes to report: [^]*the Kubernetes API does not answer[^]*Code: HEALTH_CHECK_FAILED$/,
    );
  });

  it("names the failing talosctl check, with or without a cordon", async () => {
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

  it("reports talosctl's output if it reached no check", async () => {
    const { simulation, run } = await beginWith(() => Promise.resolve(failed));
    await assert.rejects(
      perform(simulation, run, checkHealth),
      /no route to host[^]*Code: HEALTH_CHECK_FAILED$/,
    );
  });

  it("reports an interrupted talosctl as a stop, not a failure", async () => {
    const { simulation, run } = await beginWith((stopping) => {
      stopping.requestStop({ cause: "cancelled", reason: "the user cancelled it" });
      return Promise.resolve(failed);
    });
    await assert.rejects(
      perform(simulation, run, checkHealth),
      /before it changed anything[^]*Code: RUN_STOPPED$/,
    );
  });

  it("runs the built-in checks even if talosctl passes", async () => {
    const simulation = simulate();
    const run = await simulation.start().begin();
    armFault(simulation.sim, { kind: "etcd-alarm", node: "demo-control-plane-1" });
    await assert.rejects(
      perform(simulation, run, checkHealth),
      /etcd-alarms: etcd is out of space[^]*talosctl etcd defrag[^]*Code: CHECKS_FAILED$/,
    );
  });
});

// Line format: pkg/cluster/check/check.go and pkg/conditions (v1.9 to v1.14).
const output = [
  'discovered nodes: ["10.5.0.2"]',
  "waiting for etcd to be healthy: ...",
  "waiting for etcd to be healthy: OK",
  "waiting for kube-proxy to report ready: SKIP",
  "waiting for all k8s nodes to report schedulable: ...",
  "waiting for all k8s nodes to report schedulable: some nodes are not schedulable: [demo-worker-1]",
].join("\n");

describe("failingHealthCheck", () => {
  it("returns the last check with its last status", () => {
    assert.deepEqual(failingHealthCheck(`${output}\nhealthcheck error: rpc error\n`), {
      name: "all k8s nodes to report schedulable",
      status: "some nodes are not schedulable: [demo-worker-1]",
    });
  });

  it("keeps the errors that Talos lists below the status", () => {
    const list = '2 errors occurred:\n\t* node "a" has too little memory\n\t* node "b" too\n\n';
    assert.deepEqual(failingHealthCheck(`waiting for memory: ${list}healthcheck error: timeout`), {
      name: "memory",
      status: 'node "a" has too little memory; node "b" too',
    });
  });

  it("is undefined if the last check passed, or none was started", () => {
    assert.equal(failingHealthCheck(output.split("\n").slice(0, 3).join("\n")), undefined);
    assert.equal(failingHealthCheck("error: no route to host"), undefined);
  });
});

describe("isAboutCordons", () => {
  const ours = [{ cordonState: "false" }];
  const human = [{ cordonState: undefined }];

  it("attributes the last check to any cordon", () => {
    const name = "all k8s nodes to report schedulable";
    assert.equal(isAboutCordons(name, human), true);
    assert.equal(isAboutCordons(name, []), false);
  });

  it("attributes unscheduled CoreDNS pods to a run's cordon, but not to the user's", () => {
    assert.equal(isAboutCordons("coredns to report ready", ours), true);
    assert.equal(isAboutCordons("coredns to report ready", human), false);
  });

  it("attributes nothing else", () => {
    assert.equal(isAboutCordons("etcd to be healthy", ours), false);
  });
});
