import type { Properties } from "../../../provider/lifecycle/engine/properties";
import {
  installObjects,
  pauseImage,
  withBehavior,
} from "../../../simulator/cluster/add-ons/install-objects";
import { injectDefect } from "../../../simulator/cluster/defects/inject-defect";
import {
  daemonSet,
  deployment,
  injectFullNodes,
  injectObjects,
} from "../../../simulator/cluster/defects/workload-defects";
import { armFault } from "../../../simulator/cluster/faults";
import { internalsOf } from "../../../simulator/cluster/internals";
import { isPodReady, isTerminating } from "../../../simulator/cluster/kubernetes/read-objects";
import type { Stack } from "../cases/existing-stack";
import { badVersion } from "./breakages";

/** Prepares the cluster, and may return further arguments. */
export type Arrange = ((stack: Stack) => Properties) | ((stack: Stack) => undefined);

export const app = "shop";

function crashingApp(replicas: number, more: Properties = {}, afterSeconds = 1): Arrange {
  return ({ sim }) => {
    injectObjects(sim, [deployment({ name: app, replicas })]);
    injectDefect(sim, { kind: "pods-crash", app, talosVersion: badVersion, afterSeconds });
    return more;
  };
}

/** Faults of the new Talos that a node does not show while it is empty, or in its first half minute. */
export const guiltyChanges = {
  "an application crashes": crashingApp(3),
  "an application crashes, without a surge": crashingApp(3, { drain: { surge: false } }),
  "an application crashes behind a PDB": (stack) => {
    crashingApp(3)(stack);
    const spec = { maxUnavailable: 1, selector: { matchLabels: { app } } };
    const metadata = { namespace: "default", name: app };
    installObjects(stack.sim, [
      { apiVersion: "policy/v1", kind: "PodDisruptionBudget", metadata, spec },
    ]);
  },
  "a network agent is killed 40 s after each start": ({ sim }) => {
    injectObjects(sim, [daemonSet(app)]);
    injectDefect(sim, { kind: "pods-crash", app, talosVersion: badVersion, afterSeconds: 40 });
  },
} satisfies Record<string, Arrange>;

function pinnedTo(node: string, name: string) {
  return deployment({ name, pod: { nodeSelector: { "kubernetes.io/hostname": node } } });
}

/** Gives the workload's container these fields. */
export function appWith(fields: object, workload = deployment({ name: app, replicas: 3 })) {
  const { template } = workload.spec as { template: { spec: { containers: object[] } } };
  template.spec.containers = [{ name: app, image: pauseImage, ...fields }];
  return workload;
}

const lastWorker = ({ names }: Stack): string => names.at(-1) ?? "";

/** Things that fail during an upgrade to a Talos that is fine. */
export const innocentEvents = {
  "an application crashes until its database is back": (stack) => {
    injectObjects(stack.sim, [
      pinnedTo(lastWorker(stack), "db"),
      deployment({ name: app, replicas: 3 }),
    ]);
    injectDefect(stack.sim, { kind: "pods-crash", app, without: "db" });
  },
  "an application starts to crash on every node": ({ sim, at }) => {
    injectObjects(sim, [deployment({ name: app, replicas: 3 })]);
    at("uncordon", 1, () => injectDefect(sim, { kind: "pods-crash", app }));
  },
  "an application was crashing before": ({ sim }) => {
    injectObjects(sim, [deployment({ name: app, replicas: 3 })]);
    injectDefect(sim, { kind: "pods-crash", app });
  },
  "the user rolls out an application that crashes": ({ sim, at }) => {
    injectDefect(sim, { kind: "pods-crash", app });
    at("uncordon", 1, () =>
      sim.clock.after(1, () => injectObjects(sim, [deployment({ name: app })])),
    );
  },
  "an application's image can no longer be pulled": ({ sim, at }) => {
    injectObjects(sim, [appWith({ image: "example.org/shop:1", imagePullPolicy: "Always" })]);
    at("uncordon", 1, () =>
      armFault(sim, { kind: "image-missing", reference: "example.org/shop:1" }),
    );
  },
  "an application takes 100 s to start": ({ sim }) => {
    injectObjects(sim, [appWith({ readinessProbe: { initialDelaySeconds: 100 } })]);
    return { timeouts: { recoverySeconds: 60 } };
  },
  "an application has no room on another node": ({ sim }) => void injectFullNodes(sim),
  "a backup starts": ({ sim, at }) => {
    const spec = { restartPolicy: "Never", containers: [{ name: "backup", image: pauseImage }] };
    const metadata = { namespace: "default", name: "backup" };
    const job = { apiVersion: "batch/v1", kind: "Job", metadata, spec: { template: { spec } } };
    at("uncordon", 1, () =>
      sim.clock.after(1, () => installObjects(sim, [withBehavior(job, { runSeconds: 36_000 })])),
    );
    return {
      healthChecks: [
        { apiVersion: "batch/v1", kind: "Job", expr: "!has(status.active)", timeout: "30s" },
      ],
    };
  },
  "a check that only guards fails": () => {
    const expr = `!status.nodeInfo.osImage.contains("${badVersion}")`;
    return {
      healthChecks: [{ apiVersion: "v1", kind: "Node", expr, timeout: "30s", guardOnly: true }],
    };
  },
  "etcd raises an alarm": ({ sim, at }) => {
    at("down", 1, () => armFault(sim, { kind: "etcd-alarm", node: "demo-control-plane-1" }));
  },
  "the Kubernetes API is down for a quarter of an hour": ({ sim, at, clock }) => {
    at("down", 1, () => clock.after(15 * 60_000, armFault(sim, { kind: "kubernetes-api-away" })));
  },
  "an unchanged worker stops being Ready": (stack) => {
    stack.at("uncordon", 1, () =>
      armFault(stack.sim, { kind: "kubelet-not-ready", node: lastWorker(stack) }),
    );
  },
} satisfies Record<string, Arrange>;

/** The nodes that run the new Talos. */
export function changedNodes({ sim }: Stack): readonly string[] {
  return [...sim.nodes.values()]
    .filter(({ running }) => running.talosVersion === badVersion)
    .map(({ name }) => name);
}

/** For each pod of the application: whether it is ready, on a node where it does not crash. */
export function workingPods(stack: Stack): readonly boolean[] {
  return internalsOf(stack.sim)
    .store.peekAll("Pod")
    .filter((pod) => pod.metadata.labels?.app === app && !isTerminating(pod))
    .map(
      (pod) =>
        isPodReady(pod) &&
        !changedNodes(stack).includes((pod.spec as { nodeName: string }).nodeName),
    );
}
