import * as pulumi from "@pulumi/pulumi";
import type { AddOn } from "./model/add-on";
import type { Gate, VersionHistory } from "./model/gate";
import type { DrainPolicy, Hazard, RebootMode, UpgradeType, Weekday } from "./model/request";
import type { VerificationLevel } from "./model/backup-settings";
import type {
  FallbackState,
  LastUpgrade,
  NodeState,
  TalosctlState,
  UpgradeReport,
} from "./model/state";
import { describeOldNode } from "./errors/old-node";
import { programError } from "./errors/program-error";
import { preloadFfi } from "./ffi-warning";
import { argumentsWith } from "./inputs/argument-traits";
import { splitNames } from "./model/text";
import { settingsUse, unreadSafetySettings } from "./settings";
import { argumentOrigins } from "./settings/argument-origins";
import { configurationOwner } from "./settings/configuration-owner";
import { secretInputs } from "./settings/secret-arguments";
import { shell } from "./shell";

/**
 * Talos API credentials: the `clientConfiguration` output of `machine.Secrets` from `@pulumiverse/talos`. Values are
 * base64-encoded, as in a talosconfig.
 */
export interface ClientConfigurationArgs {
  caCertificate: pulumi.Input<string>;
  clientCertificate: pulumi.Input<string>;
  clientKey: pulumi.Input<string>;
}

/** A local or mounted directory, absolute or relative to the program's directory. */
export interface FolderStoreArgs {
  kind: "folder";
  directory: pulumi.Input<string>;
}

/**
 * A bucket on S3 or an S3-compatible server. Credentials come from the AWS SDK's default provider chain (environment,
 * shared files, instance or pod identity), never from an argument.
 */
export interface S3StoreArgs {
  kind: "s3";
  bucket: pulumi.Input<string>;
  /** Prefix for all object keys. Default: none. */
  prefix?: pulumi.Input<string>;
  /** Default: from the AWS configuration. */
  region?: pulumi.Input<string>;
  /** URL of an S3-compatible server. */
  endpoint?: pulumi.Input<string>;
  /** Use `https://host/bucket/key` instead of `https://bucket.host/key`. Default: true if `endpoint` is set. */
  pathStyle?: pulumi.Input<boolean>;
  /** Default `none`, which uses the bucket's own setting. */
  serverSideEncryption?: pulumi.Input<"none" | "s3" | "kms">;
  /** Key to use with `kms`. Default: the account's default key. */
  kmsKeyId?: pulumi.Input<string>;
}

/** A custom store: a module that exports `openStore(options)`, which returns a `BackupStore`. The package exports that type. */
export interface ModuleStoreArgs {
  kind: "module";
  /**
   * A path that starts with a dot is relative to the program's directory. Anything else is a package name, which
   * must be resolvable with `require`.
   */
  module: pulumi.Input<string>;
  options?: pulumi.Input<Record<string, unknown>>;
}

/** How to encrypt backups with age. Set one of the two. */
export interface BackupEncryptionArgs {
  /** age public keys (`age1…`). */
  recipients?: pulumi.Input<pulumi.Input<string>[]>;
  /** Path of a local file whose first line is the passphrase. */
  passphrasePath?: pulumi.Input<string>;
}

/**
 * Which backups to keep: those that match any rule. Set at least `newest` or `days`. The newest backup, those
 * younger than six hours and those that an unfinished run may need are always kept. Other clusters' backups, and those
 * from before `talosctl rotate-ca`, are never removed.
 */
export interface RetentionArgs {
  /** Keep this many of the most recent backups. */
  newest?: pulumi.Input<number>;
  /** Keep all backups from the last this many days. */
  days?: pulumi.Input<number>;
  /** Keep the most recent backup of each combination of Talos and Kubernetes versions. Default false. */
  perVersionPair?: pulumi.Input<boolean>;
}

/** Where the pre-upgrade etcd backup is stored, and how thoroughly it is verified. */
export interface BackupArgs {
  /**
   * Backup directory, absolute or relative to the program's directory. It has mode 0700. Default:
   * `pulumi-talos-upgrade/backups` in `$XDG_STATE_HOME` or `~/.local/state`. In CI (when `CI`,
   * `PULUMI_CI_SYSTEM`, `TF_BUILD` or a similar variable is set), an upgrade needs this or `stores`; a preview does not.
   * Unwritable and ephemeral directories, such as /tmp, dist or an emptyDir volume, are rejected. With
   * `main: dist/index.js` in Pulumi.yaml, relative paths start at `dist`.
   */
  directory?: pulumi.Input<string>;
  /**
   * How thoroughly to verify the snapshot before the first change. `checksum`: check its size and etcd's checksum, and
   * that it opens. `read`: read the whole snapshot and compare its members, revision and object counts by kind with
   * the live cluster. `restore`: also restore it with the local etcdutl and etcd, and compare what the restored etcd
   * serves. Default `read`.
   */
  proof?: pulumi.Input<VerificationLevel>;
  /**
   * Where to store backups. Each copy is read back before the first change. Default: only `directory`. If `directory`
   * is not one of the stores, it keeps the backup only until the stores have it.
   */
  stores?: pulumi.Input<pulumi.Input<FolderStoreArgs | S3StoreArgs | ModuleStoreArgs>[]>;
  /** How many of the stores must have the backup before the first change. Default: all. */
  storesRequired?: pulumi.Input<number>;
  /**
   * Your own keys, instead of the default ones: a key derived from the cluster's secrets, and one that is generated in
   * `~/.config/pulumi-talos-upgrade`. CI jobs and pods generate none, so there a directory store needs this.
   */
  encryption?: pulumi.Input<BackupEncryptionArgs>;
  /**
   * Reuse a verified backup that is younger than this and has the same cluster, versions and verification level.
   * Default: only the retry of a failed run reuses a backup, until it gets further than that run.
   */
  maxAgeSeconds?: pulumi.Input<number | string>;
  /** Default: keep all backups. */
  retention?: pulumi.Input<RetentionArgs>;
}

