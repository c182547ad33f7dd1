import assert from "node:assert/strict";
import type { Properties } from "../../../provider/lifecycle/engine/properties";
import { imageVersion } from "../../../simulator/cluster/compatibility";
import type { CreateClusterOptions } from "../../../simulator/cluster/create-cluster";
import type { Defect } from "../../../simulator/cluster/defects/defect";
import { injectDefect } from "../../../simulator/cluster/defects/inject-defect";
import { deployment, injectObjects } from "../../../simulator/cluster/defects/workload-defects";
import { pdbObject } from "../../../simulator/cluster/add-ons/stateful-operators";
import { internalsOf } from "../../../simulator/cluster/internals";
import type { PodTemplate } from "../../../simulator/cluster/kubernetes/pods";
import { isFinished, isPodReady } from "../../../simulator/cluster/kubernetes/read-objects";
import { cordonedNodes } from "../bad-changes/breakages";
import { watchSafety } from "../bad-changes/invariants";
import { existingStack } from "../cases/existing-stack";

export const before = { talosVersion: "1.13.4", kubernetesVersion: "1.35.1" };
export const bad = { talosVersion: "1.13.6", kubernetesVersion: "1.35.4" };
export const fixed = { talosVersion: "1.13.9", kubernetesVersion: "1.35.6" };

const settings = {
  // The failure must stay, so that the next request has something to repair.
  rollbackOnFailure: false,
  __urn: "urn:pulumi:prod::clusters::pulumi-nodejs:dynamic/talos:Talos::cluster",
};

/** 3+2 nodes by default, with three replicas of `web`, of which a PDB requires two. Its jobs start an hour apart. */
export async function repairStack(cluster: CreateClusterOptions = {}, own: Properties = {}) {
  const base = { ...before, ...settings, ...own };
  const stack = await existingStack({ workers: 2, ...before, ...cluster }, base);
  const { sim } = stack;
  const web = deployment({ name: "web", replicas: 3 });
  for (const container of (web.spec as { template: PodTemplate }).template.spec?.containers ?? [])
    Object.assign(container, { readinessProbe: { httpGet: { path: "/", port: 8080 } } });
  const budget = { minAvailable: 2, selector: { matchLabels: { app: "web" } } };
  injectObjects(sim, [web, pdbObject({ namespace: "default", name: "web" }, budget)]);
  const safety = watchSafety(stack);
  const nodes = [...sim.nodes.values()];
  const pods = () => internalsOf(sim).store.peekAll("Pod");
  const job = async (request: Properties) => {
    await stack.wait(3_600_000);
    stack.lines.length = 0;
    return stack.up({ ...base, ...request });
  };
  return {
    ...stack,
    nodes,
    pods,
    inject: (defect: Defect) => injectDefect(sim, defect),
    /** Runs a job that must end with this code, and returns its error. */
    ends: async (request: Properties, code: string) => {
      const result = await job(request);
      assert.equal(result.code, code, result.text);
      return result.text;
    },
    fails: async (request: Properties) => {
      const { code, text } = await job(request);
      assert.notEqual(text, "", code);
      return text;
    },
    assertHealthyOn: ({ talosVersion, kubernetesVersion }: typeof before) => {
      for (const { name, running, kubelet, staticPods, ready } of nodes) {
        assert.deepEqual([name, running.talosVersion, ready], [name, talosVersion, true]);
        for (const { image } of [kubelet, ...staticPods.values()])
          assert.equal(imageVersion(image), kubernetesVersion, `${image} on ${name}`);
      }
      const unready = pods().filter((pod) => !isPodReady(pod) && !isFinished(pod));
      assert.deepEqual(
        [...unready.map(({ metadata }) => metadata.name), ...cordonedNodes(stack)],
        [],
      );
      assert.deepEqual(safety.finish(), []);
    },
  };
}

export type RepairStack = Awaited<ReturnType<typeof repairStack>>;
