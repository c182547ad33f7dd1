import assert from "node:assert/strict";
import { armFault } from "../../../simulator/cluster/faults";
import { programContainers } from "../../../simulator/cluster/kubernetes/container-programs";
import type { SimulatedNode } from "../../../simulator/cluster/types";
import { crash } from "../bad-changes/applications";
import { withConfigCommands } from "../runner/config-commands";
import { bad, before, fixed, type RepairStack, repairStack } from "./repair-stack";
import { firstRemedy } from "../bad-changes/promises/remedy";
import { patchImages } from "../../../simulator/in-process/talosctl/patch";
import { byHand } from "../bad-changes/operator";
import { internalsOf } from "../../../simulator/cluster/internals";

const { talosVersion, kubernetesVersion } = bad;
const runsBadTalos = ({ running }: SimulatedNode) => running.talosVersion === talosVersion;
const runsBadKubelet = ({ kubelet }: SimulatedNode) => kubelet.image.endsWith(kubernetesVersion);

/** Each node has the fault for as long as it is affected. */
function faultWhile(
  kind: "kubelet-not-ready" | "etcd-stays-down",
  isAffected: (node: SimulatedNode) => boolean,
) {
  return ({ sim, nodes }: RepairStack): void => {
    const repairs = new Map<string, () => void>();
    const isOutdated = (node: SimulatedNode) => isAffected(node) !== repairs.has(node.name);
    const update = (): void => {
      for (const { name } of nodes.filter(isOutdated)) {
        repairs.get(name)?.();
        if (!repairs.delete(name)) repairs.set(name, armFault(sim, { kind, node: name }));
      }
    };
    sim.listeners.add(() => {
      if (nodes.some(isOutdated)) sim.clock.after(0, update);
    });
  };
}

const faults = {
  "an application crashes on Talos": ({ inject }) =>
    inject({ kind: "pods-crash", app: "web", talosVersion, afterSeconds: 5 }),
  "Talos loses the pod network": ({ inject }) => inject({ kind: "pod-network-down", talosVersion }),
  "a control-plane node is not Ready on Talos": faultWhile("kubelet-not-ready", runsBadTalos),
  "a worker is not Ready on Talos": faultWhile(
    "kubelet-not-ready",
    (node) => node.role === "worker" && runsBadTalos(node),
  ),
  "etcd does not start on Talos": faultWhile("etcd-stays-down", runsBadTalos),
  "the kubelet is not Ready": faultWhile("kubelet-not-ready", runsBadKubelet),
  "the kubelet breaks an application": ({ inject }) =>
    inject({ kind: "kubelet-breaks-pods", app: "web", kubernetesVersion, pods: "all" }),
  "the API server crashes": ({ inject }) =>
    inject({ kind: "component-crashes", component: "kube-apiserver", kubernetesVersion }),
  "the scheduler crashes": ({ inject }) =>
    inject({ kind: "component-crashes", component: "kube-scheduler", kubernetesVersion }),
  "the scheduler crashes after a kubelet": ({ sim, nodes }) => {
    let hasCrashed = false;
    internalsOf(sim).operators.push(() => {
      hasCrashed ||= nodes.some(runsBadKubelet);
      for (const pod of nodes.flatMap(({ staticPods }) => staticPods.get("kube-scheduler") ?? []))
        if (hasCrashed && pod.image.endsWith(kubernetesVersion)) pod.isReady = false;
    });
  },
  "kube-proxy crashes": ({ sim }) =>
    programContainers(sim, {
      selects: (pod) => JSON.stringify(pod.spec).includes(`kube-proxy:v${kubernetesVersion}`),
      behave: () => crash,
    }),
} satisfies Record<string, (stack: RepairStack) => unknown>;