/** Labels that must all match, as in a pod's `nodeSelector`. */
export type Labels = Record<string, pulumi.Input<string>>;

/** A Kubernetes label selector. */
export interface LabelSelectorArgs {
  matchLabels?: pulumi.Input<Record<string, pulumi.Input<string>>>;
  matchExpressions?: pulumi.Input<
    pulumi.Input<{
      key: pulumi.Input<string>;
      operator: pulumi.Input<"In" | "NotIn" | "Exists" | "DoesNotExist">;
      values?: pulumi.Input<pulumi.Input<string>[]>;
    }>[]
  >;
}

/**
 * A custom health check. Set `apiVersion`, `kind` and `expr`, or `prometheus`, or `command`. A check that cannot be
 * evaluated fails. Each must pass twice, 10 seconds apart.
 */
export interface HealthCheckArgs {
  /** For example `ceph.rook.io/v1`. */
  apiVersion?: pulumi.Input<string>;
  /** For example `CephCluster`. */
  kind?: pulumi.Input<string>;
  /** Default: all objects of the kind. */
  name?: pulumi.Input<string>;
  /** Default: all namespaces. */
  namespace?: pulumi.Input<string>;
  /** `"tier=critical"`, a map of labels, or an object with `matchLabels` and `matchExpressions`. */
  labelSelector?: pulumi.Input<string | Labels | LabelSelectorArgs>;
  /**
   * A CEL expression over `object`, `spec`, `status` and `metadata`. It must be true for every object. If there is no
   * object, the check fails if it has a `name`, `namespace` or `labelSelector`, and passes otherwise.
   */
  expr?: pulumi.Input<string>;
  /**
   * A Prometheus query and its expected result: `"empty"`, `{ below: 5 }` or `{ above: 0 }`. `headers` are sent with
   * each request. A partial response fails. With `"empty"` or a query on `ALERTS`, the check waits until Prometheus has
   * been up for 3 minutes, and counts pending alerts as firing for 18. Such a wait adds 23 minutes to `timeout`.
   */
  prometheus?: pulumi.Input<{
    url: pulumi.Input<string>;
    headers?: pulumi.Input<Record<string, pulumi.Input<string>>>;
    query: pulumi.Input<string>;
    expect: pulumi.Input<
      "empty" | { below: pulumi.Input<number> } | { above: pulumi.Input<number> }
    >;
  }>;
  /** A command and its arguments, run without a shell. The check passes if it exits with 0. */
  command?: pulumi.Input<pulumi.Input<string>[]>;
  /**
   * How long the check may keep failing before the run stops, such as `"90s"`. Each attempt of a `command` may take this
   * long too, so one that hangs stops the run after twice this time. Default `"10m"`.
   */
  timeout?: pulumi.Input<string>;
  /** Name of the check in messages. */
  description?: pulumi.Input<string>;
  /** Skip this check after the `beforeRun` hooks have run. Default false. */
  skipAfterPreHooks?: pulumi.Input<boolean>;
  /**
   * The check only delays or stops a run, and its failure never causes a rollback. Set it on a check such as "no backup is
   * running". Default: true for Jobs, CronJobs, and the objects of common storage systems, databases and backup tools, otherwise
   * false. The preview lists the checks that can cause a rollback.
   */
  guardOnly?: pulumi.Input<boolean>;
}

/** Either `command` or `webhook`. */
export interface HookArgs {
  /**
   * A command and its arguments, run without a shell. It inherits only `PATH`, `HOME`, `TMPDIR`, `LANG`, `LC_ALL`,
   * `SSL_CERT_*`, `XDG_*` and the proxy variables. It gets `KUBECONFIG` and `TALOSCONFIG` for the cluster and, where they
   * apply, `UPGRADE_MOMENT`, `UPGRADE_NODE`, `UPGRADE_ADDRESS`, `UPGRADE_ROLE`, `UPGRADE_FROM`, `UPGRADE_TO`,
   * `UPGRADE_OUTCOME`, `UPGRADE_REASON` and `UPGRADE_NEXT`. Around the drain for a kubelet, `UPGRADE_COMPONENT` is `kubelet`, and
   * the versions are those of Kubernetes. Its background processes end with it. A failed `afterNode`
   * or `afterRun` command is retried three times, 20 seconds apart.
   */
  command?: pulumi.Input<pulumi.Input<string>[]>;
  /** Timeout for the command. Default `"5m"`. */
  timeout?: pulumi.Input<string>;
  /** URL that receives a JSON message, by default for Slack and Mattermost. The upgrade does not wait for it. */
  webhook?: pulumi.Input<string>;
  /** HTTP headers for the webhook, such as `Authorization`. Their values are never printed. */
  headers?: pulumi.Input<Record<string, pulumi.Input<string>>>;
  /** The JSON object that the webhook receives instead. Its strings can have placeholders, such as `{{message}}`. */
  body?: pulumi.Input<object>;
}

