import assert from "node:assert/strict";
import { reboot } from "../../../simulator/cluster/operations/power";
import { minuteMs, stackWithApplications } from "./applications";

describe("a node that reboots once between two jobs of a Kubernetes hop", () => {
  const rows = [
    { minutesBefore: 10, isWatched: true },
    { minutesBefore: 45, isWatched: false },
  ];
  for (const { minutesBefore, isWatched } of rows)
    it(`${isWatched ? "is" : "is not"} watched ${minutesBefore} minutes later, and holds nothing`, async () => {
      const request = { talosVersion: "1.13.0", kubernetesVersion: "1.35.5" };
      const stack = await stackWithApplications("1+2", request);
      assert.equal((await stack.nextJob({ timeouts: { runSeconds: 150 } })).code, "RUN_STOPPED");
      await stack.wait((60 - minutesBefore) * minuteMs);
      reboot(stack.sim, stack.node(stack.host(1)), "powercycle");
      await stack.wait(minutesBefore * minuteMs);

      const startedAt = stack.clock.now();
      assert.equal((await stack.up(stack.request)).code, "done");
      assert.equal(stack.clock.now() - startedAt > 20 * minuteMs, isWatched);
    });
});
