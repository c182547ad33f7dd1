// The simulated counterpart of the benchmark on real nodes. contributing/performance.md compares the two.
import assert from "node:assert/strict";
import { pdbObject, workloadObject } from "../../simulator/cluster/add-ons/stateful-operators";
import { injectObjects } from "../../simulator/cluster/defects/workload-defects";
import { internalsOf } from "../../simulator/cluster/internals";
import { placeReplicas } from "../../simulator/cluster/kubernetes/deployments";
import { behaviorAnnotations } from "../../simulator/cluster/kubernetes/pod-behavior";
import type { PodTemplate } from "../../simulator/cluster/kubernetes/pods";
import type { KubernetesObject } from "../../simulator/cluster/object-store";
import { changeAndConverge } from "../../simulator/cluster/reconcile";
import type { Durations, SimulatedCluster } from "../../simulator/cluster/types";
import { existingStack, type Stack } from "../simulation/cases/existing-stack";

export interface Versions {
  readonly talosVersion: string;
  readonly kubernetesVersion: string;
}

/** Fitted to the logs of Talos in containers. `podStart` and `podTermination` are those of the system's pods. */
const durations: Partial<Durations> = {
  pullImage: 2_000,
  install: 2_000,
  stopServices: 18_000,
  boot: 31_000,
  etcdRejoin: 8_000,
  kubeletReady: 12_000,
  staticPodsReady: 25_000,
  kubeletRestart: 6_000,
  staticPodRestart: 24_000,
  apiServerStart: 18_000,
  podStart: 3_000,
  podTermination: 1_000,
};

/** What Pulumi itself takes, which the simulation leaves out. */
export const pulumiSeconds = 8;

const application = { startSeconds: 12, terminationSeconds: 6 };

/** The hosts of each Deployment of `requests/services.ts`: a control-plane node by its number, or the next worker. */
const placements = {
  single: [2],
  pair: [1, 3],
  trio: [1, 2, "worker"],
  gateway: [3, "worker"],
  front: [2, "worker"],
  "single-operator": ["worker"],
} as const;

/** Three control-plane nodes that take pods, and the workers. It has the default settings. */
export async function fittedCluster(workers: number, versions: Versions): Promise<Stack> {
  const named = (count: number, role: "controlplane" | "worker", name: string) =>
    Array.from({ length: count }, (_, index) => ({ name: `demo-${name}-${index + 1}`, role }));
  const nodes = [
    ...named(3, "controlplane", "control-plane"),
    ...named(workers, "worker", "worker"),
  ];
  // Without workers in its options, the simulator lets control-plane nodes take pods.
  const stack = await existingStack({ ...versions, workers: 0, nodes, durations }, { ...versions });
  addApplications(stack.sim);
  await stack.wait(3_600_000);
  return stack;
}

function addApplications(sim: SimulatedCluster): void {
  const nodes = [...sim.nodes.values()];
  const hosts = nodes.length > 3 ? nodes.slice(3) : nodes;
  let placed = 0;
  const deploy = (name: string, indexes: readonly number[]): void => {
    const object = internalsOf(sim).store.create(workload("Deployment", name, indexes.length));
    placeReplicas(
      sim,
      object,
      indexes.map((index) => nodes[index] ?? assert.fail()),
    );
  };
  const indexOf = (host: number | "worker"): number =>
    host === "worker" ? nodes.length - hosts.length + (placed++ % hosts.length) : host - 1;
  changeAndConverge(sim, () => {
    for (const [name, own] of Object.entries(placements)) deploy(name, own.map(indexOf));
    // A worker without pods would need no drain.
    for (let index = 6; index < nodes.length; index += 1) deploy(`single-${index - 6}`, [index]);
  });
  const pdbs = ["gateway", "trio"].map((name) =>
    pdbObject(
      { namespace: "default", name },
      { maxUnavailable: 1, selector: { matchLabels: { app: name } } },
    ),
  );
  const services = ["gateway", "daemon"].map(localService);
  injectObjects(sim, [...pdbs, ...services, workload("DaemonSet", "daemon")]);
}

function workload(
  kind: "Deployment" | "DaemonSet",
  name: string,
  replicas?: number,
): KubernetesObject {
  const { startSeconds, terminationSeconds } = application;
  const image = "registry.k8s.io/pause:3.10";
  const readinessProbe = { httpGet: { path: "/", port: 8080 }, initialDelaySeconds: startSeconds };
  const containers = [{ name, image, resources: { requests: { cpu: "50m" } }, readinessProbe }];
  const object = workloadObject(kind, {
    namespace: "default",
    name,
    image,
    replicas,
    pod: { containers },
  });
  const { template } = object.spec as { readonly template: PodTemplate };
  Object.assign(template.metadata ?? assert.fail(), {
    annotations: behaviorAnnotations({ terminationSeconds }),
  });
  return object;
}

function localService(name: string): KubernetesObject {
  return {
    apiVersion: "v1",
    kind: "Service",
    metadata: { namespace: "default", name },
    spec: {
      type: "LoadBalancer",
      externalTrafficPolicy: "Local",
      selector: { app: name },
      ports: [{ port: 80 }],
    },
  };
}