/** Commands and webhooks to run at each stage of an upgrade. */
export interface HooksArgs {
  /** After the backup is verified. A failing command stops the run. */
  beforeRun?: pulumi.Input<pulumi.Input<HookArgs>[]>;
  /** Before a node is drained. A failing command stops the run. */
  beforeNode?: pulumi.Input<pulumi.Input<HookArgs>[]>;
  /** After a node is back or has failed. */
  afterNode?: pulumi.Input<pulumi.Input<HookArgs>[]>;
  /** At the end of the run, whatever the outcome. If the run is killed, the next `pulumi up` runs these hooks. */
  afterRun?: pulumi.Input<pulumi.Input<HookArgs>[]>;
}

/** Alerts to silence during an upgrade. */
export interface SilencesArgs {
  /** URL of the Alertmanager. */
  alertmanager: pulumi.Input<string>;
  /** HTTP headers for each request, such as `Authorization` or `X-Scope-OrgID`. Default: none. */
  headers?: pulumi.Input<Record<string, pulumi.Input<string>>>;
  /** One matcher per item, in Alertmanager syntax (including escapes), such as `alertname=~"Kube.*"`. An alert is silenced if all match. */
  matchers: pulumi.Input<pulumi.Input<string>[]>;
}

/** How workers are upgraded. Control-plane nodes are always upgraded one at a time. */
export interface WorkersArgs {
  /**
   * Maximum number of workers to upgrade at once: a positive number, or a percentage of all workers such as `"25%"`
   * (rounded down, at least 1). Workers go in waves of 1, 2, 4, … up to this number, and one always stays available.
   * Default `"25%"`, or 1 with a node hook that runs a command, or with storage that cannot be checked. Unless you set it,
   * a wave stays within one zone.
   */
  parallel?: pulumi.Input<number | string>;
  /**
   * Label selectors, such as `["zone=a", "zone=b"]`. Each group finishes before the next starts. Workers that match
   * no selector go last. Default: one group, ordered by name.
   */
  groups?: pulumi.Input<pulumi.Input<string>[]>;
  /**
   * How long to monitor the cluster after the first worker of a group, and after each group, before continuing. In a
   * cluster without workers, it applies to the first control-plane node. If no changed node ran an application, one
   * more period follows once one does. A workload that first meets a release on the last nodes is watched there for this
   * long, and at least for two minutes. In seconds. Default 0.
   */
  soakSeconds?: pulumi.Input<number | string>;
}

/** How nodes are drained. PodDisruptionBudgets are respected unless `allow` names them with `force-drain`. */
export interface DrainArgs {
  /**
   * Timeout for draining one node, in seconds. It starts again while the remaining pods only wait for an operator, a
   * starting replica or their grace period, up to twelve times or for `waitSeconds`, whichever is longer. With
   * `force-drain`, pods are deleted at this timeout, or after 20 seconds if their PDB cannot open. Default 300.
   */
  timeoutSeconds?: pulumi.Input<number | string>;
  /**
   * The limit of each long wait, in seconds. Before a node is cordoned, the run waits for storage to rebuild and for
   * PodDisruptionBudgets to allow disruptions. Before it evicts pods, it waits for running work, once per owner. After
   * a node's upgrade, it waits for custom resources, and for pods that run but are not ready. The next run
   * continues a wait for running work that was stopped. Default 3600.
   */
  waitSeconds?: pulumi.Input<number | string>;
  /**
   * Owners whose running pods are evicted without waiting for them to finish, as the preview prints them:
   * `"CronJob default/report"`. Default: none.
   */
  interrupt?: pulumi.Input<pulumi.Input<string>[]>;
  /**
   * What to do with pods that have no controller. With `refuse`, the drain waits for those that run to completion, such
   * as CI jobs. Default `refuse`.
   */
  barePods?: pulumi.Input<DrainPolicy>;
  /**
   * What to do with the data that pods keep on their node. `evict` gives up all of it. `refuse` protects every emptyDir
   * volume, and a label selector, as in `leave`, those of its pods. Default: only [known data](workloads.md#a-pod-has-local-data) is protected.
   */
  localData?: pulumi.Input<DrainPolicy> | pulumi.Input<string | Labels | LabelSelectorArgs>;
  /**
   * Pods that are not evicted and go down with the node: `"app=cache"`, a map of labels, or an object with `matchLabels`. Talos 1.12
   * and earlier evicts them anyway. Default: none.
   */
  leave?: pulumi.Input<string | Labels | LabelSelectorArgs>;
  /**
   * Start a replacement on another node before evicting a Deployment's last ready replica, or a pod whose
   * PodDisruptionBudget requires every replica. `true` for all Deployments, or a label selector for their pods, as in
   * `leave`. The run stops if a replacement is not ready after `timeoutSeconds`; one that is still starting also gets its
   * Deployment's `progressDeadlineSeconds`. Needs the permission to patch pods. Default true.
   */
  surge?: pulumi.Input<boolean | string | Labels | LabelSelectorArgs>;
  /**
   * During a run, give the nodes that are still to be upgraded a `PreferNoSchedule` taint, so that evicted pods move
   * to upgraded nodes and are not evicted again. Default true.
   */
  taintWaitingNodes?: pulumi.Input<boolean>;
  /**
   * How long to wait after a node has recovered before the next one is drained, in seconds: for storage or applications
   * whose recovery cannot be checked. If it is set, `workers.parallel` is 1. Default 0.
   */
  pauseSeconds?: pulumi.Input<number | string>;
  /**
   * When a node is drained before its kubelet changes: `never`, for a new `minor` of Kubernetes, or `always`. Kubernetes
   * requires a drain for a new minor. Pods that no other node can run stay where they are, with the pods that serve
   * them. With `minor`, a patch replaces a few pods without downtime, to test the new kubelet. Default `minor`.
   */
  kubelets?: pulumi.Input<"never" | "minor" | "always">;
}

