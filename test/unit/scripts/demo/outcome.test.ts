import assert from "node:assert/strict";
import { watchHops } from "../../../../scripts/demo/outcome";
import { adoptedStack } from "../../../simulation/screens/adopted-stack";

describe("watchHops", () => {
  it("lists Kubernetes first, although its last kubelet changes with Talos", async () => {
    const stack = await adoptedStack({ controlPlanes: 3, workers: 2 });
    const hops = watchHops(stack.sim);
    await stack.up({ talosVersion: "1.13.14", kubernetesVersion: "1.35.12" });
    assert.deepEqual(hops(), ["Kubernetes 1.35.1 → 1.35.12", "Talos 1.13.4 → 1.13.14"]);
  });
});
