import assert from "node:assert/strict";
import { PortError } from "../../../../../../provider/ports";
import { awaitNodeConditions } from "../../../../../../provider/run/cluster/conditions/node-conditions";
import { checkReady } from "../../../../../../provider/run/upgrade/node/verify-node";
import { WorkInFlight } from "../../../../../../provider/run/job/owners/work-in-flight";
import { runUpgrade } from "../../../../../../provider/run/run";
import type { RunState } from "../../../../../../provider/run/job/run-state";
import {
  isTalosLagging,
  recordStaticPods,
} from "../../../../../../provider/run/cluster/workloads/static-pods";
import type { PodFacts } from "../../../../../../provider/workloads/pod";
import { assertDone } from "../../../../../simulation/assertions";
import { simulate } from "../../../../../simulation/simulate";
import { withContainer } from "../../../../../support/pods";

type Pods = readonly Partial<PodFacts>[] | "unreadable";

const since = (startedAt?: number) => withContainer({ kind: "running", startedAt });
const started = (...times: (number | undefined)[]): Partial<PodFacts>[] => times.map(since);

const cases: readonly [string, before: Pods | "no reboot", after: Pods, isLagging: boolean][] = [
  ["all have started since", started(1, 2), started(8, 9), true],
  ["another pod is old", started(1, 2), [...started(8, 9), { isMirror: false, ...since(1) }], true],
  ["one has its status from before the reboot", started(1, 2), started(8, 2), false],
  ["one is not ready", started(1, 2), [since(8), { ...since(9), ready: false }], false],
  ["one does not run", started(1, 2), started(8, undefined), false],
  ["one was restarting before the reboot", started(1, undefined), started(8, 9), false],
  ["there are none", started(1, 2), [], false],
  ["they are unreadable", started(1, 2), "unreadable", false],
  ["they were unreadable before the reboot", "unreadable", started(8, 9), false],
  ["this run has not rebooted the node", "no reboot", started(8, 9), false],
];

function runWith(state: { pods: Pods; now: number }): RunState {
  const podsOnNode = () =>
    state.pods === "unreadable"
      ? Promise.reject(new PortError({ kind: "unreachable", message: "no route" }))
      : Promise.resolve(state.pods.map((pod) => ({ isMirror: true, ready: true, ...pod })));
  const ports = { kubernetes: { podsOnNode }, clock: { now: () => state.now } };
  return { ports, inFlight: new WorkInFlight() } as unknown as RunState;
}

describe("isTalosLagging", () => {
  for (const [title, before, after, isLagging] of cases)
    it(`${isLagging ? "believes" : "does not believe"} the static pods if ${title}`, async () => {
      const state = { pods: after, now: 0 };
      const run = runWith(state);
      if (before !== "no reboot") {
        state.pods = before;
        await recordStaticPods(run, "cp");
      }
      state.pods = after;
      assert.equal(await isTalosLagging(run, "cp"), isLagging);
    });

  it("believes them for 30 s", async () => {
    const state = { pods: started(1), now: 0 };
    const run = runWith(state);
    await recordStaticPods(run, "cp");
    state.pods = started(2);
    const results: boolean[] = [];
    for (state.now of [100_000, 130_000, 130_001]) results.push(await isTalosLagging(run, "cp"));
    assert.deepEqual(results, [true, true, false]);
  });
});

describe("a rebooted node whose static pods are ready for Kubernetes", () => {
  const pending = "staticPods: kube-system/kube-scheduler pending";
  for (const [unmetConditions, isLagging, expected] of [
    [[pending], true, "passed"],
    [[pending], false, "waiting"],
    [[pending, "services: etcd not healthy"], true, "waiting"],
    [["nodeReady: not ready"], true, "waiting"],
  ] as const)
    it(`is ${expected} with ${unmetConditions.join()} if Talos ${isLagging ? "lags" : "does not lag"}`, async () => {
      const { start, settle } = simulate();
      const { ports, planned } = await start().begin();
      const change = planned.plan.changes.find(
        (each) => each.kind === "upgrade-control-plane-node",
      );
      assert.ok(change?.kind === "upgrade-control-plane-node");
      const { machineStatus } = ports.talos;
      ports.talos.machineStatus = async (address) => ({
        ...(await machineStatus(address)),
        ready: false,
        unmetConditions,
      });
      const result = await settle(
        checkReady(ports, change, "earlier", () => Promise.resolve(isLagging)),
      );
      assert.equal(result.kind, expected);
    });
});

describe("an upgrade in which Talos reports static pods 25 s late", () => {
  it("lets a drain start, but no reboot", async () => {
    const { sim, start, settle } = simulate();
    const run = await start().begin();
    const { talos, kubernetes } = run.ports;
    const [rebooted = assert.fail(), next = assert.fail()] = run.snapshot.nodes;
    const { podsOnNode } = kubernetes;
    kubernetes.podsOnNode = async (name) =>
      (await podsOnNode(name)).map((pod) => ({ ...pod, ...since(sim.clock.now()) }));
    await settle(recordStaticPods(run, rebooted.name));
    const agreesAt = sim.clock.now() + 25_000;
    const { machineStatus } = talos;
    talos.machineStatus = async (address) => {
      const status = await machineStatus(address);
      if (address !== rebooted.address || sim.clock.now() >= agreesAt) return status;
      const unmetConditions = [`staticPods: kube-system/kube-apiserver-${rebooted.name} not ready`];
      return { ...status, ready: false, unmetConditions };
    };
    const subject = { run, node: next, conditions: {} };
    await settle(awaitNodeConditions(subject, "before"));
    assert.ok(sim.clock.now() < agreesAt);
    await settle(awaitNodeConditions(subject, "drained"));
    assert.ok(sim.clock.now() >= agreesAt);
  });

  it("drains the next node meanwhile, and reboots it only once Talos agrees", async () => {
    const versions = { talosVersion: "1.13.0", kubernetesVersion: "1.34.1" };
    const { sim, start, settle } = simulate({
      sim: { ...versions, controlPlanes: 3, workers: 0, workloads: [] },
      request: { ...versions, talosVersion: "1.13.4" },
    });
    const { ports, upgrade } = start();
    const node = sim.nodes.get("demo-control-plane-1");
    assert.ok(node);
    let agreesAt = Infinity;
    const { machineStatus } = ports.talos;
    ports.talos.machineStatus = async (address) => {
      const status = await machineStatus(address);
      const isBack = node.bootCount > 1 && node.reportsStaticPods && status.ready;
      if (address !== node.address || !isBack) return status;
      agreesAt = Math.min(agreesAt, sim.clock.now() + 25_000);
      const unmetConditions = [`staticPods: kube-system/kube-apiserver-${node.name} not ready`];
      return sim.clock.now() < agreesAt ? { ...status, ready: false, unmetConditions } : status;
    };
    assertDone(await settle(runUpgrade(upgrade)));
    const next = sim.log.filter((entry) => entry.node !== node.name);
    const timeOf = (action: RegExp) => next.find((entry) => action.test(entry.action))?.at ?? NaN;
    assert.ok(timeOf(/^cordon$/) < agreesAt);
    assert.ok(timeOf(/^(?:install|upgrade|reboot)/) >= agreesAt);
  });
});
