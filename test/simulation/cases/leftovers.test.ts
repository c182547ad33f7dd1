import assert from "node:assert/strict";
import type { Properties } from "../../../provider/lifecycle/engine/properties";
import { installObjects, pauseImage } from "../../../simulator/cluster/add-ons/install-objects";
import { installLoadBalancer } from "../../../simulator/cluster/add-ons/load-balancer";
import { workloadObject } from "../../../simulator/cluster/add-ons/stateful-operators";
import { internalsOf } from "../../../simulator/cluster/internals";
import { detachedPods } from "../../../simulator/invariants/replacements";
import { mutations } from "../assertions";
import { printDestroy, printStatus } from "./commands";
import { existingStack, type Stack, versions } from "./existing-stack";
import { pasteKubectl } from "./kubectl";
import { cordonedNodes } from "../node-objects";
import { injectDefect } from "../../../simulator/cluster/defects/inject-defect";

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

/** Our labels, annotations and taints, and those that we set for others. What must recover stays for the next run. */
function traces({ sim }: Stack): readonly string[] {
  const objects = ["Node", "Pod", "DaemonSet"].flatMap((kind) => sim.kubernetes.list(kind));
  const keys = JSON.stringify(objects).match(
    /(?<=")(?:talos-upgrade\.pulumi\.com\/|karpenter|cluster-autoscaler|OnDelete|unschedulable":true)[\w-]*/g,
  );
  return [...new Set(keys)].filter((key) => !key.includes("belongings"));
}

async function killDuringSurge() {
  const stack = await existingStack({ workers: 2 });
  const { sim } = stack;
  const gateway = { namespace: "apps", name: "gateway", image: pauseImage };
  installObjects(sim, [workloadObject("Deployment", { ...gateway, replicas: 1 })]);
  installLoadBalancer(sim, { ...gateway, policy: "Cluster" });
  await stack.wait(60_000);
  const request = { talosVersion: "1.13.4", drain: { surge: true } };
  await killWhen(stack, request, () => detachedPods(sim).length > 0);
  return { stack, sim, request };
}

describe("what a killed run leaves in the cluster", () => {
  it("is removed by the printed commands, so that a person's later cordon stays", async () => {
    const { stack, sim, request } = await killDuringSurge();
    const [drained = ""] = cordonedNodes(sim);
    assert.ok(traces(stack).length >= 6, traces(stack).join());
    pasteKubectl(sim, await printStatus(stack, request));
    await stack.wait(120_000);
    assert.deepEqual(traces(stack), []);
    assert.deepEqual(kubectlCommands(await printStatus(stack, request)), []);

    injectDefect(sim, { kind: "human-cordon", node: drained });
    assert.equal((await stack.up({ ...request, drain: {} })).code, "done");
    assert.deepEqual(cordonedNodes(sim), [drained]);
  });

  it("is listed by status, a refusal and destroy, which change nothing", async () => {
    const { stack, sim, request } = await killDuringSurge();
    const changes = mutations(sim).length;

    stack.lines.length = 0;
    assert.equal((await stack.up(versions)).code, "TALOS_DOWNGRADE");
    const refusal = stack.lines.join("\n");
    for (const text of [refusal, await printStatus(stack, request), await printDestroy(stack)])
      assert.deepEqual(kubectlCommands(text), [
        "patch pod",
        "uncordon",
        "label node",
        "annotate node",
        "taint nodes",
      ]);
    assert.equal(mutations(sim).length, changes);
  });

  for (const end of ["a run", "the printed command"])
    it(`includes a paused rollout, until ${end} has resumed it`, async () => {
      const stack = await existingStack();
      const { store } = internalsOf(stack.sim);
      const request = { kubernetesVersion: "1.35.4", rollbackOnFailure: true };
      await killWhen(stack, request, () =>
        JSON.stringify(store.peek("DaemonSet", "kube-system", "kube-proxy")?.spec).includes(
          "OnDelete",
        ),
      );
      const status = await printStatus(stack, request);
      assert.deepEqual(kubectlCommands(status), ["patch daemonset"]);
      if (end === "a run") assert.equal((await stack.up(request)).code, "done");
      else pasteKubectl(stack.sim, status);
      assert.deepEqual(traces(stack), []);
      assert.deepEqual(kubectlCommands(await printDestroy(stack)), []);
    });
});
