import type { ErrorCode } from "../provider/errors/catalogue";
import type { ErrorValues } from "../provider/errors/error-entry";

/** A cause in Markdown, and the values that select its remedy in the catalogue. */
export type ErrorCause = string | readonly [cause: string, values: ErrorValues];

const running = "<running version>";

/**
 * The causes that docs/reference.md lists for errors whose message only quotes a reason, or whose remedy depends on the
 * cause. For any other code, the page shows the message's own explanation.
 */
export const errorCauses: Partial<Record<ErrorCode, readonly ErrorCause[]>> = {
  ACCESS_REJECTED: [
    ["The client certificate has expired, or a clock is wrong.", { reason: "expired" }],
    ["The endpoint is not in the server's certificate.", { reason: "altnames" }],
    ["The talosconfig does not have the role `os:admin`.", { reason: "not authorized" }],
    ["The kubeconfig is for another CA.", { api: "Kubernetes API", reason: "issuer" }],
  ],
  BACKUP_BAD: ["The snapshot is truncated or corrupt, or does not match its manifest."],
  APPLICATION_NOT_READY: [
    "The `safe` condition of an [add-on](add-ons.md) was still false for a resource after `drain.waitSeconds`.",
  ],
  BACKUP_FAILED: ["No etcd member returned a complete snapshot within `timeouts.backupSeconds`."],
  BACKUP_FOLDER_UNWRITABLE: [
    "The directory cannot be created, is read-only, or belongs to another user.",
  ],
  BACKUP_FOREIGN: ["The backup's manifest names another cluster than the talosconfig."],
  BACKUP_NOT_KEPT: [
    "Fewer stores than `backup.storesRequired` accepted the backup and returned it intact.",
  ],
  BACKUP_NOT_SEALED: [
    "A recipient is not an age public key, or the passphrase file cannot be read.",
  ],
  BACKUP_STORE_UNUSABLE: [
    "A store's directory, bucket or module does not exist, is unreachable, or denies access.",
  ],
  BACKUP_UNPROVEN: [
    "The snapshot failed the [verification](backups.md) that `backup.proof` selects.",
  ],
  BACKUP_UNREADABLE: [
    "The file or object does not exist, access is denied, or it cannot be decrypted.",
  ],
  BACKUP_UNTRIED: [
    "The test restore failed because of this machine, such as a full disk or a timeout.",
  ],
  CHANGED_NODE_DEGRADED: [
    "Something that worked on the node before its change fails now, and no counter-test has shown why.",
  ],
  CHANGED_NODE_UNHEALTHY: [
    "The pod keeps failing, and the run could not try it without the change.",
  ],
  CHANGE_BREAKS_NODE: [
    "Something that worked on the node fails with the change, and [the evidence](regressions.md) points at the change.",
  ],
  CHANGE_BREAKS_PODS: [
    "The pod keeps failing on a changed node, and its replacement works on an unchanged one.",
  ],
  CHECKS_FAILED: [
    "One of the [built-in checks](#checks) kept failing until its timeout. The message names the check and the node.",
  ],
  CLUSTER_CALL_FAILED: [
    "A request to Talos or Kubernetes kept failing during the run.",
    [
      "An admission webhook is down, so the API server rejects the request.",
      { reason: 'failed calling webhook "<name>"' },
    ],
  ],
  CLUSTER_EMPTY: ["Neither Talos nor Kubernetes lists a node that can be read."],
  CLUSTER_KEEPS_CHANGING: [
    "Machines keep joining with an older image, typically from an autoscaler.",
  ],
  CLUSTER_MISMATCH: [
    "The two lead to different machines, or the kubeconfig file was switched to another cluster during the run.",
  ],
  CLUSTER_NOT_OBSERVABLE: [
    "The Talos or Kubernetes API did not become reachable again after a step.",
  ],
  CLUSTER_STRANDED: [
    "The cluster runs a Kubernetes version that its Talos does not support, and no allowed hop leads back into the support matrix.",
  ],
  SETTING_NOT_READ: [
    [
      "The program does not read a safety setting, for example because it has another project's prefix.",
      {},
    ],
    [
      "An argument is at the top level of a stack or project file, or is set with and without the project's prefix.",
      { misplaced: "<problem>" },
    ],
  ],
  CLUSTER_UNREACHABLE: [
    "No endpoint of the Talos API responds.",
    ["The Kubernetes API does not respond.", { api: "Kubernetes API" }],
    [
      "The Kubernetes API has a name that only the nodes resolve.",
      { api: "Kubernetes API", reason: "ENOTFOUND" },
    ],
    ["The proxy does not respond.", { reason: "the proxy http://proxy" }],
  ],
  COMMAND_BROKE: ["The command threw an unexpected exception."],
  COMMAND_FILE_UNUSABLE: [
    "A file that the command reads or writes is missing or inaccessible.",
    ["The file is too large.", { cause: "EFBIG" }],
  ],
  COMMAND_LINE_WRONG: [
    "A command or flag is unknown, missing or has an invalid value. The message lists each.",
  ],
  CONTROL_PLANE_DOWNTIME: [
    "etcd has one or two voting members, so it has no quorum while one reboots. See [Single-node clusters](configuration.md#single-node-clusters).",
  ],
  COMPONENT_NOT_READY: [
    "The new version rejects a flag, feature gate or configuration file of the component. See [Recovery](operations.md#a-kubernetes-upgrade-is-stuck).",
  ],
  CORDON_NOT_RESTORED: ["The Kubernetes API was unreachable, or rejected the change to the Node."],
  DISK_FULL: ["The etcd snapshot does not fit into the backup directory."],
  DRAIN_BLOCKED: [
    [
      "The PDB's other replicas did not become ready in time. See [Drains](add-ons.md).",
      {
        remedy:
          "Make them ready (see: kubectl get pods --namespace <namespace> -o wide). If they only start slowly, raise the timeout that the message names.",
      },
    ],
    [
      "The PDB requires every replica.",
      {
        remedy:
          'Run more replicas, relax the PDB, or add "force-drain:<namespace>/<pdb>@<version>" to allow, which deletes its pods.',
      },
    ],
    [
      "An operator did not release its pods after the cordon.",
      { remedy: "Find out why (see: kubectl describe pdb <name> --namespace <namespace>)." },
    ],
  ],
  DRAIN_HAS_MANY_BUDGETS: [
    "The selectors of several PDBs match the pod. The Eviction API rejects every such eviction.",
  ],
  DRAIN_HAS_NO_PLACE: [
    [
      "No other node is Ready and schedulable, so the PDB can never allow the eviction.",
      { pdb: "<name>" },
    ],
  ],
  POD_CANNOT_RESTART: [
    "The image of a last replica is no longer in its registry.",
    "An object that the pod needs to start, such as a ConfigMap, was deleted during the run.",
    "A rollout of its StatefulSet or DaemonSet has got stuck during the run.",
  ],
  DRAIN_OVERRULED: [
    "A person or a controller uncordoned or locked the node while its pods were being evicted. The node stays up.",
  ],
  DRAIN_REFUSED: [
    "The pod has no controller, so nothing would recreate it.",
    [
      "A pod with [local data](add-ons.md#local-data) has arrived on the node since the preview.",
      {
        remedy:
          'Move the data to a persistent volume, or add "lose-data:<namespace>/<name>" to allow.',
      },
    ],
  ],
  DRAIN_TIMED_OUT: [
    "Evicted pods did not terminate, for example because of a finalizer.",
    ["The API server kept refusing their eviction.", { cause: "refused" }],
  ],
  ETCD_NOT_WHOLE: [
    "An etcd member is down or unhealthy. All must be healthy before one goes down.",
  ],
  ETCD_PROGRAMS_MISSING: ["`backup.proof` is `restore`, which runs both binaries on this machine."],
  ETCD_TWO_MEMBERS: [
    "The cluster has two control-plane nodes, and they would use Talos' legacy upgrade API. Only --force skips its etcd check, and this package never passes that flag.",
    ["A third control-plane node has not joined etcd.", { cause: "third-without-etcd" }],
  ],
  ETCD_WITHOUT_LEADER: ["Half or more of the etcd members are down, or cannot reach each other."],
  EXTENSIONS_WOULD_BE_LOST: [
    ["The new image lacks extensions that a node runs.", { lost: "these extensions" }],
  ],
  FILE_UNUSABLE: [
    "The run may not read or write a local file.",
    ["The disk is full.", { cause: "full" }],
  ],
  GATE_CLOSED: [
    [
      "The stack's versions were raised during an unfinished upgrade, and the stacks in `after` have not run the new ones for the soak time.",
      { begun: "its versions" },
    ],
  ],
  GATE_UNREADABLE: [
    "A listed stack does not exist, cannot be read, has no cluster, or is this stack.",
  ],
  HAZARD_NOT_ALLOWED: [
    [
      "The plan needs a [hazard](#hazards) that `allow` does not list.",
      { needs: "what that hazard requires" },
    ],
  ],
  HEALTH_CHECK_CLOSED: [
    "One of your [health checks](health-checks.md) failed, or could not be evaluated, until its `timeout`.",
  ],
  HEALTH_CHECK_FAILED: ["`talosctl health` did not pass within `timeouts.healthSeconds`."],
  HOOK_FAILED: [
    "A [hook's](health-checks.md#hooks) command could not be started, exited with an error or timed out.",
  ],
  IMAGE_NOT_PULLED: [
    "The image does not exist, or the node cannot reach its registry. No node was drained for it.",
  ],
  INPUTS_WRONG: [
    "An [argument](arguments.md) is unknown, missing or invalid, or conflicts with another. The message lists each.",
  ],
  INSTALLATION_PENDING: [
    ["A run installed an image, and ended before the reboot.", { state: "complete" }],
    ["A run ended during an installation, whose result is unknown.", { state: "unconfirmed" }],
  ],
  INSTALLER_IMAGE_WRONG: [
    "`installerImage` is not an image reference that fits the requested Talos version.",
    ["It has a digest but no tag.", { cause: "digest-alone" }],
  ],
  KUBECONFIG_UNREADABLE: [
    ["The file cannot be read, or is not a kubeconfig.", { cause: "file" }],
    ["It has no usable current context.", { cause: "context" }],
  ],
  KUBERNETES_DOWNGRADE: [
    [
      "`kubernetesVersion` is older than the version that the cluster runs. A patch can be downgraded with `downgrade` in `allow`, and a finished minor cannot. See [Roll back](operations.md#roll-back).",
      { running },
    ],
  ],
  KUBERNETES_NOT_UPGRADED: [
    "`talosctl upgrade-k8s` failed or timed out, or a component or kubelet still runs the old version. See [Recovery](operations.md).",
  ],
  KUBERNETES_UNSUPPORTED: [
    "`kubernetesVersion` is outside the range that the nodes' Talos version supports.",
  ],
  LAST_REPLICA_NOT_BACK: ["The workload's replacement pod did not become ready after the drain."],
  LEASE_FORBIDDEN: [
    "Your kubeconfig lacks the [permissions](cluster-access.md#kubernetes-permissions) for the Lease.",
  ],
  LEASE_HELD: [
    [
      "Another run holds the Lease, or was killed so recently that the Lease has not expired.",
      { remaining: "lease.durationSeconds" },
    ],
  ],
  LEASE_LOST: [
    "Someone released the Lease with `unlock`, or another run took it over after it had expired.",
  ],
  LEASE_TAKEOVER_UNSAFE: [
    "The previous run did not release the Lease, and a node is still upgrading, booting or down.",
  ],
  RUN_RECORD_UNSUPPORTED: [
    [
      "A newer release has written the run record on the Lease. The record may describe an unfinished upgrade or a hold, so it is never overwritten.",
      { namespace: "kube-system", name: "pulumi-talos-upgrade" },
    ],
  ],
  CONNECTION_LOST: [
    "This machine has lost its network or its VPN, or the only node through which it reaches the cluster has not come back.",
  ],
  LEASE_UNPROVEN: ["The Kubernetes API was unreachable for so long that the Lease expired."],
  MANIFEST_EDITS_AT_RISK: [
    "`talosctl upgrade-k8s` resets your edits of the object, and the run [cannot restore them](rules.md#edits-of-bootstrap-manifests).",
  ],
  MANIFEST_IMAGE_UNUSABLE: [
    "The manifest's new image does not exist, or is not built for a node's architecture.",
  ],
  NODE_FELL_BACK: [
    "The new installation did not boot.",
    ["The installer failed, and the node rebooted into its old system.", { cause: "install" }],
  ],
  NODE_FELL_BACK_BEFORE: [
    "The node did not come back with this image in an earlier run, and has only one working installation left.",
    [
      "An earlier run has rolled the change back. See [Recovery](operations.md#a-release-is-held).",
      { kind: "rolled-back" },
    ],
  ],
  NODE_HAS_LESS: [
    [
      "A pod that was ready before the node's upgrade, or a resource such as a GPU, did not [recover](add-ons.md#what-the-run-waits-for) within `timeouts.recoverySeconds`. If the new version is the cause, [roll the node back](operations.md#roll-back).",
      { ignoreResources: "with varyingResources" },
    ],
    [
      "A pod runs but is not ready, or a [custom resource](add-ons.md#what-the-run-waits-for) is less healthy than before, after `drain.waitSeconds`.",
      { recovering: "yes", longer: "with drain.waitSeconds", ignoreHealth: "with its annotation" },
    ],
    ["The pods can run only on a node that was already cordoned.", { cordoned: "<node>" }],
  ],
  NODE_NOT_BACK: [
    "The node did not boot within `timeouts.nodeSeconds`, or is no longer reachable on the network.",
  ],
  NODE_SHUTDOWN_HANGS: [
    "The node has been shutting down for a sixth of `timeouts.nodeSeconds`, and at least 5 minutes. Talos' legacy upgrade sequence gets three times as long.",
  ],
  NODE_NOT_UPGRADED: [
    "The installation or the reboot request failed, and the node has not rebooted into the new image.",
  ],
  NODE_UNKNOWN: ["A name or address in `nodes` is misspelled, or its node was removed."],
  NODE_UNREADABLE: [
    ["The node is down, booting or unreachable.", { role: "worker" }],
    ["The node is in maintenance mode.", { cause: "unconfigured" }],
    ["Another machine responds at its address.", { cause: "another-machine" }],
  ],
  NODE_UNREGISTERED: [
    "Talos runs on the node, but its kubelet has not created a Node object.",
    ["The kubelet is configured not to register.", { cause: "never-registers" }],
  ],
  NO_SUPPORTED_PATH: [
    "Every [path](planning.md#the-path) has an unsupported hop. The message says which.",
  ],
  PLAN_REFUSED: [
    "The planner refused the request, or a preflight check found a [blocker](findings.md). The message lists each with its remedy.",
  ],
  PROFILE_UNUSABLE: [
    ["The file cannot be read.", { cause: "file" }],
    ["It is not valid YAML.", { cause: "syntax" }],
    ["A version is a variable.", { cause: "variable" }],
    ["Nodes in `topf.yaml` have their own schematic.", { cause: "node-schematic" }],
    "It lacks a full version.",
  ],
  QUORUM_AT_RISK: ["etcd was degraded when a control-plane node was about to go down."],
  ROLLBACK_CANCELLED: ["The cause of the failure was fixed before a run could roll the node back."],
  ROLLBACK_DID_NOT_HELP: [
    "The node, a workload or a health check also fails on the previous system. The node stays cordoned.",
  ],
  ROLLBACK_UNFINISHED: [
    "Another node or etcd member is unhealthy, the drain is blocked, the node did not come back, or the run was stopped.",
  ],
  ROLLED_BACK: [
    "`rollbackOnFailure` has undone a change, and [the evidence](regressions.md#what-is-rolled-back) holds it.",
    ["A workload or a health check has recovered after the first rollback.", { released: "yes" }],
  ],
  RUN_BROKE: ["The run threw an unexpected exception."],
  RUN_STOPPED: [
    "The run was cancelled, or stopped with the command `stop`.",
    ["`timeouts.runSeconds` expired.", { cause: "deadline" }],
    ["The maintenance window is closed.", { cause: "window-closed" }],
  ],
  SCHEMATIC_NOT_POSTED: [
    "The factory is unreachable from this machine, or rejected the schematic. See [Air-gapped clusters](planning.md#air-gapped-clusters).",
  ],
  SOAK_FAILED: [
    [
      "A pod or resource that was ready when the [node soak](configuration.md#workers) began was not ready at its end. If the new version is the cause, [roll back](operations.md#roll-back).",
      { ignorePods: "with brokenPods" },
    ],
  ],
  STACK_FILE_UNUSABLE: [
    "The file is missing, or is not in a Pulumi project.",
    ["It is not valid YAML, or has no settings.", { cause: "content" }],
    ["`pulumi config` failed.", { cause: "pulumi" }],
    ["`clusterStack` cannot be read.", { cause: "cluster-stack" }],
    [
      "`versions --write` cannot set a version in this file.",
      { cause: "write", versions: "the versions" },
    ],
  ],
  STAGED_CONFIGURATION_REJECTED: [
    "The Talos version that the node will boot rejects its staged configuration.",
    "The staged configuration sets a flag or feature gate that Kubernetes or etcd has removed.",
  ],
  STEP_WITHOUT_EFFECT: ["The plan is the same after a step as before it."],
  STILL_PENDING: ["The cluster differs from the request although every step has run."],
  STORAGE_NOT_READY: [
    "The node still had the last healthy replica of a Longhorn or Ceph volume after `drain.waitSeconds`. See [Storage](add-ons.md#storage).",
  ],
  SUPPORT_MATRIX_UNUSABLE: ["The file cannot be read, or an entry is invalid."],
  TALOSCONFIG_UNUSABLE: [
    ["The file cannot be read.", { cause: "file" }],
    ["It is not valid YAML.", { cause: "syntax" }],
    ["The context does not exist, or none is selected.", { cause: "context" }],
    ["The context has no endpoints.", { cause: "endpoints" }],
    "Its certificate has expired or cannot be used.",
  ],
  TALOSCTL_MISSING: [
    ["No suitable talosctl is installed, and it could not be downloaded.", { failed: "<reason>" }],
  ],
  TALOSCTL_NOT_STARTED: ["The file is not executable, or is built for another platform."],
  TALOSCTL_TOO_OLD: [
    [
      "talosctl is older than the newest Talos minor that is requested or running, and no newer one could be downloaded.",
      { failed: "<reason>" },
    ],
  ],
  TALOS_DOWNGRADE: [
    [
      "`talosVersion` is older than the version that a node runs. See [Roll back](operations.md#roll-back).",
      {
        running,
        advice:
          "If the message offers the downgrade and you want it, add the entry that it prints to allow",
      },
    ],
  ],
  TALOS_RELEASE_BAD: [
    [
      "The [release data](releases.md) lists the release as withdrawn, or as defective for this cluster.",
      { remedy: "the release that the message names" },
    ],
  ],
  WORKER_MISSING: [
    "The worker is unreachable, but its Node object still exists, and `talosctl upgrade-k8s` contacts every node.",
  ],
  VERSIONS_CHANGED: [
    "A machine configuration with other Kubernetes images was applied, or `talosctl upgrade-k8s` was run, after the preview or during the run. See [Machine configuration](machine-configuration.md).",
  ],
  VERSIONS_UNREADABLE: [
    "A node that `runningVersions` or the command `patch` must read does not respond, or the talosconfig lacks the role `os:admin`.",
  ],
  WORKERS_FAILED: [
    "Several workers that were upgraded in parallel failed for different reasons. The message has the error of each.",
  ],
  RESTORE_FAILED: [
    "A node refused a request or did not come back, etcd rejected the snapshot, or the script was interrupted.",
  ],
  RESTORE_NEEDS_WIPE: [
    "A node [cannot rename etcd's directory](backups.md#what-happens-to-the-nodes). A wipe deletes the volumes below `/var`.",
  ],
  RESTORE_NODE_UNREACHABLE: [
    "The recovery script cannot reach the Talos API of a control-plane node.",
  ],
  RESTORE_SCRIPT_OUTDATED: [
    "The control plane has a new node, or the script was edited or generated by another version.",
  ],
};
