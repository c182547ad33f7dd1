import assert from "node:assert/strict";
import type { Properties } from "../../../provider/lifecycle/engine/properties";
import { withChanges } from "../../../provider/model/changes/hop-changes";
import { injectDefect } from "../../../simulator/cluster/defects/inject-defect";
import { armFault } from "../../../simulator/cluster/faults";
import { imageVersion } from "../../../simulator/cluster/compatibility";
import { programContainers } from "../../../simulator/cluster/kubernetes/container-programs";
import type { SimulatedNode } from "../../../simulator/cluster/types";
import { losePath } from "../../../simulator/cluster/kubernetes/lost-paths";
import { programComponents } from "../../../simulator/cluster/node/component-programs";
import { patchImages } from "../../../simulator/in-process/talosctl/patch";
import { watchInvariants } from "../../../simulator/invariants";
import { hourMs, type KubeletStack, kubeletStack, minor, old, patch } from "./kubelet-stack";
import { internalsOf } from "../../../simulator/cluster/internals";
import { parseRecord, recordText } from "../../../provider/state/run-record";
import { recordAnnotation } from "../../../provider/ports/leases";
import { namedIn } from "../bad-changes/promises/blame";

const [oldTalos, newTalos] = ["1.13.4", "1.13.14"];
const both = (kubernetesVersion = minor) => ({ talosVersion: newTalos, kubernetesVersion });
const talosOf = ({ nodes }: KubeletStack) =>
  [...new Set(nodes.map(({ running }) => running.talosVersion))].toSorted();

/** What the run record holds back. */
function held({ sim }: KubeletStack) {
  const lease = internalsOf(sim).store.peek("Lease", "kube-system", "pulumi-talos-upgrade");
  const { rejected = [] } = parseRecord(lease?.metadata.annotations?.[recordAnnotation]) ?? {};
  return [...new Set(rejected.map(({ part = "Talos" }) => part))];
}

/** Runs jobs until one leaves a hold, which may take a second try. Returns the headline of each. */
async function rollBack(stack: KubeletStack, request = both()) {
  const headlines: string[] = [];
  while (headlines.length < 2 && held(stack).length === 0) {
    const { code, text } = await stack.up(request);
    assert.equal(code, "ROLLED_BACK", text);
    headlines.push(text.split("\n")[0] ?? "");
  }
  return headlines;
}

async function assertFinishes(stack: KubeletStack, request: ReturnType<typeof both> & Properties) {
  const { code, text } = await stack.up(request);
  assert.ok(code === "done" || code === "same", text);
  assert.deepEqual(stack.kubelets(), [request.kubernetesVersion]);
  assert.deepEqual(talosOf(stack), [request.talosVersion]);
  await stack.wait(60_000);
  stack.assertInService();
}

/** Such as `cordon kubelet installed down uncordon`. */
function stepsOf({ sim }: KubeletStack, name: string): string {
  return sim.log
    .filter(({ node }) => node === name)
    .map(({ action, detail }) =>
      action === "apply-configuration" && detail.includes("/kubelet:") ? "kubelet" : action,
    )
    .filter((step) => /^((un)?cordon|kubelet|installed|down|rollback)$/.test(step))
    .join(" ");
}

function lastPatched(stack: KubeletStack): string {
  return stack.applied("kubelet", minor).at(-1)?.node ?? assert.fail();
}

/** Calls `act` when the second worker reboots. The first is the one that has had its kubelet before Talos. */
function onLaterWorker(stack: KubeletStack, act: (node: string) => void) {
  stack.at("down", 5, () => act(stack.logged("down")[4]?.node ?? ""));
}

