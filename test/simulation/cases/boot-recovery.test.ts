import assert from "node:assert/strict";
import { armFault } from "../../../simulator/cluster/faults";
import { operations } from "../../../simulator/cluster/operations";
import { actAs } from "../../../simulator/cluster/record";
import { existingStack, type Stack, versions, worker } from "./existing-stack";

const minuteMs = 60_000;
const size = { controlPlanes: 1, workers: 2 };
const request = { talosVersion: "1.13.4", nodes: [worker] };

function slots({ node }: Stack) {
  return [node(worker).running.talosVersion, node(worker).fallback?.talosVersion];
}

describe("a node that is recovered through its boot menu", () => {
  it("gets no installation until its working system is the default again", async () => {
    const stack = await existingStack(size);
    const node = stack.node(worker);
    const command = `talosctl rollback -n ${node.address}`;
    const powerOn = armFault(stack.sim, { kind: "node-stays-down", node: worker });
    const failed = await stack.up(request);
    assert.equal(failed.code, "NODE_NOT_BACK");
    assert.equal(failed.text.split(command).length - 1, 1, failed.text);

    node.bootsOtherEntry = true;
    powerOn();
    await stack.wait(10 * minuteMs);
    assert.equal(node.running.talosVersion, versions.talosVersion);
    assert.equal(node.bootTarget.talosVersion, request.talosVersion);
    const refused = await stack.up(request);
    assert.equal(refused.code, "NODE_FELL_BACK_BEFORE");
    assert.ok(refused.text.includes(command), refused.text);

    for (const other of [{ talosVersion: "1.13.6" }, { allow: [`retry-fallback:${worker}`] }]) {
      const { code, text } = await stack.up({ ...request, ...other });
      assert.equal(code, "boot-entry-not-default");
      assert.ok(text.includes(command), text);
    }

    actAs(stack.sim, "operator", () => operations.rollback(stack.sim, node));
    await stack.wait(10 * minuteMs);
    assert.equal((await stack.up({ ...request, talosVersion: "1.13.6" })).code, "done");
    assert.deepEqual(slots(stack), ["1.13.6", versions.talosVersion]);
  });
});

describe("a shutdown that cannot unmount a volume", () => {
  async function hung() {
    const stack = await existingStack(size);
    stack.node(worker).hasStuckVolume = true;
    const { code, text } = await stack.up(request);
    assert.equal(code, "NODE_SHUTDOWN_HANGS");
    return { stack, text };
  }

  it("needs only a retry after Talos has given up and booted its old system", async () => {
    const { stack } = await hung();
    await stack.wait(10 * minuteMs);
    assert.equal(stack.node(worker).running.talosVersion, versions.talosVersion);
    assert.equal((await stack.up(request)).code, "done");
    assert.deepEqual(slots(stack), [request.talosVersion, versions.talosVersion]);
  });

  it("ends with the forced reboot that the error advises", async () => {
    const { stack, text } = await hung();
    assert.match(text, /--mode force/);
    actAs(stack.sim, "operator", () => operations.reboot(stack.sim, stack.node(worker), "force"));
    await stack.wait(10 * minuteMs);
    assert.equal((await stack.up(request)).code, "done");
    assert.equal(stack.logged("installed").length, 1);
    assert.deepEqual(slots(stack), [request.talosVersion, versions.talosVersion]);
  });
});

describe("a shutdown that hangs in the legacy upgrade", () => {
  it("is reported as overdue within minutes, and gets no advice to force a reboot", async () => {
    const talosVersion = "1.12.6";
    const durations = { stopServices: 180 * minuteMs };
    const stack = await existingStack({ ...size, talosVersion, durations }, { talosVersion });
    const hooks = { afterRun: [{ webhook: "https://chat.example/hook" }] };
    const overdueLines = () => stack.lines.filter((line) => line.includes("overdue")).length;
    let afterEightMinutes = 0;
    stack.at("upgrade", 1, () =>
      stack.clock.after(8 * minuteMs, () => (afterEightMinutes = overdueLines())),
    );
    const { code, text } = await stack.up({ talosVersion: "1.12.11", nodes: [worker], hooks });
    assert.equal(code, "NODE_SHUTDOWN_HANGS");
    assert.equal(afterEightMinutes, 1);
    assert.doesNotMatch(text, /--mode force/);
  });
});

describe("a node with enforcing SELinux", () => {
  it("is installed from the in-memory containerd", async () => {
    const stack = await existingStack(size);
    stack.node(worker).isSelinuxEnforcing = true;
    assert.equal((await stack.up(request)).code, "done");
    assert.deepEqual(slots(stack), [request.talosVersion, versions.talosVersion]);
  });
});

describe("the preview with rollbackOnFailure", () => {
  for (const rebootMode of ["default", "powercycle"])
    it(`${rebootMode === "default" ? "does not warn" : "warns"} of kexec with rebootMode: ${rebootMode}`, async () => {
      const stack = await existingStack(size);
      await stack.plan({ ...request, rollbackOnFailure: true, rebootMode });
      const isWarned = stack.lines.some((line) => line.includes("rollback-uses-kexec"));
      assert.equal(isWarned, rebootMode === "powercycle");
    });
});