describe("after a commit that has raised both versions", () => {
  for (const [title, arrange] of Object.entries(faults))
    describe(title, () => {
      it("the reverted commit leads back, and the first remedy reverts only the suspects", async () => {
        const stack = await repairStack();
        arrange(stack);
        const error = await stack.fails(bad);
        // Any other fault of Talos shows on a node whose new kubelet may be the cause too.
        const isOfTalosAlone = title === "etcd does not start on Talos";
        const remedy = isOfTalosAlone ? { ...bad, talosVersion: before.talosVersion } : before;
        assert.deepEqual(withConfigCommands(bad, firstRemedy(error).join("\n")), remedy, error);
        assert.doesNotMatch(error, /overrides|talosctl (?:rollback|patch|reboot)/);
        await stack.ends(before, "done");
        stack.assertHealthyOn(before);
      });

      it("a fixed release leads forward", async () => {
        const stack = await repairStack();
        arrange(stack);
        await stack.fails(bad);
        await stack.ends(fixed, "done");
        stack.assertHealthyOn(fixed);
      });
    });

  for (const [title, maxLines] of [
    // Two lines create the files that the commands name. The first row has one more for the second version.
    ["an application crashes on Talos", 20],
    ["the kubelet breaks an application", 19],
  ] as const)
    it(`the error has at most ${maxLines} lines, and accepts the damage last, if ${title}`, async () => {
      const stack = await repairStack();
      faults[title](stack);
      const error = await stack.ends(bad, "CHANGE_BREAKS_PODS");
      const lines = error.split("\n");
      assert.ok(lines.length <= maxLines, error);
      assert.match(lines.at(-2) ?? "", /lose-workload:/);
    });

  it("the way back is no success while a node's pod network stays down", async () => {
    const stack = await repairStack();
    // No temporary pod can test the network, so only the path from the hosts shows the fault.
    stack.inject({ kind: "image-lacks-tools" });
    faults["Talos loses the pod network"](stack);
    await stack.fails(bad);
    const node = (stack.nodes.find(runsBadTalos) ?? assert.fail()).name;
    stack.inject({ kind: "pod-network-down", talosVersion: before.talosVersion, node });
    await stack.ends(
      { ...bad, talosVersion: before.talosVersion, upgradeType: "os" },
      "CHECKS_FAILED",
    );
  });

  it("the failed version gets a warning after its rollback, and no other does", async () => {
    const stack = await repairStack();
    faults["Talos loses the pod network"](stack);
    await stack.fails({ talosVersion });
    await stack.ends(before, "done");
    const warnings = () => stack.lines.filter((line) => line.includes("version-failed-before"));
    await stack.fails(bad);
    assert.deepEqual(
      warnings().map((line) => line.includes(talosVersion)),
      [true],
    );
  });

  for (const action of ["cordon", "down", "apply-configuration"])
    it(`the way back stays open if it is killed at its first ${action}`, async () => {
      const stack = await repairStack();
      faults["an application crashes on Talos"](stack);
      await stack.fails(bad);
      stack.at(action, stack.logged(action).length + 1, stack.kill);
      await stack.ends(before, "killed");
      await stack.ends(before, "done");
      stack.assertHealthyOn(before);
    });

  for (const title of [
    "kube-proxy crashes",
    "the scheduler crashes",
    "the scheduler crashes after a kubelet",
  ] as const)
    it(`the reverted commit also follows rollbackOnFailure on 1+1 nodes, if ${title}`, async () => {
      const settings = { allow: ["control-plane-downtime"], rollbackOnFailure: true };
      const stack = await repairStack({ controlPlanes: 1, workers: 1 }, settings);
      faults[title](stack);
      await stack.fails({ kubernetesVersion });
      await stack.ends(before, "done");
      stack.assertHealthyOn(before);
    });

  it("a repair still requires the nodes that the failed version has not reached", async () => {
    const stack = await repairStack();
    faults["Talos loses the pod network"](stack);
    await stack.fails({ talosVersion });
    const boots = stack.boots();
    armFault(stack.sim, { kind: "kubelet-not-ready", node: "demo-worker-2" });
    await stack.ends(before, "CHECKS_FAILED");
    assert.deepEqual(stack.boots(), boots);
  });

  it("a repair still requires every other etcd member", async () => {
    const stack = await repairStack();
    faults["Talos loses the pod network"](stack);
    await stack.fails({ talosVersion });
    const other = stack.nodes.find((node) => !runsBadTalos(node));
    stack.inject({ kind: "missing-member", node: other?.name ?? "" });
    const boots = stack.boots();
    await stack.fails(before);
    assert.deepEqual(stack.boots(), boots);
  });
});