/** Timeouts for each kind of step, in seconds or as a duration such as `"30m"`. */
export interface TimeoutsArgs {
  /** `talosctl health` at the start. Also how long the first `pulumi up` with `clientConfiguration` waits for a new cluster. Default 300. */
  healthSeconds?: pulumi.Input<number | string>;
  /** The etcd snapshot. Default 600. */
  backupSeconds?: pulumi.Input<number | string>;
  /** `talosctl upgrade-k8s`, for the control plane and the manifests. Default 3600, or 120 per node in clusters of more than 30 nodes. */
  kubernetesSeconds?: pulumi.Input<number | string>;
  /** One node, from the start of its upgrade until it is back and in sync, excluding the drain. Default 1800. */
  nodeSeconds?: pulumi.Input<number | string>;
  /** Each verification. Default 600. */
  verifySeconds?: pulumi.Input<number | string>;
  /** Recovery of an upgraded node's ready pods, GPUs and huge pages. Default: the value of `verifySeconds`. */
  recoverySeconds?: pulumi.Input<number | string>;
  /**
   * The whole run. After this time, the run finishes and verifies the current node, starts no other, and stops. The
   * next `pulumi up` continues from there. Set it below the timeout of your CI job. Default: no limit.
   */
  runSeconds?: pulumi.Input<number | string>;
}

/**
 * A period in which changes may start. A node or a `talosctl upgrade-k8s` that is in progress when the window closes is
 * still finished and verified, so leave time for it.
 */
export interface MaintenanceWindowArgs {
  /**
   * Days on which the window opens: `mon`, `tue`, `wed`, `thu`, `fri`, `sat`, `sun`. A stack setting can also have
   * full names, and ranges such as `mon-fri`. Default: every day.
   */
  days?: pulumi.Input<pulumi.Input<Weekday>[]>;
  /** Opening time, such as `22:00`. */
  start: pulumi.Input<string>;
  /** Closing time, such as `05:00`. If it is not after `start`, the window closes on the next day. */
  end: pulumi.Input<string>;
  /** Time zone of `start` and `end`, such as `Europe/Berlin`. Default `UTC`. */
  timeZone?: pulumi.Input<string>;
}

/** The stacks that upgrade first. */
export interface AfterArgs {
  /**
   * Up to 100 stacks with clusters of this package: `organization/project/stack`, or only the stack for one of this
   * project. Their state is read with `pulumi stack export`, which needs none of their secrets.
   */
  stacks: pulumi.Input<pulumi.Input<string>[]>;
  /**
   * How long they must have run the new versions in good health, such as `"1w"`, `"1d12h"` or `"0s"`. Outages of up to
   * 90 minutes each, and of 5% of this time in total, are tolerated. A restart counts as an outage since the previous run.
   * So with hourly runs, one can restart a soak of less than 20 hours. At most 365 days. Default `"7d"`.
   */
  soak?: pulumi.Input<string>;
  /** Let a newer version that has soaked vouch for one that they never ran. Default false. */
  allowNewer?: pulumi.Input<boolean>;
}

/** The Kubernetes Lease that prevents concurrent upgrades of a cluster. */
export interface LeaseArgs {
  /** Default `pulumi-talos-upgrade`. All stacks that upgrade a cluster must use the same name. */
  name?: pulumi.Input<string>;
  /** Default `kube-system`. */
  namespace?: pulumi.Input<string>;
  /**
   * How long after its last renewal the Lease counts as abandoned: 15 to 3600 seconds. A run renews it three times
   * per duration. Increase it if the Kubernetes API is often unreachable. Default 120.
   */
  durationSeconds?: pulumi.Input<number | string>;
  /** How long to wait for another run to finish, in seconds. Default 0: fail immediately. */
  waitSeconds?: pulumi.Input<number | string>;
}

/**
 * Settings for some of the nodes. Set `nodes` or `nodeSelector`, and at least one other field. Several overrides may
 * match a node, unless they give it different values of the same setting.
 */
export interface NodeOverrideArgs {
  /** Names or addresses of the nodes. */
  nodes?: pulumi.Input<pulumi.Input<string>[]>;
  /** Labels of the nodes: `"nvidia.com/gpu.present=true"`, a map of labels, or an object with `matchLabels`. */
  nodeSelector?: pulumi.Input<string | Labels | LabelSelectorArgs>;
  /** Talos version of these nodes. A version older than the running one requires `downgrade-from:<running version>` in `allow`. */
  talosVersion?: pulumi.Input<string>;
  /**
   * Schematic of these nodes, as an object or YAML text. Set at most one of `schematic`, `schematicId` and
   * `installerImage`; it replaces all three top-level arguments. Stored as a secret.
   */
  schematic?: pulumi.Input<string | Readonly<Record<string, unknown>>>;
  /** Schematic ID of these nodes. */
  schematicId?: pulumi.Input<string>;
  /** Installer image of these nodes, without a tag. */
  installerImage?: pulumi.Input<string>;
  /** Reboot mode of these nodes. It also replaces `canaryRebootMode`. */
  rebootMode?: pulumi.Input<RebootMode>;
}

/**
 * The arguments of the resource. All validation errors are reported together, before the cluster is changed. Unknown
 * arguments are rejected.
 */
