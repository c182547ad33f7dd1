import assert from "node:assert/strict";
import type { Properties } from "../../../provider/lifecycle/engine/properties";
import { imageVersion } from "../../../simulator/cluster/compatibility";
import type { CreateClusterOptions } from "../../../simulator/cluster/create-cluster";
import type { DefectOf } from "../../../simulator/cluster/defects/defect";
import { injectDefect } from "../../../simulator/cluster/defects/inject-defect";
import {
  daemonSet,
  deployment,
  injectObjects,
} from "../../../simulator/cluster/defects/workload-defects";
import { internalsOf } from "../../../simulator/cluster/internals";
import type { PodTemplate } from "../../../simulator/cluster/kubernetes/pods";
import { isPodReady } from "../../../simulator/cluster/kubernetes/read-objects";
import type { KubernetesObject } from "../../../simulator/cluster/object-store";
import { existingStack } from "../cases/existing-stack";

export const [old, patch, minor] = ["1.34.2", "1.34.3", "1.35.4"];
export const workloadKinds = ["Deployment", "StatefulSet", "DaemonSet"] as const;
export const hourMs = 3_600_000;

interface Shape extends CreateClusterOptions {
  readonly kind?: (typeof workloadKinds)[number];
  readonly replicas?: number;
}

/** A stack that exists already, on 3+3 nodes by default, with the workload `shop`, whose pods have a readiness probe. */
export async function kubeletStack({ kind = "Deployment", replicas = 3, ...cluster }: Shape = {}) {
  const versions = { talosVersion: cluster.talosVersion ?? "1.13.4", kubernetesVersion: old };
  const stack = await existingStack({ workers: 3, ...cluster, ...versions }, versions);
  const { sim, logged } = stack;
  const workload =
    kind === "DaemonSet" ? daemonSet("shop") : { ...deployment({ name: "shop", replicas }), kind };
  injectObjects(sim, [withProbe(workload)]);
  await stack.wait(600_000);
  const pods = () =>
    internalsOf(sim)
      .store.peekAll("Pod")
      .filter(({ metadata }) => metadata.labels?.["app"] === "shop");
  const desired = pods().length;
  const nodes = [...sim.nodes.values()];
  /** The log entries of the configurations that have set this image. */
  const applied = (component: string, version: string) =>
    logged("apply-configuration").filter(({ detail }) =>
      detail.includes(`/${component}:v${version}`),
    );
  return {
    ...stack,
    nodes,
    pods,
    applied,
    up: (request: Properties) => stack.up({ ...versions, ...request }),
    /** The versions that any kubelet runs. */
    kubelets: () =>
      [...new Set(nodes.map(({ kubelet }) => imageVersion(kubelet.image)))].toSorted(),
    breakPods: (defect: Partial<DefectOf<"kubelet-breaks-pods">> = {}) =>
      injectDefect(sim, {
        kind: "kubelet-breaks-pods",
        app: "shop",
        kubernetesVersion: patch,
        pods: "all",
        ...defect,
      }),
    /** Calls `act` once, when this many nodes have been given the image. */
    onApplied: (component: string, version: string, times: number, act: (node: string) => void) => {
      const listener = (): void => {
        const entry = applied(component, version)[times - 1];
        if (entry === undefined) return;
        sim.listeners.delete(listener);
        sim.clock.after(0, () => act(entry.node ?? ""));
      };
      sim.listeners.add(listener);
    },
    assertInService: () => {
      assert.equal(pods().filter(isPodReady).length, desired);
      for (const { spec } of internalsOf(sim).store.peekAll("Node"))
        assert.doesNotMatch(JSON.stringify(spec), /"unschedulable":true|talos-upgrade/);
    },
  };
}

export type KubeletStack = Awaited<ReturnType<typeof kubeletStack>>;

function withProbe(workload: KubernetesObject): KubernetesObject {
  const { template } = workload.spec as { readonly template: PodTemplate };
  for (const container of template.spec?.containers ?? [])
    Object.assign(container, { readinessProbe: {} });
  return workload;
}
