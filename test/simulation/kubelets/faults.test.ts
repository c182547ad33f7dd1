import assert from "node:assert/strict";
import { controlPlaneNames } from "../../../provider/model/node";
import { installKarpenter } from "../../../simulator/cluster/add-ons/autoscalers";
import { imageVersion } from "../../../simulator/cluster/compatibility";
import { injectDefect } from "../../../simulator/cluster/defects/inject-defect";
import { armFault } from "../../../simulator/cluster/faults";
import { programComponents } from "../../../simulator/cluster/node/component-programs";
import { leaveCluster } from "../../../simulator/cluster/node/join-and-leave";
import { persistentConfiguration } from "../../../simulator/cluster/sequences/configuration-work";
import { connectionOf } from "../../../simulator/in-process/connection";
import { patchImages } from "../../../simulator/in-process/talosctl/patch";
import { assertRuns } from "../assertions";
import { secret } from "../cases/existing-stack";
import {
  hourMs,
  kubeletStack,
  type KubeletStack,
  minor,
  old,
  patch,
  workloadKinds,
} from "./kubelet-stack";
import { setPressure } from "../../../simulator/cluster/defects/node-pressure";

const upgrade = { kubernetesVersion: patch, rollbackOnFailure: false };
const guarded = { ...upgrade, rollbackOnFailure: true };

async function assertEnds(stack: KubeletStack, request: object, expected: string): Promise<string> {
  const { code, text } = await stack.up({ ...request });
  assert.equal(code, expected, text);
  return text;
}

async function assertUndoneAndHeld(stack: KubeletStack, request: object): Promise<void> {
  assert.deepEqual(stack.kubelets(), [old]);
  stack.assertInService();
  const changes = stack.logged("apply-configuration").length;
  await stack.wait(hourMs);
  assert.match((await stack.up({ ...request })).text, /NODE_FELL_BACK_BEFORE/);
  assert.equal(stack.logged("apply-configuration").length, changes);
}

/** The first node that gets the new kubelet is not Ready until it has the old one again. */
function breakFirstKubelet({ sim, onApplied }: KubeletStack): void {
  onApplied("kubelet", patch, 1, (node) =>
    onApplied("kubelet", old, 1, armFault(sim, { kind: "kubelet-not-ready", node })),
  );
}

async function assertHeldAfterSecondTry(stack: KubeletStack, request: object): Promise<void> {
  assert.deepEqual(stack.kubelets(), [old]);
  await stack.wait(hourMs);
  await assertEnds(stack, request, "ROLLED_BACK");
  await assertUndoneAndHeld(stack, request);
}

