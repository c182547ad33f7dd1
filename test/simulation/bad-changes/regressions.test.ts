import assert from "node:assert/strict";
import type { Properties } from "../../../provider/lifecycle/engine/properties";
import { injectObjects } from "../../../simulator/cluster/defects/workload-defects";
import { armFault } from "../../../simulator/cluster/faults";
import { nodeNameOf } from "../../../simulator/cluster/kubernetes/read-objects";
import { operations } from "../../../simulator/cluster/operations";
import { changeAndConverge } from "../../../simulator/cluster/reconcile";
import { actAs } from "../../../simulator/cluster/record";
import { versions } from "../cases/existing-stack";
import {
  type ApplicationStack,
  crash,
  everywhere,
  isNew,
  minuteMs,
  onNewTalos,
  stackWithApplications,
} from "./applications";
import { badVersion, cordonedNodes } from "./breakages";
import { removeWorker } from "./operator";

const rollback = { rollbackOnFailure: true };

async function assertJob(stack: ApplicationStack, expected: string, more?: Properties) {
  const { rollbackOnFailure = false } = stack.request as Properties;
  const { code, text } = await stack.nextJob({ rollbackOnFailure, ...more });
  assert.equal(code, expected, text);
  return text;
}

function reboot({ sim, node }: ApplicationStack, name: string): void {
  actAs(sim, "kernel", () => operations.reboot(sim, node(name), "default"));
}

function panicAfterEachBoot(stack: ApplicationStack, afterMs: number): void {
  const boots = new Set<string>();
  stack.sim.listeners.add(() => {
    for (const node of stack.changed().map(stack.node)) {
      const { bootId } = node;
      if (!node.isUp || boots.has(bootId)) continue;
      boots.add(bootId);
      stack.clock.after(afterMs, () => {
        if (node.bootId === bootId && node.stage === "running") reboot(stack, node.name);
      });
    }
  });
}

