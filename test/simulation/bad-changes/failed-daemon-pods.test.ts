import assert from "node:assert/strict";
import { injectDefect } from "../../../simulator/cluster/defects/inject-defect";
import { armFault } from "../../../simulator/cluster/faults";
import { existingStack, type Stack, worker } from "../cases/existing-stack";
import { addAgent } from "./node-losses";

const request = { talosVersion: "1.13.4", nodes: [worker], rollbackOnFailure: true };

function failedPods({ sim }: Stack) {
  return sim.kubernetes
    .list("Pod")
    .filter(({ status }) => (status as { phase: string }).phase === "Failed");
}

const situations: Record<string, (stack: Stack) => unknown> = {
  "nothing else goes wrong": () => undefined,
  "the first evictions are refused": ({ sim, clock, at }) =>
    at("up", 1, () => {
      clock.after(120_000, armFault(sim, { kind: "eviction-refused", node: worker }));
    }),
  "the node is not Ready without them": (stack) =>
    stack.at("up", 1, () => {
      const clear = armFault(stack.sim, { kind: "kubelet-not-ready", node: worker });
      const clearOnceRemoved = (): void => {
        if (failedPods(stack).length === 0) clear();
        else stack.clock.after(1_000, clearOnceRemoved);
      };
      clearOnceRemoved();
    }),
  "a killed run has left one": async (stack) => {
    stack.at("up", 1, () => stack.kill());
    await stack.up(request);
    // Without kube-proxy, the next run would stop at its health check.
    for (const { metadata } of failedPods(stack))
      if (!metadata.name.startsWith("agent"))
        stack.sim.kubernetes.delete("Pod", metadata.namespace, metadata.name);
    await stack.wait(120_000);
    assert.equal(failedPods(stack).length, 1);
  },
};

describe("DaemonSet pods that a shutdown has failed, while their controller is in backoff", () => {
  for (const [title, arrange] of Object.entries(situations))
    it(`do not fail the upgrade if ${title}`, async () => {
      const stack = await existingStack({ workers: 2 });
      addAgent(stack);
      await stack.wait(120_000);
      injectDefect(stack.sim, { kind: "daemon-set-backoff" });
      await arrange(stack);
      const { code, text } = await stack.up(request);
      assert.equal(code, "done", text);
      assert.equal(stack.node(worker).running.talosVersion, request.talosVersion);
      assert.deepEqual(failedPods(stack), []);
    });
});
