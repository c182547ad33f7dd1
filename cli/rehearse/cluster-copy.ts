import { ownVersion } from "../../provider/adapters/system/environment";
import type { OpenCluster } from "../../provider/lifecycle/connect/dependencies";
import { argumentsWith } from "../../provider/inputs/argument-traits";
import { type Fields, fieldsOf, listOf } from "../../provider/model/fields";
import type { Node } from "../../provider/model/node";
import type { Plan } from "../../provider/model/plan";
import type { SupportMatrix } from "../../provider/model/releases";
import type { Request } from "../../provider/model/request";
import type { ClusterSnapshot } from "../../provider/model/snapshot";
import { nameOf } from "../../provider/model/text";
import { etcdSettings, etcdVersionIn } from "../../provider/releases/etcd-versions";
import type { Arguments } from "../plan/stack-file";
import { saveReleases } from "./saved-releases";
import {
  copyWorkloads,
  isTainted,
  type LiveWorkloads,
  type Rollout,
  rollingOut,
} from "./copy/copy-workloads";
import { unlessForbidden } from "../../provider/storage/attached-volumes";
import { nodesThatRookWouldSkip } from "../../provider/storage/rook-taints";
import { describeGaps } from "./copy/not-simulated";
import type { ClusterCopy, CopiedNode } from "./copy/schema";
import { selectionArguments } from "./copy/copy-selection";
import { currentRebootRequest, isRebootDue } from "../../provider/model/reboot-request";
import { savePlan } from "./saved-plan";
import { withSurgeObstacles } from "./copy/copy-surge";
import { hasUserVolumes } from "../../provider/plan/requested";

export type { ClusterCopy };

/** The upgrade that is rehearsed. */
interface PendingUpgrade {
  readonly snapshot: ClusterSnapshot;
  readonly plan: Plan;
  readonly request: Request;
  /** That the plan was made with; the built-in one by default. */
  readonly matrix?: SupportMatrix | undefined;
  /** The arguments as the user wrote them. */
  readonly given: Arguments;
}

type Cluster = Pick<OpenCluster, "name" | "kubernetes" | "inspection" | "endpointAddresses">;

/** Reads the workloads of a live cluster and copies it, without measured durations. Throws PortError. */
export async function readCopy(cluster: Cluster, upgrade: PendingUpgrade): Promise<ClusterCopy> {
  const { snapshot, request, plan, matrix } = upgrade;
  const live = await readWorkloads(cluster, upgrade);
  const { workloads, pdbs, gaps } = copyWorkloads(live);
  const leader = snapshot.etcd.find(({ memberId, leaderId }) => memberId === leaderId)?.node;
  const endpointAddresses = (await cluster.endpointAddresses?.()) ?? [];
  const tainted = new Set(live.nodes.filter(isTainted).map(({ node }) => node));
  // A run that cannot read Rook's objects taints no node.
  const untainted = await nodesThatRookWouldSkip(cluster.kubernetes, snapshot.nodes).catch(
    unlessForbidden,
  );
  const reboot = currentRebootRequest(request, snapshot.nodes);
  return {
    version: 2,
    toolVersion: ownVersion(),
    cluster: cluster.name,
    arguments: shapingArguments(upgrade),
    nodes: snapshot.nodes.map((node) => ({
      ...copyNode(node, request),
      isTainted: tainted.has(node.name),
      ...(isRebootDue(reboot, node) && { isRebootRequested: true }),
      ...(node.staged && request.rebootIfStaged && { hasStagedConfiguration: true }),
      ...(hasUserVolumes(node) && { hasUserVolumes: true }),
      ...((untainted?.has(node.name) ?? true) && { staysUntainted: true }),
      ...(node.name === leader && { leadsEtcd: true }),
      ...(endpointAddresses.includes(node.address) && { isEndpoint: true }),
    })),
    workloads: await withSurgeObstacles(cluster.kubernetes, live, workloads),
    pdbs,
    notSimulated: describeGaps({
      ...gaps,
      autoscaler: autoscalersIn(live),
      ownSteps: ownSteps(request),
    }),
    ...pinnedEtcd(snapshot),
    ...(matrix && { releases: saveReleases(matrix) }),
    plan: savePlan(plan.changes),
    durations: {},
  };
}

/** The simulator has one etcd image for all members, so members that differ are copied without their pins. */
function pinnedEtcd(snapshot: ClusterSnapshot): Pick<ClusterCopy, "pinnedEtcd"> {
  const [version, ...others] = snapshot.nodes
    .filter(({ role }) => role === "controlplane")
    .map((node) => etcdSettings(node, snapshot))
    .map(({ image, running }) => image && (etcdVersionIn(image) ?? running));
  return version && others.every((other) => other === version) ? { pinnedEtcd: version } : {};
}