export interface TalosClusterVersionArgs {
  /**
   * Target Talos version for every node without an override, with or without `v`, such as `1.14.8`. Required for upgrade types `os` and
   * `both`, ignored for `k8s`. It may be several minor versions ahead: the upgrade proceeds hop by hop. A version
   * older than a running one requires `downgrade-from:<running version>` in `allow`, unless it undoes a failed hop. Pre-releases and
   * build suffixes are rejected.
   */
  talosVersion?: pulumi.Input<string>;
  /**
   * Target Kubernetes version, with or without `v`, such as `1.36.8`. Required for upgrade types `k8s` and `both`,
   * ignored for `os`. It may be several minor versions ahead: the upgrade proceeds hop by hop. Downgrades to an
   * earlier minor version are refused.
   */
  kubernetesVersion?: pulumi.Input<string>;
  /**
   * What to upgrade. `os`: Talos only. `k8s`: Kubernetes only. `both` (default): both, with Kubernetes first where
   * either order is supported.
   */
  upgradeType?: pulumi.Input<UpgradeType>;
  /**
   * Content of a talosconfig with the os:admin role. Stored as a secret. Set one of `talosconfig`,
   * `talosconfigPath` and `clientConfiguration`, unless ClusterUpgrade reads it from `clusterStack`. A talosconfig with
   * no context, no endpoints or an expired certificate is rejected.
   */
  talosconfig?: pulumi.Input<string>;
  /**
   * Path of a talosconfig file: absolute, starting with `~/`, or relative to the program's directory. Its content is
   * not stored in the state.
   */
  talosconfigPath?: pulumi.Input<string>;
  /** Credentials to use with `endpoints` instead of a talosconfig. Stored as a secret. */
  clientConfiguration?: pulumi.Input<ClientConfigurationArgs>;
  /** Addresses of the control-plane nodes. Only valid with `clientConfiguration`; a talosconfig has its own. */
  endpoints?: pulumi.Input<pulumi.Input<string>[]>;
  /**
   * The talosconfig context to use. Default: the current context, or the only one. If there are several, a stack's first
   * update upgrades nothing without it.
   */
  context?: pulumi.Input<string>;
  /**
   * Content of a kubeconfig. Stored as a secret. It must belong to the same cluster as the talosconfig. Set at most
   * one of `kubeconfig` and `kubeconfigPath`. Default: the admin kubeconfig from Talos.
   */
  kubeconfig?: pulumi.Input<string | undefined>;
  /**
   * Path of a kubeconfig file: absolute, starting with `~/`, or relative to the program's directory. Its content is
   * not stored in the state.
   */
  kubeconfigPath?: pulumi.Input<string>;
  /**
   * Image Factory schematic for every node, as an object or YAML text. `pulumi up` uploads it if the factory does not
   * have it. Set at most one of `schematic`, `schematicId` and `installerImage`. Stored as a secret. Default: each
   * node keeps its own.
   */
  schematic?: pulumi.Input<string | Readonly<Record<string, unknown>>>;
  /** Image Factory schematic ID for every node (64 hexadecimal digits). Default: each node keeps its own. */
  schematicId?: pulumi.Input<string>;
  /** Installer image for every node, without a tag, such as `ghcr.io/siderolabs/installer`. Default: each node keeps its own. */
  installerImage?: pulumi.Input<string>;
  /** Host of the Image Factory. Default: the one that each node's image came from, otherwise `factory.talos.dev`. */
  factory?: pulumi.Input<string>;
  /** Names or addresses of the nodes on which to upgrade Talos. Default: every node of the cluster. */
  nodes?: pulumi.Input<pulumi.Input<string>[]>;
  /**
   * Labels of the nodes on which to upgrade Talos, instead of `nodes`: `"pool=batch"`, a map of labels, or an object with
   * `matchLabels`. Default: every node of the cluster.
   */
  nodeSelector?: pulumi.Input<string | Labels | LabelSelectorArgs>;
  /**
   * Another Talos version, image or reboot mode for some nodes. At most 100 overrides, with at most 5 different
   * versions. Ignored for upgrade type `k8s`. Default: none.
   */
  overrides?: pulumi.Input<pulumi.Input<NodeOverrideArgs>[]>;
  /**
   * Path of a file that contains the cluster's versions: a cluster profile (`talos.version`,
   * `talos.kubernetes_version`), talhelper's `talconfig.yaml` or `talenv.yaml`, an Omni cluster template, or any
   * YAML file with `talosVersion` and `kubernetesVersion`. Versions that are not set as arguments are read from it.
   * The others are written to it after each hop. Default: none.
   */
  profile?: pulumi.Input<string>;
  /**
   * Also read the schematic from the profile (`talos.factory.schematic_id`). Default false: a preview reports when it
   * differs from the schematic in use.
   */
  profileSchematic?: pulumi.Input<boolean>;
  /**
   * Commit the profile with git after an upgrade updates it. No other file is committed, and nothing is pushed.
   * Default false.
   */
  profileCommit?: pulumi.Input<boolean>;
  /**
   * Path of a YAML file that adds or corrects support matrix entries, absolute or relative to the program's
   * directory. It has the lists `talos`, `kubernetes`, `advisories` and `badReleases`, with the schema of the bundled
   * release data. Default: the built-in matrix only.
   */
  supportMatrix?: pulumi.Input<string>;
  /** Where the etcd backup is stored, and how it is verified. */
  backup?: pulumi.Input<BackupArgs>;
  /** How workers are upgraded. */
  workers?: pulumi.Input<WorkersArgs>;
  /**
   * How nodes reboot. `default` uses kexec where available. `powercycle` goes through the
   * firmware, which is slower but reveals problems that kexec hides.
   */
  rebootMode?: pulumi.Input<RebootMode>;
  /** Reboot mode for the canary node: the first node of each role to boot a new version, which is upgraded alone. Default: `rebootMode`. */
  canaryRebootMode?: pulumi.Input<RebootMode>;
  /**
   * Any text, such as a date. Each new value reboots every selected node once, with all checks of an upgrade. A node that
   * has rebooted or joined since the value was first seen is skipped. The value with which the resource is created requests
   * nothing. Removing it, or going back to one of its last 20 values, cancels the remaining reboots.
   */
  rebootRequest?: pulumi.Input<string>;
  /**
   * Reboot each selected node that has a staged machine configuration (`talosctl apply-config --mode=staged`), before
   * a Kubernetes upgrade. Without it, that upgrade keeps them staged. Needs Talos 1.10. A run first waits 60 seconds, after which `--mode=try` has ended
   * unless it was given a longer timeout. Default: false.
   */
  rebootIfStaged?: pulumi.Input<boolean>;
  /**
   * Return a node to its previous Talos, kubelet or machine configuration if it is unhealthy after the change, if a pod fails on it
   * that works without the change, or if a health check fails after it. The update still fails. kube-proxy, CoreDNS,
   * Flannel and the control plane of a Kubernetes patch are rolled back too. Default: true.
   */
  rollbackOnFailure?: pulumi.Input<boolean>;
  /** How nodes are drained. */
  drain?: pulumi.Input<DrainArgs>;
  /**
   * Pods that may stay unready after an upgrade: `"app=flaky"`, a map of labels, or an object with `matchLabels`. All other pods that
   * were ready on a node must recover before the next node goes down. Default: none.
   */
  brokenPods?: pulumi.Input<string | Labels | LabelSelectorArgs>;
  /**
   * Node resources whose allocatable quantity varies on its own, such as `example.org/spare-cpu`. They are not
   * compared after a node's upgrade. Default: none.
   */
  varyingResources?: pulumi.Input<pulumi.Input<string>[]>;
  /** Timeouts for each kind of step. */
  timeouts?: pulumi.Input<TimeoutsArgs>;
  /**
   * When changes to the cluster may start. Outside these windows, `pulumi preview` still shows what is pending, and
   * `pulumi up` changes nothing. Default: any time.
   */
  maintenanceWindows?: pulumi.Input<pulumi.Input<MaintenanceWindowArgs>[]>;
  /** Do not start a change that is expected to finish after the window closes. Default false. */
  finishInWindow?: pulumi.Input<boolean>;
  /**
   * What `pulumi up` does if changes are pending outside a maintenance window. `fail` (the default): it fails with
   * RUN_STOPPED. `wait`: it succeeds, and the output `gate` says why nothing was upgraded.
   */
  onClosedWindow?: pulumi.Input<"fail" | "wait">;
  /**
   * Upgrade only to versions that these stacks have run, on all nodes and in good health, for the soak time. Until then
   * `pulumi up` succeeds without upgrading, and the output `gate` says why. A rollback and a change of schematic do not
   * wait. A stack or a list of stacks is short for `{ stacks, soak: "7d" }`. Default: none.
   */
  after?: pulumi.Input<string | pulumi.Input<string>[] | AfterArgs>;
  /**
   * Descriptions of your own operators and storage systems, as in [the manual](workloads.md#describe-your-own-operator). One
   * with the name of a bundled add-on replaces it. Write `satisfies AddOn` to have the compiler check one. Default: none.
   */
  addOns?: pulumi.Input<pulumi.Input<AddOn | object>[]>;
  /** Checks that must pass before the first change and before each node. Stored as a secret. Default: none. */
  healthChecks?: pulumi.Input<pulumi.Input<HealthCheckArgs>[]>;
  /** Commands and webhooks to run during an upgrade. Stored as a secret. Default: none. */
  hooks?: pulumi.Input<HooksArgs>;
  /** One Alertmanager silence, or a list of up to 20, for the duration of an upgrade. Stored as a secret. Default: none. */
  silences?: pulumi.Input<SilencesArgs | pulumi.Input<SilencesArgs>[]>;
  /**
   * What to do if a node has the last healthy replica of a Longhorn or Rook Ceph volume. `wait` (default) waits
   * for another replica. `warn` waits only if the storage would block the drain anyway. `off` skips the check.
   */
  storage?: pulumi.Input<"warn" | "wait" | "off">;
  /** The Lease that prevents concurrent upgrades. */
  lease?: pulumi.Input<LeaseArgs>;
  /**
   * Risks that you accept. A refusal or a failure prints the entry that it needs, and [the reference](reference.md#entries-of-allow)
   * says what each one permits, what it risks and when it ends. `@<version>` limits an entry to the upgrade that installs this
   * requested version, as in `force-drain:apps/db@1.13.9`. Only `control-plane-downtime` needs neither a version nor an object.
   * These need `@<version>`: `skip-talos-minor`, `downgrade`, `etcd-minor-crossing`,
   * `unproven-backup`, `prune-manifests`, `downgrade-manifests`, `cluster-changed`,
   * `manual-step` and `small-boot-partition`. These name an object, and apply to every upgrade unless they have a version:
   * `force-drain:<namespace>/<pdb>`, `generic-image:<extension>`, `lose-data:<namespace>/<name>`,
   * `lose-workload:<namespace>/<name>`, `reset-manifest:<kind>/<namespace>/<name>`, `retry-fallback:<node>` and
   * `retry-configuration:<id>`. These always have a version: `overrule:<name>@<version>`, `accept-loss:<signal>@<version>`,
   * `repair-from:<version>`, `downgrade-from:<version>` and `retry-fallback:<version>`. Default: none.
   */
  allow?: pulumi.Input<
    pulumi.Input<
      | Hazard
      | `${Hazard}@${string}`
      | `force-drain:${string}`
      | `generic-image:${string}`
      | `downgrade-from:${string}`
      | `retry-fallback:${string}`
      | `retry-configuration:${string}`
      | `lose-workload:${string}`
      | `lose-data:${string}`
      | `accept-loss:${string}`
      | `reset-manifest:${string}`
      | `overrule:${string}`
      | `repair-from:${string}`
    >[]
  >;
  /**
   * What a preview does if the cluster is unreachable. `fail` (default): report an error. The preview of `pulumi up`
   * leaves that error to the update, which records it for the stacks that follow. `warn`: keep the previous values and
   * plan nothing; `pulumi up` fails before making any change if the requested versions differ from the state,
   * `rebootIfStaged` is set or `rebootRequest` is new. With `clientConfiguration`, the default is `warn` until the cluster
   * has been recorded, because the same program may still have to bootstrap it.
   */
  onUnreachable?: pulumi.Input<"warn" | "fail">;
}

