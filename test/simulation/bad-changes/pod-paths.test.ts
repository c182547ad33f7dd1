import assert from "node:assert/strict";
import { probeLabel } from "../../../provider/model/probe-pod";
import type { CreateClusterOptions } from "../../../simulator/cluster/create-cluster";
import type { Defect, DefectOf, PodPath } from "../../../simulator/cluster/defects/defect";
import { injectDefect } from "../../../simulator/cluster/defects/inject-defect";
import { injectChange, injectObjects } from "../../../simulator/cluster/defects/workload-defects";
import { armFault } from "../../../simulator/cluster/faults";
import { losePath, nodesShowingLoss } from "../../../simulator/cluster/kubernetes/lost-paths";
import { templateOf } from "../../../simulator/cluster/kubernetes/pods";
import { shipAddOns } from "../../../simulator/cluster/kubernetes/shipped-add-ons";
import { assertRuns } from "../assertions";
import { existingStack, type Stack, versions } from "../cases/existing-stack";
import { addAgent, denyIngress } from "./node-losses";

const [talosVersion, kubernetesVersion] = ["1.13.4", "1.35.4"];
const allow = ["control-plane-downtime"];
const paths: readonly PodPath[] = ["dns", "services", "pod-traffic"];
const oldKubelet = `ghcr.io/siderolabs/kubelet:v${versions.kubernetesVersion}`;

async function stackWith(defects: readonly Defect[], shape: CreateClusterOptions = {}) {
  const stack = await existingStack({ workers: 2, ...shape });
  for (const defect of defects) injectDefect(stack.sim, defect);
  return stack;
}

async function assertEnds(stack: Stack, request: object, expected: string): Promise<string> {
  const { code, text } = await stack.up({ allow, ...request });
  assert.equal(code, expected, text);
  const left = stack.sim.kubernetes.list("Pod").filter((pod) => pod.metadata.labels?.[probeLabel]);
  assert.deepEqual(left, []);
  return text;
}

function unchecked({ lines }: Stack): string {
  return lines.filter((line) => /Not checked: .* from pods/.test(line)).join("\n");
}

function rebooted(stack: Stack): number {
  return stack.boots().filter((count) => count > 0).length;
}

function pinCoreDns({ sim }: Stack, node: string): void {
  injectChange(
    sim,
    { kind: "Deployment", namespace: "kube-system", name: "coredns" },
    {
      make: (object) =>
        void Object.assign(templateOf(object).spec ?? {}, {
          nodeSelector: { "kubernetes.io/hostname": node },
        }),
      undo: () => undefined,
    },
  );
}

function denyEgress({ sim }: Stack): void {
  const metadata = { namespace: "kube-system", name: "deny" };
  const spec = { podSelector: {}, policyTypes: ["Egress"] };
  injectObjects(sim, [
    { apiVersion: "networking.k8s.io/v1", kind: "NetworkPolicy", metadata, spec },
  ]);
}