describe("a kubelet under which running pods fail", () => {
  for (const kind of workloadKinds)
    for (const afterSeconds of [0, 30])
      it(`reaches one node and is undone within three minutes: ${kind}, after ${afterSeconds} s`, async () => {
        const stack = await kubeletStack({ kind });
        stack.breakPods({ afterSeconds });
        const text = await assertEnds(stack, guarded, "ROLLED_BACK");
        const [changed, ...others] = stack.applied("kubelet", patch);
        assert.deepEqual(others, []);
        assert.ok((stack.applied("kubelet", old)[0]?.at ?? NaN) - (changed?.at ?? NaN) < 170_000);
        assert.match(text, /control plane.*kube-proxy/);
        assert.doesNotMatch(stack.lines.join(), /rolling back.*Possible regression/s);
        await assertHeldAfterSecondTry(stack, guarded);
      });

  for (const kind of workloadKinds)
    it(`is undone and held if only the last node fails in the second try: ${kind}`, async () => {
      const stack = await kubeletStack({ kind });
      const fix = stack.breakPods();
      await assertEnds(stack, guarded, "ROLLED_BACK");
      fix();
      stack.breakPods({ node: "demo-worker-3" });
      await assertHeldAfterSecondTry(stack, guarded);
    });

  it("is undone across a minor, on a single node", async () => {
    const stack = await kubeletStack({ controlPlanes: 1, workers: 0 });
    const request = { ...guarded, kubernetesVersion: minor };
    stack.breakPods({ kubernetesVersion: minor });
    await assertEnds(stack, request, "ROLLED_BACK");
    await assertHeldAfterSecondTry(stack, request);
  });

  for (const kind of workloadKinds)
    it(`stays on one node without rollbackOnFailure, and is held after a manual revert: ${kind}`, async () => {
      const stack = await kubeletStack({ kind });
      stack.breakPods();
      assert.notEqual((await stack.up(upgrade)).code, "done");
      await stack.wait(hourMs);
      const { text } = await stack.up(upgrade);
      assert.equal(stack.applied("kubelet", patch).length, 1);
      assert.ok(text.includes(`config set kubernetesVersion ${old}`), text);
      const kubelet = { image: `ghcr.io/siderolabs/kubelet:v${old}` };
      const node = stack.node(stack.applied("kubelet", patch)[0]?.node ?? "");
      patchImages(stack.sim, node, JSON.stringify({ machine: { kubelet } }));
      await stack.wait(hourMs);
      await stack.up(upgrade);
      await assertUndoneAndHeld(stack, upgrade);
    });

  for (const [title, request, version] of [
    ["its name in allow", { allow: [`retry-fallback:${patch}`] }, patch],
    ["the old version", { kubernetesVersion: old, allow: ["downgrade"] }, old],
  ] as const)
    it(`gives way to ${title}`, async () => {
      const stack = await kubeletStack({ workers: 1 });
      const fix = stack.breakPods();
      await assertEnds(stack, guarded, "ROLLED_BACK");
      await assertHeldAfterSecondTry(stack, guarded);
      fix();
      await assertEnds(stack, { ...guarded, ...request }, "done");
      assert.deepEqual(stack.kubelets(), [version]);
    });

  it("is undone again if the next patch has the same fault", async () => {
    const stack = await kubeletStack();
    for (const kubernetesVersion of [patch, "1.34.4"]) {
      stack.breakPods({ kubernetesVersion });
      await assertEnds(stack, { ...guarded, kubernetesVersion }, "ROLLED_BACK");
      await assertHeldAfterSecondTry(stack, { ...guarded, kubernetesVersion });
    }
  });

  for (const [moment, version] of [
    ["change", patch],
    ["revert", old],
  ] as const)
    it(`is undone by the next job after a kill at its ${moment}`, async () => {
      const stack = await kubeletStack();
      stack.breakPods();
      stack.onApplied("kubelet", version, 1, stack.kill);
      await assertEnds(stack, guarded, "killed");
      await stack.wait(hourMs);
      await assertEnds(stack, guarded, "ROLLED_BACK");
      await assertHeldAfterSecondTry(stack, guarded);
    });

  it("keeps a configuration that was staged before its revert", async () => {
    const stack = await kubeletStack({ workers: 1 });
    stack.breakPods();
    stack.onApplied("kubelet", patch, 1, (node) => stack.stage([node]));
    const text = await assertEnds(stack, guarded, "ROLLED_BACK");
    assert.ok(persistentConfiguration(stack.sim, stack.node("demo-worker-1"))?.includes(secret));
    assert.ok(![text, ...stack.lines].join().includes(secret));
  });

  it("keeps the advice to reboot if the old kubelet hangs too", async () => {
    const stack = await kubeletStack({ workers: 1 });
    stack.onApplied("kubelet", patch, 1, (node) =>
      armFault(stack.sim, { kind: "kubelet-not-ready", node }),
    );
    const text = await assertEnds(stack, guarded, "ROLLBACK_DID_NOT_HELP");
    assert.ok(text.includes(`talosctl reboot -n ${stack.node("demo-worker-1").address}`), text);
  });

  it("is not held if the pods fail under the old kubelet too", async () => {
    const stack = await kubeletStack({ workers: 1 });
    const fixes = [patch, old].map((kubernetesVersion) => stack.breakPods({ kubernetesVersion }));
    await assertEnds(stack, guarded, "ROLLBACK_DID_NOT_HELP");
    assert.notEqual((await stack.up(guarded)).code, "done");
    assert.equal(stack.applied("kubelet", patch).length, 1);
    for (const fix of fixes) fix();
    await assertEnds(stack, guarded, "done");
  });
});

