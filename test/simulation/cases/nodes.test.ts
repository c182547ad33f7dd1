import assert from "node:assert/strict";
import { armFault } from "../../../simulator/cluster/faults";
import { injectDefect } from "../../../simulator/cluster/defects/inject-defect";
import { openCluster } from "../../../provider/lifecycle/connect/open-cluster";
import { systemFiles } from "../../../provider/adapters/system/files";
import { type Simulator, startSimulator } from "../../../simulator/start-simulator";
import { buildRequest } from "../../support/request-builder";
import { tempDirectory } from "../../support/temp-directory";
import { lenientClock } from "../../unit/provider/lifecycle/support/lenient-clock";
import { assertRuns } from "../assertions";
import { simulate } from "../simulate";
import { caseCluster, type CaseCluster } from "./case-cluster";

/** A reboot by somebody else, after which the node comes back like this. */
function rebootedInto(kind: "maintenance-mode" | "node-stays-down", node: string, workers = 2) {
  const cluster: CaseCluster = caseCluster({ workers });
  const clear = armFault(cluster.sim, { kind, node });
  armFault(cluster.sim, { kind: "second-upgrader", node, act: "reboot" })();
  cluster.clock.advance(300_000);
  return { ...cluster, clear };
}

describe("a node that cannot be read", () => {
  it("because its machine is gone is ignored once its Node is deleted", async () => {
    const node = "demo-worker-2";
    const { preview, sim } = rebootedInto("node-stays-down", node, 3);
    const output = await preview();
    assert.match(output, new RegExp(`permanently.*\\n +kubectl delete node ${node}`));
    sim.kubernetes.delete("Node", undefined, node);
    assert.match(await preview(), /demo-worker-1.*Talos 1\.12\.0 → 1\.13\.0/);
  });

  it("and is excluded from the upgrade blocks only the Kubernetes upgrade", async () => {
    const { preview, up, sim, lines } = rebootedInto("node-stays-down", "demo-worker-2", 3);
    const others = [...sim.nodes.keys()].filter((name) => name !== "demo-worker-2");
    const node = sim.kubernetes.get("Node", undefined, "demo-worker-2");
    const annotations = { "talos-upgrade.pulumi.com/locked": "off until spring" };
    const lock = () =>
      node && sim.kubernetes.update({ ...node, metadata: { ...node.metadata, annotations } });
    const os = { upgradeType: "os", kubernetesVersion: undefined };
    assert.match(
      await preview(os),
      /config set upgradeType os[^]* kubectl annotate node demo-worker-2/,
    );
    assert.doesNotMatch(await preview({ ...os, nodes: others }), /WORKER_MISSING/);
    lock();
    assert.match(
      await preview(),
      /upgrade-k8s contacts every node.*\n +pulumi config set upgradeType os\n/,
    );
    const done = await up(os);
    assert.equal(done.kind, "done", JSON.stringify(done));
    assert.ok(lines.some((line) => /demo-worker-2.*stays at Talos 1\.12\.0/.test(line)));
    assert.deepEqual(
      others.map((name) => sim.nodes.get(name)?.running.talosVersion),
      others.map(() => "1.13.0"),
    );
    assert.equal(await preview(os), "");
  });

  it("gets no advice to delete it if it is a control-plane node", async () => {
    const { preview } = rebootedInto("node-stays-down", "demo-control-plane-3");
    const output = await preview();
    assert.match(output, /repair it/);
    assert.doesNotMatch(output, /delete|remove it/);
  });

  it("because it lost its configuration gets the advice to reapply it", async () => {
    const { preview, clear, clock } = rebootedInto("maintenance-mode", "demo-worker-2");
    assert.match(await preview(), /talosctl apply-config --insecure -n 10\.5\.0\.6/);
    clear();
    clock.advance(300_000);
    assert.match(await preview(), /demo-worker-2.*Talos 1\.12\.0 → 1\.13\.0/);
  });
});

describe("control-plane nodes that never register with Kubernetes", () => {
  it("are refused with the responsible setting, and upgraded once it is removed", async () => {
    const cluster = caseCluster();
    const names = [...cluster.sim.nodes.keys()].filter((name) => name.includes("control-plane"));
    const clears = names.map((node) =>
      injectDefect(cluster.sim, { kind: "never-registered", node }),
    );
    const output = await cluster.preview();
    for (const name of names) assert.ok(output.includes(name), output);
    assert.match(output, /skipNodeRegistration/);
    assert.match(output, /talosctl edit machineconfig -n 10\.5\.0\.2/);
    assert.doesNotMatch(output, /remove it|kubectl delete|a few minutes/);
    for (const clear of clears) clear();
    assert.match(await cluster.preview(), /demo-control-plane-1.*Talos 1\.12\.0 → 1\.13\.0/);
  });
});

/** A NAS with Ubuntu has joined the cluster as a worker. */
function withNas(): CaseCluster {
  const cluster = caseCluster();
  const system = "Ubuntu 22.04.5 LTS";
  const nas = { kind: "another-system", name: "nas-01", address: "10.5.0.50", system } as const;
  injectDefect(cluster.sim, nas);
  return cluster;
}