describe("a release on which pods lose a path", () => {
  for (const path of paths) {
    const lost = { kind: "pod-path-lost", path } as const;

    it(`is rolled back after one node and held, if Talos loses ${path}`, async () => {
      const stack = await stackWith([{ ...lost, talosVersion }]);
      await assertEnds(stack, { talosVersion }, "ROLLED_BACK");
      assertRuns(stack.sim, versions);
      assert.notEqual((await stack.up({ talosVersion })).code, "done");
      assert.equal(rebooted(stack), 1);
      await assertEnds(stack, { talosVersion: "1.13.9" }, "done");
    });

    it(`is rolled back if only the last node loses ${path}`, async () => {
      const stack = await stackWith([{ ...lost, talosVersion, node: "demo-worker-2" }]);
      await assertEnds(stack, { talosVersion }, "ROLLED_BACK");
      assert.deepEqual(nodesShowingLoss(stack.sim, path), []);
    });

    it(`is rolled back if the first nodes lose ${path} five minutes later`, async () => {
      const stack = await stackWith([{ ...lost, talosVersion, afterSeconds: 300 }], { workers: 4 });
      await assertEnds(stack, { talosVersion }, "ROLLED_BACK");
      assertRuns(stack.sim, versions);
      assert.ok(rebooted(stack) < 5);
    });

    const parts: Record<string, Partial<DefectOf<"pod-path-lost">>> = {
      kubelet: { kubeletVersion: kubernetesVersion },
      "kube-proxy": { image: `registry.k8s.io/kube-proxy:v${kubernetesVersion}` },
      "one node's Flannel": { image: "ghcr.io/siderolabs/flannel:v7.1.0", node: "demo-worker-2" },
    };
    for (const [part, cause] of Object.entries(parts))
      for (const more of [{}, { talosVersion }])
        it(`is rolled back if ${part} loses ${path}, with ${JSON.stringify(more)}`, async () => {
          const stack = await stackWith([{ ...lost, ...cause }]);
          shipAddOns(stack.sim, () => ({ flannel: "v7.1.0" }));
          let extent = 0;
          let hasChangedKubelet = false;
          stack.sim.listeners.add(() => {
            for (const { kubelet } of stack.sim.nodes.values())
              hasChangedKubelet ||= kubelet.image !== oldKubelet;
            extent = Math.max(extent, nodesShowingLoss(stack.sim, path).length);
          });
          await assertEnds(stack, { kubernetesVersion, ...more }, "ROLLED_BACK");
          assert.deepEqual([extent, nodesShowingLoss(stack.sim, path)], [1, []]);
          assert.deepEqual([rebooted(stack), hasChangedKubelet], [0, part === "kubelet"]);
        });
  }

  it("is found at the end on a node that is no longer tested between turns", async () => {
    const stack = await stackWith([], { workers: 8 });
    stack.at("uncordon", 11, () =>
      injectDefect(stack.sim, {
        kind: "pod-path-lost",
        path: "dns",
        talosVersion,
        node: stack.logged("uncordon").at(-1)?.node ?? "",
      }),
    );
    await assertEnds(stack, { talosVersion }, "ROLLED_BACK");
  });

  it("is found by the next job, if it shows between two", async () => {
    const stack = await stackWith([]);
    stack.at("uncordon", 2, stack.endJob);
    await assertEnds(stack, { talosVersion }, "RUN_STOPPED");
    injectDefect(stack.sim, { kind: "pod-path-lost", path: "dns", talosVersion });
    await assertEnds(stack, { talosVersion }, "ROLLED_BACK");
    assert.equal(rebooted(stack), 2);
  });

  it("reaches no further worker if its kubelet fails during the first one's soak", async () => {
    const stack = await stackWith([
      { kind: "pod-path-lost", path: "dns", kubeletVersion: kubernetesVersion, afterSeconds: 300 },
    ]);
    const changed = new Set<string>();
    stack.sim.listeners.add(() => {
      for (const { name, role, kubelet } of stack.sim.nodes.values())
        if (role === "worker" && kubelet.image !== oldKubelet) changed.add(name);
    });
    await assertEnds(stack, { kubernetesVersion, workers: { soakSeconds: 600 } }, "ROLLED_BACK");
    assert.equal(changed.size, 1);
  });

  it("is rolled back by the next job, if a kubelet loses DNS between two", async () => {
    const stack = await existingStack(
      { workers: 2 },
      {},
      {
        onLine: ({ text }) => {
          if (text.includes(`runs kubelet ${kubernetesVersion}`)) stack.endJob();
        },
      },
    );
    await assertEnds(stack, { kubernetesVersion }, "RUN_STOPPED");
    injectDefect(stack.sim, {
      kind: "pod-path-lost",
      path: "dns",
      kubeletVersion: kubernetesVersion,
    });
    await assertEnds(stack, { kubernetesVersion }, "ROLLED_BACK");
    assert.deepEqual(nodesShowingLoss(stack.sim, "dns"), []);
  });

  it("stays failed while no test can show that the node has recovered", async () => {
    const stack = await stackWith([{ kind: "pod-path-lost", path: "dns", talosVersion }]);
    const request = { talosVersion, rollbackOnFailure: false };
    await assertEnds(stack, request, "CHANGE_BREAKS_NODE");
    injectDefect(stack.sim, { kind: "image-lacks-tools" });
    await assertEnds(stack, request, "CHANGE_BREAKS_NODE");
    assert.equal(rebooted(stack), 1);
  });

  it("is blamed on kube-proxy, if that fails on all nodes during the following Talos hop", async () => {
    const stack = await stackWith([]);
    const image = `registry.k8s.io/kube-proxy:v${kubernetesVersion}`;
    stack.at("down", 2, () =>
      injectDefect(stack.sim, { kind: "pod-path-lost", path: "services", image }),
    );
    await assertEnds(stack, { talosVersion, kubernetesVersion }, "ROLLED_BACK");
    assert.deepEqual(nodesShowingLoss(stack.sim, "services"), []);
  });

  it("is blamed on kube-proxy, if that fails only on nodes that still have their old Talos", async () => {
    const stack = await stackWith([]);
    const image = `registry.k8s.io/kube-proxy:v${kubernetesVersion}`;
    stack.at("down", 1, () =>
      injectDefect(stack.sim, { kind: "pod-path-lost", path: "dns", image, node: "demo-worker-2" }),
    );
    await assertEnds(stack, { talosVersion, kubernetesVersion }, "ROLLED_BACK");
    assert.deepEqual(nodesShowingLoss(stack.sim, "dns"), []);
  });

  it("is rolled back if DNS fails from every node while its pods run on the new Talos", async () => {
    const stack = await stackWith([], { controlPlanes: 1, workers: 4 });
    pinCoreDns(stack, "demo-worker-1");
    const affects = (): boolean =>
      stack.node("demo-worker-1").running.talosVersion === talosVersion;
    stack.at("down", 3, () => losePath(stack.sim, { path: "dns", affects }));
    await assertEnds(stack, { talosVersion }, "ROLLED_BACK");
    assert.deepEqual(nodesShowingLoss(stack.sim, "dns"), []);
  });

  it("is found without a registry, once a node has the image", async () => {
    const stack = await stackWith([{ kind: "pod-path-lost", path: "dns", talosVersion }]);
    stack.at("down", 1, () =>
      armFault(stack.sim, { kind: "image-missing", reference: oldKubelet }),
    );
    await assertEnds(stack, { talosVersion }, "ROLLED_BACK");
  });

  for (const workers of [0, 2])
    for (const isBad of [true, false])
      it(`is ${isBad ? "rolled back" : "done"} on 1+${workers} nodes whose DNS waits for the control plane`, async () => {
        const defect: Defect = { kind: "pod-path-lost", path: "dns", talosVersion };
        const stack = await stackWith(isBad ? [defect] : [], { controlPlanes: 1, workers });
        pinCoreDns(stack, "demo-control-plane-1");
        await assertEnds(stack, { talosVersion }, isBad ? "ROLLED_BACK" : "done");
        assert.deepEqual([unchecked(stack), rebooted(stack)], ["", isBad ? 1 : 1 + workers]);
      });

  it("is rolled back on 1+2 nodes if the control plane is cut off", async () => {
    const defects = [{ kind: "pod-network-down", talosVersion }] as const;
    const stack = await stackWith(defects, { controlPlanes: 1 });
    await assertEnds(stack, { talosVersion }, "ROLLED_BACK");
    assertRuns(stack.sim, versions);
  });

  for (const defects of [[], [{ kind: "image-lacks-tools" }]] as const)
    it(`is rolled back if kube-proxy cannot sync on it, with ${JSON.stringify(defects)}`, async () => {
      const stack = await stackWith([{ kind: "proxy-cannot-sync", talosVersion }, ...defects]);
      await assertEnds(stack, { talosVersion }, "ROLLED_BACK");
      assert.equal(rebooted(stack), 1);
    });
});

