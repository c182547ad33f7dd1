import assert from "node:assert/strict";
import type { Properties } from "../../../provider/lifecycle/engine/outputs";
import { installObjects, pauseImage } from "../../../simulator/cluster/add-ons/install-objects";
import { installLoadBalancer } from "../../../simulator/cluster/add-ons/load-balancer";
import { workloadObject } from "../../../simulator/cluster/add-ons/stateful-operators";
import { internalsOf } from "../../../simulator/cluster/internals";
import { detachedPods } from "../../../simulator/invariants/replacements";
import { mutations } from "../assertions";
import { printDestroy, printStatus } from "./commands";
import { existingStack, type Stack, versions } from "./existing-stack";

async function killWhen(stack: Stack, request: Properties, holds: () => boolean): Promise<void> {
  const listener = (): void => {
    if (!holds()) return;
    stack.sim.listeners.delete(listener);
    stack.clock.after(1_000, stack.kill);
  };
  stack.sim.listeners.add(listener);
  assert.equal((await stack.up(request)).code, "killed");
  await stack.wait(600_000);
}

function kubectlCommands(text: string): string[] {
  return text.match(/(?<=kubectl )(?:uncordon|\w+ \w+)/g) ?? [];
}

describe("what a killed run leaves in the cluster", () => {
  it("is listed by status, a refusal and destroy, which change nothing", async () => {
    const stack = await existingStack({ workers: 2 });
    const { sim } = stack;
    const gateway = { namespace: "apps", name: "gateway", image: pauseImage };
    installObjects(sim, [workloadObject("Deployment", { ...gateway, replicas: 1 })]);
    installLoadBalancer(sim, { ...gateway, policy: "Cluster" });
    await stack.wait(60_000);
    const request = { talosVersion: "1.13.4", drain: { surge: true } };
    await killWhen(stack, request, () => detachedPods(sim).length > 0);
    const changes = mutations(sim).length;

    stack.lines.length = 0;
    assert.equal((await stack.up(versions)).code, "TALOS_DOWNGRADE");
    const refusal = stack.lines.join("\n");
    for (const text of [refusal, await printStatus(stack, request), await printDestroy(stack)])
      assert.deepEqual(kubectlCommands(text), [
        "uncordon",
        "label node",
        "annotate node",
        "taint nodes",
        "label pod",
      ]);
    assert.equal(mutations(sim).length, changes);
  });

  it("includes a paused rollout, until a run has finished it", async () => {
    const stack = await existingStack();
    const { store } = internalsOf(stack.sim);
    const request = { kubernetesVersion: "1.35.4", rollbackOnFailure: true };
    await killWhen(stack, request, () =>
      JSON.stringify(store.peek("DaemonSet", "kube-system", "kube-proxy")?.spec).includes(
        "OnDelete",
      ),
    );
    assert.deepEqual(kubectlCommands(await printStatus(stack, request)), ["patch daemonset"]);
    assert.equal((await stack.up(request)).code, "done");
    assert.deepEqual(kubectlCommands(await printDestroy(stack)), []);
  });
});