describe("reverting a commit with a Kubernetes minor", () => {
  const minor = "1.36.1";

  it("takes Talos back, and says what to write into the stack", async () => {
    const stack = await repairStack();
    faults["Talos loses the pod network"](stack);
    await stack.fails({ talosVersion, kubernetesVersion: minor });
    await stack.ends(before, "done");
    const kept = { ...before, kubernetesVersion: minor };
    assert.ok(!stack.nodes.some(runsBadTalos));
    assert.deepEqual(withConfigCommands(before, stack.lines.at(-1) ?? ""), kept);
    assert.deepEqual(
      withConfigCommands(before, await stack.ends(before, "KUBERNETES_DOWNGRADE")),
      kept,
    );
    await stack.ends(kept, "done");
    stack.assertHealthyOn(kept);
  });

  it("takes the first API server back", async () => {
    const stack = await repairStack();
    stack.inject({
      kind: "component-crashes",
      component: "kube-apiserver",
      kubernetesVersion: minor,
    });
    await stack.fails({ kubernetesVersion: minor });
    await stack.ends(before, "done");
    stack.assertHealthyOn(before);
  });

  it("is refused once the control plane runs it, without an offer of the failed version", async () => {
    const stack = await repairStack();
    stack.inject({
      kind: "kubelet-breaks-pods",
      app: "web",
      kubernetesVersion: minor,
      pods: "all",
    });
    const error = await stack.fails({ kubernetesVersion: minor });
    assert.match(firstRemedy(error).join(), /^talosctl patch .*kubelet:v1\.35\.1/);
    assert.deepEqual(
      withConfigCommands(before, await stack.ends(before, "KUBERNETES_DOWNGRADE")),
      before,
    );
  });
});

describe("a version that has broken the only API server", () => {
  for (const version of [kubernetesVersion, "1.36.1"])
    it(`is held back once the printed commands have restored it: ${version}`, async () => {
      const allow = ["control-plane-downtime"];
      const stack = await repairStack({ controlPlanes: 1 }, { allow });
      const upgrade = { kubernetesVersion: version };
      stack.inject({ kind: "component-crashes", component: "kube-apiserver", ...upgrade });
      const error = await stack.ends(upgrade, "COMPONENT_NOT_READY");
      assert.match(
        error,
        new RegExp(`^Changed so far: (?:kube-apiserver|control plane).* ${version}`, "m"),
      );
      await stack.fails(upgrade);
      for (const [, patch = ""] of error.matchAll(/--patch '([^']*)'/g))
        byHand(stack, () => patchImages(stack.sim, stack.node("demo-control-plane-1"), patch));

      const entry = new RegExp(`retry-fallback:${version}`);
      assert.match(await stack.fails(upgrade), entry);
      await stack.ends(before, "done");
      assert.match(await stack.fails(upgrade), entry);
      stack.assertHealthyOn(before);
    });
});

describe("a Talos minor with a new minor of etcd", () => {
  const upgrade = { talosVersion: "1.14.8" };

  it("goes back from its first node on request", async () => {
    const stack = await repairStack();
    stack.inject({ kind: "pod-network-down", ...upgrade });
    const remedy = firstRemedy(await stack.fails(upgrade));
    await stack.ends(withConfigCommands(upgrade, remedy.join("\n")), "done");
    stack.assertHealthyOn(before);
  });

  it("goes back from its first node with rollbackOnFailure", async () => {
    const stack = await repairStack({}, { rollbackOnFailure: true });
    stack.inject({ kind: "pod-network-down", ...upgrade });
    await stack.ends(upgrade, "ROLLED_BACK");
    stack.assertHealthyOn(before);
  });

  it("stays once the last member has it", async () => {
    const stack = await repairStack({}, { rollbackOnFailure: true });
    stack.at("down", 3, () => {
      const node = stack.logged("down").at(-1)?.node ?? "";
      stack.inject({ kind: "pod-network-down", ...upgrade, node });
    });
    await stack.fails(upgrade);
    await stack.ends(before, "TALOS_DOWNGRADE");
    assert.deepEqual(stack.boots(), [1, 1, 1, 0, 0]);
  });
});
