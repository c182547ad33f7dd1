import type { AcceptableLoss } from "./unresolved";
import type { EntryName } from "../errors/allow-entries";

/** What no `overrule` entry gives up. */
type Protected =
  | "quorum"
  | "the backup"
  | "data"
  | "PodDisruptionBudgets"
  | "the way back"
  | "your consent"
  | "the cluster's identity"
  | "a legal upgrade path";

/** Whether `overrule:<name>@<version>` applies. `ownEntry` is the entry of `allow` that accepts the risk instead. */
export type Overruling =
  "overrulable" | { readonly protects: Protected; readonly ownEntry?: EntryName };

/** A check does not compile without its entry here. */
export const checkOverruling = {
  "talosctl-health": "overrulable",
  // These three keep a node from going down while another one is down, or about to be.
  "nodes-ready": { protects: "data" },
  "kubelets-reported": { protects: "data" },
  "machines-running": { protects: "quorum" },
  "services-healthy": "overrulable",
  "talos-versions": { protects: "a legal upgrade path" },
  "schematics-kept": { protects: "data", ownEntry: "generic-image" },
  "kubelet-versions": { protects: "a legal upgrade path" },
  "control-plane-components": "overrulable",
  "kube-proxy": "overrulable",
  coredns: "overrulable",
  "etcd-members": { protects: "quorum" },
  "etcd-alarms": { protects: "quorum" },
  diagnostics: "overrulable",
  "cordons-restored": "overrulable",
} as const satisfies Record<string, Overruling>;

export type CheckName = keyof typeof checkOverruling;

export const signalOverruling: Readonly<
  Record<AcceptableLoss | "boots" | "pods" | "rollout", Overruling>
> = {
  boots: "overrulable",
  "pod-network": "overrulable",
  link: "overrulable",
  "bond-member": "overrulable",
  "default-route": "overrulable",
  resolvers: "overrulable",
  "extension-service": "overrulable",
  endpoint: "overrulable",
  "node-pressure": "overrulable",
  // Databases and storage drivers are workloads too, so each one is named.
  pods: { protects: "data", ownEntry: "lose-workload" },
  rollout: { protects: "data", ownEntry: "lose-workload" },
};

