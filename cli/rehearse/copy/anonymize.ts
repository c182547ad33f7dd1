import { fieldsOf, isFields } from "../../../provider/model/fields";
import type { AllowEntry, Request } from "../../../provider/model/request";
import { nameOf } from "../../../provider/model/text";
import { parseBuildVersion } from "../../../provider/model/version";
import { groupReader } from "../../../provider/plan/requested";
import { defaultDurations } from "../../../simulator/cluster/create-cluster";
import { platforms } from "../../../simulator/cluster/factory/registry";
import type { SavedReleases } from "../saved-releases";
import { publicFactory } from "./build-cluster";
import { requestOf } from "./copy-request";
import { isCoreDns } from "./install-workloads";
import { withoutNames } from "./not-simulated";
import type { ClusterCopy, CopiedNode, CopiedWorkload } from "./schema";
import { selectionArguments } from "./copy-selection";
import { formatSavedChange, parseSavedChange } from "../saved-plan";

type Rename = (name: string) => string;

type Names = Readonly<Record<"node" | "namespace" | "workload" | "pdb" | "schematic", Rename>>;

/**
 * The same cluster without its names. The result is built field by field: every text is
 * a constant of ours, a numbered placeholder or an upstream version, and a field added later stays out until it is
 * listed here.
 */
export function anonymized(copy: ClusterCopy): ClusterCopy {
  const request = requestOf(copy);
  const names = placeholders(copy);
  const anonymous: ClusterCopy = {
    version: copy.version,
    ...(copy.toolVersion !== undefined && { toolVersion: release(copy.toolVersion) }),
    cluster: "cluster",
    arguments: {
      ...anonymousArguments(request, names),
      ...selectionArguments(
        request,
        copy.nodes.map((node) => ({ ...node, address: "" })),
        names,
      ),
    },
    nodes: copy.nodes.map((node) => anonymousNode(node, request, names)),
    workloads: copy.workloads.map((workload) => anonymousWorkload(workload, names)),
    pdbs: copy.pdbs?.map((pdb) => ({
      namespace: names.namespace(pdb.namespace),
      name: names.pdb(pdb.name),
      allowedDisruptions: pdb.allowedDisruptions,
      releasesOnCordon: pdb.releasesOnCordon,
      letsUnreadyGo: pdb.letsUnreadyGo,
      hasUnrelatedWorkloads: pdb.hasUnrelatedWorkloads,
    })),
    notSimulated: copy.notSimulated?.map(withoutNames),
    pinnedEtcd: copy.pinnedEtcd,
    releases: copy.releases && anonymousReleases(copy.releases),
    plan: copy.plan.map((line) => {
      const { node, from, to } = parseSavedChange(line);
      const name = node === undefined ? undefined : names.node(node);
      return formatSavedChange({ node: name, from: release(from), to: release(to) });
    }),
    durations: Object.fromEntries(
      Object.entries(copy.durations).filter(([step]) => Object.hasOwn(defaultDurations, step)),
    ),
  };
  // Drops the fields that are undefined.
  return JSON.parse(JSON.stringify(anonymous)) as ClusterCopy;
}

function placeholders({ nodes }: ClusterCopy): Names {
  // Nodes are upgraded in the order of their names, which the placeholders must keep.
  const digits = String(nodes.length).length;
  const node = numbering((number) => `node-${number.padStart(digits, "0")}`);
  for (const name of nodes.map((each) => each.name).sort()) node(name);
  const namespace = numbering((number) => `namespace-${number}`);
  return {
    node,
    namespace: (name) => (name === "kube-system" ? "kube-system" : namespace(name)),
    workload: numbering((number) => `workload-${number}`),
    pdb: numbering((number) => `pdb-${number}`),
    // Anyone who knows a schematic's ID can download its content from the factory.
    schematic: numbering((number) => number.padStart(64, "0")),
  };
}

function numbering(format: (number: string) => string): Rename {
  const known = new Map<string, string>();
  return (name) => {
    const placeholder = known.get(name) ?? format(String(known.size + 1));
    known.set(name, placeholder);
    return placeholder;
  };
}

/** Without the suffix of a custom build. */
function release(version: string): string {
  return parseBuildVersion(version)?.release ?? "0.0.0";
}

const upstreamRange = /^(?:[\d\s.<>=*x|^~]|-(?:alpha|beta|rc)\b|-)*$/;
const isUpstream = (range: string): boolean => upstreamRange.test(range);

