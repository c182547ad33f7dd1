import * as pulumi from "@pulumi/pulumi";
import type { DrainPolicy, Hazard, RebootMode, UpgradeType, Weekday } from "./model/request";
import type { ProofLevel } from "./backup/settings";
import type {
  FallbackState,
  LastUpgrade,
  NodeState,
  TalosctlState,
  UpgradeReport,
} from "./model/state";
import { programError } from "./errors/program-error";
import { splitNames } from "./inputs/coerce";
import { warnOfIgnoredSettings } from "./settings";
import { shell } from "./shell";

/**
 * Access to Talos: the output `clientConfiguration` of `machine.Secrets` from `@pulumiverse/talos`. Base64, as in a
 * talosconfig.
 */
export interface ClientConfigurationArgs {
  caCertificate: pulumi.Input<string>;
  clientCertificate: pulumi.Input<string>;
  clientKey: pulumi.Input<string>;
}

/** A folder on this machine or a mounted one, absolute or relative to the program's folder. */
export interface FolderStoreArgs {
  kind: "folder";
  directory: pulumi.Input<string>;
}

/**
 * A bucket of S3 or a compatible server. Credentials come from the usual chain of the AWS SDK (environment, shared
 * files, the machine's or the pod's identity), never from an argument.
 */
export interface S3StoreArgs {
  kind: "s3";
  bucket: pulumi.Input<string>;
  /** Prefix of every key. Default: none. */
  prefix?: pulumi.Input<string>;
  /** Default: from the AWS settings. */
  region?: pulumi.Input<string>;
  /** URL of a server other than AWS. */
  endpoint?: pulumi.Input<string>;
  /** `https://host/bucket/key` instead of `https://bucket.host/key`. Default: true with an endpoint. */
  pathStyle?: pulumi.Input<boolean>;
  /** Default `none`: the bucket's own setting. */
  serverSideEncryption?: pulumi.Input<"none" | "s3" | "kms">;
  /** With `kms`. Default: the account's key. */
  kmsKeyId?: pulumi.Input<string>;
}

/** A store of your own: a module whose export `openStore(options)` gives a BackupStore. */
export interface ModuleStoreArgs {
  kind: "module";
  /**
   * A path that begins with a dot is relative to the program's folder. Anything else is a package, which `require`
   * must find too.
   */
  module: pulumi.Input<string>;
  options?: pulumi.Input<Record<string, unknown>>;
}

/** How to encrypt backups with age. Set one of the two. */
export interface BackupEncryptionArgs {
  /** Public keys `age1…`. */
  recipients?: pulumi.Input<pulumi.Input<string>[]>;
  /** A file on this machine whose first line is the passphrase. */
  passphrasePath?: pulumi.Input<string>;
}

/** Which backups to keep: those that match any rule. Set at least `newest` or `days`. */
export interface RetentionArgs {
  /** Keep this many of the newest. */
  newest?: pulumi.Input<number>;
  /** Keep all of the last this many days. */
  days?: pulumi.Input<number>;
  /** Keep the newest of each pair of Talos and Kubernetes versions. Default false. */
  perVersionPair?: pulumi.Input<boolean>;
}

/** Where the etcd backup of a run goes, and how thoroughly it is proven. */
export interface BackupArgs {
  /**
   * Folder, absolute or relative to the program's folder. It contains every Secret of the cluster and has mode
   * 0700. Default: `talos-backups` beside the program, which git ignores. Required in a CI job (`CI`,
   * `PULUMI_CI_SYSTEM`, `TF_BUILD` or the like is set). A folder that does not outlive the run, such as /tmp, dist
   * or an emptyDir volume, and one that cannot be written are refused.
   */
  directory?: pulumi.Input<string>;
  /**
   * How thoroughly to prove the snapshot before the first change. `checksum`: its size, etcd's own checksum, and
   * that it opens. `read`: it is read from its first write to its last, and its members, its revision and its
   * number of objects of each kind are compared with the live cluster. `restore`: it is restored besides, by
   * etcdutl and etcd of this machine, and what is served then is compared. Default `read`.
   */
  proof?: pulumi.Input<ProofLevel>;
  /**
   * Where to keep backups. Each is read back before the first change. Default: only `directory`. If you set stores and
   * `directory` is not one of them, the backup is there only until the stores have it.
   */
  stores?: pulumi.Input<(FolderStoreArgs | S3StoreArgs | ModuleStoreArgs)[]>;
  /** How many of the stores must have the backup before the first change. Default: all. */
  storesRequired?: pulumi.Input<number>;
  /** Default: no encryption. Without it, machine configurations go to no store outside this machine. */
  encryption?: pulumi.Input<BackupEncryptionArgs>;
  /**
   * Use a proven backup again if it is younger than this and has the same cluster, versions and level. Default:
   * always take a new one.
   */
  maxAgeSeconds?: pulumi.Input<number>;
  /** Default: keep all backups. */
  retention?: pulumi.Input<RetentionArgs>;
}

