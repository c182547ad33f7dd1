import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { parse } from "yaml";
import { projectRoot } from "../../../scripts/project-root";
import { injectDefect } from "../../../simulator/cluster/defects/inject-defect";
import { injectObjects } from "../../../simulator/cluster/defects/workload-defects";
import { programContainers } from "../../../simulator/cluster/kubernetes/container-programs";
import type { KubernetesObject } from "../../../simulator/cluster/object-store";
import { assertRuns } from "../assertions";
import { denyIngress } from "../bad-changes/node-losses";
import { existingStack, type Stack, versions, worker } from "./existing-stack";

const request = { talosVersion: "1.13.4", rollbackOnFailure: true };

async function addProbe({ sim, wait }: Stack): Promise<void> {
  const text = readFileSync(join(projectRoot(), "stacks/network-probe.yaml"), "utf8");
  injectObjects(sim, [parse(text) as KubernetesObject]);
  await wait(600_000);
}

/** Another workload with an HTTP readiness probe, on the first worker only. */
function addProbedWorkload({ sim }: Stack, kind: "DaemonSet" | "Deployment"): void {
  const labels = { app: "web" };
  const containers = [{ name: "web", image: "web", readinessProbe: { httpGet: { port: 80 } } }];
  const nodeSelector = { "kubernetes.io/hostname": worker };
  const spec = {
    selector: { matchLabels: labels },
    template: { metadata: { labels }, spec: { containers, nodeSelector } },
  };
  const metadata = { namespace: "default", name: "web" };
  injectObjects(sim, [{ apiVersion: "apps/v1", kind, metadata, spec }]);
}

describe("stacks/network-probe.yaml", () => {
  it("rolls back a Talos on which pods have no DNS after one node, and lets a fixed one pass", async () => {
    const stack = await existingStack();
    programContainers(stack.sim, {
      selects: ({ metadata }) => metadata.labels?.["app"] === "network-probe",
      failsProbe: ({ node }) => node.running.talosVersion === request.talosVersion,
    });
    await addProbe(stack);
    const { code, text } = await stack.up(request);
    assert.equal(code, "ROLLED_BACK", text);
    assert.deepEqual(stack.boots().toSorted(), [0, 0, 0, 2]);
    assertRuns(stack.sim, versions);

    stack.lines.length = 0;
    assert.equal((await stack.up({ ...request, talosVersion: "1.13.9" })).code, "done");
    assert.doesNotMatch(stack.lines.join("\n"), /Not checked/);
  });
});

describe("what a run cannot check", () => {
  const hideServers = ({ sim }: Stack) => injectDefect(sim, { kind: "private-api-servers" });
  const forbid = ({ sim }: Stack) =>
    injectDefect(sim, { kind: "missing-permission", verb: "get", resource: "pods/proxy" });
  const removeProbe = ({ sim }: Stack) =>
    sim.kubernetes.delete("DaemonSet", "kube-system", "network-probe");
  const denyProbe = (stack: Stack) => denyIngress(stack, { matchLabels: { app: "network-probe" } });
  const keepOnlyDeployment = (stack: Stack) => {
    removeProbe(stack);
    addProbedWorkload(stack, "Deployment");
  };
  const denyProbeButAddAnother = (stack: Stack) => {
    denyProbe(stack);
    addProbedWorkload(stack, "DaemonSet");
  };
  // prettier-ignore
  for (const [title, cluster, arrange, expected] of [
    ["nothing", {}, () => undefined, /^$/],
    ["the control plane without its ports", {}, hideServers, /^note.*control-plane-3.*6443/],
    ["a whole cluster without them", { workers: 0 }, hideServers, /^(?!note).*6443/],
    ["nothing with one control-plane node", { controlPlanes: 1 }, hideServers, /^$/],
    ["any node without a permission", {}, forbid, /^(?!note).*pods\/proxy/],
    ["any node behind network policies", {}, denyIngress, /^(?!note).*any node/],
    ["a worker whose DaemonSet is behind one", {}, denyProbe, /^note.*demo-worker-1/],
    ["a worker without a probed pod", { workers: 3 }, removeProbe, /^note.*demo-worker-3/],
    ["a worker whose only probed pod is evicted", {}, keepOnlyDeployment, /^note.*demo-worker-1/],
    ["only the worker on which no DaemonSet responds", { workers: 2 }, denyProbeButAddAnother, /^note(?!.*worker-1).*worker-2/],
  ] as const)
    it(`is previewed: ${title}`, async () => {
      const stack = await existingStack(cluster);
      await addProbe(stack);
      arrange(stack);
      await stack.wait(60_000);
      await stack.plan({ ...request, __run: { isPreview: true }, allow: ["control-plane-downtime"] });
      assert.match(stack.lines.filter((line) => line.includes("pod-network-unchecked")).join(), expected);
    });

  it("does not include the checks of Talos after a Kubernetes patch", async () => {
    const stack = await existingStack({ controlPlanes: 1 });
    assert.equal((await stack.up({ kubernetesVersion: "1.35.4" })).code, "done");
    assert.doesNotMatch(
      stack.lines.join("\n"),
      /Not checked: (?:talos-versions|kubelets-reported)/,
    );
  });
});