async function readWorkloads(
  { kubernetes, inspection }: Cluster,
  { snapshot, request }: PendingUpgrade,
): Promise<LiveWorkloads> {
  const [pods, volumes, capacities, pdbs] = await Promise.all([
    inspection.kubernetes.pods(),
    inspection.kubernetes.persistentVolumes(),
    inspection.kubernetes.capacities(),
    kubernetes.pdbs(),
  ]);
  const rollouts = new Map<string, Rollout>();
  for (const { kind, namespace, name } of rollingOut(pods)) {
    const found = await inspection.kubernetes.object({
      apiVersion: "apps/v1",
      kind,
      namespace,
      name,
    });
    if (found !== undefined) rollouts.set(nameOf({ namespace, name }), rolloutOf(found));
  }
  const names = new Set(snapshot.nodes.map(({ name }) => name));
  const nodes = capacities.filter(({ node }) => names.has(node));
  return { pods, volumes, pdbs, nodes, rollouts, request };
}

function rolloutOf({ spec, status }: Fields): Rollout {
  const conditions = listOf(fieldsOf(status)["conditions"]).map(fieldsOf);
  return {
    replicas: Number(fieldsOf(spec)["replicas"] ?? 1),
    isStuck: conditions.some(({ reason }) => reason === "ProgressDeadlineExceeded"),
  };
}

function copyNode(node: Node, { workerGroups }: Request): CopiedNode {
  const keys = new Set(workerGroups.flatMap((text) => text.match(/[A-Za-z0-9][\w./-]*/g) ?? []));
  return {
    name: node.name,
    role: node.role,
    talosVersion: node.talosVersion,
    kubernetesVersion: node.kubeletVersion,
    platform: node.platform,
    bootloader: node.bootedWithUki ? "systemd-boot" : "grub",
    ...(node.schematic && {
      schematic: {
        id: node.schematic.id,
        factory: node.schematic.factory ?? "factory.talos.dev",
        extensions: node.extensions.map(({ name, version }) => ({ name, version })),
      },
    }),
    labels: Object.fromEntries(Object.entries(node.labels).filter(([key]) => keys.has(key))),
    // A run first removes the cordon that an interrupted one has left.
    unschedulable: node.unschedulable && node.cordonState !== "false",
    ...(node.lock !== undefined && { isLocked: true }),
  };
}

const shapingNames = argumentsWith(({ isRehearsed }) => isRehearsed);

function shapingArguments({ given, request, snapshot }: PendingUpgrade): Arguments {
  const { talosVersion, kubernetesVersion, schematicId, rollbackOnFailure } = request;
  // Pod labels are not copied: `isLeft` marks the workloads that `drain.leave` selects.
  const { leave: _, ...drain }: Record<string, unknown> = fieldsOf(given["drain"]);
  // Likewise, `surgeObstacle` marks those that `drain.surge` does not select.
  drain["surge"] = request.drain.surge !== undefined;
  drain["kubelets"] = request.kubeletDrains;
  // And only the workloads that `drain.localData` selects have `hasLocalData`.
  if (typeof request.drain.localData === "object") drain["localData"] = "refuse";
  return Object.fromEntries(
    [
      ...Object.entries(given).filter(([name]) => shapingNames.includes(name)),
      ...Object.entries({ talosVersion, kubernetesVersion, schematicId, rollbackOnFailure, drain }),
      ...Object.entries(selectionArguments(request, snapshot.nodes)),
    ].filter(([, value]) => value !== undefined),
  );
}

function autoscalersIn({ pods, nodes }: LiveWorkloads): readonly string[] {
  const hasKarpenter = nodes.some(({ labels }) => "karpenter.sh/nodepool" in labels);
  const images = pods.flatMap((pod) => pod.images);
  return [
    ...(hasKarpenter ? ["Karpenter"] : []),
    ...(images.some((image) => image.includes("cluster-autoscaler")) ? ["Cluster Autoscaler"] : []),
  ];
}

function ownSteps({ healthChecks, hooks }: Request): readonly string[] {
  const commands = Object.entries(hooks).filter(([, all]) =>
    all.some(({ kind }) => kind === "command"),
  );
  return [
    ...(healthChecks.length > 0 ? ["healthChecks"] : []),
    ...commands.map(([moment]) => `hooks.${moment}`),
  ];
}
