import assert from "node:assert/strict";
import type { CreateClusterOptions } from "../../../simulator/cluster/create-cluster";
import { injectDefect } from "../../../simulator/cluster/defects/inject-defect";
import { armFault } from "../../../simulator/cluster/faults";
import { operations } from "../../../simulator/cluster/operations";
import { existingStack, worker } from "../cases/existing-stack";
import {
  assertRestored,
  badVersion,
  type Breakage,
  breakages,
  cordonedNodes,
  triesOf,
} from "./breakages";

const settings = {
  rollbackOnFailure: true,
  allow: ["control-plane-downtime"],
  timeouts: { verifySeconds: 180, recoverySeconds: 60, healthSeconds: 60 },
};
const upgrade = { ...settings, talosVersion: badVersion };
const crash = breakages["a DaemonSet crashes"];

async function arrange(breakage: Breakage, options: CreateClusterOptions = {}) {
  const stack = await existingStack(options);
  const request = { ...settings, ...breakage.arrange(stack) };
  await stack.wait(60_000);
  return { stack, request };
}

describe("rollbackOnFailure", () => {
  for (const [title, breakage] of Object.entries<Breakage>(breakages))
    for (const controlPlanes of [3, 1])
      it(`restores a cluster of ${controlPlanes}+1 nodes in which ${title}`, async () => {
        const { stack, request } = await arrange(breakage, { controlPlanes });
        const { code, text } = await stack.up(request);
        assert.equal(code, "ROLLED_BACK", text);
        assertRestored(stack, breakage);
        const tries = triesOf(breakage);
        for (let job = 0; job < tries; job += 1) {
          await stack.wait(3_600_000);
          await stack.up(request);
        }
        assert.equal(stack.logged("down").length, 2 * tries);
      });

  it("rejects the version for later stacks, and lets another one through", async () => {
    const { stack, request } = await arrange(crash);
    await stack.up(request);
    await stack.up(request);
    assert.match(JSON.stringify(stack.state), /"rejected":\[\{[^}]*"1\.13\.4"/);
    assert.equal((await stack.up({ ...request, nodes: [worker] })).code, "NODE_FELL_BACK_BEFORE");
    assert.equal((await stack.up({ ...request, talosVersion: "1.13.6" })).code, "done");
  });

  it("contains the node instead once the version is accepted by name", async () => {
    const { stack, request } = await arrange(crash);
    await stack.up({ ...request, nodes: [worker] });
    await stack.up({ ...request, nodes: [worker] });
    const accepted = { ...request, nodes: [worker], allow: [`retry-fallback:${worker}`] };
    assert.equal((await stack.up(accepted)).code, "NODE_HAS_LESS");
    assert.equal((await stack.up(accepted)).code, "NODE_HAS_LESS");
    assert.deepEqual(stack.boots(), [0, 0, 0, 5]);
    assert.deepEqual(cordonedNodes(stack), [worker]);
  });

  it("undoes all workers in flight, and leaves the nodes that passed earlier", async () => {
    const stack = await existingStack({ controlPlanes: 1, workers: 4 });
    for (const node of ["demo-worker-2", "demo-worker-3"])
      injectDefect(stack.sim, { kind: "gpu-not-found", node, talosVersion: badVersion });
    const { code, text } = await stack.up({ ...upgrade, workers: { parallel: 2 } });
    assert.equal(code, "ROLLED_BACK", text);
    assert.deepEqual(stack.boots(), [1, 1, 2, 2, 0]);
    assert.deepEqual(cordonedNodes(stack), []);
    assert.match(text, /config set talosVersion 1\.13\.0/);
  });

  it("contains a node that stays broken, and upgrades it once it is healthy", async () => {
    const stack = await existingStack({ workers: 2 });
    const request = { ...upgrade, nodes: [worker] };
    let repair = (): void => undefined;
    stack.at(
      "down",
      1,
      () => (repair = armFault(stack.sim, { kind: "kubelet-not-ready", node: worker })),
    );
    assert.equal((await stack.up(request)).code, "ROLLBACK_DID_NOT_HELP");
    assert.equal((await stack.up(request)).code, "HEALTH_CHECK_FAILED");
    assert.deepEqual(cordonedNodes(stack), [worker]);
    repair();
    await stack.wait(600_000);
    assert.equal((await stack.up(request)).code, "done");
    assert.deepEqual(cordonedNodes(stack), []);
    assert.equal(stack.logged("rollback").length, 1);
  });

  it("leaves a node that does not respond, and says so", async () => {
    const stack = await existingStack({ workers: 2 });
    armFault(stack.sim, { kind: "node-stays-down", node: worker });
    const { code, text } = await stack.up({ ...upgrade, nodes: [worker] });
    assert.equal(code, "NODE_NOT_BACK");
    assert.match(text, /demo-worker-1 was not rolled back/);
    assert.deepEqual(cordonedNodes(stack), [worker]);
  });

  it("waits with a control-plane node while another is down, and the next job finishes", async () => {
    const { stack, request } = await arrange(crash);
    let repair = (): void => undefined;
    stack.at("down", 1, () =>
      stack.clock.after(140_000, () => {
        const other = stack.names.find((name) => !crash.affects(stack.node(name))) ?? "";
        repair = armFault(stack.sim, { kind: "node-stays-down", node: other });
        operations.reboot(stack.sim, stack.node(other), "default");
      }),
    );
    const patient = { ...request, timeouts: { recoverySeconds: 300, verifySeconds: 180 } };
    assert.equal((await stack.up(patient)).code, "ROLLBACK_UNFINISHED");
    assert.equal(stack.logged("rollback").length, 0);
    repair();
    await stack.wait(600_000);
    assert.equal((await stack.up(request)).code, "ROLLED_BACK");
    assertRestored(stack, crash);
  });

  it("is not stopped by the run's deadline", async () => {
    const { stack, request } = await arrange(crash);
    const timeouts = { runSeconds: 400, recoverySeconds: 600 };
    assert.equal((await stack.up({ ...request, timeouts })).code, "ROLLED_BACK");
  });

  it("does not cross a minor of etcd with its only member, which the preview announces", async () => {
    const running = { talosVersion: "1.13.10" };
    const stack = await existingStack({ ...running, controlPlanes: 1 }, running);
    const allow = ["control-plane-downtime", "etcd-minor-crossing"];
    injectDefect(stack.sim, { kind: "plugin-crashes", talosVersion: "1.14.2" });
    await stack.wait(60_000);
    const { code, text } = await stack.up({ ...settings, allow, talosVersion: "1.14.2" });
    assert.equal(code, "NODE_HAS_LESS", text);
    assert.match(text, /not rolled back: .*etcd/);
    assert.ok(stack.lines.some((line) => line.includes("no-rollback")));
    assert.equal(stack.logged("rollback").length, 0);
  });
});
