import assert from "node:assert/strict";
import type { CommandResult } from "../../../../../provider/ports";
import {
  configurationOf,
  parseConfiguration,
} from "../../../../../simulator/cluster/machine-configuration/read";
import { imageVersion } from "../../../../../simulator/cluster/compatibility";
import type { SimulatedCluster } from "../../../../../simulator/cluster/types";
import { setImage } from "../../../../../simulator/in-process/talosctl/upgrade-kubernetes";
import { type StartedCluster, startCluster } from "../start-cluster";
import { injectDefect } from "../../../../../simulator/cluster/defects/inject-defect";
import { programContainers } from "../../../../../simulator/cluster/kubernetes/container-programs";
import {
  imagesOf,
  isPodReady,
  nodeNameOf,
} from "../../../../../simulator/cluster/kubernetes/read-objects";
import { shipAddOns } from "../../../../../simulator/cluster/kubernetes/shipped-add-ons";
import { attachChecker } from "../../../../../simulator/invariants";
import { atMostOneApiServerDown } from "../../../../../simulator/invariants/api-servers";

function upgrade(
  { ports, settle }: StartedCluster,
  to: string,
  skipsKubelets = false,
): Promise<CommandResult> {
  const command = { node: "10.5.0.2", to, prune: false, skipsKubelets };
  return settle(ports.talosctl.upgradeKubernetes(command, { deadlineMs: 3_600_000 }));
}

function proxyVersions({ kubernetes }: SimulatedCluster): (string | undefined)[] {
  return kubernetes
    .list("Pod", "kube-system")
    .filter(({ metadata }) => metadata.labels?.["k8s-app"] === "kube-proxy")
    .flatMap(({ spec }) => (spec as { containers: { image: string }[] }).containers)
    .map(({ image }) => imageVersion(image));
}

describe("simulated talosctl upgrade-k8s", () => {
  for (const addOn of ["coredns", "flannel"])
    it(`fails on a stuck rollout of ${addOn} only in the call that began it`, async () => {
      const started = startCluster();
      shipAddOns(started.sim, () => ({ [addOn]: "bad" }));
      programContainers(started.sim, {
        selects: (pod) => imagesOf(pod).some((image) => image.endsWith(":bad")),
        behave: () => ({ readyAfter: Infinity }),
      });
      assert.equal((await upgrade(started, "1.34.3")).exitCode, 1);
      assert.equal((await upgrade(started, "1.34.3")).exitCode, 0);
    });

  it("succeeds with a stale manifest, and updates kube-proxy in the next call", async () => {
    const started = startCluster();
    injectDefect(started.sim, { kind: "stale-proxy-manifest" });
    for (const version of ["1.34.1", "1.34.3"]) {
      assert.equal((await upgrade(started, "1.34.3", true)).exitCode, 0);
      assert.deepEqual(new Set(proxyVersions(started.sim)), new Set([version]));
    }
  });

  it("rolls out a kube-proxy from Talos 1.10 that cannot start on 1.9", async () => {
    const nodes = [
      { name: "new", role: "controlplane", talosVersion: "1.10.9" },
      { name: "old", role: "worker", talosVersion: "1.9.6" },
    ] as const;
    const started = startCluster({
      nodes,
      controlPlanes: 1,
      workers: 1,
      kubernetesVersion: "1.32.1",
    });
    const unready = () => started.sim.kubernetes.list("Pod").filter((pod) => !isPodReady(pod));
    assert.deepEqual(unready(), []);
    await upgrade(started, "1.32.4");
    assert.deepEqual(unready().map(nodeNameOf), ["old"]);
  });

  for (const [apiServerStart, overlaps] of [
    [0, false],
    [50_000, true],
  ] as const)
    it(`has ${overlaps ? "several slow API servers" : "one fast API server"} down at a time`, async () => {
      const started = startCluster({ durations: { apiServerStart } });
      const checker = attachChecker(started.sim, [atMostOneApiServerDown], {});
      await upgrade(started, "1.35.1");
      assert.equal(checker.finish().length > 0, overlaps);
    });

  it("updates each component on all control-plane nodes, then each kubelet", async () => {
    const started = startCluster();
    const { sim } = started;
    const moves: string[] = [];
    const seen = new Map<string, string>();
    sim.listeners.add(() => {
      for (const node of sim.nodes.values()) {
        const images = [...node.staticPods].map(([name, { image }]) => [name, image] as const);
        for (const [part, image] of [...images, ["kubelet", node.kubelet.image] as const]) {
          const key = `${part} ${node.name}`;
          if (seen.get(key) !== undefined && seen.get(key) !== image) moves.push(key);
          seen.set(key, image);
        }
      }
    });
    const result = await upgrade(started, "1.35.1");
    assert.equal(result.exitCode, 0, result.stderr);
    const parts = moves.map((move) => move.split(" ")[0]);
    assert.deepEqual(
      [...new Set(parts)],
      ["kube-apiserver", "kube-controller-manager", "kube-scheduler", "kubelet"],
    );
    assert.deepEqual(moves.slice(0, 3), [
      "kube-apiserver demo-control-plane-1",
      "kube-apiserver demo-control-plane-2",
      "kube-apiserver demo-control-plane-3",
    ]);
    assert.equal(moves.length, 14);
    assert.match(result.stdout, /automatically detected the lowest Kubernetes version 1\.34\.1/);
  });

  it("rolls out kube-proxy through its manifest", async () => {
    const started = startCluster({ controlPlanes: 1, workers: 1 });
    assert.equal((await upgrade(started, "1.35.1")).exitCode, 0);
    assert.deepEqual(proxyVersions(started.sim), ["1.35.1", "1.35.1"]);
  });

  it("leaves the old kube-proxy if it ends before the manifest sync", async () => {
    const { ports, settle, sim } = startCluster({ controlPlanes: 1, workers: 1 });
    const ending = new AbortController();
    const command = { node: "10.5.0.2", to: "1.35.1", prune: false };
    const onLine = (line: string): void => {
      if (line === "updating manifests") ending.abort();
    };
    const options = { deadlineMs: 3_600_000, signal: ending.signal, onLine };
    await settle(ports.talosctl.upgradeKubernetes(command, options));
    assert.deepEqual(new Set(proxyVersions(sim)), new Set(["1.34.1"]));
    assert.ok([...sim.nodes.values()].every(({ kubelet }) => /1\.35\.1$/.test(kubelet.image)));
  });

  it("rejects a skipped minor and a version that Talos does not support", async () => {
    const skipped = await upgrade(startCluster(), "1.36.0");
    assert.match(skipped.stderr, /unsupported upgrade path 1\.34->1\.36/);
    const unknown = await upgrade(startCluster({ kubernetesVersion: "1.35.1" }), "1.36.0");
    assert.equal(unknown.exitCode, 1);
    assert.match(unknown.stderr, /too new to be used with Talos 1\.12\.0/);
  });

  it("resumes an interrupted run without repeating work", async () => {
    const started = startCluster({ controlPlanes: 1, workers: 1 });
    const { ports, settle, sim } = started;
    const command = { node: "10.5.0.2", to: "1.35.1", prune: false };
    const cut = await settle(ports.talosctl.upgradeKubernetes(command, { deadlineMs: 90_000 }));
    assert.equal(cut.timedOut, true);
    assert.equal((await upgrade(started, "1.35.1")).exitCode, 0);
    const applied = (): number =>
      sim.log.filter(({ action }) => action === "apply-configuration").length;
    const before = applied();
    assert.equal((await upgrade(started, "1.35.1")).exitCode, 0);
    assert.equal(applied(), before);
  });
});

