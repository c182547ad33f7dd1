import { harmfulLosses, harmlessLosses } from "../../../simulator/cluster/defects/defect";
import { injectDefect } from "../../../simulator/cluster/defects/inject-defect";
import {
  daemonSet,
  deployment,
  injectObjects,
} from "../../../simulator/cluster/defects/workload-defects";
import type { Stack } from "../cases/existing-stack";
import { badVersion } from "./breakages";
import { app, appWith, type Arrange } from "./late-faults";

const httpProbe = { readinessProbe: { httpGet: { port: 8080 } } };

export function addAgent({ sim }: Stack): undefined {
  injectObjects(sim, [appWith(httpProbe, daemonSet("agent"))]);
}

export function addApplication({ sim }: Stack): undefined {
  injectObjects(sim, [appWith(httpProbe, deployment({ name: app, replicas: 4 }))]);
}

/** Returns the repair. */
export function breakNetwork({ sim }: Stack): () => void {
  return injectDefect(sim, { kind: "pod-network-down", talosVersion: badVersion });
}

function inventoryLosses(
  items: typeof harmfulLosses | typeof harmlessLosses,
): Record<string, Arrange> {
  const entries = items.map((item): [string, Arrange] => [
    `the inventory changes: ${item}`,
    ({ sim }) => void injectDefect(sim, { kind: "inventory-lost", item, talosVersion: badVersion }),
  ]);
  return Object.fromEntries(entries);
}

/** Faults of the new Talos with which a node and all its pods are ready. */
export const guiltyLosses = {
  "the pod network is down, and a DaemonSet shows it": (stack) => {
    addAgent(stack);
    breakNetwork(stack);
  },
  "the pod network is down, and only pods that move there show it": (stack) => {
    addApplication(stack);
    breakNetwork(stack);
  },
  "the pod network fails after the first node has passed": (stack) => {
    addAgent(stack);
    addApplication(stack);
    stack.at("cordon", 2, () => breakNetwork(stack));
  },
  ...inventoryLosses(harmfulLosses),
} satisfies Record<string, Arrange>;

export function denyIngress(
  { sim }: Stack,
  podSelector: object = {},
  namespaces = ["default", "kube-system"],
): void {
  const policies = namespaces.map((namespace) => ({
    apiVersion: "networking.k8s.io/v1",
    kind: "NetworkPolicy",
    metadata: { namespace, name: "deny" },
    spec: { podSelector },
  }));
  injectObjects(sim, policies);
}

/** Things that look like a loss, during an upgrade to a Talos that is fine. */
export const innocentLosses = {
  "a NetworkPolicy blocks the probes": (stack) => {
    addAgent(stack);
    denyIngress(stack, {}, ["default"]);
  },
  "a NetworkPolicy is added during a reboot": (stack) => {
    addAgent(stack);
    stack.at("down", 1, () => stack.clock.after(1, () => denyIngress(stack)));
  },
  "the permission for pods/proxy is revoked during a reboot": (stack) => {
    addAgent(stack);
    stack.at("down", 1, () =>
      stack.sim.defects.add({ kind: "missing-permission", verb: "get", resource: "pods/proxy" }),
    );
  },
  "the pod network is down for half a minute": (stack) => {
    addAgent(stack);
    stack.at("uncordon", 1, () => stack.clock.after(30_000, breakNetwork(stack)));
  },
  "an unchanged worker loses its pod network": (stack) => {
    addAgent(stack);
    const defect = {
      kind: "pod-network-down",
      talosVersion: "1.13.0",
      node: stack.names.at(-1),
    } as const;
    stack.at("down", 1, () => injectDefect(stack.sim, defect));
  },
  "the user has accepted that a service is gone": ({ sim }) => {
    injectDefect(sim, {
      kind: "inventory-lost",
      item: "extension-service",
      talosVersion: badVersion,
    });
    return { allow: ["control-plane-downtime", `accept-loss:extension-service@${badVersion}`] };
  },
  ...inventoryLosses(harmlessLosses),
} satisfies Record<string, Arrange>;