describe("an upgrade of Kubernetes and Talos", () => {
  for (const [version, workers, drains] of [
    [patch, 3, 6],
    [minor, 3, 7],
    [minor, 0, 4],
    ["1.36.8", 3, 7],
  ] as const)
    it(`drains ${drains} times for ${version} on 3+${workers} nodes`, async () => {
      const stack = await kubeletStack({ workers });
      const invariants = watchInvariants(stack.sim);
      await assertFinishes(stack, both(version));
      assert.equal(stack.logged("cordon").length, drains);
      assert.deepEqual(invariants.violations(), []);
    });

  it("changes one kubelet alone, and every other between its node's drain and installation", async () => {
    const stack = await kubeletStack();
    const running: unknown[] = [];
    for (const times of [1, 2, 3, 4, 5, 6])
      stack.at("lifecycle-upgrade", times, () => {
        const { kubelet } = stack.node(stack.logged("lifecycle-upgrade").at(-1)?.node ?? "");
        running.push(kubelet.isReporting && imageVersion(kubelet.image));
      });
    await assertFinishes(stack, both());
    const turns = stack.applied("kubelet", minor).map(({ node = "" }) => stepsOf(stack, node));
    assert.deepEqual(turns, [
      "cordon kubelet uncordon cordon installed down uncordon",
      ...Array<string>(5).fill("cordon kubelet installed down uncordon"),
    ]);
    assert.deepEqual(running, Array(6).fill(minor));
  });

  for (const [controlPlanes, waits] of [
    [1, true],
    [3, false],
  ] as const)
    it(`${waits ? "waits" : "does not wait"} for the restarted API server of ${controlPlanes} before the installation`, async () => {
      const stack = await kubeletStack({ controlPlanes });
      let restartedMs = 0;
      stack.at("lifecycle-upgrade", 1, () => {
        restartedMs = stack.clock.now() - (stack.applied("kubelet", minor)[1]?.at ?? NaN);
      });
      await assertFinishes(stack, { ...both(), allow: ["control-plane-downtime"] });
      const { kubeletRestart, staticPodRestart } = stack.sim.options.durations;
      assert.equal(restartedMs > kubeletRestart + staticPodRestart, waits);
    });

  it("does not take the last reading of a rebooting worker for a revert of its kubelet", async () => {
    const stack = await kubeletStack({ workers: 8, replicas: 16 });
    await assertFinishes(stack, { ...both(), workers: { parallel: 3 } });
  });

  it("tests the first kubelet of a patch before 1.35 with a new pod", async () => {
    const stack = await kubeletStack();
    stack.breakPods({ pods: "new" });
    assert.equal((await stack.up(both(patch))).code, "ROLLED_BACK");
    assert.deepEqual([stack.applied("kubelet", patch).length, stack.logged("down")], [1, []]);
  });

  it("reverts a first kubelet under which new pods exit after a minute", async () => {
    const stack = await kubeletStack();
    const fails = ({ node }: { readonly node: SimulatedNode }): boolean =>
      imageVersion(node.kubelet.image) === patch;
    programContainers(stack.sim, {
      selects: ({ metadata }) => metadata.labels?.["app"] === "shop",
      behave: (start) => (fails(start) ? { exitsAfter: 60 } : {}),
      exitsIn: (run) => fails(run) && 60,
    });
    const { code, text } = await stack.up(both(patch));
    assert.equal(code, "ROLLED_BACK", text);
    assert.deepEqual([stack.kubelets(), talosOf(stack)], [[old], [oldTalos]]);
  });

  it("repeats the trial of the first kubelet after a kill", async () => {
    const stack = await kubeletStack();
    const killDuringTrial = (): void => {
      if (!stack.lines.some((line) => line.includes("testing the kubelet"))) return;
      stack.sim.listeners.delete(killDuringTrial);
      stack.kill();
    };
    stack.sim.listeners.add(killDuringTrial);
    assert.equal((await stack.up(both(patch))).code, "killed");
    await stack.wait(hourMs);
    stack.lines.length = 0;
    await assertFinishes(stack, both(patch));
    assert.ok(stack.lines.some((line) => line.includes("testing the kubelet")));
  });

  for (const [kind, replicas] of [
    ["Deployment", 1],
    ["StatefulSet", 3],
  ] as const)
    it(`finds on the first kubelet that it cannot start a ${kind} of ${replicas}`, async () => {
      const stack = await kubeletStack({ kind, replicas });
      stack.breakPods({ pods: "new", kubernetesVersion: minor });
      assert.equal((await stack.up(both())).code, "ROLLED_BACK");
      assert.equal(stack.applied("kubelet", minor).length, 1);
      assert.deepEqual([stack.kubelets(), talosOf(stack)], [[old], [oldTalos]]);
    });

  it("leaves a node that Talos skips to the Kubernetes hop", async () => {
    const stack = await kubeletStack();
    const nodes = stack.names.slice(0, -1).join(",");
    assert.equal((await stack.up({ ...both(), nodes })).code, "done");
    assert.deepEqual([stack.kubelets(), talosOf(stack)], [[minor], [newTalos, oldTalos]]);
    assert.ok(stack.logged("cordon").length <= 7);
  });

  for (const times of [1, 2, 5, 6])
    for (const end of ["kill", "endJob"] as const)
      it(`finishes after ${end} at kubelet ${times}`, async () => {
        const stack = await kubeletStack();
        stack.onApplied("kubelet", minor, times, () => stack[end]());
        await stack.up(both());
        await stack.wait(hourMs);
        await assertFinishes(stack, both());
        assert.deepEqual(stack.boots(), [1, 1, 1, 1, 1, 1]);
      });

  for (const stop of ["endJob", "interrupt"] as const) {
    it(`verifies a node that boots at ${stop}`, async () => {
      const stack = await kubeletStack();
      stack.at("down", 2, stack[stop]);
      await stack.up(both());
      assert.equal(stack.applied("kubelet", minor).length, 3);
      assert.equal(stack.logged("uncordon").length, stack.logged("cordon").length);
      await assertFinishes(stack, both());
    });

    it(`installs nothing after ${stop} during a kubelet's restart`, async () => {
      const stack = await kubeletStack();
      stack.onApplied("kubelet", minor, 3, stack[stop]);
      assert.equal((await stack.up(both())).code, "RUN_STOPPED");
      assert.equal(stepsOf(stack, lastPatched(stack)), "cordon kubelet uncordon");
      await assertFinishes(stack, both());
    });
  }

  it("says at a stop and in the next preview that the profile is behind", async () => {
    const stack = await kubeletStack();
    const profile = "/srv/cluster.yaml";
    stack.files.writeBytes(
      profile,
      Buffer.from(`talos:\n  version: ${oldTalos}\n  kubernetes_version: ${old}\n`),
    );
    const warnings = () =>
      stack.lines.filter((line) => line.includes("runningVersions()") && line.includes(profile))
        .length;
    let beforeStop = 0;
    stack.at("down", 1, () => {
      beforeStop = warnings();
      stack.endJob();
    });
    await stack.up({ ...both(), profile });
    assert.deepEqual([beforeStop > 0, warnings() - beforeStop], [true, 1]);
    await stack.plan({ ...both(), profile });
    assert.equal(warnings() - beforeStop, 2);
    assert.ok((await stack.files.readText(profile))?.includes(old));
    assert.equal((await stack.up({ ...both(), profile })).code, "done");
    assert.ok((await stack.files.readText(profile))?.includes(minor));
  });

  it("needs no further drain after a kill during a boot", async () => {
    const stack = await kubeletStack();
    stack.at("down", 2, stack.kill);
    assert.equal((await stack.up(both())).code, "killed");
    await stack.wait(hourMs);
    await assertFinishes(stack, both());
    assert.equal(stack.logged("cordon").length, 7);
  });

  it("finishes after 0.11.0 has left a node with Talos, but without its kubelet", async () => {
    const stack = await kubeletStack();
    stack.at("down", 2, stack.endJob);
    await stack.up(both());
    const node = lastPatched(stack);
    const kubelet = { image: `ghcr.io/siderolabs/kubelet:v${old}` };
    patchImages(stack.sim, stack.node(node), JSON.stringify({ machine: { kubelet } }));
    const { store } = internalsOf(stack.sim);
    const lease = store.peek("Lease", "kube-system", "pulumi-talos-upgrade") ?? assert.fail();
    const record = parseRecord(lease.metadata.annotations?.[recordAnnotation]) ?? assert.fail();
    const hop = withChanges(
      record.hop ?? assert.fail(),
      { kind: "kubelet", nodes: [node] },
      undefined,
    );
    const annotations = {
      ...lease.metadata.annotations,
      [recordAnnotation]: recordText({ ...record, hop }),
    };
    store.write({ ...lease, metadata: { ...lease.metadata, annotations } });
    await stack.wait(hourMs);
    await assertFinishes(stack, both());
    assert.deepEqual([lastPatched(stack), stack.boots()], [node, [1, 1, 1, 1, 1, 1]]);
  });

  it("finishes the kubelets if Talos is withdrawn half-way", async () => {
    const stack = await kubeletStack();
    stack.at("down", 2, stack.endJob);
    await stack.up(both());
    assert.equal((await stack.up({ ...both(), upgradeType: "k8s" })).code, "done");
    assert.deepEqual([stack.kubelets(), stack.logged("down").length], [[minor], 2]);
  });
});

