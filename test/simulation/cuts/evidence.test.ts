import assert from "node:assert/strict";
import { injectDefect } from "../../../simulator/cluster/defects/inject-defect";
import { cutPodNetwork } from "../../../simulator/cluster/kubernetes/pod-network";
import { placeOrdinals } from "../../../simulator/cluster/kubernetes/sets";
import { addOperator } from "../../../simulator/cluster/reconcile";
import { hourMs, minuteMs } from "../bad-changes/applications";
import {
  crashesIf,
  hasNewTalos,
  type HourlyStack,
  openHourlyStack,
  talosPatch,
} from "./hourly-stack";

function deleteRunRecord({ store }: HourlyStack): void {
  assert.ok(store.peek("Lease", "kube-system", "pulumi-talos-upgrade"));
  store.delete("Lease", "kube-system", "pulumi-talos-upgrade");
}

async function stopBeforeLastWorker(stack: HourlyStack): Promise<void> {
  stack.when(() => stack.workers.filter(hasNewTalos).length === 2, stack.endJob);
  assert.equal((await stack.job()).code, "RUN_STOPPED");
}

describe("workload controllers that lag", () => {
  for (const kind of ["StatefulSet", "Deployment"] as const)
    it(`do not let the last good worker go before the pod of a ${kind} is created`, async () => {
      const stack = await openHourlyStack("1+2", { ...talosPatch, drain: { surge: false } });
      stack.add(kind, "app");
      stack.program("app", crashesIf(hasNewTalos));
      injectDefect(stack.sim, { kind: "slow-controllers", delayMs: 30_000 });
      const reached = stack.track(hasNewTalos);
      assert.equal((await stack.job()).code, "ROLLED_BACK");
      assert.equal(stack.workers.filter(({ name }) => reached.has(name)).length, 1);
    });

  it("cost a StatefulSet without a PDB one member at a time", async () => {
    const stack = await openHourlyStack("1+3", talosPatch);
    const { sim, store } = stack;
    stack.add("StatefulSet", "app", {}, 3);
    for (const ordinal of [0, 1, 2]) store.delete("Pod", "default", `app-${ordinal}`);
    placeOrdinals(sim, store.peek("StatefulSet", "default", "app") ?? assert.fail(), stack.workers);
    await stack.wait(2 * minuteMs);
    let fewest = 3;
    addOperator(sim, () => (fewest = Math.min(fewest, stack.ready("app"))));
    injectDefect(sim, { kind: "slow-controllers", delayMs: 3 * minuteMs });
    assert.deepEqual([(await stack.job()).code, fewest], ["done", 2]);
  });
});

describe("nodes that run the change after the run record was lost", () => {
  it("keep an application that fails on them from losing its last replica", async () => {
    const stack = await openHourlyStack("1+3", talosPatch);
    let isBad = false;
    stack.add("Deployment", "app", {}, 3);
    stack.program(
      "app",
      crashesIf((node) => isBad && hasNewTalos(node)),
    );
    await stopBeforeLastWorker(stack);
    deleteRunRecord(stack);
    isBad = true;
    assert.equal((await stack.job()).code, "CHANGE_BREAKS_PODS");
    assert.equal(stack.workers.filter(hasNewTalos).length, 2);
    assert.ok(stack.ready("app") > 0);
  });

  it("fail the upgrade if one of them has no pod network", async () => {
    const stack = await openHourlyStack("1+3", talosPatch);
    await stopBeforeLastWorker(stack);
    deleteRunRecord(stack);
    const broken = stack.workers.find(hasNewTalos);
    cutPodNetwork(stack.sim, (node) => node === broken);
    const { code, text } = await stack.job();
    assert.match(code ?? "", /^(CHANGE_BREAKS_NODE|CHANGED_NODE_DEGRADED)$/, text);
    assert.ok(text.includes(broken?.name ?? assert.fail()));
  });

  it("let a healthy release finish", async () => {
    const stack = await openHourlyStack("3+3", talosPatch);
    stack.add("Deployment", "app", {}, 3);
    await stopBeforeLastWorker(stack);
    deleteRunRecord(stack);
    assert.equal((await stack.job()).code, "done");
  });
});

describe("a node whose clock is wrong", () => {
  for (const skewMs of [-15 * minuteMs, -2 * hourMs, 2 * hourMs]) {
    it(`does not excuse a crash that begins between two jobs: ${skewMs} ms`, async () => {
      const stack = await openHourlyStack("1+3", talosPatch);
      let isBad = false;
      for (const { name: node } of stack.workers.slice(0, 1))
        injectDefect(stack.sim, { kind: "clock-skew", node, skewMs });
      stack.add("DaemonSet", "app");
      stack.program(
        "app",
        crashesIf((node) => isBad && node === stack.workers[0] && hasNewTalos(node)),
      );
      await stopBeforeLastWorker(stack);
      stack.later(minuteMs, () => (isBad = true));
      const { code, text } = await stack.job();
      assert.equal(code, "ROLLED_BACK", text);
    });

    it(`does not stop a healthy release: ${skewMs} ms`, async () => {
      const stack = await openHourlyStack("3+2", talosPatch);
      for (const node of ["demo-control-plane-2", "demo-worker-1"])
        injectDefect(stack.sim, { kind: "clock-skew", node, skewMs });
      stack.add("Deployment", "app", {}, 2);
      assert.equal((await stack.job()).code, "done");
    });
  }
});

describe("a registry that needs 400 seconds for each image", () => {
  it("does not stop the upgrade", async () => {
    const stack = await openHourlyStack("1+2", talosPatch);
    stack.add("Deployment", "app");
    Object.assign(stack.sim.options.durations, { pullImage: 400_000 });
    const { code, text } = await stack.job();
    assert.equal(code, "done", text);
  });
});
