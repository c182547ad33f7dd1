import { lockAnnotation } from "../../../provider/model/node";
import type { Request } from "../../../provider/model/request";
import { disableComponent } from "../../../simulator/cluster/add-ons/disabled-components";
import type { VirtualClock } from "../../../simulator/cluster/clocks";
import { createCluster, defaultDurations } from "../../../simulator/cluster/create-cluster";
import { platforms } from "../../../simulator/cluster/factory/registry";
import { internalsOf } from "../../../simulator/cluster/internals";
import { changeAndConverge } from "../../../simulator/cluster/reconcile";
import { seededRandom } from "../../../simulator/cluster/seeded-random";
import type {
  AddedReleases,
  Durations,
  NodeOptions,
  SimulatedCluster,
} from "../../../simulator/cluster/types";
import { installPdbs } from "./install-pdbs";
import { installPrimaries } from "./install-primaries";
import { installWorkloads, isCoreDns, taintKeys } from "./install-workloads";
import type { ClusterCopy, CopiedNode } from "./schema";
import { stageConfiguration } from "../../../simulator/cluster/machine-configuration/stage";
import { withDocuments } from "../../../simulator/cluster/defects/configuration-defects";

export const publicFactory = "factory.talos.dev";

interface Simulation {
  readonly request: Request;
  readonly releases: AddedReleases;
  readonly seed: number;
  readonly clock: VirtualClock;
}

/** The simulated cluster of a copy. */
export function buildSimulated(
  copy: ClusterCopy,
  { request, releases, seed, clock }: Simulation,
): SimulatedCluster {
  const { talosVersion = "", kubernetesVersion = "" } = copy.nodes[0] ?? {};
  const sim = createCluster(
    {
      talosVersion,
      kubernetesVersion,
      seed,
      clusterName: copy.cluster,
      controlPlanes: copy.nodes.filter(({ role }) => role === "controlplane").length,
      workers: copy.nodes.filter(({ role }) => role === "worker").length,
      nodes: copy.nodes.map(nodeOptions),
      workloads: [],
      durations: drawDurations(copy, seed),
      controllerLagMs: 100,
      releases,
      ...(copy.pinnedEtcd && { etcdImage: `registry.k8s.io/etcd:v${copy.pinnedEtcd}` }),
    },
    clock,
  );
  for (const { schematicId: id } of [request, ...(request.overrides ?? [])])
    if (id !== undefined && !sim.schematics.has(id)) sim.schematics.set(id, []);
  const leader = copy.nodes.find(({ leadsEtcd }) => leadsEtcd)?.name;
  sim.etcd.leader = sim.etcd.members.find(({ node }) => node === leader)?.id ?? sim.etcd.leader;
  if (copy.version > 1 && !copy.workloads.some(isCoreDns)) disableComponent(sim, "coredns");
  changeAndConverge(sim, () => {
    for (const node of copy.nodes) patchNode(sim, node);
    for (const node of copy.nodes) if (node.hasUserVolumes === true) addUserVolume(sim, node);
    for (const { name, hasStagedConfiguration } of copy.nodes)
      if (hasStagedConfiguration === true)
        stageConfiguration(sim, name, ["machine", "env", "REHEARSAL"], "1");
    installWorkloads(sim, copy.workloads);
    installPdbs(sim, copy);
    installPrimaries(sim, copy.workloads);
  });
  return sim;
}

/** Extensions are left out: the preview has compared them with the target, and they change nothing else. */
function nodeOptions(node: CopiedNode): NodeOptions {
  const { name, role, talosVersion, kubernetesVersion, bootloader, schematic } = node;
  return {
    name,
    role,
    talosVersion,
    kubernetesVersion,
    bootloader,
    platform: platforms.has(node.platform) ? node.platform : "metal",
    schematic: schematic && { id: schematic.id, factory: publicFactory, extensions: [] },
  };
}

function addUserVolume(sim: SimulatedCluster, { name }: CopiedNode): void {
  const node = sim.nodes.get(name);
  if (node === undefined) return;
  const volume = "apiVersion: v1alpha1\nkind: UserVolumeConfig\nname: data\n";
  node.machineConfig = withDocuments(node.machineConfig, [volume]);
}

function patchNode(sim: SimulatedCluster, node: CopiedNode): void {
  const { store } = internalsOf(sim);
  const object = store.get("Node", undefined, node.name);
  if (object === undefined) return;
  const { metadata } = object;
  metadata.labels = { ...metadata.labels, ...node.labels };
  if (node.isLocked === true)
    metadata.annotations = { ...metadata.annotations, [lockAnnotation]: "" };
  const taints =
    node.isTainted === true ? [{ key: taintKeys[node.role], effect: "NoSchedule" }] : [];
  const spec = {
    ...(node.isTainted === undefined ? (object.spec as object) : { taints }),
    ...(node.unschedulable && { unschedulable: true }),
  };
  store.write({ ...object, spec });
}

/** As in the last upgrade, a little faster or slower for each seed. Seed 0 takes them as they are. */
function drawDurations({ durations }: ClusterCopy, seed: number): Durations {
  const random = seededRandom(seed);
  const drawn = Object.entries({ ...defaultDurations, ...durations }).map(([name, ms]) => [
    name,
    // `nodeMonitorGrace` is a setting, so it does not vary.
    name === "nodeMonitorGrace" || seed === 0
      ? ms
      : Math.round(ms * (0.8 + random.integer(41) / 100)),
  ]);
  return Object.fromEntries(drawn) as Durations;
}
