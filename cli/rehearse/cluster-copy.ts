import { z } from "zod";
import { fieldsOf, parseJson } from "../../provider/model/fields";
import type { PendingChange, Plan } from "../../provider/model/plan";
import type { Request } from "../../provider/model/request";
import type { ClusterSnapshot } from "../../provider/model/snapshot";
import { parseVersion } from "../../provider/model/version";
import { groupBy, nameOf } from "../../provider/model/texts";
import type { BudgetFacts } from "../../provider/ports";
import {
  hasFinished,
  isGuardedBy,
  type PersistentVolumeFacts,
  type PlacedPodFacts,
} from "../../provider/ports/inspection";
import type { Arguments } from "../plan/stack-file";

const version = z.string().refine((text) => parseVersion(text) !== undefined);
const most = 2_000;

const schema = z.object({
  version: z.literal(1),
  cluster: z.string(),
  /** Of the resource, as far as they shape an upgrade. */
  arguments: z.record(z.string(), z.unknown()),
  nodes: z
    .array(
      z.object({
        name: z.string().min(1),
        role: z.enum(["controlplane", "worker"]),
        talosVersion: version,
        kubernetesVersion: version,
        platform: z.string(),
        bootloader: z.enum(["grub", "systemd-boot"]),
        schematic: z
          .object({
            id: z.string(),
            factory: z.string(),
            extensions: z.array(z.object({ name: z.string(), version: z.string() })),
          })
          .optional(),
        /** Those that choose groups of workers. */
        labels: z.record(z.string(), z.string()),
        unschedulable: z.boolean(),
        /** Its control plane comes last. */
        leadsEtcd: z.boolean().optional(),
      }),
    )
    .min(1)
    .max(most),
  workloads: z.array(
    z.object({
      kind: z.enum(["Deployment", "StatefulSet"]),
      namespace: z.string().min(1),
      name: z.string().min(1),
      replicas: z.number().int().min(1).max(most),
      /** How many of them a budget keeps ready. */
      minAvailable: z.number().int().optional(),
      /** The only node where its volume can be reached. */
      node: z.string().optional(),
    }),
  ),
  /** What the live cluster has and the simulation lacks, one sentence each. */
  notSimulated: z.array(z.string()).readonly().optional(),
  /** What an upgrade of the live cluster would do, in its order. */
  plan: z.array(z.string()),
  /** How long one step took in the last upgrade, in milliseconds. */
  durations: z.record(z.string(), z.number().positive()),
});

/** A cluster as far as a rehearsal needs it. Nothing in it is secret. */
export type ClusterCopy = z.output<typeof schema>;

/** Undefined for what is no copy. */
export function parseCopy(text: string): ClusterCopy | undefined {
  return schema.safeParse(parseJson(text)).data;
}

/** What is read of a live cluster. */
interface Live {
  readonly cluster: string;
  readonly snapshot: ClusterSnapshot;
  readonly plan: Plan;
  readonly request: Request;
  readonly given: Arguments;
  readonly pods: readonly PlacedPodFacts[];
  readonly budgets: readonly BudgetFacts[];
  readonly volumes: readonly PersistentVolumeFacts[];
  readonly durations: ClusterCopy["durations"];
}

export function copyCluster(live: Live): ClusterCopy {
  const { cluster, snapshot, request, durations } = live;
  const leader = snapshot.etcd.find(({ memberId, leaderId }) => memberId === leaderId)?.node;
  const labels = new Set(
    request.workerGroups.flatMap((selector) => selector.match(/[A-Za-z0-9][\w./-]*/g) ?? []),
  );
  return {
    version: 1,
    cluster,
    arguments: shaping(live),
    nodes: snapshot.nodes.map((node) => ({
      name: node.name,
      role: node.role,
      talosVersion: node.talosVersion,
      kubernetesVersion: node.kubeletVersion,
      platform: node.platform,
      bootloader: node.bootedWithUki ? ("systemd-boot" as const) : ("grub" as const),
      ...(node.schematic && {
        schematic: {
          id: node.schematic.id,
          factory: node.schematic.factory ?? "factory.talos.dev",
          extensions: node.extensions.map(({ name, version: built }) => ({ name, version: built })),
        },
      }),
      labels: Object.fromEntries(Object.entries(node.labels).filter(([key]) => labels.has(key))),
      unschedulable: node.unschedulable,
      ...(node.name === leader && { leadsEtcd: true }),
    })),
    workloads: workloadsOf(live),
    plan: live.plan.changes.flatMap(describeChange),
    durations,
  };
}

const shapingNames = [
  ...["upgradeType", "installerImage", "factory", "workers", "rebootMode", "canaryRebootMode"],
  ...["drain", "timeouts", "allow"],
];

