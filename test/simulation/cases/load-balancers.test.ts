import assert from "node:assert/strict";
import { exclusionLabel, ownExclusionLabel } from "../../../provider/model/node";
import { installCilium } from "../../../simulator/cluster/add-ons/cilium";
import { installObjects, pauseImage } from "../../../simulator/cluster/add-ons/install-objects";
import { installLoadBalancer } from "../../../simulator/cluster/add-ons/load-balancer";
import { pdbObject, workloadObject } from "../../../simulator/cluster/add-ons/stateful-operators";
import { injectDefect } from "../../../simulator/cluster/defects/inject-defect";
import { internalsOf } from "../../../simulator/cluster/internals";
import type { SimulatedCluster } from "../../../simulator/cluster/types";
import { simulatedStack } from "../simulated-stack";
import { previewOn } from "./case-cluster";

const versions = { talosVersion: "1.13.0", kubernetesVersion: "1.35.1" };
const request = { ...versions, talosVersion: "1.13.9" };
const gateway = { namespace: "apps", name: "gateway", image: pauseImage };
const { key, value } = exclusionLabel;

function labelled(sim: SimulatedCluster, expected: string): readonly string[] {
  const nodes = sim.kubernetes.list("Node").map(({ metadata }) => metadata);
  return nodes.filter(({ labels }) => labels?.[key] === expected).map(({ name }) => name);
}

/** As with Talos' default configuration, the control-plane nodes have the label. */
function stackWith(kind: "Deployment" | "DaemonSet", replicas: number, workers = 2) {
  const stack = simulatedStack({ ...versions, controlPlanes: 3, workers, workloads: [] });
  const { sim } = stack;
  for (const node of sim.kubernetes.list("Node")) {
    const { name, labels } = node.metadata;
    if (sim.nodes.get(name)?.role === "controlplane")
      internalsOf(sim).store.write({
        ...node,
        metadata: { ...node.metadata, labels: { ...labels, [key]: "" } },
      });
  }
  installObjects(sim, [workloadObject(kind, { ...gateway, replicas })]);
  const selector = { matchLabels: { app: "gateway" } };
  if (replicas > 1)
    installObjects(sim, [
      pdbObject({ namespace: "apps", name: "gateway" }, { maxUnavailable: 1, selector }),
    ]);
  return stack;
}

describe("an upgrade behind a load balancer", () => {
  for (const [title, kind, replicas, policy, settings] of [
    ["two replicas", "Deployment", 2, "Cluster", {}],
    ["two replicas, which come to share a node", "Deployment", 2, "Local", {}],
    ["a DaemonSet", "DaemonSet", 1, "Local", {}],
    [
      "one replica whose replacement starts first",
      "Deployment",
      1,
      "Local",
      { drain: { surge: true } },
    ],
  ] as const)
    it(`loses no request with the policy ${policy} and ${title}`, async () => {
      const { sim, job } = stackWith(kind, replicas);
      const failedSeconds = installLoadBalancer(sim, { ...gateway, policy });
      assert.deepEqual(await job({ ...request, ...settings }), { code: "done", text: "" });
      assert.equal(failedSeconds(), 0);
      assert.deepEqual(labelled(sim, value), []);
      assert.equal(labelled(sim, "").length, 3);
    });

  it("loses no request if only the value true counts, and keeps such a label of the user", async () => {
    const { sim, job } = stackWith("DaemonSet", 1, 3);
    const node = sim.kubernetes.get("Node", undefined, "demo-worker-3") ?? assert.fail();
    node.metadata.labels = { ...node.metadata.labels, [key]: "true" };
    sim.kubernetes.update(node);
    const failedSeconds = installLoadBalancer(sim, {
      ...gateway,
      policy: "Local",
      needsTrue: true,
    });
    assert.equal((await job(request)).code, "done");
    assert.deepEqual([failedSeconds(), labelled(sim, "true")], [0, ["demo-worker-3"]]);
    assert.ok(!JSON.stringify(sim.kubernetes.list("Node")).includes(ownExclusionLabel));
  });

  it("completes, and loses requests, if Services may not be listed", async () => {
    const { sim, job } = stackWith("Deployment", 2);
    const failedSeconds = installLoadBalancer(sim, { ...gateway, policy: "Cluster" });
    injectDefect(sim, { kind: "missing-permission", verb: "list", resource: "services" });
    assert.equal((await job(request)).code, "done");
    assert.ok(failedSeconds() > 0);
  });

  for (const [title, workers] of [
    ["the last target", 1],
    ["a node of a cluster without such a Service", 2],
  ] as const)
    it(`never excludes ${title}`, async () => {
      const { sim, job } = stackWith("DaemonSet", 1, workers);
      if (workers === 1) installLoadBalancer(sim, { ...gateway, policy: "Cluster" });
      const excluded: string[] = [];
      sim.listeners.add(() => void excluded.push(...labelled(sim, value)));
      assert.equal((await job(request)).code, "done");
      assert.deepEqual(excluded, []);
    });

  it("removes the label after a kill, even if the node is no longer to be upgraded", async () => {
    const { sim, job, kill, wait } = stackWith("Deployment", 2);
    installLoadBalancer(sim, { ...gateway, policy: "Cluster" });
    const killOnLabel = (): void => {
      if (labelled(sim, value).length > 0) kill();
    };
    sim.listeners.add(killOnLabel);
    assert.equal((await job({ ...request, nodes: ["demo-worker-1"] })).code, "killed");
    sim.listeners.delete(killOnLabel);
    assert.deepEqual(labelled(sim, value), ["demo-worker-1"]);
    await wait(3_600_000);
    assert.deepEqual(await job(versions), { code: "done", text: "" });
    assert.deepEqual(labelled(sim, value), []);
  });
});

describe("a Service that Cilium may announce on layer 2", () => {
  for (const [version, policy, kind, announced, warns] of [
    ["1.19.4", "Local", "Deployment", "gateway", true],
    ["1.20.2", "Local", "Deployment", "gateway", false],
    ["1.19.4", "Cluster", "Deployment", "gateway", false],
    ["1.19.4", "Local", "DaemonSet", "gateway", false],
    ["1.19.4", "Local", "Deployment", "another", false],
  ] as const)
    it(`gets ${warns ? "a" : "no"} warning: ${version}, ${policy}, ${kind}, a Lease for ${announced}`, async () => {
      const { lines } = await previewOn({ ...versions, workloads: [] }, request, (sim) => {
        installCilium(sim, { version });
        const metadata = { namespace: "kube-system", name: `cilium-l2announce-apps-${announced}` };
        const lease = { apiVersion: "coordination.k8s.io/v1", kind: "Lease", metadata };
        installObjects(sim, [workloadObject(kind, { ...gateway, replicas: 2 }), lease]);
        installLoadBalancer(sim, { ...gateway, policy });
      });
      assert.equal(lines.join("\n").includes("Service apps/gateway"), warns);
    });
});