describe("the first kubelet's node, if an autoscaler removes it", () => {
  function remove(stack: KubeletStack, times: number, afterMs: number): void {
    stack.onApplied("kubelet", patch, times, (node) =>
      stack.clock.after(afterMs, () => leaveCluster(stack.sim, stack.node(node))),
    );
  }

  for (const afterMs of [0, 25_000])
    it(`is followed by another that is observed for as long, after ${afterMs} ms`, async () => {
      const stack = await kubeletStack();
      stack.breakPods({ afterSeconds: 30 });
      remove(stack, 1, afterMs);
      await assertEnds(stack, guarded, "ROLLED_BACK");
      assert.equal(stack.applied("kubelet", patch).length, 2);
    });

  it("is protected while it is empty after its drain, until the next drain has filled it", async () => {
    const stack = await kubeletStack({ workers: 5, replicas: 10 });
    installKarpenter(stack.sim);
    await stack.wait(hourMs);
    await assertEnds(stack, { ...guarded, drain: { kubelets: "always" } }, "done");
    assert.ok(stack.logged("left").length <= 1, JSON.stringify(stack.logged("left")));
    assertUnprotected(stack);
  });

  it("loses that protection if its kubelet fails", async () => {
    const stack = await kubeletStack({ kind: "DaemonSet" });
    stack.breakPods({ afterSeconds: 30 });
    await assertEnds(stack, { ...guarded, drain: { kubelets: "always" } }, "ROLLED_BACK");
    assertUnprotected(stack);
  });

  it("loses that protection if the control plane fails after its kubelet was repaired", async () => {
    const stack = await kubeletStack();
    const drain = { kubelets: "always" };
    const kubernetesVersion = "1.34.4";
    stack.breakPods({ afterSeconds: 30 });
    assert.notEqual((await stack.up({ ...upgrade, drain })).code, "done");
    const component = "kube-scheduler";
    injectDefect(stack.sim, { kind: "component-crashes", component, kubernetesVersion });
    await assertEnds(stack, { ...upgrade, kubernetesVersion, drain }, "COMPONENT_NOT_READY");
    assert.match(stack.applied("kubelet", kubernetesVersion)[0]?.node ?? "", /worker/);
    assertUnprotected(stack);
  });

  function assertUnprotected({ sim }: KubeletStack): void {
    for (const { metadata } of sim.kubernetes.list("Node"))
      assert.doesNotMatch(JSON.stringify(metadata.annotations ?? {}), /do-not-disrupt|autoscaler/);
  }

  it("stops the run if the second one is removed too", async () => {
    const stack = await kubeletStack();
    for (const times of [1, 2]) remove(stack, times, 0);
    await assertEnds(stack, guarded, "NODE_LEFT_KUBERNETES");
    assert.equal(stack.applied("kubelet", patch).length, 2);
  });
});

describe("a kubelet that cannot start pods", () => {
  for (const surge of [false, true])
    it(`is found by the next drain, and undone, with surge ${surge}`, async () => {
      const stack = await kubeletStack();
      const request = { ...guarded, drain: { kubelets: "always", surge } };
      stack.breakPods({ pods: "new" });
      await assertEnds(stack, request, "ROLLED_BACK");
      assert.equal(stack.applied("kubelet", patch).length, 1);
      await assertUndoneAndHeld(stack, request);
    });

  it("is named as the suspect by the Talos hop that follows without a drain", async () => {
    const stack = await kubeletStack();
    stack.breakPods({ pods: "new" });
    const { text } = await stack.up({ ...guarded, talosVersion: "1.13.6" });
    assert.match(text, /config set kubernetesVersion 1\.34\.2/);
    assert.deepEqual(stack.logged("rollback"), []);
  });
});

