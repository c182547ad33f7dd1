import assert from "node:assert/strict";
import type { Properties } from "../../../provider/lifecycle/engine/properties";
import { injectDefect } from "../../../simulator/cluster/defects/inject-defect";
import { internalsOf } from "../../../simulator/cluster/internals";
import type { SimulatedNode } from "../../../simulator/cluster/types";
import type { Stack } from "../cases/existing-stack";
import { taintedNodes } from "../../../simulator/invariants/conduct";
import { autoscalerAnnotation } from "../../../provider/model/node";

export const badVersion = "1.13.4";

/** A change that breaks nodes. */
export interface Breakage {
  /** Prepares the cluster, and returns the arguments that request the change. */
  readonly arrange: (stack: Stack) => Properties;
  /** Whether the node runs the change. */
  readonly affects: (node: SimulatedNode) => boolean;
  /** Whether pods fail on such a node. */
  readonly breaksNode: boolean;
}

const runsBadVersion = ({ running }: SimulatedNode) => running.talosVersion === badVersion;
export const hasBadSetting = ({ machineConfig }: SimulatedNode) =>
  /no-such|NoSuch/.test(machineConfig);

function stageEtcdFlag({ stage, names }: Stack): void {
  const members = names.filter((name) => name.includes("control-plane"));
  stage(members, ["cluster", "etcd", "extraArgs"], { "no-such-flag": "true" });
}

export const breakages = {
  "a DaemonSet crashes": {
    arrange: ({ sim }) => {
      injectDefect(sim, { kind: "plugin-crashes", talosVersion: badVersion });
      return { talosVersion: badVersion };
    },
    affects: runsBadVersion,
    breaksNode: true,
  },
  "a health check fails": {
    arrange: () => {
      const expr = `!status.nodeInfo.osImage.contains("${badVersion}")`;
      const check = { apiVersion: "v1", kind: "Node", expr, timeout: "30s" };
      return { talosVersion: badVersion, healthChecks: [check] };
    },
    affects: runsBadVersion,
    breaksNode: false,
  },
  "a staged flag breaks etcd": {
    arrange: (stack) => {
      stageEtcdFlag(stack);
      return { rebootIfStaged: true };
    },
    affects: hasBadSetting,
    breaksNode: true,
  },
  "a staged gate breaks the kubelet during an upgrade": {
    arrange: ({ stage, names }) => {
      stage(names, ["machine", "kubelet", "extraConfig", "featureGates"], { NoSuchGate: true });
      return { talosVersion: badVersion };
    },
    affects: (node) => hasBadSetting(node) || runsBadVersion(node),
    breaksNode: true,
  },
} satisfies Record<string, Breakage>;

/** Reads the store, because the Kubernetes API may be down. */
export function cordonedNodes({ sim }: Stack): readonly string[] {
  return internalsOf(sim)
    .store.peekAll("Node")
    .filter(({ spec }) => (spec as { unschedulable?: boolean }).unschedulable)
    .map(({ metadata }) => metadata.name);
}

export function assertRestored(stack: Stack, { affects }: Breakage): void {
  for (const node of stack.sim.nodes.values()) {
    assert.ok(!affects(node), `${node.name} still runs the change`);
    assert.ok(node.isUp && node.ready, `${node.name} is not healthy`);
  }
  assert.deepEqual([...cordonedNodes(stack), ...taintedNodes(stack.sim)], []);
  for (const { metadata } of internalsOf(stack.sim).store.peekAll("Node"))
    assert.ok(
      metadata.annotations?.[autoscalerAnnotation] === undefined,
      `${metadata.name} is still protected from autoscalers`,
    );
}

/** How often a change with this breakage is installed and rolled back before it is held. */
export function triesOf(breakage: Breakage): number {
  const ofUser: Breakage[] = [breakages["a DaemonSet crashes"], breakages["a health check fails"]];
  return ofUser.includes(breakage) ? 2 : 1;
}
