import type { ErrorCode } from "../../../provider/errors/catalogue";
import type { Defect } from "../../../simulator/cluster/defects/defect";
import type { FaultKind } from "../../../simulator/cluster/fault";
import type { DeedKind } from "../scenario/scenario";

/** What can cause a failure. At least one of these must have happened. */
export interface Causes {
  /** Faults that count on any node. */
  readonly anywhere: readonly FaultKind[];
  /** Faults that count only on a node that the message names. Without a name, any node counts. */
  readonly onNode: readonly FaultKind[];
  readonly deeds?: readonly DeedKind[];
  readonly defects?: readonly Defect["kind"][];
  /** Whether an earlier run that was killed can be the cause. */
  readonly killed?: boolean;
}

const talosctl: readonly FaultKind[] = [
  "talosctl-exits-without-doing",
  "talosctl-fails-after-success",
  "talosctl-hangs-after-success",
  "talosctl-killed",
  "talosctl-stream-dies",
];

const etcd: readonly FaultKind[] = [
  "etcd-lagging",
  "etcd-learner",
  "etcd-alarm",
  "etcd-corrupt",
  "etcd-lists-differ",
  "etcd-leader-moves",
  "etcd-stays-down",
];

const kubernetesApi: readonly FaultKind[] = [
  "kubernetes-api-away",
  "kubernetes-api-overloaded",
  "kubernetes-api-slow",
];

const reach: readonly FaultKind[] = [
  "apid-answers-late",
  "apid-answers-for-another",
  "apid-stream-dies",
  "endpoint-dead",
  "endpoint-moves",
];

const boot: readonly FaultKind[] = [
  "boot-slow",
  "node-stays-down",
  "maintenance-mode",
  "kubelet-not-ready",
  "etcd-stays-down",
];

/** Changes that somebody else makes to the machine. */
const others: readonly FaultKind[] = [
  "second-upgrader",
  "operator-upgrades",
  "operator-replaces-worker",
  "operator-removes-worker",
];

const install: readonly FaultKind[] = [
  "installer-fails",
  "installer-fails-late",
  "upgrade-exits-without-doing",
  "pull-stalls",
  "pull-fails",
];

const badSystem: readonly FaultKind[] = ["extensions-lost", "another-schematic", "boot-fallback"];

const kubernetesWork: readonly FaultKind[] = ["kubelet-other-version", "patch-conflicts"];

const drains: readonly FaultKind[] = [
  "eviction-refused",
  "pod-stuck-terminating",
  "operator-cordons",
  "operator-uncordons",
];

const etcdDefects: readonly Defect["kind"][] = [
  "etcd-alarm",
  "etcd-learner",
  "differing-member-list",
  "missing-member",
];

const sickness: Causes = {
  anywhere: [...talosctl, ...etcd, ...kubernetesApi, ...reach, "clock-jumps"],
  onNode: [...boot, ...others, ...badSystem, ...kubernetesWork, "operator-adds-worker"],
  defects: etcdDefects,
};

const contact: Causes = {
  anywhere: [...reach, ...kubernetesApi, ...others, "clock-jumps", "operator-adds-worker"],
  onNode: boot,
};

const less: Causes = {
  anywhere: [...drains, ...boot, ...kubernetesApi, ...others],
  onNode: [],
  defects: ["last-replicas", "pinned-to-node", "local-volume", "human-cordon"],
  deeds: ["keep-node"],
};