describe("a kubelet that is not Ready", () => {
  for (const kubelets of ["never", "always"])
    it(`is undone before Kubernetes evicts its pods, with drain.kubelets ${kubelets}`, async () => {
      const stack = await kubeletStack();
      const request = { ...guarded, drain: { kubelets } };
      breakFirstKubelet(stack);
      await assertEnds(stack, request, "ROLLED_BACK");
      const [changedAt = NaN, revertedAt = NaN] = [patch, old].map(
        (each) => stack.applied("kubelet", each)[0]?.at,
      );
      assert.ok(revertedAt - changedAt < 300_000);
      await assertUndoneAndHeld(stack, request);
    });

  it("is undone after a kill, although the next job's first health check fails", async () => {
    const stack = await kubeletStack();
    breakFirstKubelet(stack);
    stack.onApplied("kubelet", patch, 1, stack.kill);
    await assertEnds(stack, guarded, "killed");
    await stack.wait(hourMs);
    await assertEnds(stack, guarded, "ROLLED_BACK");
    await assertUndoneAndHeld(stack, guarded);
  });

  it("is not assumed if a node that an earlier run has verified fails days later", async () => {
    const stack = await kubeletStack();
    stack.onApplied("kubelet", patch, 3, stack.kill);
    await assertEnds(stack, guarded, "killed");
    await stack.wait(48 * hourMs);
    const node = stack.applied("kubelet", patch)[0]?.node ?? "";
    const repair = armFault(stack.sim, { kind: "kubelet-not-ready", node });
    await stack.wait(120_000);
    assert.notEqual((await stack.up(guarded)).code, "done");
    assert.deepEqual(stack.applied("kubelet", old), []);
    repair();
    await stack.wait(hourMs);
    await assertEnds(stack, guarded, "done");
  });

  it("is not assumed while the Kubernetes API is unreachable", async () => {
    const stack = await kubeletStack();
    stack.onApplied("kubelet", patch, 1, () =>
      stack.clock.after(150_000, armFault(stack.sim, { kind: "kubernetes-api-away" })),
    );
    await stack.up(guarded);
    await stack.wait(hourMs);
    await stack.up(guarded);
    assert.deepEqual(stack.applied("kubelet", old), []);
    assert.deepEqual(stack.kubelets(), [patch]);
  });
});

describe("a kubelet that never reports its new version", () => {
  for (const rollbackOnFailure of [false, true])
    it(`is listed as a change unless it was undone, with rollbackOnFailure ${rollbackOnFailure}`, async () => {
      const stack = await kubeletStack({ workers: 1 });
      armFault(stack.sim, { kind: "kubelet-other-version", node: "demo-worker-1", version: old });
      const code = rollbackOnFailure ? "ROLLED_BACK" : "KUBERNETES_NOT_UPGRADED";
      const text = await assertEnds(stack, { ...upgrade, rollbackOnFailure }, code);
      const changes = /^Changed so far: (.*)/m.exec(text)?.[1]?.split("; ") ?? assert.fail(text);
      const isListed = changes.some(
        (each) => each.includes("demo-worker-1") && each.includes(patch),
      );
      assert.equal(isListed, !rollbackOnFailure, text);
    });
});

