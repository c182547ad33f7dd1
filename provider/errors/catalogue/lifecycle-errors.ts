import { configSetCommand } from "../config-command";
import type { ErrorEntry } from "../error-entry";
import { kubeconfigAdvice, talosconfigAdvice } from "./credential-advice";

export const lifecycleErrors = {
  TALOSCONFIG_UNUSABLE: {
    title: "The talosconfig cannot be used.",
    why: ({ problems = "it cannot be read" }) => `${problems}.`,
    next: talosconfigAdvice,
    blame: "operator",
  },
  KUBECONFIG_UNREADABLE: {
    title: "The kubeconfig cannot be used.",
    why: ({ reason = "it is not there" }) => `${reason}.`,
    next: kubeconfigAdvice,
    blame: "operator",
  },
  SUPPORT_MATRIX_UNUSABLE: {
    title: "Cannot use the supportMatrix file.",
    why: ({ path = "It", problem = "it cannot be read" }) => `${path}: ${problem}.`,
    next: () =>
      "Correct the file (docs/planning.md shows its format), or leave supportMatrix out to use the built-in matrix.",
    blame: "operator",
  },
  INPUTS_UNKNOWN: {
    title: "An argument has no value.",
    why: () => "Pulumi started the upgrade before every argument was known.",
    next: () => "Run pulumi preview: it shows which argument is unknown.",
    blame: "us",
  },
  STATE_TOO_NEW: {
    title: "The state was written by a newer version of pulumi-talos-upgrade.",
    why: ({ found = "a newer one", known = 1 }) =>
      `The state has schema version ${found}; this version reads up to ${known}.`,
    next: () => "Install the version that wrote the state: npm install <its tarball>",
    blame: "operator",
  },
} as const satisfies Record<string, ErrorEntry>;

export const leaseErrors = {
  LEASE_HELD: {
    title: "Someone else is upgrading this cluster.",
    why: ({
      lease = "The lease",
      holder = "somebody",
      age = "some time",
      renewed = "just now",
      inFlight = "",
    }) =>
      `${lease} has been held by ${holder} for ${age} and was renewed ${renewed}${inFlight === "" ? "" : `; in flight: ${inFlight}`}.`,
    next: ({ remaining = "its duration" }) =>
      `Wait until that run ends (${configSetCommand("lease.waitSeconds", 3600)} makes pulumi up wait), or ask it to stop: npx pulumi-talos-upgrade stop --talosconfig <file>. If it is dead, run pulumi up again in ${remaining}: it watches the lease for the same time, then takes it over. If you are sure that it is dead, break its lease: npx pulumi-talos-upgrade unlock --talosconfig <file>`,
    blame: "operator",
  },
  LEASE_LOST: {
    title: "The run stopped because it lost the lease of the cluster.",
    why: ({ reason = "the lease is not ours any more", where = "before its next change" }) =>
      `${reason}. The run stopped ${where}.`,
    next: () =>
      "See who holds it: type npx pulumi-talos-upgrade unlock --talosconfig <file> and answer n. When nobody else is upgrading, run pulumi up again: it skips what is done.",
    blame: "operator",
  },
  LEASE_UNPROVEN: {
    title: "Cannot rule out that someone else is upgrading this cluster.",
    why: ({ lease = "The lease", reason = "the Kubernetes API does not answer" }) =>
      `${lease} has expired and cannot be renewed: ${reason}.`,
    next: () => "Make the Kubernetes API answer, then run pulumi up again: it skips what is done.",
    blame: "cluster",
  },
  LEASE_FORBIDDEN: {
    title: "The kubeconfig does not permit using the lease of the cluster.",
    why: ({ reason = "Kubernetes refused it" }) => `${reason}.`,
    next: ({ namespace = "kube-system" }) =>
      `Give its user the verbs get, create and update on leases.coordination.k8s.io in ${namespace}, or use a namespace where it has them (pulumi config set --path lease.namespace <namespace>), or leave the kubeconfig out: the one from Talos has these rights.`,
    blame: "operator",
  },
  LEASE_TAKEOVER_UNSAFE: {
    title: "Cannot take over the lease of a dead run while the cluster is still changing.",
    why: ({ holder = "The holder", reason = "nodes are changing" }) =>
      `${holder} left the lease behind, and the cluster is still changing: ${reason}.`,
    next: () =>
      "Check the nodes with: talosctl get machinestatus -n <node>. Repair a node that stays away, or remove it from the cluster. When no node is changing, run pulumi up again.",
    blame: "cluster",
  },
} as const satisfies Record<string, ErrorEntry>;
