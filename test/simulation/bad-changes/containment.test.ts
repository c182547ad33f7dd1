import assert from "node:assert/strict";
import { describeStatus, readStatus } from "../../../cli/status";
import { parseRequest } from "../../../provider/inputs/parse-request";
import { injectDefect } from "../../../simulator/cluster/defects/inject-defect";
import { armFault } from "../../../simulator/cluster/faults";
import { existingStack, worker, versions } from "../cases/existing-stack";
import { startProcess } from "../runner/engine-process";
import { badVersion, breakages, cordonedNodes } from "./breakages";

const request = {
  talosVersion: badVersion,
  nodes: [worker],
  rollbackOnFailure: false,
  timeouts: { recoverySeconds: 300, verifySeconds: 120, healthSeconds: 60 },
  hooks: { afterNode: [{ command: ["after-node"] }] },
};

async function withCrashingPlugin() {
  const stack = await existingStack({ controlPlanes: 1, workers: 2 });
  breakages["a DaemonSet crashes"].arrange(stack);
  await stack.wait(60_000);
  return stack;
}

describe("a node that fails after its reboot", () => {
  it("is never uncordoned while its DaemonSet pod is down, and is released once that is fixed", async () => {
    const stack = await withCrashingPlugin();
    for (const { code, text } of [await stack.up(request), await stack.up(request)]) {
      assert.equal(code, "NODE_HAS_LESS");
      assert.match(text, /^Out of service.*demo-worker-1/m);
    }
    assert.deepEqual(stack.logged("uncordon"), []);
    stack.sim.kubernetes.delete("DaemonSet", "kube-system", "network-plugin");
    assert.equal((await stack.up(request)).code, "done");
    assert.deepEqual(cordonedNodes(stack), []);
    assert.deepEqual(stack.outcomes, ["NODE_HAS_LESS", `runs Talos ${badVersion}`]);
  });

  it("is cordoned again if it breaks during its soak", async () => {
    const stack = await existingStack({ controlPlanes: 1, workers: 2 });
    const soaked = { ...request, nodes: [worker, "demo-worker-2"], workers: { soakSeconds: 600 } };
    let repair = (): void => undefined;
    stack.at("uncordon", 1, () =>
      stack.clock.after(60_000, () => {
        repair = armFault(stack.sim, { kind: "kubelet-not-ready", node: worker });
      }),
    );
    const { code, text } = await stack.up(soaked);
    assert.equal(code, "CHECKS_FAILED");
    assert.match(text, /read-backup/);
    assert.deepEqual(cordonedNodes(stack), [worker]);
    repair();
    await stack.wait(600_000);
    assert.equal((await stack.up(soaked)).code, "done");
    assert.deepEqual(cordonedNodes(stack), []);
  });

  it("is named by status", async () => {
    const { sim, files, up, settle } = await withCrashingPlugin();
    await up(request);
    const { dependencies } = startProcess({ sim, files, name: "cli", onLine: () => undefined });
    const parsed = parseRequest({ ...versions, talosconfig: "none" }, dependencies.inputContext());
    assert.ok(parsed.kind === "request");
    const status = await settle(readStatus(parsed.request, false, dependencies));
    assert.match(describeStatus(status, 0), /kubectl uncordon demo-worker-1/);
  });

  it("stays cordoned until a newer version has repaired it", async () => {
    const stack = await withCrashingPlugin();
    await stack.up({ ...request, nodes: ["demo-worker-2"] });
    const repair = { talosVersion: "1.13.6", allow: ["control-plane-downtime"] };
    assert.equal((await stack.up(repair)).code, "done");
    const uncordoned = stack.logged("uncordon").map(({ node }) => node);
    assert.deepEqual(uncordoned, ["demo-control-plane-1", "demo-worker-2", worker]);
  });

  it("returns to service after a bounded wait if a pod can run nowhere else", async () => {
    const stack = await withCrashingPlugin();
    injectDefect(stack.sim, { kind: "pinned-to-node", node: worker });
    await stack.wait(60_000);
    assert.equal((await stack.up(request)).code, "NODE_HAS_LESS");
    const at = (action: string) => stack.logged(action).at(-1)?.at ?? assert.fail(action);
    const waitedMs = at("uncordon") - at("ready");
    assert.ok(waitedMs >= 180_000 && waitedMs < 300_000, String(waitedMs));
    assert.deepEqual(cordonedNodes(stack), []);
    assert.deepEqual(stack.outcomes, ["NODE_HAS_LESS"]);
  });

  for (const [kind, code, cordoned, remedy] of [
    ["boot-fallback", "NODE_FELL_BACK", [], /rebootMode powercycle/],
    ["node-stays-down", "NODE_NOT_BACK", [worker], /rebootMode powercycle/],
    ["kubelet-not-ready", "CHECKS_FAILED", [worker], /talosVersion 1\.13\.0/],
  ] as const)
    it(`ends with ${code} after the fault ${kind}`, async () => {
      const stack = await existingStack({ controlPlanes: 1, workers: 2 });
      stack.at("reboot", 1, () => armFault(stack.sim, { kind, node: worker }));
      const result = await stack.up(request);
      assert.equal(result.code, code);
      assert.match(result.text, remedy);
      assert.deepEqual(cordonedNodes(stack), cordoned);
    });

  it("is named by its address in the commands of a refused retry", async () => {
    const stack = await existingStack({ controlPlanes: 1, workers: 2 });
    armFault(stack.sim, { kind: "node-stays-down", node: worker });
    await stack.up(request);
    const { text } = await stack.up(request);
    assert.ok(text.includes(`talosctl rollback -n ${stack.node(worker).address}`), text);
  });

  it("is reported within minutes if its shutdown hangs, and needs only a retry afterwards", async () => {
    const stack = await existingStack({
      controlPlanes: 1,
      workers: 2,
      durations: { stopServices: 3_600_000 },
    });
    const { code, text } = await stack.up(request);
    assert.equal(code, "NODE_SHUTDOWN_HANGS");
    assert.match(text, /--mode force/);
    assert.ok(stack.clock.now() - (stack.logged("reboot")[0]?.at ?? 0) < 360_000);
    await stack.wait(3_600_000);
    assert.equal((await stack.up(request)).code, "done");
    assert.deepEqual(stack.boots(), [0, 1, 0]);
  });
});