/**
 * A Talos cluster at the requested versions. `pulumi preview --diff` shows the pending changes of the live cluster in the
 * `plan` property. `pulumi up` takes an etcd backup, upgrades and verifies the cluster, and stores the observed
 * state. Creating the resource adopts a running cluster. Deleting it does not change the cluster.
 */
export class TalosClusterVersion extends pulumi.dynamic.Resource {
  /** Lowest Talos version that a node runs. */
  declare public readonly talosVersion: pulumi.Output<string>;
  /** Lowest Kubernetes version that a component or kubelet runs. */
  declare public readonly kubernetesVersion: pulumi.Output<string>;
  /** Every node as last observed, sorted by name. */
  declare public readonly nodes: pulumi.Output<NodeState[]>;
  /** Pending changes, hop by hop, in at most 40 short lines. Empty when nothing is pending. */
  declare public readonly plan: pulumi.Output<string[]>;
  /**
   * The last run that changed the cluster, with its etcd backup; null before the first. If it resumed an interrupted
   * run, it covers both.
   */
  declare public readonly lastUpgrade: pulumi.Output<LastUpgrade | null>;
  /** The talosctl in use, with advice if its version does not suit the cluster; null if none has been needed yet. */
  declare public readonly talosctl: pulumi.Output<TalosctlState | null>;
  /**
   * Nodes that did not come back with their new image. They are not retried until you request another image or
   * list them in `allow`.
   */
  declare public readonly fallbacks: pulumi.Output<FallbackState[]>;
  /** Step-by-step report of the last upgrade; undefined before the first. View it with `npx --no-install pulumi-talos-upgrade report`. */
  declare public readonly report: pulumi.Output<UpgradeReport | undefined>;
  /** Since when the cluster has run its versions, its outages and rejected versions, and how its last run ended. */
  declare public readonly versionHistory: pulumi.Output<VersionHistory | undefined>;
  /** Why `after`, a pause or a maintenance window made the last `pulumi up` wait; undefined if it did not. */
  declare public readonly gate: pulumi.Output<Gate | undefined>;
  /** UID of the kube-system namespace, which identifies the cluster. */
  declare public readonly clusterUid: pulumi.Output<string>;

