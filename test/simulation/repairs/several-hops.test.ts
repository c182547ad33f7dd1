import assert from "node:assert/strict";
import { pdbObject } from "../../../simulator/cluster/add-ons/stateful-operators";
import { injectObjects } from "../../../simulator/cluster/defects/workload-defects";
import { crashesIf, openHourlyStack } from "../cuts/hourly-stack";

/** From Talos 1.11 to 1.13, with an application that fails on these minors and has a PDB. */
async function openRepair(failsOn: RegExp, isCut: boolean) {
  const running = { talosVersion: "1.11.6", kubernetesVersion: "1.34.3" };
  const request = { talosVersion: "1.13.4", allow: ["repair-from:1.11.6"] };
  const stack = await openHourlyStack("3+2", request, { running, isCut });
  stack.program(
    "app",
    crashesIf((node) => failsOn.test(node.running.talosVersion)),
  );
  stack.add("Deployment", "app", {}, 2);
  const spec = { minAvailable: 1, selector: { matchLabels: { app: "app" } } };
  injectObjects(stack.sim, [pdbObject({ namespace: "default", name: "app" }, spec)]);
  return stack;
}

for (const isCut of [false, true])
  describe(`a declared repair of two hops, in ${isCut ? "many jobs" : "one job"}`, () => {
    it("finishes if only its last version brings the application back", async () => {
      const stack = await openRepair(/^1\.1[12]/, isCut);
      const { code, text } = await stack.job();
      assert.deepEqual([code, stack.ready("app")], ["done", 2], text);
    });

    it("fails at its end if no version does", async () => {
      const stack = await openRepair(/^1/, isCut);
      const { code, text } = await stack.job();
      assert.equal(code, "CHECKS_FAILED", text);
      assert.ok(stack.nodes().every(({ running }) => running.talosVersion === "1.13.4"));
    });

    it("rolls a new failure back to the intermediate version", async () => {
      const stack = await openRepair(/^1\.1[12]/, isCut);
      stack.add("DaemonSet", "sensor");
      stack.program(
        "sensor",
        crashesIf(({ running }) => running.talosVersion === "1.13.4"),
      );
      const { code, text } = await stack.job();
      assert.equal(code, "ROLLED_BACK", text);
      for (const { running } of stack.workers) assert.match(running.talosVersion, /^1\.12/);
    });
  });
