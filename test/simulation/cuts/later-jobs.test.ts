import assert from "node:assert/strict";
import { programComponents } from "../../../simulator/cluster/node/component-programs";
import { joinWorker, leaveCluster } from "../../../simulator/cluster/node/join-and-leave";
import { actAs } from "../../../simulator/cluster/record";
import { hourMs, minuteMs } from "../bad-changes/applications";
import {
  crashesIf,
  hasNewApiServer,
  hasNewKubelet,
  hasNewTalos,
  kubernetesPatch,
  openHourlyStack,
  talosPatch,
} from "./hourly-stack";

describe("an API server that responded before its change", () => {
  for (const { name, request, hasIt } of [
    { name: "Talos", request: talosPatch, hasIt: hasNewTalos },
    { name: "Kubernetes", request: kubernetesPatch, hasIt: hasNewApiServer },
  ]) {
    it(`is found by the next job if the port closes between two jobs: ${name}`, async () => {
      const stack = await openHourlyStack("3+1", request);
      const reached = stack.track(hasIt);
      stack.when(() => reached.size > 0, stack.endJob);
      assert.equal((await stack.job()).code, "RUN_STOPPED");
      stack.closePorts(hasIt);
      assert.deepEqual([(await stack.job()).code, reached.size], ["ROLLED_BACK", 1]);
    });

    it(`is not suspected by a next job that reaches only the load balancer: ${name}`, async () => {
      const stack = await openHourlyStack("3+1", request);
      stack.add("DaemonSet", "agent");
      stack.when(() => stack.nodes().some(hasIt), stack.endJob);
      assert.equal((await stack.job()).code, "RUN_STOPPED");
      stack.closePorts(() => true);
      const { code, text } = await stack.job();
      assert.equal(code, "done", text);
    });

    it(`is not rolled back by a next job that reaches only one node: ${name}`, async () => {
      const stack = await openHourlyStack("3+1", request);
      stack.when(() => stack.members.filter(hasIt).length === 2, stack.endJob);
      assert.equal((await stack.job()).code, "RUN_STOPPED");
      const [reached] = stack.members.filter(hasIt);
      stack.closePorts((node) => node !== reached);
      assert.equal((await stack.job()).code, "CHANGED_NODE_DEGRADED");
      stack.closePorts(() => false);
      assert.equal((await stack.job()).code, "done");
      assert.deepEqual(Object.values(stack.reverts).filter(Boolean), []);
    });
  }
});

describe("a kubelet that keeps exiting on the new Talos, and is first seen by the next job", () => {
  for (const [hours, codes, reverts] of [
    [0, ["RUN_STOPPED", "ROLLED_BACK", "NODE_FELL_BACK_BEFORE"], 1],
    [7, ["RUN_STOPPED", "HEALTH_CHECK_FAILED", "HEALTH_CHECK_FAILED"], 0],
  ] as const)
    it(`is ${reverts ? "" : "not "}rolled back after ${hours + 1} hours`, async () => {
      const stack = await openHourlyStack("1+2", {
        ...talosPatch,
        nodes: "demo-worker-1,demo-worker-2",
      });
      programComponents(stack.sim, ({ component, node }) =>
        component === "kubelet" && hasNewTalos(node) ? 1_800 : Infinity,
      );
      stack.when(() => stack.workers.some(hasNewTalos), stack.endJob);
      await stack.job();
      await stack.wait(hours * hourMs);
      assert.deepEqual([await stack.hourly(2), stack.reverts.talos], [codes, reverts]);
    });
});

describe("a healthy release", () => {
  it("is not held if a changed worker is off when the next job starts", async () => {
    const stack = await openHourlyStack("1+2", talosPatch);
    stack.when(() => stack.workers.some(hasNewTalos), stack.endJob);
    await stack.job();
    stack.later(90 * minuteMs, stack.switchOff(stack.workers.find(hasNewTalos) ?? assert.fail()));
    assert.deepEqual([(await stack.hourly()).at(-1), stack.reverts.talos], ["done", 0]);
  });

  it("is not held if a worker is replaced after the connection was lost in its reboot", async () => {
    const stack = await openHourlyStack("3+2", talosPatch);
    const { sim, workers } = stack;
    let [lost, other] = workers;
    stack.when(
      () => workers.some(({ isUp }) => !isUp),
      () => {
        if (lost?.isUp) [lost, other] = [other, lost];
        stack.connection.cut(40 * minuteMs);
      },
    );
    assert.equal((await stack.job()).code, "CONNECTION_LOST");
    actAs(sim, "operator", () => {
      assert.ok(lost && other);
      leaveCluster(sim, lost);
      joinWorker(sim, lost.name, other);
    });
    assert.deepEqual(await stack.hourly(), ["CONNECTION_LOST", "done"]);
    assert.ok(stack.nodes().every(hasNewTalos));
  });
});

describe("a new scheduler that exits 15 minutes after each start, between two jobs", () => {
  for (const [allow, code, kubelets] of [
    [[], "CHECKS_FAILED", 1],
    [[`overrule:control-plane-components@${kubernetesPatch.kubernetesVersion}`], "done", 4],
  ] as const)
    it(`ends the next job with ${code} ${allow.length > 0 ? "if" : "unless"} it is overruled`, async () => {
      const stack = await openHourlyStack("3+1", {
        ...kubernetesPatch,
        rollbackOnFailure: false,
        allow,
      });
      programComponents(stack.sim, ({ component, image }) =>
        component === "kube-scheduler" && image.endsWith(kubernetesPatch.kubernetesVersion)
          ? 900
          : Infinity,
      );
      stack.when(() => stack.nodes().some(hasNewKubelet), stack.endJob);
      assert.equal((await stack.job()).code, "RUN_STOPPED");
      assert.equal((await stack.job()).code, code);
      assert.equal(stack.nodes().filter(hasNewKubelet).length, kubelets);
    });
});

describe("a way back by an override, which leaves a failing node on the new Talos", () => {
  it("does not report that the failure also occurs without the change", async () => {
    const stack = await openHourlyStack("1+3", { ...talosPatch, rollbackOnFailure: false });
    const changedWorkers = () => stack.workers.filter(hasNewTalos);
    let isBroken = false;
    stack.add("DaemonSet", "agent");
    stack.program(
      "agent",
      crashesIf((node) => isBroken && hasNewTalos(node)),
    );
    stack.when(
      () => changedWorkers().length === 2,
      () => (isBroken = true),
    );
    assert.equal((await stack.job()).code, "NODE_HAS_LESS");

    const overrides = [{ nodes: changedWorkers()[0]?.name, talosVersion: "1.13.0" }];
    const { code, text } = await stack.job({ overrides });
    assert.deepEqual([code, changedWorkers().length], ["NODE_HAS_LESS", 1]);
    assert.doesNotMatch(text, /without the change/);
  });
});
