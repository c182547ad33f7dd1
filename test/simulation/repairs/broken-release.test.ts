import assert from "node:assert/strict";
import { imageVersion } from "../../../simulator/cluster/compatibility";
import { programComponents } from "../../../simulator/cluster/node/component-programs";
import { updateMachineStatus } from "../../../simulator/cluster/node/services";
import { runStaticPods } from "../../../simulator/cluster/sequences/configuration-work";
import { withPrintedEntry } from "../runner/config-commands";
import { before, fixed, type RepairStack, repairStack } from "./repair-stack";
import { sample } from "../../support/sample";
import { goDown } from "../../../simulator/cluster/sequences/shutdown";

/** No run has failed, but the schedulers crash on these versions of Talos or Kubernetes (siderolabs/talos#13350). */
async function withCrashingSchedulers(...broken: readonly string[]): Promise<RepairStack> {
  const stack = await repairStack({ workers: 0 });
  programComponents(stack.sim, ({ node, component, image }) => {
    const versions = [node.running.talosVersion, imageVersion(image)];
    const isBroken = broken.some((version) => versions.includes(version));
    return component === "kube-scheduler" && isBroken ? 0 : Infinity;
  });
  for (const node of stack.nodes) {
    runStaticPods(stack.sim, node);
    updateMachineStatus(stack.sim, node);
  }
  return stack;
}

describe("a cluster that its running release has broken", () => {
  for (const setting of ["talosVersion", "kubernetesVersion"] as const)
    for (const raised of sample(1, [fixed, { [setting]: fixed[setting] }]))
      it(`gets a new ${Object.keys(raised).join(" and ")} with the entry for its ${setting}`, async () => {
        const stack = await withCrashingSchedulers(before[setting]);
        const request = { ...raised, rollbackOnFailure: true };
        const error = await stack.ends(request, "HEALTH_CHECK_FAILED");
        const entry = `repair-from:${before[setting]}`;
        const repair = withPrintedEntry(request, error, entry);
        assert.deepEqual(repair["allow"], [entry]);
        await stack.ends(repair, "done");
        stack.assertHealthyOn({ ...before, ...raised });
      });

  it("gets the fix on a worker whose kubelet is down, before the other nodes", async () => {
    const stack = await repairStack();
    const worker = stack.node("demo-worker-2");
    programComponents(stack.sim, ({ node }) =>
      node === worker && node.running.talosVersion === before.talosVersion ? 0 : Infinity,
    );
    goDown(stack.sim, worker, "power");
    await stack.ends(withPrintedEntry(fixed, await stack.fails(fixed), "repair-from"), "done");
    assert.equal(stack.logged("installed")[0]?.node, worker.name);
    stack.assertHealthyOn(fixed);
  });

  it("gets an older release with the entry for the downgrade alone", async () => {
    const stack = await withCrashingSchedulers(before.talosVersion);
    const older = { ...before, talosVersion: "1.13.0" };
    await stack.ends({ ...older, allow: [`downgrade-from:${before.talosVersion}`] }, "done");
    stack.assertHealthyOn(older);
  });

  it("is still refused with the entry of another version", async () => {
    const stack = await withCrashingSchedulers(before.talosVersion);
    await stack.ends({ ...fixed, allow: ["repair-from:1.13.0"] }, "HEALTH_CHECK_FAILED");
  });

  it("changes only one node, also in the next job, if the new release is no fix", async () => {
    const { talosVersion } = fixed;
    const stack = await withCrashingSchedulers(before.talosVersion, talosVersion);
    const repair = { talosVersion, allow: [`repair-from:${before.talosVersion}`] };
    await stack.fails(repair);
    await stack.fails(repair);
    assert.deepEqual(stack.boots().toSorted(), [0, 0, 1]);
  });
});
