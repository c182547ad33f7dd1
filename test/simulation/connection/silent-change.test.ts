import assert from "node:assert/strict";
import { armFault } from "../../../simulator/cluster/faults";
import { sample } from "../../support/sample";
import { hourMs, minuteMs } from "../bad-changes/applications";
import {
  hasNewApiServer,
  hasNewTalos,
  kubernetesPatch,
  openHourlyStack,
  talosPatch,
} from "../cuts/hourly-stack";

describe("a release that closes the port of a node's API server", () => {
  const releases = [
    { name: "Talos", request: talosPatch, hasIt: hasNewTalos, previous: "1.13.0" },
    { name: "Kubernetes", request: kubernetesPatch, hasIt: hasNewApiServer, previous: "1.35.1" },
  ];
  for (const { name, request, hasIt, previous } of releases) {
    it(`is rolled back on its first node, and held: ${name}`, async () => {
      const stack = await openHourlyStack("3+1", request);
      stack.closePorts(hasIt);
      const reached = stack.track(hasIt);
      assert.deepEqual(await stack.hourly(), ["ROLLED_BACK", "NODE_FELL_BACK_BEFORE"]);
      assert.deepEqual([reached.size, stack.nodes().filter(hasIt)], [1, []]);
    });

    it(`stops every job without rollbackOnFailure, with its way back: ${name}`, async () => {
      const stack = await openHourlyStack("3+1", { ...request, rollbackOnFailure: false });
      stack.closePorts(hasIt);
      const reached = stack.track(hasIt);
      assert.deepEqual(await stack.hourly(), Array(3).fill("CHANGED_NODE_DEGRADED"));
      assert.equal(reached.size, 1);
      for (const { text } of stack.jobs) assert.ok(text.includes(`Version ${previous}`), text);
    });
  }
});

describe("a cluster that falls silent after a change", () => {
  it("gets the change and its way back in every job, after the advice on the network", async () => {
    const stack = await openHourlyStack("3+2", talosPatch);
    stack.closePorts(() => true);
    stack.when(
      () => stack.members.every(hasNewTalos),
      () => stack.connection.cut(10 * hourMs, ["kubernetes"]),
    );
    assert.deepEqual(await stack.hourly(), [
      "CONNECTION_LOST",
      "CLUSTER_UNREACHABLE",
      "CLUSTER_UNREACHABLE",
    ]);
    for (const { text } of stack.jobs)
      assert.match(
        text,
        /^Do next: [^]+Talos 1\.13\.4 on demo-control-plane-\d[^]+talosctl rollback[^]+^ {2}pulumi config set talosVersion 1\.13\.0/m,
      );

    stack.connection.cut(0);
    assert.equal((await stack.job()).code, "done");
    stack.connection.cut(10 * hourMs);
    assert.doesNotMatch((await stack.job({ talosVersion: "1.13.6" })).text, /talosctl rollback/);
  });

  it("names the release if its nodes die one after another", async () => {
    const stack = await openHourlyStack("3+3", talosPatch);
    for (const node of stack.members)
      stack.when(
        () => hasNewTalos(node),
        () => stack.switchOff(node),
        4 * minuteMs,
      );
    const { code, text } = await stack.job();
    assert.notEqual(code, "done");
    assert.match(text, /Talos 1\.13\.4[^]+talosVersion 1\.13\.0/);
    assert.ok(stack.workers.filter(hasNewTalos).length <= 1);
  });

  it("has its only API server rolled back if Talos shows that this does not serve", async () => {
    const stack = await openHourlyStack("1+0", kubernetesPatch);
    Object.defineProperty(stack.sim.options.durations, "apiServerStart", {
      get: () =>
        stack.members[0]?.machineConfig.includes("kube-apiserver:v1.35.5") ? 1_000 * hourMs : 0,
    });
    assert.deepEqual(await stack.hourly(), ["ROLLED_BACK", "NODE_FELL_BACK_BEFORE"]);
  });

  it("keeps its only API server if the load balancer has died", async () => {
    const stack = await openHourlyStack("1+0", kubernetesPatch);
    stack.when(
      () => stack.members.some(hasNewApiServer),
      () => stack.connection.cut(hourMs, ["kubernetes"]),
    );
    const { code, text } = await stack.job();
    assert.notEqual(code, "done");
    assert.match(text, /kube-apiserver:v1\.35\.1/);
    assert.equal((await stack.job()).code, "done");
    assert.equal(stack.reverts.apiServer, 0);
  });
});

describe("a healthy release", () => {
  for (const minutes of sample(2, [11, 40, 9, 13, 16, 25]))
    it(`is not blamed if two control-plane nodes are off for ${minutes} minutes`, async () => {
      const stack = await openHourlyStack("3+2", talosPatch);
      stack.add("DaemonSet", "agent");
      stack.when(
        () => stack.workers.some(({ isUp }) => !isUp),
        () => {
          for (const switchOn of stack.members.slice(1).map(stack.switchOff))
            stack.later(minutes * minuteMs, switchOn);
        },
      );
      assert.deepEqual(await stack.hourly(), minutes > 30 ? ["CONNECTION_LOST", "done"] : ["done"]);
      assert.equal(stack.reverts.talos, 0);
    });

  it("finishes in one job if each control-plane node gets a new address", async () => {
    const stack = await openHourlyStack("3+2", talosPatch);
    stack.add("DaemonSet", "agent");
    for (const [index, node] of stack.members.entries())
      stack.when(
        () => !node.isUp,
        () =>
          armFault(stack.sim, {
            kind: "endpoint-moves",
            node: node.name,
            address: `10.5.200.${10 + index}`,
          }),
      );
    assert.deepEqual(await stack.hourly(), ["done"]);
  });
});