/** Kubernetes' own form. */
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
 * A condition of your own. It has `apiVersion`, `kind` and `expr`, or `prometheus`, or `command`. What cannot be
 * answered does not pass.
 */
export interface HealthCheckArgs {
  /** Such as `ceph.rook.io/v1`. */
  apiVersion?: pulumi.Input<string>;
  /** Such as `CephCluster`. */
  kind?: pulumi.Input<string>;
  /** Default: all objects of the kind. */
  name?: pulumi.Input<string>;
  /** Default: all namespaces. */
  namespace?: pulumi.Input<string>;
  /** `"tier=critical"`, or an object with `matchLabels` and `matchExpressions`. */
  labelSelector?: pulumi.Input<string | LabelSelectorArgs>;
  /** CEL over `object`, `spec`, `status` and `metadata`, which must be true for each object. */
  expr?: pulumi.Input<string>;
  /** A query whose results must be `"empty"`, `{ below: 5 }` or `{ above: 0 }`. */
  prometheus?: pulumi.Input<{
    url: pulumi.Input<string>;
    query: pulumi.Input<string>;
    expect: pulumi.Input<
      "empty" | { below: pulumi.Input<number> } | { above: pulumi.Input<number> }
    >;
  }>;
  /** A program with its arguments that ends with 0. No shell reads it. */
  command?: pulumi.Input<pulumi.Input<string>[]>;
  /** How long it may fail before it ends the run, such as `"90s"`. Default `"10m"`. */
  timeout?: pulumi.Input<string>;
  /** What messages call it. */
  description?: pulumi.Input<string>;
  /** Do not ask it once the hooks `beforeRun` have run. Default false. */
  skipAfterPreHooks?: pulumi.Input<boolean>;
}

/** Either `command` or `webhook`. */
export interface HookArgs {
  /** A program with its arguments. No shell reads it. */
  command?: pulumi.Input<pulumi.Input<string>[]>;
  /** Longest time for the command. Default `"5m"`. */
  timeout?: pulumi.Input<string>;
  /** Address that gets a JSON message, as Slack and Mattermost take it. The upgrade does not wait for it. */
  webhook?: pulumi.Input<string>;
}

/** What to run at each moment of an upgrade. */
export interface HooksArgs {
  /** Once the backup is proven. A command that fails ends the run. */
  beforeRun?: pulumi.Input<pulumi.Input<HookArgs>[]>;
  /** Before a node is drained. A command that fails ends the run there. */
  beforeNode?: pulumi.Input<pulumi.Input<HookArgs>[]>;
  /** When the node is back, or failed. */
  afterNode?: pulumi.Input<pulumi.Input<HookArgs>[]>;
  /** At the end, however it is. If the run is killed, the next `pulumi up` makes up for it. */
  afterRun?: pulumi.Input<pulumi.Input<HookArgs>[]>;
}

/** Alerts to silence while an upgrade is at work. */
export interface SilencesArgs {
  /** Address of the Alertmanager. */
  alertmanager: pulumi.Input<string>;
  /** One per item, with Alertmanager's syntax and escapes, such as `alertname=~"Kube.*"`. An alert is silent if all match. */
  matchers: pulumi.Input<pulumi.Input<string>[]>;
}