describe("a worker with another operating system", () => {
  it("blocks a Kubernetes upgrade, which talosctl cannot do there, without advice to remove it", async () => {
    const { preview, sim } = withNas();
    for (const request of [{}, { nodes: [...sim.nodes.keys(), "nas-01"] }]) {
      const output = await preview(request);
      assert.match(output, /nas-01 runs Ubuntu 22\.04\.5 LTS/);
      assert.match(output, /config set upgradeType os/);
      assert.doesNotMatch(output, /NODE_UNREADABLE|talosctl version|remove/);
    }
  });

  it("is left out of an upgrade of Talos alone", async () => {
    const cluster = withNas();
    const request = { upgradeType: "os" };
    assert.doesNotMatch(await cluster.preview(request), /nas-01/);
    assert.equal((await cluster.up(request)).kind, "done");
    assert.equal(await cluster.preview(request), "");
  });
});

describe("a Node that a machine left behind under its former name", () => {
  it("is reported by the preview, with the machine that has its address and the command to delete it", async () => {
    const cluster = caseCluster();
    const node = "demo-worker-1";
    const clear = injectDefect(cluster.sim, {
      kind: "left-behind-node",
      node,
      name: "worker-old-1",
    });
    const output = await cluster.preview();
    assert.match(output, /worker-old-1.*demo-worker-1/);
    assert.match(output, /kubectl delete node worker-old-1/);
    const refused = await cluster.up();
    assert.equal(refused.kind, "refused");
    clear();
    assert.equal((await cluster.up()).kind, "done");
  });

  it("blocks nothing if nothing is pending", async () => {
    const { preview, sim } = caseCluster();
    injectDefect(sim, { kind: "left-behind-node", node: "demo-worker-1", name: "worker-old-1" });
    const runs = { talosVersion: "1.12.0", kubernetesVersion: "1.34.1" };
    assert.equal(await preview(runs), "");
  });
});

/** Public addresses as at Hetzner: 5.75.0.x sorts before 10.5.0.x, and a firewall closes Talos there. */
function withPublicAddresses(): CaseCluster {
  const cluster = caseCluster();
  for (const { name, address } of cluster.sim.nodes.values()) {
    const open = address.replace("10.5.", "5.75.");
    injectDefect(cluster.sim, { kind: "public-address", node: name, address: open });
  }
  return cluster;
}

describe("machines whose public address sorts before their private one", () => {
  it("are queried at the private one, and upgraded", async () => {
    const cluster = withPublicAddresses();
    assert.match(await cluster.preview(), /demo-worker-1.*Talos 1\.12\.0 → 1\.13\.0/);
    assert.equal((await cluster.up()).kind, "done");
    assert.equal(await cluster.preview(), "");
  });

  it("are also upgraded when selected by name", async () => {
    const { preview, sim } = withPublicAddresses();
    assert.match(await preview({ nodes: [...sim.nodes.keys()] }), /demo-worker-2/);
  });
});

describe("a cluster whose Talos discovery is unavailable", () => {
  it("is upgraded normally", async () => {
    const cluster = caseCluster();
    injectDefect(cluster.sim, { kind: "discovery-away" });
    assert.match(await cluster.preview(), /demo-worker-1.*Talos 1\.12\.0 → 1\.13\.0/);
    assert.equal((await cluster.up()).kind, "done");
    assert.equal(await cluster.preview(), "");
  });

  it("is upgraded if discovery fails during the run and recovers", async () => {
    const cluster = caseCluster();
    const { clock, sim } = cluster;
    clock.after(300_000, () => {
      const clear = injectDefect(sim, { kind: "discovery-away" });
      clock.after(600_000, clear);
    });
    assert.equal((await cluster.up()).kind, "done");
  });
});

describe("a cluster endpoint that only its nodes can resolve", () => {
  let directory: string;
  let simulator: Simulator;

  before(async () => {
    directory = tempDirectory();
    // The empty label makes the name invalid, so no DNS server is queried.
    const sim = { controlPlanes: 1, workers: 0, namedEndpoint: "https://kube..local:6443" };
    simulator = await startSimulator({ sim, directory });
  });

  after(() => {
    simulator.stop();
  });

  const open = (settings: object = {}) =>
    openCluster(
      buildRequest({ talosconfig: { kind: "path", path: simulator.talosconfigPath }, ...settings }),
      { clock: lenientClock, files: systemFiles },
    );

  it("is reported with a remedy, without blaming the Talos API", async () => {
    await assert.rejects(open(), ({ message }: Error) => {
      assert.match(message, /The Kubernetes API: .*getaddrinfo \w+ kube\.\.local/);
      assert.match(message, /This machine cannot resolve.*hosts file.*kubeconfigPath/s);
      assert.doesNotMatch(message, /talosctl version|its endpoints/);
      return true;
    });
  });

  it("is not used by talosctl if the given kubeconfig has an IP address", async () => {
    const cluster = await open({ kubeconfig: { kind: "path", path: simulator.kubeconfigPath } });
    try {
      assert.equal((await cluster.observe()).nodes.length, 1);
      const { host } = new URL(simulator.kubernetes);
      assert.equal(await cluster.endpointForTalosctl?.(), host);
    } finally {
      cluster.close();
    }
  });

  const request = { talosVersion: "1.12.0", kubernetesVersion: "1.35.1" };
  const named = { namedEndpoint: "https://kube.cluster.local:6443" };

  it("does not stop a run that uses the given kubeconfig's address", async () => {
    const { up, sim } = caseCluster(named);
    assert.equal((await up({ ...request, kubeconfig: "apiVersion: v1" })).kind, "done");
    assertRuns(sim, request);
  });

  it("is named in talosctl's error if the upgrade fails because of it", async () => {
    const result = await simulate({ sim: named, request }).start().run();
    assert.ok(result.kind === "failed");
    assert.match(result.error.message, /lookup kube\.cluster\.local: no such host/);
  });
});