/** Their schema allows text in versions and ranges only, where a user's support matrix may name custom builds. */
function anonymousReleases({ talos, kubernetes, badReleases }: SavedReleases): SavedReleases {
  return {
    talos: talos.map(({ etcdVersions, ...entry }) => ({
      ...entry,
      latest: release(entry.latest),
      ...(etcdVersions &&
        Object.entries(etcdVersions).flat().every(isUpstream) && { etcdVersions }),
    })),
    kubernetes: kubernetes.map(({ minor, latest, kubeletSkew }) => ({
      minor,
      latest: release(latest),
      kubeletSkew,
    })),
    badReleases: badReleases.filter(({ from, to, kubernetes = "", etcd = "" }) =>
      [from, to, kubernetes, etcd].every(isUpstream),
    ),
  };
}

type Arguments = ClusterCopy["arguments"];

/** The arguments that stand for a field in an anonymous copy. `selection`: `selectionArguments` renames it. */
type Treatment = ((request: Request, names: Names) => Arguments) | "selection" | "dropped";

const seconds = (ms: number | undefined): number | undefined => (ms ? ms / 1_000 : undefined);

/** A new field of `Request` does not compile until it is listed here. Drop whatever could hold a name. */
const treatments: Readonly<Record<keyof Request, Treatment>> = {
  upgradeType: ({ upgradeType }) => ({ upgradeType }),
  talosVersion: ({ talosVersion: to }) => ({ talosVersion: to && release(to) }),
  kubernetesVersion: ({ kubernetesVersion: to }) => ({ kubernetesVersion: to && release(to) }),
  schematicId: ({ schematicId: id }, names) => ({ schematicId: id && names.schematic(id) }),
  workersParallel: ({ workersParallel: parallel }) => {
    if (parallel.isDefault) return {};
    const value = parallel.kind === "count" ? parallel.count : `${parallel.percent}%`;
    return { workers: { parallel: value } };
  },
  workerGroups: ({ workerGroups: groups }) =>
    groups.length === 0 ? {} : { workers: { groups: groups.map((_, index) => `group=${index}`) } },
  soakMs: ({ soakMs }) => ({ workers: { soakSeconds: seconds(soakMs) } }),
  rebootMode: ({ rebootMode }) => ({ rebootMode }),
  canaryRebootMode: ({ canaryRebootMode }) => ({ canaryRebootMode }),
  rebootIfStaged: ({ rebootIfStaged }) => ({ rebootIfStaged }),
  rollbackOnFailure: ({ rollbackOnFailure }) => ({ rollbackOnFailure }),
  rebootRequest: "dropped",
  storedReboot: "dropped",
  drain: ({ drain }) => ({
    drain: {
      timeoutSeconds: seconds(drain.timeoutMs),
      waitSeconds: seconds(drain.waitMs),
      // Running work is not copied.
      interrupt: undefined,
      surge: drain.surge !== undefined,
      barePods: drain.barePods,
      localData: typeof drain.localData === "object" ? "refuse" : drain.localData,
    } satisfies OneForEach<Request["drain"]>,
  }),
  nodePauseMs: ({ nodePauseMs }) => ({ drain: { pauseSeconds: seconds(nodePauseMs) } }),
  kubeletDrains: ({ kubeletDrains: kubelets }) => ({ drain: { kubelets } }),
  taintWaitingNodes: ({ taintWaitingNodes }) =>
    taintWaitingNodes ? {} : { drain: { taintWaitingNodes } },
  timeouts: ({ timeouts }) => ({
    timeouts: {
      healthSeconds: seconds(timeouts.healthMs),
      backupSeconds: seconds(timeouts.backupMs),
      kubernetesSeconds: seconds(timeouts.kubernetesMs),
      nodeSeconds: seconds(timeouts.nodeMs),
      verifySeconds: seconds(timeouts.verifyMs),
      recoverySeconds: seconds(timeouts.recoveryMs),
      runSeconds: seconds(timeouts.runMs),
    } satisfies OneForEach<Request["timeouts"]>,
  }),
  allow: ({ allow }, names) => ({
    allow: allow.flatMap((entry) => anonymousEntry(entry, names) ?? []),
  }),
  allowScope: "dropped",
  nodes: "selection",
  nodeSelector: "selection",
  overrides: "selection",
  ignoredVersion: "dropped",
  talosconfig: "dropped",
  context: "dropped",
  kubeconfig: "dropped",
  factory: "dropped",
  nodesAtStart: "dropped",
  profile: "dropped",
  profileCommit: "dropped",
  addOns: "dropped",
  supportMatrix: "dropped",
  storedClusterUid: "dropped",
  backupDirectory: "dropped",
  previousBackupDirectory: "dropped",
  programDirectory: "dropped",
  backupVerification: "dropped",
  backupStorage: "dropped",
  unevictedPods: "dropped",
  brokenPods: "dropped",
  varyingResources: "dropped",
  maintenanceWindows: "dropped",
  finishInWindow: "dropped",
  onClosedWindow: "dropped",
  after: "dropped",
  lease: "dropped",
  healthChecks: "dropped",
  hooks: "dropped",
  silences: "dropped",
  storage: "dropped",
  onUnreachable: "dropped",
  unreadSettings: "dropped",
  misplacedSettings: "dropped",
  urn: "dropped",
  schematic: "dropped",
  installerImage: "dropped",
};

