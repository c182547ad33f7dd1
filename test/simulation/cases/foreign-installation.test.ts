import assert from "node:assert/strict";
import { programComponents } from "../../../simulator/cluster/node/component-programs";
import { pullImage } from "../../../simulator/cluster/node/install";
import { logInstallation } from "../../../simulator/cluster/node/logs";
import { operations } from "../../../simulator/cluster/operations";
import { upgradeLifecycle } from "../../../simulator/cluster/operations/upgrade";
import { actAs } from "../../../simulator/cluster/record";
import { existingStack, type Stack, worker } from "./existing-stack";
import { armFault } from "../../../simulator/cluster/faults";

const upgrade = { talosVersion: "1.13.4", nodes: [worker] };

function imageOf({ node }: Stack, version: string): string {
  return node(worker).running.image.replace(/:v.*$/, `:v${version}`);
}

/** What `talosctl upgrade` leaves with --no-reboot, or after its drain has timed out. */
async function installByHand(stack: Stack, version: string): Promise<void> {
  const { sim, node } = stack;
  const request = { image: imageOf(stack, version), namespace: "system" } as const;
  await actAs(sim, "operator", () => pullImage(sim, node(worker), request, () => undefined));
  await actAs(sim, "operator", () => upgradeLifecycle(sim, node(worker), request, () => undefined));
}

function slots({ node }: Stack) {
  return [node(worker).running.talosVersion, node(worker).fallback?.talosVersion];
}

describe("an installation by talosctl that no boot has followed", () => {
  for (const [from, to] of [
    ["1.13.0", "1.13.4"],
    ["1.14.7", "1.14.9"],
  ] as const)
    it(`is finished with only a reboot on Talos ${from}`, async () => {
      const stack = await existingStack({ talosVersion: from }, { talosVersion: from });
      await stack.settle(installByHand(stack, to));
      assert.equal((await stack.up({ ...upgrade, talosVersion: to })).code, "done");
      assert.deepEqual(slots(stack), [to, from]);
    });

  it("can be rolled back if its release fails", async () => {
    const stack = await existingStack();
    await stack.settle(installByHand(stack, "1.13.4"));
    programComponents(stack.sim, ({ node }) =>
      node.running.talosVersion === "1.13.4" ? 0 : Infinity,
    );
    assert.equal((await stack.up({ ...upgrade, rollbackOnFailure: true })).code, "ROLLED_BACK");
    assert.equal(slots(stack)[0], "1.13.0");
  });

  for (const [title, request] of [
    ["an older version", upgrade],
    ["a newer version", { ...upgrade, talosVersion: "1.13.9" }],
    ["only a reboot", { rebootRequest: "now", nodes: [worker] }],
  ] as const)
    it(`refuses ${title} until the printed command has cancelled it`, async () => {
      const stack = await existingStack();
      await stack.settle(installByHand(stack, "1.13.5"));
      const { code, text } = await stack.up(request);
      assert.equal(code, "INSTALLATION_PENDING");
      assert.ok(text.includes(`talosctl rollback -n ${stack.node(worker).address}`), text);
      assert.deepEqual(stack.logged("cordon"), []);
      actAs(stack.sim, "operator", () => operations.rollback(stack.sim, stack.node(worker)));
      await stack.wait(600_000);
      assert.equal(slots(stack)[0], "1.13.0");
      assert.equal((await stack.up(request)).code, "done");
    });

  for (const [version, code, expected] of [
    ["1.13.4", "done", ["1.13.4", "1.13.0"]],
    ["1.13.5", "INSTALLATION_PENDING", ["1.13.0", "1.13.0"]],
  ] as const)
    it(`ends with ${code} if ${version} is installed during the run`, async () => {
      const stack = await existingStack();
      stack.at("down", 1, () => void installByHand(stack, version));
      assert.equal((await stack.up({ talosVersion: "1.13.4" })).code, code);
      assert.deepEqual(slots(stack), expected);
      assert.equal(stack.node(worker).bootTarget.talosVersion, version);
    });

  it("is refused if the log has the start of another image without an end", async () => {
    const stack = await existingStack();
    logInstallation(stack.node(worker), { image: imageOf(stack, "1.13.5") });
    assert.match((await stack.up(upgrade)).text, /INSTALLATION_PENDING/);
    assert.deepEqual(stack.logged("cordon"), []);
  });

  for (const [title, fault] of [
    ["has completed", undefined],
    ["has failed after it switched the boot entry", "installer-fails-late"],
    ["has failed before that", "installer-fails"],
  ] as const)
    it(`keeps the old system if it ${title}, and machined's log has wrapped`, async () => {
      const stack = await existingStack();
      const repair = fault && armFault(stack.sim, { kind: fault, node: worker });
      await stack.settle(installByHand(stack, "1.13.4"));
      repair?.();
      stack.node(worker).hasWrappedLog = true;
      assert.equal((await stack.up({ talosVersion: "1.13.4" })).code, "done");
      assert.deepEqual(slots(stack), ["1.13.4", "1.13.0"]);
    });

  it("blocks nothing if the logs have only its end", async () => {
    const stack = await existingStack();
    logInstallation(stack.node(worker), { exitCode: 0 });
    assert.equal((await stack.up(upgrade)).code, "done");
  });
});
