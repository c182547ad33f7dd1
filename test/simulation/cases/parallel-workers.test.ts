import assert from "node:assert/strict";
import { internalsOf } from "../../../simulator/cluster/internals";
import { isActive, isPodReady } from "../../../simulator/cluster/kubernetes/read-objects";
import { watchSafety } from "../bad-changes/invariants";
import { ordinaryCluster, timeUpgrade, upgrades } from "../ordinary-cluster";
import type { Stack } from "./existing-stack";

const request = { ...upgrades.talos, workers: { parallel: 3 } };

/** Samples the cluster after every event. */
function watchExtremes({ sim }: Stack): { mostDown: number; fewestServing: number } {
  const extremes = { mostDown: 0, fewestServing: Infinity };
  sim.listeners.add(() => {
    const down = [...sim.nodes.values()].filter(({ isUp }) => !isUp);
    const serving = internalsOf(sim)
      .store.peekAll("Pod", "default")
      .filter((pod) => pod.metadata.name.startsWith("single") && isActive(pod) && isPodReady(pod))
      .map(({ metadata }) => metadata.labels?.["app"]);
    extremes.mostDown = Math.max(extremes.mostDown, down.length);
    extremes.fewestServing = Math.min(extremes.fewestServing, new Set(serving).size);
  });
  return extremes;
}

describe("workers that each run single replicas", () => {
  // Without the taint, replacements also land on the workers that go next.
  for (const taintWaitingNodes of [true, false])
    it(`go in parallel while all of them keep serving, with taintWaitingNodes ${taintWaitingNodes}`, async () => {
      const stack = await ordinaryCluster({ workers: 5 });
      const [extremes, safety] = [watchExtremes(stack), watchSafety(stack)];
      const nodes = stack.names.slice(3);
      await timeUpgrade(stack, { ...request, nodes, drain: { surge: true, taintWaitingNodes } });
      assert.ok(extremes.mostDown > 1);
      assert.equal(extremes.fewestServing, 10);
      assert.deepEqual(safety.finish(), []);
      const [first, second] = stack.logged("cordon");
      assert.ok((second?.at ?? NaN) > (stack.node(first?.node ?? "").lastUpAt ?? NaN));
    });
});