describe("an application that fails on the new Talos", () => {
  for (const [shape, exitsAfter, more] of [
    ["3+0", 5, {}],
    ["3+0", 60, {}],
    ["1+2", 60, {}],
    ["1+2", 280, { workers: { soakSeconds: 1_800 } }],
  ] as const)
    it(`is rolled back on ${shape} nodes if it is killed after ${exitsAfter} s`, async () => {
      const stack = await stackWithApplications(shape, { ...rollback, ...more });
      stack.add("Deployment", "app", 2);
      stack.program("app", { behave: onNewTalos({ exitsAfter }) });
      assert.match(await assertJob(stack, "ROLLED_BACK"), /Deployment default\/app/);
      await assertJob(stack, "NODE_FELL_BACK_BEFORE");
      assert.equal(stack.ready(), 2);
      assert.ok(stack.pods().every((pod) => !stack.changed().includes(nodeNameOf(pod) ?? "")));
    });

  for (const isKilled of [false, true])
    it(`fails every job after the last node, ${isKilled ? "although the first was killed" : "until it works"}`, async () => {
      const stack = await stackWithApplications("1+2");
      let isFixed = false;
      stack.add("Deployment", "app", 2);
      stack.program("app", {
        behave: (start) => (isNew(start) && !isFixed ? { exitsAfter: 90 } : {}),
      });
      if (isKilled) stack.afterHosts("down", 2, stack.kill);
      await assertJob(stack, isKilled ? "killed" : "CHANGED_NODE_UNHEALTHY");
      await assertJob(stack, "CHANGED_NODE_UNHEALTHY");
      isFixed = true;
      await assertJob(stack, "done");
    });

  for (const [title, behavior] of Object.entries({
    crashes: crash,
    "never becomes ready": { readyAfter: Infinity },
  }))
    it(`keeps its last working replica and node if it ${title}`, async () => {
      const stack = await stackWithApplications("1+2", { ...rollback, drain: { surge: false } });
      stack.add("Deployment", "app", 2);
      stack.program("app", { behave: onNewTalos(behavior) });
      let fewest = Infinity;
      stack.afterHosts("uncordon", 1, () =>
        stack.sim.listeners.add(() => (fewest = Math.min(fewest, stack.ready()))),
      );
      await assertJob(stack, "ROLLED_BACK");
      assert.deepEqual([stack.boots(), fewest, stack.ready()], [[1, 2, 0], 1, 2]);
    });

  it("counts if it was ready and no longer is", async () => {
    const stack = await stackWithApplications("3+3", rollback);
    stack.add("Deployment", "app", 6);
    stack.program("app", { behave: onNewTalos({ unreadyAfter: 60 }) });
    await assertJob(stack, "ROLLED_BACK");
    assert.deepEqual([stack.boots().at(-1), stack.ready()], [0, 6]);
  });

  for (const restarts of [0, 1])
    it(`is confirmed by a pod that works after ${restarts} restarts`, async () => {
      const stack = await stackWithApplications("1+2", rollback);
      stack.add("Deployment");
      stack.program("app", {
        behave: (start) => (isNew(start) || start.crashes < restarts ? crash : {}),
      });
      await assertJob(stack, "ROLLED_BACK");
      assert.equal(stack.ready(), 1);
    });

  for (const apps of [["app"], ["app", "wiki", "mail"]])
    it(`is rescued and named, as one of ${apps.length}`, async () => {
      const stack = await stackWithApplications("3+0");
      for (const app of apps) {
        stack.addOn(stack.host(0), app);
        stack.program(app, { behave: onNewTalos(crash) });
      }
      const text = await assertJob(stack, "CHANGE_BREAKS_PODS");
      await stack.wait(minuteMs);
      for (const app of apps)
        assert.ok(text.includes(`Deployment default/${app}`) && stack.ready(app) === 1, app);
    });

  for (const isPinned of [false, true])
    for (const hasPdb of [false, true])
      it(`comes back ${hasPdb ? "with" : "without"} a PDB, if it ${isPinned ? "cannot" : "can"} move`, async () => {
        const stack = await stackWithApplications("3+0", rollback);
        stack.add("StatefulSet", "app", 1, isPinned ? stack.volumeOn(stack.host(0)) : {});
        if (hasPdb) stack.addPdb();
        stack.program("app", { behave: onNewTalos(crash) });
        await assertJob(stack, "ROLLED_BACK");
        assert.equal(stack.ready(), 1);
      });

  it("lets the operator's rollback past its PDB", async () => {
    const stack = await stackWithApplications("3+0");
    stack.add("StatefulSet", "app", 1, stack.volumeOn(stack.host(0)));
    stack.addPdb();
    stack.program("app", { behave: onNewTalos(crash) });
    await assertJob(stack, "LAST_REPLICA_NOT_BACK");
    await assertJob(stack, "done", versions);
    assert.equal(stack.ready(), 1);
  });

  it("gets a way back if it fits on one node, and holds the version when that is removed", async () => {
    const stack = await stackWithApplications("1+2");
    stack.add("Deployment", "app", 1, {
      nodeSelector: { "kubernetes.io/hostname": stack.host(0) },
    });
    stack.program("app", { behave: onNewTalos(crash) });
    assert.match(
      await assertJob(stack, "LAST_REPLICA_NOT_BACK"),
      /config set .*talosVersion.* 1\.13\.0/,
    );
    removeWorker(stack, stack.host(0));
    const refusal = await assertJob(stack, "NODE_FELL_BACK_BEFORE");
    assert.doesNotMatch(refusal, new RegExp(`(rollback -n|config set .*nodes).*${stack.host(0)}`));
  });

  it("gets its second try, and no third, if each node is removed after its rollback", async () => {
    const stack = await stackWithApplications("3+3", rollback);
    const workers = [0, 1, 2].map(stack.host);
    const arrivals = new Set<string>();
    stack.add("DaemonSet");
    stack.program("app", {
      behave: (start) => {
        if (isNew(start)) arrivals.add(start.node.name);
        return isNew(start) ? crash : {};
      },
    });
    for (const index of [0, 1]) {
      await assertJob(stack, "ROLLED_BACK");
      removeWorker(stack, stack.host(index));
    }
    await assertJob(stack, "NODE_FELL_BACK_BEFORE");
    assert.deepEqual([...arrivals], workers.slice(0, 2));
  });

  it("is announced within two minutes, and shown after a kill", async () => {
    const stack = await stackWithApplications("1+2", {
      hooks: { afterRun: [{ webhook: "https://chat.example/hook" }] },
    });
    stack.add("Deployment");
    stack.program("app", {
      behave: (start) => {
        if (isNew(start)) stack.clock.after(2 * minuteMs, stack.kill);
        return isNew(start) ? { readyAfter: Infinity } : {};
      },
    });
    await assertJob(stack, "killed");
    assert.match(stack.posts.join(), /"regression".*default\/app/);
    assert.match(stack.lines.splice(0).join("\n"), /regression on demo-worker-1.*default\/app/);
    await stack.wait(10 * minuteMs);
    await stack.plan(stack.request);
    assert.match(stack.lines.join("\n"), /regression on demo-worker-1.*default\/app/);
  });
});