/** Every finding that can block an upgrade. One that is missing, such as a user's own advisory, cannot be overruled. */
export const findingOverruling: Readonly<Record<string, Overruling>> = {
  "access-has-no-place": "overrulable",
  "bare-pod": { protects: "data" },
  "drain-blocked-by-budget": { protects: "PodDisruptionBudgets", ownEntry: "force-drain" },
  "drain-has-many-budgets": { protects: "PodDisruptionBudgets", ownEntry: "force-drain" },
  "drain-has-no-place": { protects: "PodDisruptionBudgets", ownEntry: "force-drain" },
  "eviction-refused": { protects: "data" },
  "local-data": { protects: "data", ownEntry: "lose-data" },
  "pod-cannot-restart": { protects: "data", ownEntry: "lose-workload" },
  "webhook-blocks-upgrade": "overrulable",

  "application-unchecked": { protects: "data" },
  "storage-unchecked": { protects: "data" },
  "volume-with-last-copy": { protects: "data" },
  "volume-with-one-copy": { protects: "data" },
  "volumes-unreadable": { protects: "data" },

  "etcd-alarm": { protects: "quorum" },
  "etcd-image-too-far": { protects: "quorum" },
  "etcd-learner": { protects: "quorum" },
  "etcd-member-lists-differ": { protects: "quorum" },
  "etcd-member-missing": { protects: "quorum" },
  "etcd-member-not-started": { protects: "quorum" },
  "etcd-member-without-node": { protects: "quorum" },

  "configuration-rejected": "overrulable",
  // Talos reverts an upgrade at the next reboot unless the boot has finished.
  "node-booting": { protects: "the way back" },

  "boot-entry-not-default": { protects: "the way back" },
  "boot-partition-small": { protects: "the way back", ownEntry: "small-boot-partition" },
  "extensions-lost": { protects: "data", ownEntry: "generic-image" },
  "overlay-lost": { protects: "the way back" },
  "overlay-wrong-architecture": { protects: "the way back" },
  // If these are right, the pull fails before the node is changed.
  "extension-missing": "overrulable",
  "image-missing": "overrulable",
  "schematic-unknown": "overrulable",
  "talos-version-missing": "overrulable",
  "kubernetes-image-missing": "overrulable",
  "kubernetes-version-missing": "overrulable",

  "other-platform": "overrulable",
  "unsigned-image": "overrulable",
  // This machine may never reach the factory.
  "schematics-not-compared": "overrulable",
  "talos-version-broken": "overrulable",
  "kubernetes-tag-dropped": "overrulable",
  "component-image-overridden": "overrulable",
  "kube-proxy-too-new": "overrulable",
  "kubernetes-image-unset": { protects: "a legal upgrade path" },
  "manifest-image-unusable": "overrulable",
  "manifest-downgrade": { protects: "data", ownEntry: "downgrade-manifests" },
  "manifest-overwritten": { protects: "data", ownEntry: "reset-manifest" },
  "manifest-refused": "overrulable",
  "manifest-unverified": { protects: "data", ownEntry: "downgrade-manifests" },
  "removed-api-in-use": "overrulable",
  "setting-removed": "overrulable",
  "static-pod-disabled": "overrulable",

  "backup-key-needed": { protects: "the backup" },
  "cluster-key-missing": { protects: "the backup" },
  "allow-incomplete": { protects: "your consent" },
  "backup-location-needed": { protects: "the backup" },
  "certificate-expires": "overrulable",
  "context-needed": { protects: "the cluster's identity" },
  "kubernetes-out-of-talosctls-reach": "overrulable",
  "not-rehearsed": "overrulable",
  "permission-missing": "overrulable",
  "talosctl-unusable": "overrulable",
  // As `pod-network`, the name of the signal that it is about.
  "pod-network-unchecked": "overrulable",
  "safety-unverified": { protects: "data" },
  "role-too-weak": { protects: "the backup" },
  "run-on-own-node": "overrulable",

  "managed-by-cluster-api": "overrulable",
  "managed-by-omni": "overrulable",
  // These react to a changed node at once, and know nothing of our Lease. Both can be suspended.
  "managed-by-tuppr": { protects: "quorum" },
  "managed-by-upgrade-plan": { protects: "quorum" },

  "admission-policy-api-moved": "overrulable",
  "apiserver-flag-denied": "overrulable",
  "apiserver-webhook-file-rejected": "overrulable",
  "drbd-transport-not-loaded": { protects: "data" },
  "empty-search-domains-dropped": "overrulable",
  "etcd-flag-denied": { protects: "quorum" },
  "etcd-flag-removed": { protects: "quorum" },
  "etcd-legacy-flag-removed": { protects: "quorum" },
  "extension-config-path-rejected": "overrulable",
  "iscsi-records-unreadable": "overrulable",
  "kubelet-restart-hangs": "overrulable",
  "multipath-config-missing": { protects: "data", ownEntry: "manual-step" },
  "node-cidr-flag-conflicts": "overrulable",
  "scheduler-config-integer": "overrulable",
  "scheduling-api-removed": "overrulable",
};

/** Overrules the warnings of newer release data that block because a later patch fixes them. Their codes are not known here. */
export const otherAdvisories = "advisories";

const byName = new Map<string, Overruling>([
  ...Object.entries({ ...checkOverruling, ...signalOverruling, ...findingOverruling }),
  [otherAdvisories, "overrulable"],
]);

/** Undefined if no blocker, check or signal has this name. */
export function overrulingOf(name: string): Overruling | undefined {
  return byName.get(name);
}

export function isOverrulable(name: string): boolean {
  return overrulingOf(name) === "overrulable";
}

export const overrulableNames: readonly string[] = [...byName.keys()].filter(isOverrulable);
