import assert from "node:assert/strict";
import { delayRescheduling } from "../../../simulator/cluster/kubernetes/schedule";
import { hasNewTalos, openHourlyStack, talosPatch } from "../cuts/hourly-stack";

describe("a pinned pod that exits a minute after each start", () => {
  async function openStack(schedulingMs: number, failsOnOldTalos: boolean) {
    const stack = await openHourlyStack("3+1", talosPatch);
    const nodeSelector = { "kubernetes.io/hostname": "demo-worker-1" };
    const reached = stack.track(hasNewTalos);
    delayRescheduling(stack.sim, schedulingMs);
    stack.add("Deployment", "files", { nodeSelector });
    stack.program("files", {
      behave: ({ node }) => {
        const fails = failsOnOldTalos ? reached.has(node.name) : hasNewTalos(node);
        return { readyAfter: 2, ...(fails && { exitsAfter: 60 }) };
      },
    });
    return stack;
  }

  // On real nodes, the pod was scheduled a second after the uncordon.
  for (const schedulingMs of [1_000, 10_000]) {
    it(`holds the release after its second try, if scheduling takes ${schedulingMs} ms`, async () => {
      const stack = await openStack(schedulingMs, false);
      assert.deepEqual(await stack.hourly(), [
        "ROLLED_BACK",
        "ROLLED_BACK",
        "NODE_FELL_BACK_BEFORE",
      ]);
      assert.ok(!stack.workers.some(hasNewTalos));
    });

    it(`is not reported as cured while it still exits, if scheduling takes ${schedulingMs} ms`, async () => {
      const stack = await openStack(schedulingMs, true);
      assert.equal((await stack.job()).code, "ROLLBACK_DID_NOT_HELP");
    });
  }
});
