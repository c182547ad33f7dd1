import assert from "node:assert/strict";
import {
  describeEntry,
  describeSimulator,
  describeViolation,
  downtimes,
  simulatorState,
} from "../../../../simulator/control/simulator-state";
import { operations } from "../../../../simulator/cluster/operations";
import type { LogEntry } from "../../../../simulator/cluster/types";
import { testCluster } from "../talos-api/fixtures/test-call";

const entry = (at: number, node: string, action: string): LogEntry => ({
  ...{ at, node, action, detail: "", isMutation: false },
});

describe("downtimes", () => {
  it("pairs each down entry with the next up entry", () => {
    const log = [
      ...[entry(100, "a", "down"), entry(150, "b", "down"), entry(300, "a", "up")],
      ...[entry(400, "c", "reboot"), entry(500, "a", "down")],
    ];
    assert.deepEqual(downtimes(log, 0.5), {
      a: [
        { from: 100, to: 300, realDuration: 100 },
        { from: 500, to: undefined, realDuration: undefined },
      ],
      b: [{ from: 150, to: undefined, realDuration: undefined }],
    });
  });
});

describe("simulatorState", () => {
  it("reports versions, slots, the log and etcd as JSON", () => {
    const { sim, clock, worker } = testCluster();
    operations.reboot(sim, worker, "default");
    clock.advance(30_000);
    const source = { sim, factor: 0.04, calendar: (ms: number) => new Date(ms) };
    const state = simulatorState(source);
    const own = state.nodes.find(({ name }) => name === worker.name);
    assert.equal(own?.talosVersion, "1.12.0");
    assert.equal(own.kubernetesVersion, "1.34.1");
    assert.equal(own.isUp, false);
    assert.equal(own.slots.running, worker.running);
    const first = state.nodes[0];
    assert.equal(first?.components["kube-apiserver"], "1.34.1");
    assert.equal(state.log[0]?.realTime, "1970-01-01T00:00:00.000Z");
    assert.ok(state.downtimes[worker.name]?.[0]);
    assert.ok(state.etcd.leader);
    assert.doesNotThrow(() => JSON.stringify(state));
  });

  it("works without quorum", () => {
    const { sim } = testCluster();
    sim.etcd.leader = undefined;
    const source = { sim, factor: 1, calendar: (ms: number) => new Date(ms) };
    assert.equal(simulatorState(source).etcd.leader, undefined);
  });
});

describe("describeSimulator", () => {
  it("lists every node and example commands, without secrets", () => {
    const { sim, controlPlane } = testCluster();
    const simulator = {
      sim,
      endpoints: new Map([[controlPlane.name, "127.0.0.1:1234"]]),
      factor: 0.04,
      directory: "/sandbox",
      talosconfigPath: "dir/talosconfig",
      kubeconfigPath: "dir/kubeconfig",
      mirrors: "ghcr.io=http://127.0.0.1:8",
    };
    const text = describeSimulator(simulator, "http://127.0.0.1:9", "/my checkout/template");
    for (const { name } of sim.nodes.values()) assert.ok(text.includes(name));
    assert.ok(text.includes("127.0.0.1:1234"));
    assert.ok(
      text.includes(
        "pulumi new '/my checkout/template' --yes --config talosconfigPath=dir/talosconfig",
      ),
    );
    assert.ok(text.includes("export TALOSCONFIG=dir/talosconfig"));
    assert.ok(text.includes("XDG_STATE_HOME=/sandbox/state XDG_CONFIG_HOME=/sandbox/config"));
    assert.ok(text.includes(`PULUMI_TALOS_UPGRADE_MIRRORS=${simulator.mirrors}`));
    assert.ok(text.includes(`talosctl -n ${controlPlane.address} version`));
  });
});

describe("describeEntry", () => {
  it("marks mutations and prints real and simulated time", () => {
    const entry = { at: 61_500, node: "a", action: "reboot", detail: "default", isMutation: true };
    const line = describeEntry(entry, new Date("2026-01-01T10:00:02.460Z"));
    assert.match(line, /^10:00:02\.460 {2}\+01:01 \* a +reboot default$/);
    assert.doesNotMatch(describeEntry({ ...entry, isMutation: false }, new Date(0)), /\*/);
  });
});

describe("describeViolation", () => {
  it("names the invariant", () => {
    const line = describeViolation({ at: 1000, invariant: "never-below-quorum", detail: "1 of 3" });
    assert.equal(line, "VIOLATION at +00:01: never-below-quorum: 1 of 3");
  });
});