/** An argument for each field of a group, in seconds where the field is in milliseconds. */
type OneForEach<Group> = {
  [Field in keyof Group as Field extends `${infer Name}Ms` ? `${Name}Seconds` : Field]-?: unknown;
};

function anonymousArguments(request: Request, names: Names): Arguments {
  const merged: Record<string, unknown> = {};
  for (const treatment of Object.values(treatments)) {
    if (typeof treatment === "string") continue;
    for (const [name, value] of Object.entries(treatment(request, names)))
      merged[name] = merge(merged[name], value);
  }
  return merged;
}

/** Undefined if the entry names something that a rehearsal does not have. */
function anonymousEntry({ name, subject, version }: AllowEntry, names: Names): string | undefined {
  const suffix = version === undefined ? "" : `@${release(version)}`;
  if (subject === "") return `${name}${suffix}`;
  if (name === "overrule") return `${name}:${subject}${suffix}`;
  if (name === "downgrade-from" || name === "repair-from") return `${name}:${release(subject)}`;
  if (name === "retry-fallback") return `${name}:${names.node(subject)}${suffix}`;
  if (name !== "force-drain") return undefined;
  const [namespace = "", pdb = ""] = subject.split("/");
  return `${name}:${names.namespace(namespace)}/${names.pdb(pdb)}${suffix}`;
}

/** Several fields contribute to `workers` and `drain`. */
function merge(earlier: unknown, value: unknown): unknown {
  return isFields(earlier) ? { ...earlier, ...fieldsOf(value) } : value;
}

function anonymousNode(node: CopiedNode, { workerGroups }: Request, names: Names): CopiedNode {
  return {
    name: names.node(node.name),
    role: node.role,
    talosVersion: release(node.talosVersion),
    kubernetesVersion: release(node.kubernetesVersion),
    platform: platforms.has(node.platform) ? node.platform : "metal",
    bootloader: node.bootloader,
    schematic: node.schematic && {
      id: names.schematic(node.schematic.id),
      factory: publicFactory,
      extensions: [],
    },
    labels: workerGroups.length === 0 ? {} : { group: String(groupReader(workerGroups)(node)) },
    unschedulable: node.unschedulable,
    isTainted: node.isTainted,
    staysUntainted: node.staysUntainted,
    isLocked: node.isLocked,
    isRebootRequested: node.isRebootRequested,
    hasStagedConfiguration: node.hasStagedConfiguration,
    hasUserVolumes: node.hasUserVolumes,
    leadsEtcd: node.leadsEtcd,
    isEndpoint: node.isEndpoint,
  };
}

function anonymousWorkload(workload: CopiedWorkload, names: Names): CopiedWorkload {
  return {
    kind: workload.kind,
    namespace: names.namespace(workload.namespace),
    name: isCoreDns(workload) ? "coredns" : names.workload(nameOf(workload)),
    replicas: workload.replicas,
    pods: workload.pods?.map(({ node, volumeNodes, pdbs, isPrimary }) => ({
      node: node && names.node(node),
      volumeNodes: volumeNodes?.map(names.node),
      pdbs: pdbs?.map(names.pdb),
      isPrimary,
    })),
    minAvailable: workload.minAvailable,
    node: workload.node && names.node(workload.node),
    allowedNodes: workload.allowedNodes?.map(names.node),
    isOnePerNode: workload.isOnePerNode,
    toleratesCordon: workload.toleratesCordon,
    hasLocalData: workload.hasLocalData,
    isLeft: workload.isLeft,
    surgeObstacle: workload.surgeObstacle,
    hasDowntime: workload.hasDowntime,
    isFailing: workload.isFailing,
  };
}