/** How workers are upgraded. Control-plane nodes always go one at a time. */
export interface WorkersArgs {
  /**
   * At most this many at once: a number from 1 on, or a share of all workers such as `"25%"`, rounded down, at
   * least 1. Default 1.
   */
  parallel?: pulumi.Input<number | string>;
  /**
   * Label selectors, such as `["zone=a", "zone=b"]`: one group is finished before the next starts. Workers that
   * no selector matches come last. Default: one group, in the order of the names.
   */
  groups?: pulumi.Input<pulumi.Input<string>[]>;
  /**
   * How long to watch the first upgraded worker of a group, and each group, before the next worker. In a cluster
   * without workers: the first control-plane node. In seconds, default 0.
   */
  soakSeconds?: pulumi.Input<number>;
}

/** How to drain a node before it goes down. Disruption budgets are respected, unless `allow` has `force-drain`. */
export interface DrainArgs {
  /**
   * Time to drain one node, in seconds. It is granted up to twelve times while the remaining pods only wait for an
   * operator, a starting replica or their grace period. Default 300.
   */
  timeoutSeconds?: pulumi.Input<number>;
  /**
   * Longest wait before a node is cordoned, in seconds: for storage that is rebuilding, a PodDisruptionBudget that
   * will reopen, or a pod that is about to finish. Default 3600.
   */
  waitSeconds?: pulumi.Input<number>;
  /**
   * What to do with pods that no controller recreates. With `refuse`, those that run to completion, such as CI jobs,
   * are waited for. Default `refuse`.
   */
  barePods?: pulumi.Input<DrainPolicy>;
  /** What to do with pods that have emptyDir volumes, whose data is lost. Default `evict`. */
  localData?: pulumi.Input<DrainPolicy>;
  /**
   * Pods that stay and go down with the node: `"app=cache"`, or an object with `matchLabels`. Up to 1.12 Talos
   * evicts them all the same. Default: none.
   */
  leave?: pulumi.Input<string | LabelSelectorArgs>;
}

/** Longest time for each kind of step, in seconds. */
export interface TimeoutsArgs {
  /** `talosctl health` at the start. Default 300. */
  healthSeconds?: pulumi.Input<number>;
  /** The etcd snapshot. Default 600. */
  backupSeconds?: pulumi.Input<number>;
  /** `talosctl upgrade-k8s` on the whole cluster. Default 3600, in clusters of more than 30 nodes 120 for each. */
  kubernetesSeconds?: pulumi.Input<number>;
  /** One node, from the start of its upgrade until it is back and in sync, the drain not included. Default 1800. */
  nodeSeconds?: pulumi.Input<number>;
  /** Each verification. Default 600. */
  verifySeconds?: pulumi.Input<number>;
  /** Until an upgraded node has its ready pods, GPUs and huge pages back. Default: as `verifySeconds`. */
  recoverySeconds?: pulumi.Input<number>;
  /**
   * The whole run. When it is over, the run starts no new node, finishes and verifies the current one, and ends
   * with what was reached. The next `pulumi up` continues. Choose it shorter than the limit of the CI job. Default:
   * no limit.
   */
  runSeconds?: pulumi.Input<number>;
}

/**
 * When new changes may start. When it closes, the current node or Kubernetes upgrade is still finished and
 * verified, so leave time for it.
 */
export interface MaintenanceWindowArgs {
  /** Days on which it opens: `mon`, `tue`, `wed`, `thu`, `fri`, `sat`, `sun`. Default: every day. */
  days?: pulumi.Input<pulumi.Input<Weekday>[]>;
  /** When it opens, such as `22:00`. */
  start: pulumi.Input<string>;
  /** When it closes, such as `05:00`. If that is not after the start, it means the next day. */
  end: pulumi.Input<string>;
  /** Time zone of both, such as `Europe/Berlin`. Default `UTC`. */
  timeZone?: pulumi.Input<string>;
}