  constructor(name: string, args: TalosClusterVersionArgs, opts?: pulumi.CustomResourceOptions) {
    assertNodeVersion();
    assertEngine();
    preloadFfi();
    const use = settingsUse(args);
    // ClusterUpgrade adds what its `clusterStack` declares.
    const given: TalosClusterVersionArgs & { readonly __clusterStack?: unknown } = args;
    const { clientConfiguration, endpoints, __clusterStack: clusterStack, ...request } = given;
    const generated =
      clientConfiguration && request.talosconfig === undefined
        ? talosconfigOf(name, clientConfiguration, endpoints ?? [])
        : undefined;
    super(
      shell,
      name,
      {
        ...outputPlaceholders,
        ...secretInputs(args),
        __settingsUse: use,
        __unreadSettings: unreadSafetySettings(args),
        ...markSecrets({
          ...request,
          // Passed through next to a talosconfig, so that validation rejects the combination.
          ...(generated === undefined ? { clientConfiguration, endpoints } : {}),
          talosconfig: request.talosconfig ?? generated,
        }),
        __origins: argumentOrigins({ ...request, talosconfig: request.talosconfig ?? generated }),
        __credentialSources: credentialSources(args),
        // Progress is logged to the resource's row by URN, which Pulumi does not pass to dynamic providers.
        __urn: pulumi.createUrn(
          name,
          resourceType,
          opts?.parent && urnWithoutDependency(opts.parent),
        ),
        // Nor does it pass these. `check` removes them, so they are neither stored nor part of a saved plan.
        __run: {
          isPreview: pulumi.runtime.isDryRun(),
          organization: readOrganization(),
          namespace: use.namespaces.find((each) => each !== pulumi.getProject()),
          owner: configurationOwner(clientConfiguration !== undefined),
          clusterStack,
        },
      },
      pulumi.mergeOptions(
        {
          additionalSecretOutputs: secretOutputs,
          // Otherwise `pulumi up --diff` prints hundreds of lines of report. SDKs without this option ignore it.
          hideDiffs: ["report"],
          aliases: [{ type: legacyResourceType }],
        },
        opts,
      ),
      "talos",
      "Talos",
    );
    if (pulumi.runtime.isDryRun()) this.nodes = this.nodes.apply(unknownIfArgument);
  }
}

/** ClusterUpgrade passes the sources of the credentials that it takes from another stack. */
function credentialSources(args: TalosClusterVersionArgs): object | undefined {
  const { __credentialSources: inherited } = args as { readonly __credentialSources?: object };
  if (args.clientConfiguration === undefined) return inherited;
  return { ...inherited, talosconfig: { kind: "client-configuration" } };
}