describe("the release after one that has failed", () => {
  for (const [kind, code] of [
    ["DaemonSet", "CHANGED_NODE_UNHEALTHY"],
    ["Deployment", "CHANGE_BREAKS_PODS"],
  ] as const)
    for (const isFixed of [false, true])
      it(`${isFixed ? "finishes if it fixes" : "reaches no further node if it also breaks"} a ${kind}`, async () => {
        const stack = await stackWithApplications("3+3");
        const faulty = isFixed ? [badVersion] : [badVersion, "1.13.5"];
        stack.add(kind, "app", 6);
        stack.program("app", {
          behave: ({ node }) =>
            faulty.includes(node.running.talosVersion) ? { exitsAfter: 40 } : {},
        });
        await assertJob(stack, code);
        const changed = stack.changed();
        await assertJob(stack, isFixed ? "done" : code, { talosVersion: "1.13.5" });
        assert.deepEqual(stack.changed(), isFixed ? stack.names : changed);
      });
});

describe("a pod that fails for another reason than the release", () => {
  for (const clientCrashes of [false, true])
    it(`keeps its own deadline while its client ${clientCrashes ? "crashes" : "waits"}`, async () => {
      const stack = await stackWithApplications("1+2", rollback);
      let attachments = 0;
      for (const app of ["app", "db"]) stack.addOn(stack.host(1), app);
      stack.program("db", { creatingSeconds: () => (++attachments === 2 ? 180 : 15) });
      stack.program("app", {
        behave: () => (clientCrashes && stack.ready("db") === 0 ? crash : {}),
      });
      await assertJob(stack, "done");
      assert.equal(attachments, 2);
    });

  for (const [minutes, code, rollbacks] of [
    [0.3, "done", 0],
    [10, "done", 0],
    [50, "ROLLBACK_DID_NOT_HELP", 1],
  ] as const)
    it(`ends with ${code} if it crashes for ${minutes} minutes while its siblings work`, async () => {
      const stack = await stackWithApplications("3+3", rollback);
      let until = 0;
      stack.add("DaemonSet", "app", 0, everywhere);
      const kill = stack.program("app", {
        selects: (pod) => pod.metadata.labels?.app === "app" && nodeNameOf(pod) === stack.host(0),
        behave: () => (stack.clock.now() < until ? { exitsAfter: 10 } : {}),
      });
      stack.afterHosts("down", 2, () => {
        until = stack.clock.now() + minutes * minuteMs;
        kill();
      });
      await assertJob(stack, code);
      assert.deepEqual([stack.logged("rollback").length, cordonedNodes(stack)], [rollbacks, []]);
    });

  it("is cleared by a sibling that fails on an unchanged node", async () => {
    const stack = await stackWithApplications("3+0", {
      ...rollback,
      workers: { soakSeconds: 3_600 },
    });
    let until = 0;
    stack.add("DaemonSet", "app", 0, everywhere);
    const kill = stack.program("app", { behave: () => (stack.clock.now() < until ? crash : {}) });
    stack.afterHosts("uncordon", 1, () =>
      stack.clock.after(minuteMs, () => {
        until = stack.clock.now() + 40 * minuteMs;
        kill();
      }),
    );
    await assertJob(stack, "done");
  });

  it("does not have its node listed among those with the change after the counter-test", async () => {
    const stack = await stackWithApplications("3+0", {
      ...rollback,
      workers: { soakSeconds: 3_600 },
    });
    let failing: readonly string[] = [];
    stack.add("DaemonSet", "app", 0, everywhere);
    const kill = stack.program("app", {
      selects: (pod) => pod.metadata.labels?.app === "app" && nodeNameOf(pod) === stack.host(0),
      behave: ({ node }) => (failing.includes(node.name) ? crash : {}),
    });
    stack.afterHosts("uncordon", 1, () =>
      stack.clock.after(minuteMs, () => {
        failing = stack.changed();
        kill();
      }),
    );
    assert.doesNotMatch(await assertJob(stack, "ROLLBACK_DID_NOT_HELP"), /keep the change/);
    assert.deepEqual(stack.changed(), []);
  });

  it("is not tested while its image is being pulled", async () => {
    const stack = await stackWithApplications("1+2", rollback);
    stack.add("Deployment");
    stack.program("app", {
      creatingSeconds: (start) => {
        if (!isNew(start)) return 0;
        const { name, namespace } = start.pod.metadata;
        const event = {
          apiVersion: "v1",
          kind: "Event",
          metadata: { name, namespace },
          involvedObject: { name },
          reason: "Pulling",
        };
        stack.clock.after(1, () => injectObjects(stack.sim, [event]));
        return 900;
      },
    });
    await assertJob(stack, "done");
  });

  it("is tried again after the printed restart, once the operator has fixed its node", async () => {
    const stack = await stackWithApplications("1+2");
    let lacksPath = true;
    stack.addOn(stack.host(1));
    stack.program("app", {
      behave: ({ node }) => (lacksPath && node.name === stack.host(0) ? crash : {}),
    });
    await assertJob(stack, "CHANGE_BREAKS_PODS");
    lacksPath = false;
    assert.match(await assertJob(stack, "CHANGE_BREAKS_PODS"), /restart deployment\/app/);
    const restarted = stack.store.get("Deployment", "default", "app") ?? assert.fail();
    const { template } = restarted.spec as { template: { metadata: object } };
    template.metadata = { ...template.metadata, annotations: { restartedAt: "now" } };
    changeAndConverge(stack.sim, () => stack.store.update(restarted));
    await assertJob(stack, "done");
  });

  for (const shape of ["1+0", "1+2"] as const)
    it(`holds no version back on ${shape} nodes if the rollback does not help, and tests only once`, async () => {
      const stack = await stackWithApplications(shape, rollback);
      let until = 0;
      const breakConfigMap = () => (until = stack.clock.now() + 45 * minuteMs);
      stack.add("DaemonSet", "app", 0, everywhere);
      stack.program("app", { behave: () => (stack.clock.now() < until ? crash : {}) });
      for (const count of [1, 3]) stack.afterHosts("down", count, breakConfigMap);
      await assertJob(stack, "ROLLBACK_DID_NOT_HELP");
      await assertJob(stack, "NODE_HAS_LESS");
      await assertJob(stack, "done");
    });
});

