import assert from "node:assert/strict";
import { openNetwork } from "../runner/failing-ports";
import { simulatedStack } from "../simulated-stack";

const running = { talosVersion: "1.13.4", kubernetesVersion: "1.35.1" };
const fromProgram = { __credentialSources: { talosconfig: { kind: "client-configuration" } } };

/** Creates the resource for a cluster that responds only after this time. */
async function adopt(startsAfterMs: number, request: object) {
  const network = openNetwork();
  network.cut();
  const stack = simulatedStack({ workloads: [], ...running }, { network });
  stack.clock.after(startsAfterMs, () => network.restore());
  const { code } = await stack.job({ ...running, __run: { isPreview: false }, ...request });
  return { code, minutes: Math.floor(stack.clock.now() / 60_000) };
}

describe("a cluster that is still starting when the resource is created", () => {
  it("is waited for if the program has its clientConfiguration", async () => {
    assert.deepEqual(await adopt(180_000, fromProgram), { code: "done", minutes: 3 });
  });

  it("is waited for no longer than timeouts.healthSeconds", async () => {
    const outcome = await adopt(3_600_000, { ...fromProgram, timeouts: { healthSeconds: 120 } });
    assert.deepEqual(outcome, { code: "CLUSTER_UNREACHABLE", minutes: 2 });
  });

  it("is not waited for with a talosconfig", async () => {
    assert.deepEqual(await adopt(180_000, {}), { code: "CLUSTER_UNREACHABLE", minutes: 0 });
  });
});