/** The possible causes of each error code. */
export const causesOf = {
  ETCD_NOT_WHOLE: { anywhere: [...etcd, ...reach], onNode: boot, defects: etcdDefects },
  QUORUM_AT_RISK: { ...sickness, anywhere: [...etcd, ...reach, ...others], onNode: boot },
  LEADER_NOT_HANDED_OFF: {
    anywhere: [...talosctl, ...etcd, ...reach],
    onNode: [],
    deeds: ["leader-again"],
  },
  NODE_UNREADABLE: contact,
  WORKER_MISSING: contact,
  NODE_UNREGISTERED: contact,
  // An unreadable node may be in the middle of anything.
  LEASE_TAKEOVER_UNSAFE: contact,
  CLUSTER_UNREACHABLE: contact,
  CLUSTER_EMPTY: contact,
  ETCD_WITHOUT_LEADER: contact,
  CLUSTER_CALL_FAILED: { ...contact, anywhere: [...contact.anywhere, ...kubernetesWork] },
  CLUSTER_NOT_OBSERVABLE: contact,
  NO_HEALTHY_CONTROL_PLANE: { ...contact, onNode: [...boot, "kubelet-other-version"] },
  HEALTH_CHECK_FAILED: { ...sickness, deeds: ["diagnostic", "unready-pods"] },
  CHECKS_FAILED: {
    ...sickness,
    anywhere: [...sickness.anywhere, ...drains],
    deeds: ["diagnostic", "unready-pods"],
  },
  KUBERNETES_NOT_UPGRADED: {
    ...sickness,
    anywhere: [
      ...sickness.anywhere,
      "operator-adds-worker",
      "pull-fails",
      "pull-stalls",
      ...others,
    ],
  },
  STILL_PENDING: {
    anywhere: [...others, ...reach, ...kubernetesWork, "operator-adds-worker"],
    onNode: [],
    deeds: ["growing-pool", "lock"],
  },
  CLUSTER_KEEPS_CHANGING: { anywhere: [], onNode: [], deeds: ["growing-pool"] },
  LEASE_UNPROVEN: { anywhere: kubernetesApi, onNode: [] },
  CORDON_NOT_RESTORED: { anywhere: [...kubernetesApi, "patch-conflicts"], onNode: [] },
  NODE_NOT_UPGRADED: {
    anywhere: [...talosctl, ...etcd, ...reach, "upgrade-mutex-held", "image-missing"],
    onNode: [...install, ...others, ...boot],
    killed: true,
  },
  NODE_FELL_BACK: {
    anywhere: [...talosctl, "image-missing"],
    onNode: [...install, ...others, ...badSystem, "apid-stream-dies"],
    killed: true,
  },
  NODE_CAME_BACK_DIFFERENT: { anywhere: [], onNode: [...badSystem, ...others] },
  NODE_IN_MAINTENANCE: { anywhere: [], onNode: ["maintenance-mode"] },
  NODE_NOT_BACK: {
    anywhere: [...talosctl, ...reach, "upgrade-mutex-held"],
    onNode: [...boot, ...install, ...others],
    killed: true,
  },
  NODE_BUSY: {
    anywhere: ["upgrade-mutex-held", ...talosctl],
    onNode: ["second-upgrader", "operator-upgrades"],
    killed: true,
  },
  IMAGE_NOT_PULLED: {
    anywhere: ["image-missing", ...talosctl, ...reach],
    onNode: ["pull-fails", "pull-stalls", ...boot, ...others],
  },
  DRAIN_TIMED_OUT: {
    anywhere: kubernetesApi,
    onNode: ["eviction-refused", "pod-stuck-terminating", ...boot],
    deeds: ["sticky-pod"],
    defects: ["long-grace-period"],
  },
  DRAIN_OVERRULED: {
    anywhere: [],
    onNode: ["operator-uncordons", "operator-replaces-worker"],
    deeds: ["keep-node", "lock"],
  },
  GUARDED_POD_LEFT: { anywhere: [], onNode: [], deeds: ["sticky-pod"] },
  LAST_REPLICA_NOT_BACK: less,
  NODE_HAS_LESS: less,
  BACKUP_FAILED: { anywhere: [...talosctl, ...etcd, ...reach, "disk-full"], onNode: boot },
  BACKUP_UNPROVEN: {
    anywhere: ["talosctl-damages-file", "talosctl-exits-without-doing", "disk-full"],
    onNode: [],
  },
  DISK_FULL: { anywhere: ["disk-full"], onNode: [] },
  FILE_UNUSABLE: { anywhere: ["disk-full"], onNode: [] },
  BACKUP_FOLDER_UNWRITABLE: { anywhere: [], onNode: [], deeds: ["closed-folder"] },
  SCHEMATIC_NOT_POSTED: { anywhere: ["factory-unreachable"], onNode: [] },
} as const satisfies Partial<Record<ErrorCode, Causes>>;

