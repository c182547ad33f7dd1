import assert from "node:assert/strict";
import type { Properties } from "../../provider/lifecycle/engine/properties";
import { withSpec } from "../../simulator/cluster/add-ons/install-objects";
import { pdbObject, workloadObject } from "../../simulator/cluster/add-ons/stateful-operators";
import { injectObjects } from "../../simulator/cluster/defects/workload-defects";
import { internalsOf } from "../../simulator/cluster/internals";
import { placeReplicas } from "../../simulator/cluster/kubernetes/deployments";
import type { KubernetesObject } from "../../simulator/cluster/object-store";
import { changeAndConverge } from "../../simulator/cluster/reconcile";
import type { SimulatedCluster } from "../../simulator/cluster/types";
import { existingStack, type Stack } from "./cases/existing-stack";

export interface OrdinaryShape {
  /** Default: 3. */
  readonly controlPlanes?: number;
  readonly workers: number;
  /** One single replica on each host has a probe that takes 150 s to fail. */
  readonly hasLongProbes?: boolean;
  /** Each host also has a single replica that cannot be surged. */
  readonly hasRecreatedApps?: boolean;
}

export const upgrades = {
  talos: { talosVersion: "1.13.6" },
  patch: { kubernetesVersion: "1.34.3" },
  minor: { kubernetesVersion: "1.35.5" },
} as const;

export const bothPatches = { talosVersion: "1.13.14", kubernetesVersion: "1.34.3" };

const versions = { talosVersion: "1.13.4", kubernetesVersion: "1.34.1" };

/** The template's settings. */
const settings = {
  ...versions,
  allow: ["control-plane-downtime"],
};

/** Assumptions, like the simulator's own durations of an installation and a reboot. */
const durations = {
  podStart: 12_000,
  podTermination: 6_000,
  staticPodRestart: 30_000,
  apiServerStart: 12_000,
  pullImage: 8_000,
};

/** An ingress, a DaemonSet, and for each host two single replicas and one replica with a PDB. */
export async function ordinaryCluster(shape: OrdinaryShape): Promise<Stack> {
  const { controlPlanes = 3, workers } = shape;
  const stack = await existingStack({ ...versions, controlPlanes, workers, durations }, settings);
  addApplications(stack.sim, shape);
  await stack.wait(3_600_000);
  return { ...stack, up: (request) => stack.up({ ...settings, ...request }) };
}

function addApplications(sim: SimulatedCluster, shape: OrdinaryShape): void {
  const { workers, hasLongProbes, hasRecreatedApps } = shape;
  const hosts = [...sim.nodes.values()].filter(({ role }) => workers === 0 || role === "worker");
  const trios = Array.from({ length: Math.ceil(hosts.length / 3) }, (_, index) => `trio-${index}`);
  let placed = 0;
  const deploy = (name: string, replicas: number, isSlow = false): void => {
    const object = internalsOf(sim).store.create(
      workload("Deployment", name, { replicas, isSlow }),
    );
    const nextHost = () => hosts[placed++ % hosts.length] ?? assert.fail();
    placeReplicas(sim, object, Array.from({ length: replicas }, nextHost));
  };
  changeAndConverge(sim, () => {
    deploy("gateway", 2);
    for (const name of trios) deploy(name, 3);
    for (let index = 0; index < 2 * hosts.length; index += 1)
      deploy(`single-${index}`, 1, hasLongProbes === true && index < hosts.length);
    for (const [index, host] of (hasRecreatedApps ? hosts : []).entries()) {
      const app = withSpec(workload("Deployment", `store-${index}`), {
        strategy: { type: "Recreate" },
      });
      placeReplicas(sim, internalsOf(sim).store.create(app), [host]);
    }
  });
  const pdbs = ["gateway", ...trios].map((name) =>
    pdbObject(
      { namespace: "default", name },
      { maxUnavailable: 1, selector: { matchLabels: { app: name } } },
    ),
  );
  injectObjects(sim, [...pdbs, gatewayService, workload("DaemonSet", "daemon")]);
}

const gatewayService = {
  apiVersion: "v1",
  kind: "Service",
  metadata: { namespace: "default", name: "gateway" },
  spec: {
    type: "LoadBalancer",
    externalTrafficPolicy: "Local",
    selector: { app: "gateway" },
    ports: [{ port: 80 }],
  },
};

function workload(
  kind: "Deployment" | "DaemonSet",
  name: string,
  { replicas, isSlow }: { readonly replicas?: number; readonly isSlow?: boolean } = {},
): KubernetesObject {
  const image = "registry.k8s.io/pause:3.10";
  const timing = isSlow ? { periodSeconds: 30, failureThreshold: 5 } : {};
  const readinessProbe = { httpGet: { path: "/", port: 8080 }, ...timing };
  const containers = [{ name, image, resources: { requests: { cpu: "50m" } }, readinessProbe }];
  return workloadObject(kind, { namespace: "default", name, image, replicas, pod: { containers } });
}

export interface TimedUpgrade {
  readonly seconds: number;
  /** What the preview has printed. */
  readonly estimatedSeconds: number;
}

/** Runs an upgrade that must succeed, in virtual time. */
export async function timeUpgrade(stack: Stack, request: Properties): Promise<TimedUpgrade> {
  const started = stack.clock.now();
  stack.lines.length = 0;
  const { code, text } = await stack.up(request);
  assert.equal(code, "done", text);
  const [, hours = 0, minutes = 0] =
    /~(?=\d)(?:(\d+) h ?)?(?:(\d+) min)?/.exec(stack.lines.join("\n")) ??
    assert.fail("no estimate");
  return {
    seconds: (stack.clock.now() - started) / 1_000,
    estimatedSeconds: Number(hours) * 3_600 + Number(minutes) * 60,
  };
}