function shaping({ given, request, snapshot }: Live): Arguments {
  const { talosVersion, kubernetesVersion, schematicId, nodes } = request;
  const names = nodes?.map(
    (node) => snapshot.nodes.find(({ address }) => address === node)?.name ?? node,
  );
  const wanted = { talosVersion, kubernetesVersion, schematicId, nodes: names };
  return Object.fromEntries(
    [
      ...Object.entries(given).filter(([name]) => shapingNames.includes(name)),
      ...Object.entries(wanted),
    ].filter(([, value]) => value !== undefined),
  );
}

/** Of the pods that a drain moves. Those of Jobs and of other controllers are left out. */
function workloadsOf({ pods, budgets, volumes }: Live): ClusterCopy["workloads"] {
  const onlyNode = (pod: PlacedPodFacts): string | undefined => {
    const claims = pod.claims.map((name) => nameOf({ namespace: pod.namespace, name }));
    const bound = volumes.find(
      ({ claim, nodes }) => nodes?.length === 1 && claim && claims.includes(nameOf(claim)),
    );
    return bound?.nodes?.[0];
  };
  const movable = pods.filter(
    (pod) =>
      ["ReplicaSet", "StatefulSet"].includes(pod.controller?.kind ?? "") && !hasFinished(pod),
  );
  // One whose volume stays on its node stands for itself.
  const groups = groupBy(movable, (pod) => {
    const { kind = "", name = "" } = pod.controller ?? {};
    return `${kind} ${pod.namespace}/${name} ${onlyNode(pod) === undefined ? "" : pod.name}`;
  });
  return [...groups.values()].flatMap((group) => {
    const [pod] = group;
    // The simulator has its own.
    if (pod?.controller === undefined || isCoreDns(pod)) return [];
    const { kind, name } = pod.controller;
    const node = onlyNode(pod);
    const budget = budgets.find((each) => isGuardedBy(pod, each));
    const isSet = kind === "StatefulSet";
    return {
      kind: isSet ? ("StatefulSet" as const) : ("Deployment" as const),
      namespace: pod.namespace,
      name: node === undefined ? (isSet ? name : name.replace(/-[a-z0-9]{5,10}$/, "")) : pod.name,
      replicas: group.length,
      ...(budget &&
        node === undefined && { minAvailable: Math.min(budget.desiredHealthy, group.length) }),
      ...(node !== undefined && { node }),
    };
  });
}

function isCoreDns({ namespace, controller }: PlacedPodFacts): boolean {
  return namespace === "kube-system" && controller?.name.startsWith("coredns-") === true;
}

/** One change of the cluster without what a copy has of its own, such as images; none for the rest. */
export function describeChange(change: PendingChange): string[] {
  if (!("from" in change)) return [];
  const subject = "node" in change ? change.node : "Kubernetes";
  return [`${subject}: ${change.from} → ${change.to}`];
}

/** The same cluster without its names. */
export function anonymized(copy: ClusterCopy): ClusterCopy {
  const nodes = numbered(
    copy.nodes.map(({ name }) => name),
    "node",
  );
  const spaces = numbered(
    copy.workloads.map(({ namespace }) => namespace),
    "namespace",
  );
  const { nodes: asked, allow, drain, ...others } = copy.arguments;
  return {
    ...copy,
    cluster: "cluster",
    arguments: {
      ...others,
      ...(Array.isArray(asked) && { nodes: asked.map((name) => nodes(String(name))) }),
      // `retry-fallback:<node>`
      ...(Array.isArray(allow) && {
        allow: allow.map((hazard) => String(hazard).replace(/(?<=:).+/, nodes)),
      }),
      // Its other settings choose pods by their names and labels.
      ...(drain !== undefined && {
        drain: Object.fromEntries(
          Object.entries(fieldsOf(drain)).filter(([, value]) => typeof value !== "object"),
        ),
      }),
    },
    nodes: copy.nodes.map((node) => ({ ...node, name: nodes(node.name) })),
    workloads: copy.workloads.map((workload, index) => ({
      ...workload,
      namespace: spaces(workload.namespace),
      name: `workload-${String(index + 1)}`,
      ...(workload.node !== undefined && { node: nodes(workload.node) }),
    })),
    plan: copy.plan.map((line) => {
      const subject = line.slice(0, line.indexOf(": "));
      return subject === "Kubernetes" ? line : `${nodes(subject)}${line.slice(subject.length)}`;
    }),
  };
}

function numbered(names: readonly string[], word: string): (name: string) => string {
  const all = [...new Set(names)];
  return (name) => `${word}-${String(all.indexOf(name) + 1)}`;
}