describe("a healthy release", () => {
  for (const request of [{ talosVersion }, { kubernetesVersion }]) {
    const title = JSON.stringify(request);
    const firstChange = "talosVersion" in request ? "down" : "apply-configuration";

    it(`is checked on every path, for ${title}`, async () => {
      const stack = await stackWith([]);
      await assertEnds(stack, request, "done");
      assert.equal(unchecked(stack), "");
    });

    for (const path of paths)
      it(`passes on a node that lacked ${path} before, for ${title}`, async () => {
        const stack = await stackWith([{ kind: "pod-path-lost", path, node: "demo-worker-2" }]);
        await assertEnds(stack, request, "done");
        assert.match(unchecked(stack), /demo-worker-2, because .*before/);
        assert.doesNotMatch(unchecked(stack), /network-probe/);
      });

    it(`passes a short outage of DNS, for ${title}`, async () => {
      const stack = await stackWith([]);
      stack.at(firstChange, 2, () =>
        stack.clock.after(40_000, losePath(stack.sim, { path: "dns", affects: () => true })),
      );
      await assertEnds(stack, request, "done");
    });

    it(`passes a NetworkPolicy that is added meanwhile, for ${title}`, async () => {
      const stack = await stackWith([]);
      stack.at(firstChange, 2, () => stack.clock.after(1_000, () => denyEgress(stack)));
      await assertEnds(stack, request, "done");
      assert.match(unchecked(stack), /NetworkPolicy/);
    });

    const obstacles: Record<string, readonly [(stack: Stack) => unknown, RegExp]> = {
      "the image cannot be pulled": [
        ({ sim }) => armFault(sim, { kind: "image-missing", reference: oldKubelet }),
        /cannot be pulled/,
      ],
      "a tool is missing": [
        ({ sim }) => injectDefect(sim, { kind: "image-lacks-tools" }),
        /openssl/,
      ],
    };
    for (const [obstacle, [arrange, reason]] of Object.entries(obstacles))
      it(`passes, with the reason and the remedy, if ${obstacle}, for ${title}`, async () => {
        const stack = await stackWith([]);
        arrange(stack);
        await assertEnds(stack, request, "done");
        assert.match(unchecked(stack), reason);
        assert.match(unchecked(stack), /network-probe\.yaml/);
      });

    it(`passes if a tool stops working meanwhile, for ${title}`, async () => {
      const stack = await stackWith([]);
      stack.at(firstChange, 1, () => injectDefect(stack.sim, { kind: "image-lacks-tools" }));
      await assertEnds(stack, request, "done");
    });
  }

  it("passes if the only pods left to reach have always been isolated", async () => {
    const stack = await stackWith([], { controlPlanes: 1 });
    addAgent(stack);
    denyIngress(stack, { matchLabels: { [probeLabel]: "true" } });
    await stack.wait(60_000);
    stack.at("uncordon", 2, () => pinCoreDns(stack, "demo-worker-1"));
    await assertEnds(stack, { talosVersion }, "done");
    assert.match(unchecked(stack), /pods on demo-worker-1, because .*before/);
  });

  it("names a kube-proxy whose health port does not respond", async () => {
    const stack = await stackWith([
      { kind: "proxy-opens-no-port", kubernetesVersion: versions.kubernetesVersion },
    ]);
    await assertEnds(stack, { talosVersion }, "done");
    assert.match(stack.lines.join("\n"), /Not checked: kube-proxy/);
  });

  it("stops without a rollback while DNS fails on all nodes, and continues afterwards", async () => {
    const stack = await stackWith([]);
    pinCoreDns(stack, "demo-worker-2");
    let repair = (): void => undefined;
    stack.at("down", 1, () => (repair = losePath(stack.sim, { path: "dns", affects: () => true })));
    await assertEnds(stack, { talosVersion }, "CHANGED_NODE_DEGRADED");
    assert.notEqual((await stack.up({ talosVersion })).code, "done");
    assert.equal(stack.logged("down").length, 1);
    repair();
    await assertEnds(stack, { talosVersion }, "done");
  });

  it("is not blamed if the unchanged node that has all pods of DNS loses their traffic", async () => {
    const stack = await stackWith([], { controlPlanes: 1 });
    pinCoreDns(stack, "demo-worker-2");
    stack.at("down", 1, () =>
      injectDefect(stack.sim, {
        kind: "pod-path-lost",
        path: "pod-traffic",
        node: "demo-worker-2",
      }),
    );
    await assertEnds(stack, { talosVersion }, "CHANGED_NODE_DEGRADED");
    assert.equal(stack.logged("down").length, 1);
  });

  it("starts no more pods for each node in a larger cluster", async () => {
    const podsPerNode = async (workers: number): Promise<number> => {
      const stack = await stackWith([], { workers });
      await assertEnds(stack, { talosVersion, workers: { parallel: 1 } }, "done");
      const created = stack.logged("kubernetes-create");
      return created.filter(({ detail }) => detail.startsWith("Pod ")).length / (3 + workers);
    };
    assert.ok((await podsPerNode(20)) < 1.25 * (await podsPerNode(8)));
  });
});