const faults = {
  "a kubelet that does not start": (stack: KubeletStack, version: string, node: string) =>
    programComponents(stack.sim, (start) => {
      const isNew = start.component === "kubelet" && imageVersion(start.image) === version;
      return isNew && start.node.name === node ? 0 : Infinity;
    }),
  "a kubelet that fails probes": (stack: KubeletStack, version: string) =>
    stack.breakPods({ kubernetesVersion: version }),
};

describe("a fault that shows between a node's kubelet and its reboot", () => {
  const noKubelet = faults["a kubelet that does not start"];

  // The run record is still that of the Kubernetes hop at the second kubelet.
  for (const times of [2, 3, 5])
    for (const isKilled of [false, true])
      it(`reverts kubelet ${times}, which does not start${isKilled ? ", after a kill" : ""}`, async () => {
        const stack = await kubeletStack();
        let broken = "";
        stack.onApplied("kubelet", minor, times, (node) => {
          noKubelet(stack, minor, (broken = node));
          if (isKilled) stack.kill();
        });
        if (isKilled) {
          assert.equal((await stack.up(both())).code, "killed");
          await stack.wait(hourMs);
        }
        const [headline = ""] = await rollBack(stack);
        assert.deepEqual(namedIn(headline), ["Kubernetes"], headline);
        assert.equal(stepsOf(stack, broken), "cordon kubelet kubelet uncordon");
        assert.deepEqual([stack.kubelets(), held(stack)], [[old], ["kubelet"]]);
        await stack.wait(60_000);
        stack.assertInService();
      });

  it("keeps such a node cordoned without rollbackOnFailure, and does not blame Talos", async () => {
    const stack = await kubeletStack();
    stack.onApplied("kubelet", minor, 5, (node) => noKubelet(stack, minor, node));
    const request = { ...both(), rollbackOnFailure: false };
    const { code, text } = await stack.up(request);
    assert.equal(code, "KUBERNETES_NOT_UPGRADED");
    assert.doesNotMatch(text, /talosctl rollback|Talos is the cause/);
    assert.equal(stepsOf(stack, lastPatched(stack)), "cordon kubelet");
    await assertFinishes(stack, { ...request, kubernetesVersion: "1.35.5" });
  });

  it("returns a node to service after a failed installation, and the next job finishes", async () => {
    const stack = await kubeletStack();
    let clear: (() => void) | undefined;
    stack.onApplied("kubelet", minor, 3, (node) => {
      clear = armFault(stack.sim, { kind: "installer-fails", node });
    });
    assert.equal((await stack.up(both())).code, "NODE_NOT_UPGRADED");
    assert.equal(stepsOf(stack, lastPatched(stack)), "cordon kubelet uncordon");
    assert.deepEqual(held(stack), []);
    clear?.();
    await assertFinishes(stack, both());
    assert.equal(stack.applied("kubelet", minor).length, 6);
  });

  const breaks = {
    "its own pods": (stack: KubeletStack) => stack.breakPods({ kubernetesVersion: minor }),
    "its pod network": (stack: KubeletStack, name: string) =>
      losePath(stack.sim, {
        path: "services",
        affects: (node) => node.name === name && imageVersion(node.kubelet.image) === minor,
      }),
  };
  for (const [title, inject] of Object.entries(breaks))
    it(`reverts a kubelet that breaks ${title} before the uncordon, if the installation fails`, async () => {
      const stack = await kubeletStack({ kind: "DaemonSet" });
      let broken = "";
      stack.onApplied("kubelet", minor, 5, (node) => {
        armFault(stack.sim, { kind: "installer-fails", node });
        inject(stack, (broken = node));
      });
      const { code, text } = await stack.up(both());
      assert.equal(code, "ROLLED_BACK", text);
      assert.deepEqual(namedIn(text.split("\n")[0] ?? ""), ["Kubernetes"], text);
      assert.equal(stepsOf(stack, broken), "cordon kubelet kubelet uncordon");
      assert.deepEqual([stack.kubelets(), stack.logged("rollback")], [[old], []]);
    });

  it("does not hold a kubelet if the lost network does not return without it", async () => {
    const stack = await kubeletStack();
    stack.onApplied("kubelet", minor, 5, (name) => {
      armFault(stack.sim, { kind: "installer-fails", node: name });
      losePath(stack.sim, { path: "services", affects: (node) => node.name === name });
    });
    assert.equal((await stack.up(both())).code, "ROLLBACK_DID_NOT_HELP");
    assert.deepEqual([held(stack), stack.logged("rollback")], [[], []]);
  });

  it("does not uncordon a node after a kill while its kubelet breaks its own pods", async () => {
    const stack = await kubeletStack({ kind: "DaemonSet" });
    let broken = "";
    stack.onApplied("kubelet", minor, 5, (name) => {
      broken = name;
      programContainers(stack.sim, {
        selects: ({ metadata }) => metadata.labels?.["app"] === "shop",
        behave: ({ node }) => (node.name === name ? { exitsAfter: 2, readyAfter: Infinity } : {}),
        exitsIn: ({ node }) => node.name === name && 2,
      });
      stack.kill();
    });
    const request = { ...both(), rollbackOnFailure: false };
    assert.equal((await stack.up(request)).code, "killed");
    await stack.wait(hourMs);
    assert.equal((await stack.up(request)).code, "NODE_HAS_LESS");
    assert.equal(stepsOf(stack, broken), "cordon kubelet");
  });

  it("leaves a node that falls back with its new kubelet, and holds only Talos", async () => {
    const stack = await kubeletStack();
    stack.onApplied("kubelet", minor, 3, (node) =>
      armFault(stack.sim, { kind: "boot-fallback", node }),
    );
    assert.equal((await stack.up(both())).code, "NODE_FELL_BACK");
    assert.deepEqual([stack.applied("kubelet", old), held(stack)], [[], []]);
    assert.equal((await stack.up(both())).code, "NODE_FELL_BACK_BEFORE");
    await assertFinishes(stack, { ...both(), talosVersion: oldTalos });
  });
});