/** Codes that no simulated run may end with, and why. A story that does fails. */
export const neverInSimulation: Readonly<Partial<Record<ErrorCode, string>>> = {
  // Wrong inputs are never drawn: the tests of provider/inputs and test/integration/engine cover them.
  INPUTS_WRONG: "an argument of a wrong form",
  INPUTS_UNKNOWN: "an argument that another resource has not told yet",
  PROFILE_UNUSABLE: "a profile that is no YAML or is not there",
  SUPPORT_MATRIX_UNUSABLE: "a file of the support matrix",
  TALOSCONFIG_UNUSABLE: "a talosconfig that cannot be read",
  KUBECONFIG_UNREADABLE: "a kubeconfig that cannot be read",
  INSTALLER_IMAGE_WRONG: "an installerImage of a wrong form",
  SCHEMATIC_NOT_KEPT: "an installerImage without the schematic",
  INSTALLER_UNKNOWN: "Secure Boot without a schematic",
  INSTALLER_CUSTOM_BUILD: "a custom build whose installer is not named",
  INSTALLER_UNSIGNED: "an installerImage that does not boot with Secure Boot",
  TALOS_UNKNOWN: "a version that the support matrix does not know",
  KUBERNETES_UNKNOWN: "a version that the support matrix does not know",
  TALOS_RELEASE_BAD: "a withdrawn release",
  ACCESS_REJECTED: "a talosconfig that the cluster turns away",
  NODE_UNKNOWN: "the argument nodes",
  NODE_NOT_TALOS: "a worker of another system, which no story has",
  NODE_IN_CONTAINER: "a cluster in containers",
  CLUSTER_STRANDED: "a cluster outside of the support matrix",
  CLUSTER_WITHOUT_KUBERNETES: "Talos without Kubernetes",
  CLUSTER_MISMATCH: "a kubeconfig of another cluster",
  CLUSTER_CHANGED: "the state of another cluster",
  STATE_TOO_NEW: "the state of a newer version",
  // The user's own programs: test/unit/provider/run/checks.test.ts and care.test.ts cover them.
  HOOK_FAILED: "a hook that fails",
  NODE_RENAMED: "a new host name: test/unit/provider/run/node/wait-for-reboot.test.ts",
  SOAK_FAILED: "nodes that soak",
  // Adapters: the simulated talosctl is always there, and the factory computes as the sandbox does.
  TALOSCTL_MISSING: "programs on the real disk",
  TALOSCTL_TOO_OLD: "programs on the real disk",
  TALOSCTL_NOT_STARTED: "programs on the real disk",
  TALOSCTL_UNREADABLE: "programs on the real disk",
  ETCD_PROGRAMS_MISSING: "programs on the real disk",
  BACKUP_NOT_SEALED: "encryption, of which there is none in memory",
  BACKUP_NOT_KEPT: "stores beside the backup folder: wire and engine tests",
  BACKUP_STORE_UNUSABLE: "stores on the real disk and in the real network",
  SCHEMATIC_ID_DIFFERS: "a factory that computes otherwise",
  // Of the command line.
  COMMAND_LINE_WRONG: "the command line",
  STACK_FILE_UNUSABLE: "the command line",
  COMMAND_BROKE: "the command line",
  COMMAND_FILE_UNUSABLE: "the command line",
  BACKUP_FOREIGN: "the command line",
  BACKUP_BAD: "the command line",
  BACKUP_UNREADABLE: "the command line",
  BACKUP_UNTRIED: "the command line",
  // Bugs of ours.
  BACKUP_MISSING: "a mistake of ours",
  STEP_WITHOUT_EFFECT:
    "a mistake of ours: whatever can keep a step from its effect has its own code",
  RUN_BROKE: "a mistake of ours",
  NODE_LEFT_KUBERNETES:
    "a worker whose Node has gone is dropped from the roll, and nobody takes a control-plane node away",
  PROFILE_NOT_UPDATED: "nobody else writes the profile",
  LEASE_FORBIDDEN: "a kubeconfig with fewer rights",
  // Each refusal of the plan is judged by its own code.
  PLAN_REFUSED: "each of its refusals is judged for itself",
};