describe("a bad control plane", () => {
  for (const controlPlanes of [1, 3])
    it(`is reverted on the first of ${controlPlanes} nodes if its API server does not start`, async () => {
      const stack = await kubeletStack({ controlPlanes, workers: 1 });
      injectDefect(stack.sim, {
        kind: "component-crashes",
        component: "kube-apiserver",
        kubernetesVersion: patch,
      });
      await assertEnds(stack, guarded, "ROLLED_BACK");
      assert.equal(stack.applied("kube-apiserver", patch).length, 1);
      assert.equal(stack.applied("kube-scheduler", old).length, 1);
      await assertUndoneAndHeld(stack, guarded);
    });

  for (const controlPlanes of [1, 3])
    for (const components of [["kube-apiserver"], ["kube-scheduler"], controlPlaneNames])
      it(`is undone by the printed commands on ${controlPlanes} nodes: ${components.join(", ")}`, async () => {
        const stack = await kubeletStack({ controlPlanes, workers: 1 });
        const { sim, nodes } = stack;
        for (const component of components)
          injectDefect(sim, { kind: "component-crashes", component, kubernetesVersion: patch });
        const text = await assertEnds(stack, upgrade, "COMPONENT_NOT_READY");
        for (const [command, address] of text.matchAll(/machineconfig -n (\S+) .*/g)) {
          const node = nodes.find((each) => each.address === address) ?? assert.fail();
          for (const [, images = ""] of command.matchAll(/'(.*?)'/g))
            patchImages(sim, node, images);
        }
        await stack.wait(120_000);

        // Without an API server, the only printed commands are those of talosctl.
        const [, kubernetesVersion = old] = /config set kubernetesVersion (\S+)/.exec(text) ?? [];
        await assertEnds(stack, { kubernetesVersion }, "done");
        assertRuns(sim, { talosVersion: "1.13.4", kubernetesVersion: old });
      });

  it("keeps every kubelet from changing if a Deployment dies, also in the next job", async () => {
    const stack = await kubeletStack();
    stack.onApplied("kube-apiserver", minor, 1, () =>
      injectDefect(stack.sim, { kind: "pods-crash", app: "shop" }),
    );
    for (let job = 0; job < 2; job += 1)
      await assertEnds(stack, { ...guarded, kubernetesVersion: minor }, "CHANGED_NODE_UNHEALTHY");
    assert.deepEqual(stack.kubelets(), [old]);
    assert.deepEqual(stack.applied("kube-apiserver", old), []);
  });

  it("stays within a minor too if a Deployment dies, until the commit is reverted", async () => {
    const stack = await kubeletStack();
    stack.onApplied("kube-apiserver", patch, 1, () =>
      stack.onApplied(
        "kube-apiserver",
        old,
        1,
        injectDefect(stack.sim, { kind: "pods-crash", app: "shop" }),
      ),
    );
    await assertEnds(stack, guarded, "CHANGED_NODE_UNHEALTHY");
    assert.deepEqual(stack.applied("kube-apiserver", old), []);
    await assertEnds(stack, { ...guarded, kubernetesVersion: old }, "done");
  });
});

describe("a kubelet that puts its node under pressure", () => {
  it("reaches one node, and is held after its second try", async () => {
    const stack = await kubeletStack();
    for (const tries of [1, 2]) {
      stack.onApplied("kubelet", patch, tries, (node) => {
        setPressure(stack.sim, node, "Memory", "True");
        stack.onApplied("kubelet", old, tries, () =>
          setPressure(stack.sim, node, "Memory", "False"),
        );
      });
      await assertEnds(stack, guarded, "ROLLED_BACK");
      assert.equal(stack.applied("kubelet", patch).length, tries);
    }
    await assertUndoneAndHeld(stack, guarded);
  });

  it("is not reported as repaired while the pressure lasts", async () => {
    const stack = await kubeletStack();
    stack.onApplied("kubelet", patch, 1, (node) => setPressure(stack.sim, node, "Disk", "True"));
    await assertEnds(stack, guarded, "ROLLBACK_DID_NOT_HELP");
    assert.deepEqual(stack.kubelets(), [old]);
  });

  it("is not assumed if the node was under pressure before", async () => {
    const stack = await kubeletStack();
    setPressure(stack.sim, "demo-worker-1", "Memory", "True");
    await assertEnds(stack, guarded, "done");
  });
});

describe("a component that does not start with the new version", () => {
  /** From then on, it runs for `seconds` after each start with the old version. */
  function breakComponent({ sim }: KubeletStack, component: string, seconds: number): void {
    const broken = new Set<string>();
    programComponents(sim, (start) => {
      if (start.component !== component) return Infinity;
      if (imageVersion(start.image) === old)
        return broken.has(start.node.name) ? seconds : Infinity;
      broken.add(start.node.name);
      return 0;
    });
  }

  for (const component of ["kubelet", "kube-scheduler"]) {
    it(`is not reported as repaired if the old ${component} exits a minute after each start`, async () => {
      const stack = await kubeletStack();
      breakComponent(stack, component, 60);
      await assertEnds(stack, guarded, "ROLLBACK_DID_NOT_HELP");
    });

    it(`is not reported as repaired if the old ${component} cannot be watched`, async () => {
      const stack = await kubeletStack();
      breakComponent(stack, component, Infinity);
      stack.onApplied(component, old, 1, (name) =>
        stack.clock.after(90_000, () => {
          connectionOf(stack.sim).disturb = ({ api, node }) =>
            api === "talos" && node === stack.node(name).address ? { delayMs: hourMs } : undefined;
        }),
      );
      await assertEnds(stack, guarded, "ROLLBACK_UNFINISHED");
    });
  }
});