/** The Kubernetes Lease that allows one upgrade of a cluster at a time. */
export interface LeaseArgs {
  /** Default `pulumi-talos-upgrade`. Everyone who upgrades a cluster must use the same one. */
  name?: pulumi.Input<string>;
  /** Default `kube-system`. */
  namespace?: pulumi.Input<string>;
  /**
   * This long after its last renewal the lease counts as abandoned: 15 to 3600 seconds. A run renews it every third
   * of that. Raise it if the Kubernetes API is often unreachable. Default 120.
   */
  durationSeconds?: pulumi.Input<number>;
  /** How long to wait for another run to finish, in seconds. Default 0: fail at once. */
  waitSeconds?: pulumi.Input<number>;
}

/**
 * The request. Every mistake in it is reported at once, by argument, before the cluster is touched. Names that are
 * not listed here are mistakes too.
 */
export interface TalosClusterVersionArgs {
  /**
   * The requested Talos version for every node, with or without `v`: `1.13.0`. Required for the upgrade types `os`
   * and `both`, ignored for `k8s`. It may be many minors ahead: the plan goes hop by hop. A version below a running
   * one needs the hazard `downgrade`; pre-releases and versions with a build suffix are mistakes.
   */
  talosVersion?: pulumi.Input<string>;
  /**
   * The requested Kubernetes version, with or without `v`: `1.35.1`. Required for the upgrade types `k8s` and
   * `both`, ignored for `os`. It may be many minors ahead: the plan goes hop by hop. A minor below a running one is
   * refused.
   */
  kubernetesVersion?: pulumi.Input<string>;
  /**
   * `os`: Talos only. `k8s`: Kubernetes only. `both` (default): both, Kubernetes first wherever both orders are
   * possible.
   */
  upgradeType?: pulumi.Input<UpgradeType>;
  /**
   * Content of a talosconfig with the role os:admin; kept as a secret. Exactly one of this and `talosconfigPath` is
   * required. One without context, without endpoints or with an expired certificate is an error.
   */
  talosconfig?: pulumi.Input<string>;
  /**
   * Path of a talosconfig file: absolute, starting with `~/`, or relative to the program's folder. Its content does
   * not enter the state.
   */
  talosconfigPath?: pulumi.Input<string>;
  /** In place of a talosconfig, with `endpoints`; kept as a secret. */
  clientConfiguration?: pulumi.Input<ClientConfigurationArgs>;
  /** Addresses of the control-plane nodes. Only with `clientConfiguration`: a talosconfig has its own. */
  endpoints?: pulumi.Input<pulumi.Input<string>[]>;
  /** Context of the talosconfig. Default: its current context, or its only one. */
  context?: pulumi.Input<string>;
  /**
   * Content of a kubeconfig; kept as a secret. Default: the admin kubeconfig from Talos. One of another
   * cluster than the talosconfig is refused. Set at most one of this and `kubeconfigPath`.
   */
  kubeconfig?: pulumi.Input<string | undefined>;
  /**
   * Path of a kubeconfig file: absolute, starting with `~/`, or relative to the program's folder. Its content does
   * not enter the state.
   */
  kubeconfigPath?: pulumi.Input<string>;
  /**
   * Image-factory schematic for every node, as a customization: an object or YAML text. If the factory does not
   * know it, `pulumi up` posts it there. Set at most one of this, `schematicId` and `installerImage`. Kept as a
   * secret. Default: each node keeps its own.
   */
  schematic?: pulumi.Input<string | Readonly<Record<string, unknown>>>;
  /** The same by id, 64 hexadecimal digits. Default: each node keeps its own. */
  schematicId?: pulumi.Input<string>;
  /** Installer image without tag for every node: `ghcr.io/siderolabs/installer`. Default: each node keeps its own. */
  installerImage?: pulumi.Input<string>;
  /** Host of the image factory. Default: the one that each node's image came from, else `factory.talos.dev`. */
  factory?: pulumi.Input<string>;
  /** Names or addresses of the nodes on which to upgrade Talos. Default: every node of the cluster. */
  nodes?: pulumi.Input<pulumi.Input<string>[]>;
  /**
   * Path of a file that names the versions of the cluster: a cluster profile (`talos.version`,
   * `talos.kubernetes_version`), talhelper's `talconfig.yaml` or `talenv.yaml`, an Omni cluster template, or any
   * YAML with `talosVersion` and `kubernetesVersion`. A version that you do not set as an argument comes from
   * there; a finished upgrade writes the others into it. Default: none.
   */
  profile?: pulumi.Input<string>;
  /**
   * Also take the schematic from the profile, `talos.factory.schematic_id`. Default false: a preview says where it
   * differs from the one that counts.
   */
  profileSchematic?: pulumi.Input<boolean>;
  /**
   * Commit the profile with your git once an upgrade has written it. Nothing else is committed, and nothing is
   * pushed. Default false.
   */
  profileCommit?: pulumi.Input<boolean>;
  /**
   * Path of a YAML file with newer or corrected entries of the support matrix, absolute or relative to the
   * program's folder: lists `talos` (minor, latest, hosts, kubernetes, etcd, upgradeApi, installers) and
   * `kubernetes` (minor, latest, kubeletSkew, removedApis). Default: only what this release knows.
   */
  supportMatrix?: pulumi.Input<string>;
  /** Where the etcd backup goes. */
  backup?: pulumi.Input<BackupArgs>;
  /** How workers are upgraded. */
  workers?: pulumi.Input<WorkersArgs>;
  /**
   * How nodes reboot into their new system: `default` by kexec if they can, `powercycle` through the firmware,
   * which is slower but shows problems that kexec hides.
   */
  rebootMode?: pulumi.Input<RebootMode>;
  /** The same for the first node of each role that boots a new version, alone. Default: `rebootMode`. */
  canaryRebootMode?: pulumi.Input<RebootMode>;
  /** How nodes are drained. */
  drain?: pulumi.Input<DrainArgs>;
  /**
   * Pods that may stay unready after an upgrade: `"app=flaky"`, or an object with `matchLabels`. The upgrade waits
   * for all others that were ready on a node before the next node goes down. Default: none.
   */
  brokenPods?: pulumi.Input<string | LabelSelectorArgs>;
  /**
   * Node resources whose allocatable amount changes by itself, such as `example.org/spare-cpu`. They are not compared
   * after a node's upgrade. Default: none.
   */
  varyingResources?: pulumi.Input<pulumi.Input<string>[]>;
  /** How long each kind of step may take. */
  timeouts?: pulumi.Input<TimeoutsArgs>;
  /**
   * When changes of the cluster may start. Outside them `pulumi preview` still shows what is pending, and a `pulumi
   * up` that would change the cluster fails before it does. Default: always.
   */
  maintenanceWindows?: pulumi.Input<pulumi.Input<MaintenanceWindowArgs>[]>;
  /** Also start no change that is not expected to be done before the window closes. Default false. */
  finishInWindow?: pulumi.Input<boolean>;
  /** Conditions that must hold before the first change and before each node. Kept as a secret. Default: none. */
  healthChecks?: pulumi.Input<pulumi.Input<HealthCheckArgs>[]>;
  /** Commands and webhooks of your own. Kept as a secret. Default: none. */
  hooks?: pulumi.Input<HooksArgs>;
  /** Kept as a secret. Default: no alert is silenced. */
  silences?: pulumi.Input<SilencesArgs>;
  /**
   * What to do if a volume of Longhorn or Rook Ceph would lose its last good copy with a node. `warn` (default)
   * waits only where the storage would block the drain anyway, `wait` always waits for another copy, `off` does not check.
   */
  storage?: pulumi.Input<"warn" | "wait" | "off">;
  /** The lease that prevents two upgrades at once. */
  lease?: pulumi.Input<LeaseArgs>;
  /**
   * Hazards that you accept: `control-plane-downtime`, `skip-talos-minor`, `downgrade`, `etcd-minor-crossing`,
   * `force-drain`, `unproven-backup`, `generic-image`, `prune-manifests`, `downgrade-manifests`, `cluster-changed`,
   * `manual-step`. A plan with one that is not listed is refused with the command to run. `retry-fallback:<node>`
   * retries the same image on a node that fell back. Default: none.
   */
  allow?: pulumi.Input<pulumi.Input<Hazard | `retry-fallback:${string}`>[]>;
  /**
   * What a preview does if it cannot reach the cluster. `warn` (default): it keeps the old values and plans
   * nothing, and an `up` with requested versions that differ from the state fails before it changes anything.
   * `fail`: it is an error.
   */
  onUnreachable?: pulumi.Input<"warn" | "fail">;
}