describe("setImage", () => {
  it("changes one image of the machine configuration and nothing else", () => {
    const { sim } = startCluster();
    const node = sim.nodes.get("demo-control-plane-1");
    assert.ok(node !== undefined);
    const before = configurationOf(node);
    assert.equal(
      setImage(sim, node, "kube-scheduler", "registry.k8s.io/kube-scheduler:v1.35.1"),
      true,
    );
    const after = configurationOf(node);
    assert.equal(after.componentImages["kube-scheduler"], "registry.k8s.io/kube-scheduler:v1.35.1");
    assert.equal(after.kubeletImage, before.kubeletImage);
    assert.equal(after.proxyImage, before.proxyImage);
  });

  it("caches the same configuration that it writes, for any image position and formatting", () => {
    const { sim } = startCluster();
    const node = sim.nodes.get("demo-control-plane-1");
    assert.ok(node !== undefined);
    const parts = ["kube-apiserver", "kube-controller-manager", "proxy", "kubelet"] as const;
    for (const part of parts) {
      assert.equal(setImage(sim, node, part, `a.example/${part}:v1.34.2`), true);
      assert.deepEqual(configurationOf(node), parseConfiguration(node.machineConfig));
    }
    node.machineConfig = node.machineConfig.replace(/image: (.*kube-proxy.*)/, 'image: "$1"');
    assert.equal(setImage(sim, node, "proxy", "a.example/kube-proxy:v1.34.3"), true);
    assert.match(configurationOf(node).proxyImage ?? "", /:v1\.34\.3$/);
    assert.deepEqual(configurationOf(node), parseConfiguration(node.machineConfig));
  });

  it("writes nothing if the image is already set", () => {
    const { sim } = startCluster();
    const node = sim.nodes.get("demo-worker-1");
    assert.ok(node !== undefined);
    assert.equal(setImage(sim, node, "kubelet", "ghcr.io/siderolabs/kubelet:v1.34.1"), false);
    assert.deepEqual(sim.log, []);
  });
});
