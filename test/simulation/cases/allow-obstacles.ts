import type { EntryName } from "../../../provider/errors/allow-entries";
import type { Properties } from "../../../provider/lifecycle/engine/properties";
import { vanillaSchematic } from "../../../provider/model/images";
import { pdbObject } from "../../../simulator/cluster/add-ons/stateful-operators";
import type { CreateClusterOptions } from "../../../simulator/cluster/create-cluster";
import type { Defect } from "../../../simulator/cluster/defects/defect";
import { injectDefect } from "../../../simulator/cluster/defects/inject-defect";
import { deployment, injectObjects } from "../../../simulator/cluster/defects/workload-defects";
import { armFault } from "../../../simulator/cluster/faults";
import { setConfigurationValue } from "../../../simulator/cluster/machine-configuration/set-value";
import type { KubernetesObject } from "../../../simulator/cluster/object-store";
import { operations } from "../../../simulator/cluster/operations";
import { addAgent } from "../bad-changes/node-losses";
import { type Stack, worker } from "./existing-stack";
import { addOn, install, patchAs, ship } from "./shipped-objects";

type Undo = () => void;

/** What makes us print one kind of entry. */
export interface Obstacle {
  /** Default: one control-plane node and two workers. */
  readonly cluster?: CreateClusterOptions;
  /** The upgrade that meets the obstacle, and the one after it. */
  readonly upgrades: readonly [Properties, Properties];
  /** Puts the obstacle in the way of an upgrade. May run jobs, and may return what ends the obstacle afterwards. */
  readonly arrange?: (stack: Stack, upgrade: Properties) => Promise<void> | Undo | undefined;
  /** The code that stops the upgrade. */
  readonly code: string;
  /** As it is printed, without the ID of a configuration. */
  readonly entry: string;
  /** The error does not print the entry, because a counter-test has confirmed the failure. */
  readonly isWithheld?: true;
  /** Another obstacle of the same kind. Absent if the table of entries says that the entry covers all. */
  readonly second?: (stack: Stack) => Undo;
  /** The entry only turns a blocker into a warning. The upgrade would still need the manual step, or the space. */
  readonly isOfPreview?: true;
}

const talos = [{ talosVersion: "1.13.4" }, { talosVersion: "1.13.6" }] as const;
const kubernetes = [{ kubernetesVersion: "1.35.4" }, { kubernetesVersion: "1.35.6" }] as const;
const rollingBack = [
  { ...talos[0], rollbackOnFailure: true },
  { ...talos[1], rollbackOnFailure: true },
] as const;
const [otherWorker, talosVersion] = ["demo-worker-2", talos[0].talosVersion];
const gates = ["machine", "kubelet", "extraConfig", "featureGates"];

function inject(defect: Defect): (stack: Stack) => Undo {
  return ({ sim }) => injectDefect(sim, defect);
}

function versionOf(upgrade: Properties): string {
  return String(upgrade["talosVersion"]);
}

function withExtension(name: string): CreateClusterOptions {
  const extensions = [{ name, version: "1" }];
  return { schematic: { id: "ab".repeat(32), factory: "factory.talos.dev", extensions } };
}

function crashOn({ sim }: Stack, app: string, version: string): Undo {
  const undo = [
    injectObjects(sim, [deployment({ name: app, replicas: 2 })]),
    injectDefect(sim, { kind: "pods-crash", app, talosVersion: version }),
  ];
  return () => undo.forEach((each) => each());
}

function secret(name: string, zone: string): KubernetesObject {
  const metadata = { namespace: "kube-system", name };
  return { apiVersion: "v1", kind: "Secret", metadata, data: { zone } };
}

const secrets = [secret("dns", "c2hpcHBlZA=="), secret("ntp", "c2hpcHBlZA==")];

function editSecret({ sim }: Stack, name: string): Undo {
  patchAs(sim, "kubectl-edit", secret(name, "ZWRpdGVk"));
  return () => patchAs(sim, "talos", secret(name, "c2hpcHBlZA=="));
}