/**
 * A Talos cluster at the requested versions. `pulumi preview` shows what is pending on the live cluster as the
 * property `plan`; `pulumi up` takes an etcd backup, upgrades, verifies, and stores what is really there. Creating
 * it on a running cluster adopts that cluster; deleting it touches nothing on the cluster.
 */
export class TalosClusterVersion extends pulumi.dynamic.Resource {
  /** Lowest Talos version that a node runs. */
  declare public readonly talosVersion: pulumi.Output<string>;
  /** Lowest Kubernetes version that a component or kubelet runs. */
  declare public readonly kubernetesVersion: pulumi.Output<string>;
  /** Every node as it was seen last, sorted by name. */
  declare public readonly nodes: pulumi.Output<NodeState[]>;
  /** What is pending, hop by hop, in at most 40 short lines; empty when nothing is pending. */
  declare public readonly plan: pulumi.Output<string[]>;
  /**
   * The last run that changed something, with its etcd backup; null before the first. One that went on from a run
   * that ended early tells of both.
   */
  declare public readonly lastUpgrade: pulumi.Output<LastUpgrade | null>;
  /** The talosctl in use, with advice if it does not fit the cluster; null if none was needed yet. */
  declare public readonly talosctl: pulumi.Output<TalosctlState | null>;
  /**
   * Nodes that did not come back with their new image. They are not retried until you request another image or
   * `allow` names them.
   */
  declare public readonly fallbacks: pulumi.Output<FallbackState[]>;
  /** How the last upgrade went, step by step; undefined before the first. `pulumi-talos-upgrade report` shows it. */
  declare public readonly report: pulumi.Output<UpgradeReport | undefined>;
  /** UID of the namespace kube-system: the cluster's identity. */
  declare public readonly clusterUid: pulumi.Output<string>;

