import assert from "node:assert/strict";
import type { Properties } from "../../../provider/lifecycle/engine/properties";
import type { StopReason } from "../../../provider/ports/external";
import { installObjects, pauseImage } from "../../../simulator/cluster/add-ons/install-objects";
import { installLoadBalancer } from "../../../simulator/cluster/add-ons/load-balancer";
import { workloadObject } from "../../../simulator/cluster/add-ons/stateful-operators";
import { injectDefect } from "../../../simulator/cluster/defects/inject-defect";
import { crashingPlugin } from "../../../simulator/cluster/defects/passive-defects";
import { deployment, injectObjects } from "../../../simulator/cluster/defects/workload-defects";
import { internalsOf } from "../../../simulator/cluster/internals";
import type { SimulatedCluster } from "../../../simulator/cluster/types";
import { detachedPods } from "../../../simulator/invariants/replacements";
import { simulatedStack } from "../../simulation/simulated-stack";
import { programContainers } from "../../../simulator/cluster/kubernetes/container-programs";
import { imagesOf } from "../../../simulator/cluster/kubernetes/read-objects";
import { crash } from "../../simulation/bad-changes/applications";
import { readImages } from "../../simulation/bad-changes/promises/images";

export const worker = "demo-worker-1";
export const versions = { talosVersion: "1.13.0", kubernetesVersion: "1.35.1" };
const upgrade = { talosVersion: "1.13.4", nodes: [worker] };
const gateway = { namespace: "apps", name: "gateway", image: pauseImage };

interface Scenario {
  readonly request: Properties;
  readonly arrange?: (sim: SimulatedCluster) => void;
  /** The run is killed a second after this holds. By default it runs to its end. */
  readonly killAfter?: (sim: SimulatedCluster) => boolean;
  /** The run's time is up once this holds. */
  readonly stopAfter?: (sim: SimulatedCluster) => boolean;
}

const hasLogged =
  (action: string, times = 1) =>
  (sim: SimulatedCluster) =>
    sim.log.filter((entry) => entry.action === action).length >= times;

const rollback: Scenario = {
  request: {
    ...upgrade,
    rollbackOnFailure: true,
    timeouts: { verifySeconds: 180, recoverySeconds: 60 },
    hooks: { afterRun: [{ webhook: "https://chat.example/hook" }] },
  },
  arrange: (sim) => injectDefect(sim, { kind: "plugin-crashes", talosVersion: "1.13.4" }),
};

const patch = { kubernetesVersion: "1.35.5" };

export const both = { ...patch, talosVersion: "1.13.4", rollbackOnFailure: true };

/** With an application, the first kubelet is that of a worker, and so does not affect the order of the reboots. */
const healthyTalos = {
  request: both,
  arrange: (sim) => void injectObjects(sim, [deployment({ name: "shop", replicas: 2 })]),
} satisfies Scenario;

const failingTalos: Scenario = {
  request: both,
  arrange: (sim) => {
    healthyTalos.arrange(sim);
    injectDefect(sim, { kind: "pod-network-down", talosVersion: both.talosVersion });
  },
};

const hasUpgraded = (component: string) => (sim: SimulatedCluster) =>
  [...readImages(sim).values()].some(
    ({ name, version }) => name === component && version !== versions.kubernetesVersion,
  );

export function isProxyPaused(sim: SimulatedCluster): boolean {
  const proxy = internalsOf(sim).store.peek("DaemonSet", "kube-system", "kube-proxy");
  return JSON.stringify(proxy?.spec ?? {}).includes('"OnDelete"');
}

function hasRecordedRegression(sim: SimulatedCluster): boolean {
  const lease = internalsOf(sim).store.peek("Lease", "kube-system", "pulumi-talos-upgrade");
  const record = lease?.metadata.annotations?.["talos-upgrade.pulumi.com/run"] ?? "";
  return record.includes('"withChange":"fails"');
}