describe("a changed node that goes down by itself", () => {
  it("only delays the upgrade if it then stays up", async () => {
    const stack = await stackWithApplications("3+3", rollback);
    stack.afterHosts("down", 2, () => reboot(stack, stack.host(0)));
    await assertJob(stack, "done");
    const [, unplanned, next] = stack.logged("down").slice(4);
    assert.ok((next?.at ?? 0) - (unplanned?.at ?? Infinity) > 10 * minuteMs);
  });

  for (const [rollbackOnFailure, code, changed] of [
    [true, "ROLLED_BACK", 0],
    [false, "CHANGED_NODE_REBOOTED", 2],
  ] as const)
    it(`ends with ${code} if it keeps rebooting`, async () => {
      const stack = await stackWithApplications("3+3", { rollbackOnFailure });
      panicAfterEachBoot(stack, 2 * minuteMs);
      await assertJob(stack, code, { nodes: [0, 1, 2].map(stack.host) });
      assert.equal(stack.changed().length, changed);
    });

  it("is rolled back with a parallel worker that has finished during the wait", async () => {
    const stack = await stackWithApplications("1+5, two at once", rollback);
    stack.add("Deployment", "app", 3);
    panicAfterEachBoot(stack, 4 * minuteMs);
    await assertJob(stack, "ROLLED_BACK");
    assert.deepEqual(stack.changed(), []);
  });

  for (const [title, index, isChanged] of [
    ["an upgraded", 0, true],
    ["a waiting", 2, false],
  ] as const)
    it(`does not blame the node in flight when ${title} node dies`, async () => {
      const stack = await stackWithApplications("3+3");
      const dead = stack.host(index);
      stack.afterHosts("down", 2, () => {
        armFault(stack.sim, { kind: "node-stays-down", node: dead });
        reboot(stack, dead);
      });
      const text = await assertJob(stack, "CHECKS_FAILED");
      assert.match(text, /1\.13\.0 → 1\.13\.4 on 5 nodes/);
      assert.equal(/config set .*talosVersion/.test(text), isChanged, text);
      assert.equal(text.includes(`${dead}.unreachable.evidence`), isChanged, text);
      assert.doesNotMatch(text, /demo-worker-2\.\w+\.evidence/);
    });
});