  constructor(name: string, args: TalosClusterVersionArgs, opts?: pulumi.CustomResourceOptions) {
    assertEngine();
    const { clientConfiguration, endpoints, ...request } = args;
    const generated =
      clientConfiguration && request.talosconfig === undefined
        ? talosconfigOf(name, clientConfiguration, endpoints ?? [])
        : undefined;
    super(
      shell,
      name,
      {
        ...noOutputYet,
        ...keptSecret({
          ...request,
          // Beside a talosconfig each is a mistake, and told as one.
          ...(generated === undefined ? { clientConfiguration, endpoints } : {}),
          talosconfig: request.talosconfig ?? generated,
        }),
        // Progress reaches the resource's row only with its URN, which Pulumi does not tell to dynamic providers.
        __urn: pulumi.createUrn(name, resourceType, opts?.parent && urnAlone(opts.parent)),
      },
      pulumi.mergeOptions(
        {
          additionalSecretOutputs: secretOutputs,
          // Otherwise `pulumi up --diff` ends with hundreds of lines of it. SDKs without this option ignore it.
          hideDiffs: ["report"],
          aliases: [{ type: firstResourceType }],
        },
        opts,
      ),
      "talos",
      "Talos",
    );
    warnOfIgnoredSettings(name, args);
  }
}

/** A copy of the SDK that no engine knows takes resources, registers nothing and reports no error. */
function assertEngine(): void {
  if (pulumi.runtime.getMonitor() !== undefined) return;
  throw programError(
    "TalosClusterVersion has no connection to Pulumi, so nothing would be upgraded.\n" +
      "Why: the program loads a second copy of @pulumi/pulumi, or runs without pulumi.\n" +
      "Do next: `npm ls @pulumi/pulumi` shows the copies; give all packages one version. In a unit test call pulumi.runtime.setMocks first.",
  );
}

/**
 * Pulumi shows it as `pulumi-nodejs:dynamic:Talos` (pulumi/pulumi sdk/go/common/tokens/tokens.go,
 * Type.DisplayName). It is short because progress follows it in the same row.
 */