const scenarios = {
  "half-a-minor": {
    request: { kubernetesVersion: "1.36.3" },
    killAfter: hasUpgraded("kube-apiserver"),
  },
  "half-a-control-plane": { request: patch, killAfter: hasUpgraded("kube-apiserver") },
  "first-kubelet": { request: patch, killAfter: hasUpgraded("kubelet") },
  "failed-scheduler": {
    request: patch,
    arrange: (sim) =>
      injectDefect(sim, { kind: "component-crashes", component: "kube-scheduler", ...patch }),
  },
  "failed-proxy": {
    request: patch,
    arrange: (sim) =>
      programContainers(sim, {
        selects: (pod) =>
          imagesOf(pod).includes(`registry.k8s.io/kube-proxy:v${patch.kubernetesVersion}`),
        behave: () => crash,
      }),
  },
  "failed-kubelet": {
    request: patch,
    arrange: (sim) => {
      injectObjects(sim, [deployment({ name: "shop", replicas: 2 })]);
      injectDefect(sim, { kind: "kubelet-breaks-pods", app: "shop", pods: "all", ...patch });
    },
  },
  "held-kubernetes": {
    request: { ...patch, rollbackOnFailure: true },
    arrange: (sim) =>
      injectDefect(sim, { kind: "component-crashes", component: "kube-scheduler", ...patch }),
  },
  "paused-proxy": { request: { ...patch, rollbackOnFailure: true }, killAfter: isProxyPaused },
  "open-regression": {
    request: { ...upgrade, nodes: [worker, "demo-worker-2"] },
    arrange: (sim) => {
      sim.defects.add({ kind: "plugin-crashes", talosVersion: "1.13.4" });
      injectObjects(sim, [deployment({ name: crashingPlugin, replicas: 2 })]);
    },
    killAfter: hasRecordedRegression,
  },
  installation: { request: upgrade, killAfter: hasLogged("lifecycle-upgrade") },
  "open-rollback": { ...rollback, killAfter: hasLogged("rollback") },
  "rolled-back": rollback,
  "breaks-pods": {
    request: { ...upgrade, nodes: [worker, "demo-worker-2"] },
    arrange: (sim) => {
      sim.defects.add({ kind: "plugin-crashes", talosVersion: "1.13.4" });
      injectObjects(sim, [deployment({ name: crashingPlugin, replicas: 2 })]);
    },
  },
  "breaks-node": {
    request: { ...upgrade, nodes: [worker, "demo-worker-2"] },
    arrange: (sim) =>
      injectDefect(sim, { kind: "inventory-lost", item: "default-route", talosVersion: "1.13.4" }),
  },
  "held-for-workload": {
    request: { ...upgrade, nodes: [worker, "demo-worker-2"], rollbackOnFailure: true },
    arrange: (sim) => {
      injectObjects(sim, [deployment({ name: "shop", replicas: 2 })]);
      injectDefect(sim, { kind: "pods-crash", app: "shop", talosVersion: "1.13.4" });
    },
  },
  "held-for-route": {
    request: { ...upgrade, nodes: [worker, "demo-worker-2"], rollbackOnFailure: true },
    arrange: (sim) =>
      injectDefect(sim, { kind: "inventory-lost", item: "default-route", talosVersion: "1.13.4" }),
  },
  stopped: {
    request: { talosVersion: "1.13.4", rollbackOnFailure: true, timeouts: { runSeconds: 60 } },
  },
  "stopped-with-entry": {
    request: {
      ...upgrade,
      nodes: [worker, "demo-worker-2"],
      rollbackOnFailure: true,
      allow: ["lose-workload:default/shop@1.13.4"],
      timeouts: { runSeconds: 60 },
    },
    arrange: (sim) => {
      injectObjects(sim, [deployment({ name: "shop", replicas: 2 })]);
      injectDefect(sim, { kind: "pods-crash", app: "shop", talosVersion: "1.13.4" });
    },
  },
  "both-stopped": { ...healthyTalos, stopAfter: hasLogged("uncordon", 2) },
  "both-killed": { ...healthyTalos, killAfter: hasLogged("up") },
  "both-held": failingTalos,
  "both-open-rollback": { ...failingTalos, killAfter: hasLogged("rollback") },
  drain: {
    request: { ...upgrade, drain: { surge: true } },
    arrange: (sim) => {
      installObjects(sim, [workloadObject("Deployment", { ...gateway, replicas: 1 })]);
      installLoadBalancer(sim, { ...gateway, policy: "Cluster" });
    },
    killAfter: (sim) => detachedPods(sim).length > 0,
  },
} satisfies Readonly<Record<string, Scenario>>;

export type ScenarioName = keyof typeof scenarios;

/** Adopts a cluster, and runs a scenario on it. Also returns the boot IDs of each node, in order. */
export async function runScenario(name: ScenarioName) {
  const { request, arrange, killAfter, stopAfter }: Scenario = scenarios[name];
  const messages: unknown[] = [];
  const send = ({ body }: { readonly body?: unknown }) => {
    messages.push(body);
    return { status: 200, text: "" };
  };
  let stop: ((reason: StopReason) => void) | undefined;
  const stopSource = (listener: (reason: StopReason) => void) => {
    stop = listener;
    return () => undefined;
  };
  const stack = simulatedStack(
    { ...versions, workers: 2, workloads: [] },
    { external: { send }, stopSource },
  );
  const { sim, clock } = stack;
  const __urn = "urn:pulumi:prod::clusters::talos:Talos::cluster";
  // The defaults of the releases that have stored these runs.
  const defaults = { rollbackOnFailure: false, drain: { surge: false, kubelets: "never" } };
  const up = (given: Properties = request) =>
    stack.job({ ...versions, ...defaults, __urn, __run: { isPreview: false }, ...given });
  arrange?.(sim);
  assert.equal((await up({})).code, "done");
  const boots = new Map([...sim.nodes.values()].map((node) => [node.name, new Set([node.bootId])]));
  let isArmed = true;
  sim.listeners.add(() => {
    for (const node of sim.nodes.values()) boots.get(node.name)?.add(node.bootId);
    if (!isArmed || (killAfter ?? stopAfter)?.(sim) !== true) return;
    isArmed = false;
    if (killAfter === undefined) stop?.({ cause: "deadline", reason: "its time is up" });
    else clock.after(1_000, stack.kill);
  });
  const { code } = await up();
  assert.equal(code === "killed", killAfter !== undefined, code);
  const bootIds = Object.fromEntries([...boots].map(([node, ids]) => [node, [...ids]]));
  return { ...stack, up, messages, bootIds };
}
