import assert from "node:assert/strict";
import type { Properties } from "../../../provider/lifecycle/engine/properties";
import { withConfigCommands, withPrintedEntry } from "../runner/config-commands";
import { bad, before, fixed, type RepairStack, repairStack } from "./repair-stack";
import { byHand } from "../bad-changes/operator";

/** The upgrade has succeeded, and every pod of `web` has been crashing since, by default only on its Talos. */
async function withDeadApplication(
  upgrade: Properties,
  only: { talosVersion?: string } = { talosVersion: bad.talosVersion },
): Promise<RepairStack> {
  const stack = await repairStack();
  await stack.ends(upgrade, "done");
  stack.inject({ kind: "pods-crash", app: "web", ...only });
  for (const { metadata } of stack.pods().filter((pod) => pod.metadata.labels?.app === "web"))
    byHand(stack, () => stack.sim.kubernetes.delete("Pod", "default", metadata.name));
  return stack;
}

describe("after an update that has succeeded, with a dead application", () => {
  const { talosVersion } = bad;
  const downgrade = { allow: [`downgrade-from:${talosVersion}`] };

  for (const [title, raised, kubernetesVersion] of [
    ["both patches", bad.kubernetesVersion, before.kubernetesVersion],
    ["Talos and a Kubernetes minor", "1.36.1", "1.36.1"],
  ] as const)
    it(`one refusal with one remedy reverts ${title}`, async () => {
      const stack = await withDeadApplication({ talosVersion, kubernetesVersion: raised });
      const refusal = await stack.ends(before, "TALOS_DOWNGRADE");
      assert.doesNotMatch(refusal, /KUBERNETES_DOWNGRADE/);
      await stack.ends(withConfigCommands(before, refusal), "done");
      stack.assertHealthyOn({ ...before, kubernetesVersion });
    });

  it("its PDB does not block the downgrade of Talos", async () => {
    const stack = await withDeadApplication({ talosVersion });
    await stack.ends(downgrade, "done");
    stack.assertHealthyOn(before);
  });

  it("the downgrade fails at its end if the application stays dead", async () => {
    const stack = await withDeadApplication({ talosVersion }, {});
    assert.match(await stack.ends(downgrade, "CHECKS_FAILED"), /default\/web/);
    assert.deepEqual(stack.boots(), [2, 2, 2, 2, 2]);
  });

  it("the PDB of a working application still does", async () => {
    const stack = await withDeadApplication({ talosVersion });
    stack.inject({ kind: "budget-without-disruptions", node: "demo-worker-1" });
    const boots = stack.boots();
    await stack.ends({ ...downgrade, drain: { surge: false } }, "drain-blocked-by-budget");
    assert.deepEqual(stack.boots(), boots);
  });

  it("its PDB refuses a newer release, until the printed entry makes that a repair", async () => {
    const stack = await withDeadApplication({ talosVersion });
    const refusal = await stack.ends(fixed, "drain-blocked-by-budget");
    const repair = withPrintedEntry(fixed, refusal, "repair-from");
    assert.deepEqual(repair["allow"], [`repair-from:${talosVersion}`]);
    await stack.ends(repair, "done");
    stack.assertHealthyOn(fixed);
  });

  it("such a repair still respects the PDB of a working application", async () => {
    const stack = await withDeadApplication({ talosVersion });
    stack.inject({ kind: "budget-without-disruptions", node: "demo-worker-1" });
    const repair = { ...fixed, allow: [`repair-from:${talosVersion}`], drain: { surge: false } };
    await stack.ends(repair, "drain-blocked-by-budget");
  });
});
