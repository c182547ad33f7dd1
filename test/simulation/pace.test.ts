import assert from "node:assert/strict";
import { pacedClock } from "../../provider/adapters/system/clock";
import { createLifecycle } from "../../provider/lifecycle/engine/create-lifecycle";
import { startProcess } from "./runner/engine-process";
import { talosconfig } from "./runner/fixture";
import { up } from "./runner/pulumi";
import { simulatedStack } from "./simulated-stack";

/** The simulated seconds that an upgrade to the next minor of Kubernetes takes. */
async function secondsAt(pace: number): Promise<number> {
  const { sim, clock, files, state, settle } = simulatedStack({
    controlPlanes: 1,
    workers: 1,
    talosVersion: "1.13.0",
    kubernetesVersion: "1.34.1",
  });
  const { dependencies } = startProcess({ sim, files, name: "job", onLine: () => undefined });
  const lifecycle = createLifecycle({
    ...dependencies,
    clock: pacedClock(dependencies.clock, pace),
  });
  const request = {
    talosconfig: await talosconfig(),
    talosVersion: "1.13.0",
    kubernetesVersion: "1.35.1",
  };
  const started = clock.now();
  const outcome = await settle(up(lifecycle, state, request));
  assert.equal(outcome.kind, "done", JSON.stringify(outcome));
  return (clock.now() - started) / 1_000;
}

describe("a paced run", () => {
  it("halves its observation periods at a pace of 0.5, and still waits for the cluster", async () => {
    // The first API server is observed for 120 s, and the first kubelet for 30 s.
    const savedSeconds = (await secondsAt(1)) - (await secondsAt(0.5));
    assert.ok(savedSeconds >= (120 + 30) / 2, `saved ${savedSeconds} s`);
  });
});