/** In the preview of a change, Pulumi gives an output the value of the input of the same name: here, node names. */
function unknownIfArgument(nodes: unknown): NodeState[] {
  const isOutput = Array.isArray(nodes) && nodes.every((node) => typeof node === "object");
  return (isOutput ? nodes : pulumi.unknown) as NodeState[];
}

function readOrganization(): string | undefined {
  try {
    return pulumi.getOrganization();
  } catch {
    // Mocks and older engines provide none.
    return undefined;
  }
}

function assertNodeVersion(): void {
  const problem = describeOldNode();
  if (problem !== undefined) throw programError(problem);
}

/** A copy of the SDK that is not connected to an engine accepts resources silently and registers nothing. */
function assertEngine(): void {
  if (pulumi.runtime.getMonitor() !== undefined) return;
  throw programError(
    "TalosClusterVersion has no connection to Pulumi, so nothing would be upgraded.\n" +
      "Why: the program loads a second copy of @pulumi/pulumi, or runs without pulumi.\n" +
      "Do next: `npm ls @pulumi/pulumi` lists the copies; make all packages use one version. In a unit test, call pulumi.runtime.setMocks first.",
  );
}

/**
 * Pulumi shows it as `pulumi-nodejs:dynamic:Talos` (pulumi/pulumi sdk/go/common/tokens/tokens.go,
 * Type.DisplayName). It is short because progress follows it in the same row.
 */
const resourceType = "pulumi-nodejs:dynamic/talos:Talos";
/** The type that release 667e5c5 stored. */
const legacyResourceType = "pulumi-nodejs:dynamic/talos:TalosClusterVersion";

/**
 * A URN without the dependency that an output carries. Depending on a component means depending on all its children,
 * so two clusters with the same parent would deadlock (pulumi/pulumi sdk/nodejs/runtime/dependsOn.ts).
 */
function urnWithoutDependency({ urn }: pulumi.Resource): Promise<string> {
  return new Promise((resolve) => {
    urn.apply(resolve);
  });
}

/** Pulumi creates outputs only for keys that are present in the properties. */
const outputPlaceholders = {
  talosVersion: undefined,
  kubernetesVersion: undefined,
  nodes: undefined,
  plan: undefined,
  lastUpgrade: undefined,
  talosctl: undefined,
  fallbacks: undefined,
  report: undefined,
  versionHistory: undefined,
  gate: undefined,
  clusterUid: undefined,
};

/**
 * Builds a talosconfig as JSON, which is valid YAML.
 *
 * @internal
 */
export function talosconfigOf(
  context: string,
  access: pulumi.Input<ClientConfigurationArgs>,
  endpoints: NonNullable<TalosClusterVersionArgs["endpoints"]>,
  caller = `TalosClusterVersion "${context}"`,
): pulumi.Output<string> {
  return pulumi.output({ access, endpoints }).apply(({ access: given, endpoints: listed }) => {
    // Stack configuration may provide a string instead of a list.
    const addresses = typeof listed === "string" ? splitNames(listed) : listed;
    const { caCertificate: ca, clientCertificate: crt, clientKey: key } = given;
    const needed = {
      "clientConfiguration.caCertificate": ca,
      "clientConfiguration.clientCertificate": crt,
      "clientConfiguration.clientKey": key,
      endpoints: addresses[0],
    };
    const missing = Object.entries(needed).flatMap(([argument, value]) => (value ? [] : argument));
    // Checked here, because the generated talosconfig uses different field names.
    if (missing.length > 0) {
      throw programError(
        `${caller} is missing ${missing.join(" and ")}. Set clientConfiguration to the output of machine.Secrets from @pulumiverse/talos, and endpoints to the addresses of the control-plane nodes.`,
      );
    }
    const contexts = { [context]: { endpoints: addresses, ca, crt, key } };
    return JSON.stringify({ context, contexts });
  });
}

/** Shown in previews and stored in clear text. A misspelled name is not among them. */
const nonSecretArguments = new Set(argumentsWith(({ value }) => value !== "secret"));

/** Earlier releases stored these in clear text. `requested` repeats arguments that a program may have made secret. */
const secretOutputs = [
  ...["talosconfig", "kubeconfig", "schematic", "backup", "healthChecks", "hooks", "silences"],
  "overrides",
  "requested",
  "__secrets",
];

function markSecrets(given: Readonly<Record<string, unknown>>): Record<string, unknown> {
  const entries = Object.entries(given).map(([name, value]) => {
    if (value === undefined || value === null || nonSecretArguments.has(name)) return [name, value];
    if (name === "overrides" && hasNoSchematic(value)) return [name, value];
    return [name, name === "backup" ? withSecretStores(value) : pulumi.secret(value)];
  });
  return Object.fromEntries(entries) as Record<string, unknown>;
}

/** Pulumi keeps a list secret only as a whole. An output or a misspelled field may hide a schematic. */
function hasNoSchematic(overrides: unknown): boolean {
  const isPlain = (item: unknown): item is object =>
    item instanceof Object && Object.getPrototypeOf(item) === Object.prototype;
  return (
    Array.isArray(overrides) &&
    overrides.every(
      (item) => isPlain(item) && Object.keys(item).every((name) => nonSecretArguments.has(name)),
    )
  );
}

/** A preview shows where the backup is stored. Only store options can contain secrets. */
function withSecretStores(backup: unknown): unknown {
  const isPlain = Object.getPrototypeOf(backup) === Object.prototype;
  if (!isPlain) return pulumi.secret(backup);
  const { stores, ...rest } = backup as BackupArgs;
  return stores === undefined ? rest : { ...rest, stores: pulumi.secret(stores) };
}
