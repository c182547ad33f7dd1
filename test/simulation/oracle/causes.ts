import type { ErrorCode } from "../../../provider/errors/catalogue";
import type { Defect } from "../../../simulator/cluster/defects/defect";
import type { FaultKind } from "../../../simulator/cluster/fault";
import type { ActionKind } from "../scenario/scenario";

/** What can cause a failure. At least one of these must have happened. */
export interface Causes {
  /** Faults that count on any node. */
  readonly anywhere: readonly FaultKind[];
  /** Faults that count only on a node that the message names. Without a name, any node counts. */
  readonly onNode: readonly FaultKind[];
  readonly actions?: readonly ActionKind[];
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

const connectivity: readonly FaultKind[] = [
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

const unhealthy: Causes = {
  anywhere: [...talosctl, ...etcd, ...kubernetesApi, ...connectivity, "clock-jumps"],
  onNode: [...boot, ...others, ...badSystem, ...kubernetesWork, "operator-adds-worker"],
  defects: etcdDefects,
};

const unreachable: Causes = {
  anywhere: [...connectivity, ...kubernetesApi, ...others, "clock-jumps", "operator-adds-worker"],
  onNode: boot,
};

const notRecovered: Causes = {
  anywhere: [...drains, ...boot, ...kubernetesApi, ...others],
  onNode: [],
  defects: ["last-replicas", "pinned-to-node", "local-volume", "human-cordon"],
  actions: ["keep-node"],
};

/** Something must be wrong with a node or its pods. A failing connection or talosctl alone rolls nothing back. */
const brokenByChange: Causes = {
  anywhere: [...boot, ...badSystem, ...others, ...kubernetesWork, ...etcd, ...drains],
  onNode: [],
  defects: notRecovered.defects ?? [],
  actions: ["diagnostic", "unready-pods", "keep-node", "sick-service"],
};

/** The possible causes of each error code. */
export const causesOf = {
  CHANGED_NODE_REBOOTED: { anywhere: [], onNode: [...boot, ...others] },
  ETCD_NOT_WHOLE: { anywhere: [...etcd, ...connectivity], onNode: boot, defects: etcdDefects },
  QUORUM_AT_RISK: { ...unhealthy, anywhere: [...etcd, ...connectivity, ...others], onNode: boot },
  LEADER_NOT_HANDED_OFF: {
    anywhere: [...talosctl, ...etcd, ...connectivity],
    onNode: [],
    actions: ["leader-again"],
  },
  NODE_UNREADABLE: unreachable,
  WORKER_MISSING: unreachable,
  NODE_UNREGISTERED: unreachable,
  // An unreadable node may be in the middle of anything.
  LEASE_TAKEOVER_UNSAFE: unreachable,
  CLUSTER_UNREACHABLE: unreachable,
  CLUSTER_EMPTY: unreachable,
  ETCD_WITHOUT_LEADER: unreachable,
  CLUSTER_CALL_FAILED: { ...unreachable, anywhere: [...unreachable.anywhere, ...kubernetesWork] },
  CLUSTER_NOT_OBSERVABLE: unreachable,
  CONNECTION_LOST: { anywhere: [...connectivity, ...kubernetesApi, ...others], onNode: boot },
  NO_HEALTHY_CONTROL_PLANE: { ...unreachable, onNode: [...boot, "kubelet-other-version"] },
  HEALTH_CHECK_FAILED: { ...unhealthy, actions: ["diagnostic", "unready-pods"] },
  CHECKS_FAILED: {
    ...unhealthy,
    anywhere: [...unhealthy.anywhere, ...drains],
    actions: ["diagnostic", "unready-pods"],
  },
  COMPONENT_NOT_READY: { ...unhealthy, anywhere: [...unhealthy.anywhere, ...others] },
  KUBERNETES_NOT_UPGRADED: {
    ...unhealthy,
    anywhere: [
      ...unhealthy.anywhere,
      "operator-adds-worker",
      "pull-fails",
      "pull-stalls",
      ...others,
    ],
  },
  ROLLOUT_FAILED: { anywhere: boot, onNode: ["pod-stuck-terminating"] },
  STILL_PENDING: {
    anywhere: [...others, ...connectivity, ...kubernetesWork, "operator-adds-worker"],
    onNode: [],
    actions: ["growing-pool", "lock"],
  },
  VERSIONS_CHANGED: { anywhere: [], onNode: [], actions: ["stored-configuration"] },
  CLUSTER_KEEPS_CHANGING: { anywhere: [], onNode: [], actions: ["growing-pool"] },
  LEASE_UNPROVEN: { anywhere: kubernetesApi, onNode: [] },
  CORDON_NOT_RESTORED: { anywhere: [...kubernetesApi, "patch-conflicts"], onNode: [] },
  NODE_NOT_UPGRADED: {
    anywhere: [...talosctl, ...etcd, ...connectivity, "upgrade-mutex-held", "image-missing"],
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
    anywhere: [...talosctl, ...connectivity, "upgrade-mutex-held"],
    onNode: [...boot, ...install, ...others],
    killed: true,
  },
  NODE_BUSY: {
    anywhere: ["upgrade-mutex-held", ...talosctl],
    onNode: ["second-upgrader", "operator-upgrades"],
    killed: true,
  },
  IMAGE_NOT_PULLED: {
    anywhere: ["image-missing", ...talosctl, ...connectivity],
    onNode: ["pull-fails", "pull-stalls", ...boot, ...others],
  },
  // The pulls that fail are those of the other nodes.
  POD_CANNOT_RESTART: { anywhere: ["pull-fails", "pull-stalls"], onNode: [] },
  DRAIN_TIMED_OUT: {
    anywhere: kubernetesApi,
    onNode: ["eviction-refused", "pod-stuck-terminating", ...boot],
    actions: ["sticky-pod"],
    defects: ["long-grace-period"],
  },
  DRAIN_OVERRULED: {
    anywhere: [],
    onNode: ["operator-uncordons", "operator-replaces-worker"],
    actions: ["keep-node", "lock"],
  },
  GUARDED_POD_LEFT: { anywhere: [], onNode: [], actions: ["sticky-pod"] },
  REPLACEMENT_NOT_READY: { ...notRecovered, defects: [] },
  LAST_REPLICA_NOT_BACK: notRecovered,
  NODE_HAS_LESS: notRecovered,
  SOAK_FAILED: notRecovered,
  ROLLED_BACK: brokenByChange,
  ROLLBACK_DID_NOT_HELP: brokenByChange,
  ROLLBACK_UNFINISHED: brokenByChange,
  ROLLBACK_CANCELLED: brokenByChange,
  BACKUP_FAILED: { anywhere: [...talosctl, ...etcd, ...connectivity, "disk-full"], onNode: boot },
  BACKUP_UNPROVEN: {
    anywhere: ["talosctl-damages-file", "talosctl-exits-without-doing", "disk-full"],
    onNode: [],
  },
  DISK_FULL: { anywhere: ["disk-full"], onNode: [] },
  FILE_UNUSABLE: { anywhere: ["disk-full"], onNode: [] },
  BACKUP_FOLDER_UNWRITABLE: { anywhere: [], onNode: [], actions: ["closed-folder"] },
  SCHEMATIC_NOT_POSTED: { anywhere: ["factory-unreachable"], onNode: [] },
} as const satisfies Partial<Record<ErrorCode, Causes>>;

/** Codes that no simulated run may end with, and why. A scenario that ends with one fails. */
export const neverInSimulation: Readonly<Partial<Record<ErrorCode, string>>> = {
  APPLICATION_NOT_READY: "an add-on's resource that stays unsafe",
  CHANGE_BREAKS_NODE:
    "a release that breaks a node's network, which has its own seeds in bad-changes",
  CHANGED_NODE_DEGRADED: "the same, without evidence against the release",
  CHANGE_BREAKS_PODS: "a release that breaks pods, which has its own seeds in bad-changes",
  CHANGED_NODE_UNHEALTHY: "the same, without an unchanged node to compare with",
  // Invalid inputs are never generated: the tests of provider/inputs and test/integration/engine cover them.
  INPUTS_WRONG: "a malformed argument",
  INPUTS_UNKNOWN: "an argument that depends on an unresolved output",
  PROFILE_UNUSABLE: "a profile that is missing or not YAML",
  SUPPORT_MATRIX_UNUSABLE: "a support matrix file",
  TALOSCONFIG_UNUSABLE: "a talosconfig that cannot be read",
  KUBECONFIG_UNREADABLE: "a kubeconfig that cannot be read",
  INSTALLER_IMAGE_WRONG: "a malformed installerImage",
  OVERRIDES_CONFLICT: "two overrides for one node",
  OVERRIDE_NODE_UNKNOWN: "a misspelt name in an override",
  OVERRIDE_UNREACHABLE: "an override that leaves no path",
  SCHEMATIC_NOT_KEPT: "an installerImage without the schematic",
  INSTALLER_UNKNOWN: "Secure Boot without a schematic",
  INSTALLER_CUSTOM_BUILD: "a custom build whose installer is not named",
  INSTALLER_UNSIGNED: "an installerImage that does not boot with Secure Boot",
  TALOS_UNKNOWN: "a version that is not in the support matrix",
  KUBERNETES_UNKNOWN: "a version that is not in the support matrix",
  TALOS_RELEASE_BAD: "a withdrawn release",
  ACCESS_REJECTED: "a talosconfig that the cluster rejects",
  NODE_UNKNOWN: "the argument nodes",
  NODE_NOT_TALOS: "a worker of another system, which no scenario has",
  SETTING_NOT_READ: "a setting that the Pulumi program does not read",
  NODE_IN_CONTAINER: "a cluster in containers",
  CLUSTER_STRANDED: "a cluster outside of the support matrix",
  CLUSTER_WITHOUT_KUBERNETES: "Talos without Kubernetes",
  CLUSTER_MISMATCH: "a kubeconfig of another cluster",
  CLUSTER_CHANGED: "the state of another cluster",
  GATE_UNREADABLE: "the argument after",
  GATE_CLOSED: "the argument after: test/simulation/fleet",
  STATE_TOO_NEW: "the state of a newer version",
  // Scenarios stage only a variable: test/unit/provider/plan/reboots.test.ts.
  STAGED_KUBERNETES_VERSION: "a staged Kubernetes image",
  STAGED_CONFIGURATION_REJECTED:
    "an invalid staged configuration: test/simulation/cases/reboots.test.ts",
  INSTALLATION_PENDING:
    "another request after an unfinished installation: test/simulation/cases/pending-installation.test.ts",
  STAGED_CONFIGURATION_CHANGED: "a configuration that is staged during a drain",
  ETCD_MINOR_NOT_NEXT: "a staged etcd image",
  MANIFEST_EDITS_AT_RISK: "an edit of Talos' manifests that cannot be saved or restored",
  MANIFEST_IMAGE_UNUSABLE: "an add-on without an image for the nodes: test/simulation/cases",
  CONFIGURATION_DAMAGED: "a talosctl whose patch drops documents: guarded-patch.test.ts",
  NODE_SHUTDOWN_HANGS: "a shutdown of an hour: test/simulation/bad-changes",
  // The user's own programs: test/unit/provider/run/hooks.test.ts covers them.
  HOOK_FAILED: "a hook that fails",
  NODE_RENAMED: "a new host name: test/unit/provider/run/upgrade/node/wait-for-reboot.test.ts",
  // Adapters: the simulated talosctl always exists, and schematic IDs come from the simulator's own factory.
  TALOSCTL_MISSING: "real binaries",
  TALOSCTL_TOO_OLD: "real binaries",
  TALOSCTL_NOT_STARTED: "real binaries",
  TALOSCTL_UNREADABLE: "real binaries",
  ETCD_PROGRAMS_MISSING: "real binaries",
  BACKUP_NOT_SEALED: "an invalid key, or none: every simulated machine generates one",
  BACKUP_NOT_KEPT: "additional backup stores: wire and engine tests",
  BACKUP_STORE_UNUSABLE: "stores on a real disk or network",
  SCHEMATIC_ID_DIFFERS: "a factory that computes different IDs",
  // CLI only.
  COMMAND_LINE_WRONG: "the command line",
  STACK_FILE_UNUSABLE: "the command line",
  COMMAND_BROKE: "the command line",
  COMMAND_FILE_UNUSABLE: "the command line",
  BACKUP_FOREIGN: "the command line",
  ETCD_NOT_LOST: "the recovery script",
  RESTORE_NODE_UNREACHABLE: "the recovery script",
  RESTORE_NEEDS_WIPE: "the recovery script",
  RESTORE_SCRIPT_OUTDATED: "the recovery script",
  RESTORE_FAILED: "the recovery script",
  TALOSCONFIG_FOREIGN: "the command line",
  BACKUP_BAD: "the command line",
  BACKUP_UNREADABLE: "the command line",
  BACKUP_UNTRIED: "the command line",
  VERSIONS_UNREADABLE: "runningVersions and the command line",
  // Internal errors.
  BACKUP_MISSING: "an internal error",
  STEP_WITHOUT_EFFECT: "an internal error: every expected failure of a step has its own code",
  RUN_BROKE: "an internal error",
  NODE_LEFT_KUBERNETES:
    "a worker whose Node is deleted is dropped from the rollout, and no scenario deletes a control-plane node",
  PROFILE_NOT_UPDATED: "nothing else writes the profile",
  LEASE_FORBIDDEN: "a kubeconfig with fewer permissions",
  RUN_RECORD_UNSUPPORTED: "a run of a newer release",
  PLAN_REFUSED: "each of its refusals is checked under its own code",
};
