import assert from "node:assert/strict";
import { withReplacements } from "../../../../../../provider/run/cluster/drain/surge";
import { detachedPods } from "../../../../../../simulator/invariants/replacements";
import { cordonByHuman } from "../../../../../simulation/node-objects";
import { settings, simulateWorkload } from "./drain-fixture";

/** The node of the only replica is cordoned, and a replacement takes a day to start. */
async function begin() {
  const web = { replicas: 1, minAvailable: undefined, readinessDelaySeconds: 86_400 };
  const { sim, settle, start } = simulateWorkload(web);
  const run = await start({}, { drain: { ...settings, surge: {} } }).begin();
  const [{ node } = assert.fail()] = await settle(run.ports.kubernetes.podsIn("default"));
  cordonByHuman(sim, node);
  /** Resolves to the number of detached pods when the drain starts. */
  const surge = (kubernetes = run.ports.kubernetes, direction = run.direction): Promise<number> => {
    const drain = (): Promise<number> => Promise.resolve(detachedPods(sim).length);
    return settle(
      withReplacements(
        { ...run, direction, ports: { ...run.ports, kubernetes } },
        { node, evicted: new Set() },
        drain,
      ),
    );
  };
  return { run, node, surge };
}

describe("withReplacements", () => {
  it("stops an upgrade for a replacement that is not ready, but not a rollback", async () => {
    const { run, node, surge } = await begin();
    await assert.rejects(surge(), { code: "REPLACEMENT_NOT_READY" });
    const direction = { kind: "revert", node, hasPassed: false, isOffline: false } as const;
    assert.equal(await surge(run.ports.kubernetes, direction), 1);
  });

  it("drains as usual if the kubeconfig may not patch pods", async () => {
    const { run, surge } = await begin();
    assert.equal(
      await surge({ ...run.ports.kubernetes, mayPatchPods: () => Promise.resolve(false) }),
      0,
    );
  });
});
