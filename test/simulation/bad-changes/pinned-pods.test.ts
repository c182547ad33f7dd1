import assert from "node:assert/strict";
import { defaultTimeouts } from "../../../provider/inputs/defaults";
import { armFault } from "../../../simulator/cluster/faults";
import { delayRescheduling } from "../../../simulator/cluster/kubernetes/schedule";
import { hasNewTalos, openHourlyStack, talosPatch } from "../cuts/hourly-stack";

const hostname = "kubernetes.io/hostname";
// One test requires each of these, so that the tests of their absence notice a new wording.
const untestedNote = /not tried .*files/;
const schedulingWait = /to be scheduled/;

describe("a pinned pod that exits a minute after each start", () => {
  async function openStack(schedulingMs: number, failsOnOldTalos: boolean, replicas = 1) {
    const stack = await openHourlyStack("3+1", talosPatch);
    const nodeSelector = { [hostname]: "demo-worker-1" };
    const reached = stack.track(hasNewTalos);
    delayRescheduling(stack.sim, schedulingMs);
    const apart = { labelSelector: { matchLabels: { app: "files" } }, topologyKey: hostname };
    const affinity = {
      podAntiAffinity: { requiredDuringSchedulingIgnoredDuringExecution: [apart] },
    };
    stack.add("Deployment", "files", { nodeSelector, affinity }, replicas);
    stack.program("files", {
      behave: ({ node }) => {
        const fails = failsOnOldTalos ? reached.has(node.name) : hasNewTalos(node);
        return { readyAfter: 2, ...(fails && { exitsAfter: 60 }) };
      },
    });
    return { ...stack, reached };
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

  it("is reported as untested, if it is scheduled only after the deadline", async () => {
    const stack = await openStack(1_000, true);
    const [worker = assert.fail()] = stack.workers;
    stack.when(
      () => hasNewTalos(worker) && stack.ready("files") > 0,
      () => delayRescheduling(stack.sim, defaultTimeouts.recoveryMs + 60_000),
    );
    const { code, text } = await stack.job();
    assert.equal(code, "ROLLED_BACK");
    assert.match(text, untestedNote);
    assert.match(stack.lines.join("\n"), schedulingWait);
  });

  it("is tested although a second replica can never be scheduled", async () => {
    const stack = await openStack(1_000, false, 2);
    const { code, text } = await stack.job();
    assert.equal(code, "ROLLED_BACK");
    assert.doesNotMatch(text, untestedNote);
  });

  it("is not waited for if its node stays cordoned after the rollback", async () => {
    const stack = await openStack(1_000, false);
    const [worker = assert.fail()] = stack.workers;
    stack.when(
      () => stack.reached.has(worker.name) && !hasNewTalos(worker),
      () => armFault(stack.sim, { kind: "kubelet-not-ready", node: worker.name }),
    );
    assert.equal((await stack.job()).code, "ROLLBACK_DID_NOT_HELP");
    assert.doesNotMatch(stack.lines.join("\n"), schedulingWait);
  });
});