/** Undefined for the kinds that no refusal or error prints. */
export const obstacles: Readonly<Record<EntryName, Obstacle | undefined>> = {
  "accept-loss": undefined,
  "prune-manifests": undefined,
  "control-plane-downtime": {
    upgrades: [
      { ...talos[0], allow: [] },
      { ...talos[1], allow: [] },
    ],
    code: "CONTROL_PLANE_DOWNTIME",
    entry: "control-plane-downtime",
  },
  "skip-talos-minor": {
    cluster: { controlPlanes: 3, workers: 0, talosVersion: "1.9.5", kubernetesVersion: "1.34.3" },
    upgrades: [
      { talosVersion: "1.11.6", allow: ["etcd-minor-crossing@1.11.6"] },
      { talosVersion: "1.13.4" },
    ],
    code: "HAZARD_NOT_ALLOWED",
    entry: "skip-talos-minor@1.11.6",
  },
  downgrade: {
    cluster: { kubernetesVersion: "1.35.6" },
    upgrades: [kubernetes[0], { kubernetesVersion: "1.35.1" }],
    code: "KUBERNETES_DOWNGRADE",
    entry: "downgrade@1.35.4",
  },
  "downgrade-from": {
    cluster: { talosVersion: "1.13.6" },
    upgrades: [talos[0], { talosVersion: "1.13.0" }],
    code: "TALOS_DOWNGRADE",
    entry: "downgrade-from:1.13.6",
  },
  "etcd-minor-crossing": {
    cluster: { workers: 0, talosVersion: "1.10.9", kubernetesVersion: "1.33.1" },
    upgrades: [{ talosVersion: "1.11.6" }, { talosVersion: "1.14.8" }],
    code: "HAZARD_NOT_ALLOWED",
    entry: "etcd-minor-crossing@1.11.6",
  },
  "force-drain": {
    upgrades: [
      { ...talos[0], drain: { surge: false } },
      { ...talos[1], drain: { surge: false } },
    ],
    arrange: inject({ kind: "budget-without-disruptions", node: worker }),
    code: "drain-blocked-by-budget",
    entry: `force-drain:default/guarded-${worker}@1.13.4`,
    second: inject({ kind: "budget-without-disruptions", node: otherWorker }),
  },
  "lose-data": {
    upgrades: talos,
    arrange: inject({ kind: "data-on-node", node: worker, volume: "emptyDir" }),
    code: "local-data",
    entry: `lose-data:default/dashboards-${worker}`,
    second: inject({ kind: "data-on-node", node: otherWorker, volume: "hostPath" }),
  },
  "unproven-backup": {
    upgrades: talos,
    arrange: ({ sim }) => armFault(sim, { kind: "talosctl-damages-file" }),
    code: "BACKUP_UNPROVEN",
    entry: "unproven-backup@1.13.4",
  },
  "generic-image": {
    upgrades: [
      { ...talos[0], schematicId: vanillaSchematic },
      { ...talos[1], schematicId: vanillaSchematic },
    ],
    arrange: async (stack) => {
      const officialExtensions = ["siderolabs/iscsi-tools"];
      await stack.up({
        talosVersion: stack.node(worker).running.talosVersion,
        schematic: { customization: { systemExtensions: { officialExtensions } } },
        allow: ["control-plane-downtime", "generic-image:util-linux-tools"],
      });
    },
    code: "EXTENSIONS_WOULD_BE_LOST",
    entry: "generic-image:iscsi-tools@1.13.4",
  },
  "downgrade-manifests": {
    upgrades: kubernetes,
    arrange: ({ sim }) => {
      install(sim, [addOn({ image: "quay.io/add-on:2.0.0" })]);
      ship(sim, [addOn({ image: "quay.io/add-on:1.0.0" })]);
    },
    code: "manifest-downgrade",
    entry: "downgrade-manifests@1.35.4",
  },
  "cluster-changed": {
    upgrades: talos,
    arrange: ({ state }) => {
      const clusterUid = "00000000-0000-4000-8000-000000000000";
      state.inputs = { ...state.inputs, clusterUid };
      state.outputs = { ...state.outputs, clusterUid };
    },
    code: "CLUSTER_CHANGED",
    entry: "cluster-changed@1.13.4",
  },
  "manual-step": {
    cluster: { controlPlanes: 3, talosVersion: "1.13.14", ...withExtension("multipath-tools") },
    upgrades: [{ talosVersion: "1.14.6" }, { talosVersion: "1.14.8" }],
    code: "multipath-config-missing",
    entry: "manual-step@1.14.6",
    isOfPreview: true,
  },
  "small-boot-partition": {
    upgrades: talos,
    arrange: inject({ kind: "small-boot-partition", node: worker, sizeBytes: 800 * 1024 ** 2 }),
    code: "boot-partition-small",
    entry: "small-boot-partition@1.13.4",
    isOfPreview: true,
  },
  "lose-workload": {
    upgrades: rollingBack,
    arrange: (stack, upgrade) => crashOn(stack, "shop", versionOf(upgrade)),
    code: "ROLLED_BACK",
    entry: "lose-workload:default/shop@1.13.4",
    second: (stack) => crashOn(stack, "cart", talosVersion),
  },
  "reset-manifest": {
    upgrades: kubernetes,
    arrange: (stack) => {
      install(stack.sim, secrets);
      editSecret(stack, "dns");
    },
    code: "manifest-overwritten",
    entry: "reset-manifest:Secret/kube-system/dns@1.35.4",
    second: (stack) => editSecret(stack, "ntp"),
  },
  "retry-fallback": {
    upgrades: talos,
    arrange: async ({ sim, up }, upgrade) => {
      const repair = armFault(sim, { kind: "boot-fallback", node: worker });
      await up(upgrade);
      repair();
    },
    code: "NODE_FELL_BACK_BEFORE",
    entry: `retry-fallback:${worker}@1.13.4`,
    second: ({ sim }) => armFault(sim, { kind: "boot-fallback", node: otherWorker }),
  },
  "retry-configuration": {
    upgrades: [{ rebootIfStaged: true }, { rebootIfStaged: true }],
    // The first worker loses its kubelet with the configuration. The second can run it.
    arrange: async ({ sim, stage, up, node, wait }, upgrade) => {
      const value = `${sim.clock.now()}`;
      stage([worker, otherWorker], ["machine", "env", "KEY"], value);
      stage([worker], gates, { NoSuchGate: true });
      await up(upgrade);
      setConfigurationValue(node(worker), gates, {});
      stage([worker], ["machine", "env", "KEY"], "corrected");
      operations.reboot(sim, node(worker), "default");
      await wait(1_800_000);
    },
    code: "STAGED_CHANGE_REVERTED",
    entry: "retry-configuration:@1.13.0",
  },
  overrule: {
    cluster: { controlPlanes: 3 },
    upgrades: rollingBack,
    arrange: (stack, upgrade) => {
      if (versionOf(upgrade) === talosVersion) addAgent(stack);
      return injectDefect(stack.sim, {
        kind: "pod-network-down",
        talosVersion: versionOf(upgrade),
      });
    },
    code: "ROLLED_BACK",
    entry: "overrule:pod-network@1.13.4",
    isWithheld: true,
    second: inject({ kind: "inventory-lost", item: "default-route", talosVersion }),
  },
  "repair-from": {
    upgrades: talos,
    arrange: (stack) => {
      const budget = { minAvailable: 1, selector: { matchLabels: { app: "shop" } } };
      const undo = [
        injectObjects(stack.sim, [pdbObject({ namespace: "default", name: "shop" }, budget)]),
        crashOn(stack, "shop", stack.node(worker).running.talosVersion),
      ];
      return () => undo.forEach((each) => each());
    },
    code: "drain-blocked-by-budget",
    entry: "repair-from:1.13.0",
    second: (stack) => crashOn(stack, "cart", talosVersion),
  },
};