describe("a fault that shows after a node has both changes", () => {
  for (const [title, inject] of Object.entries(faults))
    for (const version of [patch, minor])
      it(`holds Kubernetes ${version} for ${title}, and keeps Talos`, async () => {
        const stack = await kubeletStack({ kind: "DaemonSet" });
        onLaterWorker(stack, (node) => inject(stack, version, node));
        for (const headline of await rollBack(stack, both(version)))
          assert.deepEqual(namedIn(headline), ["Kubernetes"], headline);
        assert.deepEqual([stack.kubelets(), stack.logged("rollback")], [[old], []]);
        assert.deepEqual(held(stack), ["kubelet"]);
        assert.equal((await stack.up(both(version))).code, "NODE_FELL_BACK_BEFORE");

        assert.equal((await stack.up({ ...both(version), upgradeType: "os" })).code, "done");
        assert.deepEqual([stack.kubelets(), talosOf(stack)], [[old], [newTalos]]);
        stack.assertInService();
      });

  for (const [kind, replicas] of [
    ["DaemonSet", 0],
    ["Deployment", 1],
    ["Deployment", 3],
    ["StatefulSet", 1],
  ] as const)
    it(`holds Talos if it crashes a ${kind} of ${replicas}, and then finishes the kubelets`, async () => {
      const stack = await kubeletStack({ kind, replicas });
      stack.onApplied("kubelet", minor, 4, () =>
        injectDefect(stack.sim, { kind: "pods-crash", app: "shop", talosVersion: newTalos }),
      );
      for (const headline of await rollBack(stack))
        assert.deepEqual(namedIn(headline), ["Talos"], headline);
      assert.deepEqual(held(stack), ["Talos"]);
      await assertFinishes(stack, { ...both(), talosVersion: oldTalos });
    });

  it("tests the first kubelet if its pods fail only while another node gets Talos", async () => {
    const stack = await kubeletStack();
    let isBroken = false;
    stack.at("down", 1, () => (isBroken = true));
    const fails = ({ node }: { readonly node: SimulatedNode }): boolean =>
      isBroken && imageVersion(node.kubelet.image) === patch;
    programContainers(stack.sim, {
      selects: ({ metadata }) => metadata.labels?.["app"] === "shop",
      behave: (start) => (fails(start) ? { exitsAfter: 2, readyAfter: Infinity } : {}),
      exitsIn: (run) => fails(run) && 2,
    });
    const { code, text } = await stack.up(both(patch));
    assert.equal(code, "ROLLED_BACK", text);
    assert.deepEqual([stack.kubelets(), stack.logged("rollback")], [[old], []]);
  });

  it("cordons a node in service that has lost its network before it tests the kubelet", async () => {
    const stack = await kubeletStack();
    let broken: string | undefined;
    onLaterWorker(stack, (node) => stack.clock.after(200_000, () => (broken = node)));
    losePath(stack.sim, {
      path: "services",
      affects: (node) => node.name === broken && imageVersion(node.kubelet.image) === minor,
    });
    assert.equal((await stack.up(both())).code, "ROLLED_BACK");
    const [revert] = stack.applied("kubelet", old);
    const { log } = stack.sim;
    const cordons = log
      .slice(0, log.indexOf(revert ?? assert.fail()))
      .filter(({ node, action }) => node === broken && action.endsWith("cordon"));
    assert.deepEqual(
      cordons.map(({ action }) => action),
      ["cordon", "uncordon", "cordon"],
    );
  });

  it("leaves no taint on the node with only the new kubelet after a rollback of Talos", async () => {
    const stack = await kubeletStack({ replicas: 6, workers: 0 });
    stack.onApplied("kubelet", minor, 2, () =>
      injectDefect(stack.sim, { kind: "pods-crash", app: "shop", talosVersion: newTalos }),
    );
    await rollBack(stack);
    const tainted = internalsOf(stack.sim)
      .store.peekAll("Node")
      .filter(({ spec }) => JSON.stringify(spec).includes("talos-upgrade"));
    assert.deepEqual(
      tainted.map(({ metadata }) => metadata.name),
      [],
    );
  });

  it("reverts Talos without a test of the kubelet if the default route is lost", async () => {
    const stack = await kubeletStack();
    stack.onApplied("kubelet", minor, 5, (node) =>
      injectDefect(stack.sim, {
        kind: "inventory-lost",
        item: "default-route",
        talosVersion: newTalos,
        node,
      }),
    );
    assert.equal((await stack.up(both())).code, "ROLLED_BACK");
    assert.deepEqual([stack.applied("kubelet", old), stack.logged("rollback").length], [[], 1]);
  });

  for (const reverts of [1, 2])
    it(`finishes the rollback of the kubelets after a kill at revert ${reverts}`, async () => {
      const stack = await kubeletStack();
      onLaterWorker(stack, (node) => faults["a kubelet that does not start"](stack, minor, node));
      stack.onApplied("kubelet", old, reverts, stack.kill);
      assert.equal((await stack.up(both())).code, "killed");
      await stack.wait(hourMs);
      const { code, text } = await stack.up(both());
      assert.equal(code, "ROLLED_BACK", text);
      assert.deepEqual([stack.kubelets(), stack.logged("rollback")], [[old], []]);
      assert.deepEqual(held(stack), ["kubelet"]);
      await stack.wait(60_000);
      stack.assertInService();
    });

  it("installs a fixed release on every kubelet, and then finishes Talos", async () => {
    const stack = await kubeletStack();
    onLaterWorker(stack, (node) => faults["a kubelet that does not start"](stack, minor, node));
    const manual = { ...both(), rollbackOnFailure: false };
    assert.equal((await stack.up(manual)).code, "CHECKS_FAILED");
    await assertFinishes(stack, both("1.35.5"));
  });

  it("goes on to Talos after a kill during a test that does not help", async () => {
    const stack = await kubeletStack({ kind: "Deployment", replicas: 3 });
    stack.onApplied("kubelet", minor, 5, () =>
      injectDefect(stack.sim, { kind: "pods-crash", app: "shop", talosVersion: newTalos }),
    );
    stack.onApplied("kubelet", old, 1, stack.kill);
    assert.equal((await stack.up(both())).code, "killed");
    await stack.wait(hourMs);
    const { code, text } = await stack.up(both());
    assert.equal(code, "ROLLED_BACK", text);
    assert.notDeepEqual(stack.logged("rollback"), []);
    assert.ok(!held(stack).includes("kubelet"));
  });
});