const resourceType = "pulumi-nodejs:dynamic/talos:Talos";
/** As release 667e5c5 stored it. */
const firstResourceType = "pulumi-nodejs:dynamic/talos:TalosClusterVersion";

/**
 * A URN without the dependency that an output carries. Depending on a component means on all its children: two
 * clusters below one parent would wait for each other for ever (pulumi/pulumi sdk/nodejs/runtime/dependsOn.ts).
 */
function urnAlone({ urn }: pulumi.Resource): Promise<string> {
  return new Promise((resolve) => {
    urn.apply(resolve);
  });
}

/** Only what stands in the properties becomes an output. */
const noOutputYet = {
  talosVersion: undefined,
  kubernetesVersion: undefined,
  nodes: undefined,
  plan: undefined,
  lastUpgrade: undefined,
  talosctl: undefined,
  fallbacks: undefined,
  report: undefined,
  clusterUid: undefined,
};

/** JSON is YAML, too. */
function talosconfigOf(
  context: string,
  access: pulumi.Input<ClientConfigurationArgs>,
  endpoints: NonNullable<TalosClusterVersionArgs["endpoints"]>,
): pulumi.Output<string> {
  return pulumi.output({ access, endpoints }).apply(({ access: given, endpoints: listed }) => {
    // Stack configuration may give text in place of a list.
    const addresses = typeof listed === "string" ? splitNames(listed) : listed;
    const { caCertificate: ca, clientCertificate: crt, clientKey: key } = given;
    const needed = {
      "clientConfiguration.caCertificate": ca,
      "clientConfiguration.clientCertificate": crt,
      "clientConfiguration.clientKey": key,
      endpoints: addresses[0],
    };
    const missing = Object.entries(needed).flatMap(([argument, value]) => (value ? [] : argument));
    // The talosconfig that comes of it has other names for them.
    if (missing.length > 0) {
      throw programError(
        `TalosClusterVersion "${context}" lacks ${missing.join(" and ")}. Give clientConfiguration as machine.Secrets of @pulumiverse/talos has it, and the addresses of the control-plane nodes as endpoints.`,
      );
    }
    const contexts = { [context]: { endpoints: addresses, ca, crt, key } };
    return JSON.stringify({ context, contexts });
  });
}

/**
 * Arguments that may be read in previews and in the state. All others are kept secret, also new ones until they are
 * known to hold no access, key, token or address with a password.
 */
const open: ReadonlySet<string> = new Set<keyof TalosClusterVersionArgs>([
  "talosVersion",
  "kubernetesVersion",
  "upgradeType",
  "talosconfigPath",
  "endpoints",
  "context",
  "kubeconfigPath",
  "schematicId",
  "installerImage",
  "factory",
  "nodes",
  "profile",
  "profileSchematic",
  "profileCommit",
  "supportMatrix",
  "workers",
  "rebootMode",
  "canaryRebootMode",
  "drain",
  "brokenPods",
  "varyingResources",
  "timeouts",
  "maintenanceWindows",
  "finishInWindow",
  "storage",
  "lease",
  "allow",
  "onUnreachable",
]);

/** Earlier releases stored them in clear text. `requested` repeats arguments that a program may have made secret. */
const secretOutputs = [
  ...["talosconfig", "kubeconfig", "schematic", "backup", "healthChecks", "hooks", "silences"],
  "requested",
];

function keptSecret(given: Readonly<Record<string, unknown>>): Record<string, unknown> {
  const entries = Object.entries(given).map(([name, value]) => {
    if (value === undefined || value === null || open.has(name)) return [name, value];
    return [name, name === "backup" ? withSecretStores(value) : pulumi.secret(value)];
  });
  return Object.fromEntries(entries) as Record<string, unknown>;
}

/** A preview shows where a backup goes; only the options of a store may hold a secret. */
function withSecretStores(backup: unknown): unknown {
  const isPlain = Object.getPrototypeOf(backup) === Object.prototype;
  if (!isPlain) return pulumi.secret(backup);
  const { stores, ...rest } = backup as BackupArgs;
  return stores === undefined ? rest : { ...rest, stores: pulumi.secret(stores) };
}
