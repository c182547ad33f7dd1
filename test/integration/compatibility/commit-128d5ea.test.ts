import assert from "node:assert/strict";
import { worker } from "./interrupted-runs";
import { restoreRun } from "./restore-run";

/** Written by that package in the scenarios of interrupted-runs.ts. Only the talosconfig and the directory were changed. */
describe("a hold that was stored by the package of commit 128d5ea", () => {
  const request = {
    talosVersion: "1.13.4",
    nodes: [worker, "demo-worker-2"],
    rollbackOnFailure: true,
  };
  for (const [scenario, releasing, other] of [
    ["held-for-workload", "lose-workload:default/shop", "lose-workload:default/cart"],
    ["held-for-workload", "lose-workload:default/shop@1.13.4", "lose-workload:default/shop@1.13.0"],
    ["held-for-route", "overrule:default-route@1.13.4", "overrule:link@1.13.4"],
    ["held-for-route", "accept-loss:default-route@1.13.4", "accept-loss:default-route@1.13.0"],
  ] as const)
    it(`is released by ${releasing}, and not by ${other}`, async () => {
      const { nextJob } = await restoreRun("128d5ea", scenario);
      assert.equal(await nextJob({ ...request, allow: [other] }), "NODE_FELL_BACK_BEFORE");
      assert.equal(await nextJob({ ...request, allow: [releasing] }), "done");
    });
});
