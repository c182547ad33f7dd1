import type { Hazard } from "../../../provider/model/request";
import type { Random } from "../../../simulator/cluster/seeded-random";
import type { Defect } from "../../../simulator/cluster/defects/defect";
import {
  type CreateClusterOptions,
  defaultClusterOptions,
} from "../../../simulator/cluster/create-cluster";
import type { WorkloadOptions, SimulatedCluster } from "../../../simulator/cluster/types";
import type { Properties } from "../../../provider/lifecycle/engine/properties";
import { choose, happens, oneOf } from "./choose";

interface Pair {
  readonly talos: string;
  readonly kubernetes: string;
}

/** The versions that a cluster is upgraded from and to. */
export interface Move {
  readonly from: Pair;
  readonly to: Pair;
  /** Hazards that the request must allow for this move on any cluster. */
  readonly needs: readonly (Hazard | `downgrade-from:${string}`)[];
  /** Whether ghcr.io has an installer for every version on the way (it has none from 1.14 on). */
  readonly mayBePlain: boolean;
}

function move(from: string, to: string, needs: Move["needs"] = []): Move {
  const pair = (text: string): Pair => {
    const [talos = "", kubernetes = ""] = text.split(" ");
    return { talos, kubernetes };
  };
  return { from: pair(from), to: pair(to), needs, mayBePlain: !to.startsWith("1.14") };
}

/** Nodes up to 1.12 take the legacy API, from 1.13 on the lifecycle API (v1.13.0 hack/release.toml). */
export function drawMove(random: Random): Move {
  return choose(random, [
    [40, move("1.12.0 1.34.1", "1.13.0 1.35.1")],
    [26, move("1.13.0 1.34.1", "1.13.9 1.34.3")],
    [10, move("1.13.0 1.35.1", "1.13.0 1.35.1")],
    [6, move("1.13.0 1.35.1", "1.14.1 1.36.1", ["etcd-minor-crossing"])],
    [5, move("1.12.0 1.34.1", "1.12.4 1.35.1")],
    [1, move("1.13.9 1.35.3", "1.13.0 1.35.1", ["downgrade"])],
    [1, move("1.13.9 1.35.1", "1.13.0 1.35.1", ["downgrade-from:1.13.9"])],
    // A manual upgrade, and the entry that an earlier rollback has left.
    [1, move("1.13.9 1.35.1", "1.13.0 1.35.1", ["downgrade-from:1.13.4"])],
    [2, move("1.11.0 1.33.1", "1.13.0 1.34.1", ["skip-talos-minor"])],
    [4, move("1.11.0 1.33.1", "1.13.0 1.35.1")],
    // A downgrade that is too far, and a Kubernetes version that the requested Talos does not support.
    [1, move("1.13.0 1.34.1", "1.11.0 1.33.1", ["downgrade"])],
    [1, move("1.12.0 1.30.4", "1.13.0 1.30.4")],
    [1, move("1.10.0 1.32.3", "1.12.0 1.34.1", ["etcd-minor-crossing"])],
  ]);
}

interface Shape {
  readonly controlPlanes: number;
  readonly workers: number;
}

/** Mostly small clusters: large ones are slow to simulate and rarely find more. */
function drawShape(random: Random): Shape {
  const controlPlanes = choose(random, [
    [16, 1],
    [5, 2],
    [64, 3],
    [3, 4],
    [9, 5],
    [1, 6],
    [2, 7],
  ]);
  const workers = choose<number>(random, [
    [15, 0],
    [15, 1],
    [48, 2],
    [13, 3],
    [7, 4 + random.integer(4)],
    [1, 8 + random.integer(12)],
  ]);
  if (random.integer(400) === 0) return { controlPlanes: 3, workers: 20 + random.integer(31) };
  return { controlPlanes, workers };
}

/** A cluster of this shape, on the versions that the move starts from. */
export function drawCluster(random: Random, seed: number, move: Move): CreateClusterOptions {
  const shape = drawShape(random);
  const isPlain = move.mayBePlain && happens(random, 10);
  return {
    ...shape,
    seed,
    talosVersion: move.from.talos,
    kubernetesVersion: move.from.kubernetes,
    bootloader: happens(random, 20) ? "grub" : "systemd-boot",
    schematic: isPlain ? undefined : defaultClusterOptions.schematic,
    workloads: drawWorkloads(random, shape),
    durations: {
      boot: 5_000 + random.integer(120_000),
      etcdRejoin: 1_000 + random.integer(40_000),
      kubeletReady: 2_000 + random.integer(60_000),
      install: 5_000 + random.integer(60_000),
      pullImage: 1_000 + random.integer(60_000),
    },
  };
}

/** A PDB can be satisfied only if evicted pods have another node to go to. */
function drawWorkloads(random: Random, { workers }: Shape): readonly WorkloadOptions[] {
  return Array.from({ length: 1 + random.integer(2) }, (_, index) => {
    const replicas = 2 + random.integer(3);
    const hasPdb = workers > 1 && happens(random, 70);
    const minAvailable = hasPdb ? 1 + random.integer(replicas - 1) : undefined;
    return {
      namespace: "default",
      name: index === 0 ? "web" : `api-${index}`,
      replicas,
      minAvailable,
    };
  });
}

const severe: readonly Defect["kind"][] = [
  "budget-without-disruptions",
  "etcd-alarm",
  "etcd-learner",
  "differing-member-list",
  "missing-member",
];

/** Defects that the cluster has from the start. */
export function drawDefects(random: Random, sim: SimulatedCluster): readonly Defect[] {
  const nodes = [...sim.nodes.values()];
  const controlPlanes = nodes.filter(({ role }) => role === "controlplane");
  const node = oneOf(random, nodes).name;
  const member = oneOf(random, controlPlanes).name;
  const kind = choose<Defect["kind"] | undefined>(random, [
    [70, undefined],
    [5, "human-cordon"],
    [5, "bare-pod"],
    [4, "local-volume"],
    [4, "long-grace-period"],
    [4, "last-replicas"],
    [3, "pinned-to-node"],
    [2, "clock-skew"],
    [3, oneOf(random, severe)],
  ]);
  switch (kind) {
    case undefined:
      return [];
    case "long-grace-period":
      return [{ kind, node, seconds: 60 + random.integer(120) }];
    case "clock-skew":
      return [{ kind, node, skewMs: node.endsWith("1") ? -7_200_000 : 900_000 }];
    case "etcd-alarm":
    case "etcd-learner":
    case "differing-member-list":
    case "missing-member":
      return controlPlanes.length < 2 ? [] : [{ kind, node: member }];
    case "human-cordon":
    case "bare-pod":
    case "local-volume":
    case "last-replicas":
    case "pinned-to-node":
    case "budget-without-disruptions":
      return [{ kind, node }];
    default:
      throw new Error(`${kind} is not drawn.`);
  }
}

/** The operator's arguments. Sometimes a needed hazard is not allowed, so that we must refuse. */
export function drawRequest(random: Random, cluster: CreateClusterOptions, move: Move): Properties {
  const upgradeType = choose(random, [
    [70, "both"],
    [20, "os"],
    [10, "k8s"],
  ] as const);
  const { controlPlanes = 3, workers = 0 } = cluster;
  const allow = [
    ...move.needs,
    ...(controlPlanes < 3 ? ["control-plane-downtime"] : []),
    ...(controlPlanes < 3 && !move.needs.includes("etcd-minor-crossing")
      ? ["etcd-minor-crossing"]
      : []),
    ...(happens(random, 8) ? ["force-drain"] : []),
    ...(happens(random, 4) ? ["unproven-backup"] : []),
    ...(happens(random, 4) ? ["prune-manifests"] : []),
  ]
    .filter(() => !happens(random, 10))
    .flatMap((entry) => (entry === "force-drain" ? forceEveryPdb(cluster) : entry));
  return {
    talosVersion: move.to.talos,
    kubernetesVersion: move.to.kubernetes,
    upgradeType,
    workers: {
      parallel: drawParallel(random, workers),
      ...(happens(random, 15) ? { groups: drawGroups(random) } : {}),
    },
    ...(allow.length === 0 ? {} : { allow }),
    ...(happens(random, 25) ? { drain: drawDrain(random) } : {}),
    ...(happens(random, 75) ? { timeouts: drawTimeouts(random, controlPlanes + workers) } : {}),
    ...(happens(random, 8) ? { rebootMode: "powercycle" } : {}),
    ...(happens(random, 8) ? { canaryRebootMode: "powercycle" } : {}),
    ...(happens(random, 12) ? { onUnreachable: "warn" } : {}),
    ...(cluster.schematic !== undefined && happens(random, 10)
      ? { schematic: moreExtensions }
      : {}),
    ...(happens(random, 5) ? { profile: "Pulumi.yaml" } : {}),
  };
}

/** The extensions of every default cluster, and one more. */
const moreExtensions = {
  customization: {
    systemExtensions: {
      officialExtensions: [
        "siderolabs/iscsi-tools",
        "siderolabs/qemu-guest-agent",
        "siderolabs/util-linux-tools",
      ],
    },
  },
};

function drawParallel(random: Random, workers: number): number | string {
  return happens(random, 30)
    ? `${1 + random.integer(100)}%`
    : 1 + random.integer(Math.max(1, Math.min(6, workers)));
}

/** Groups of workers, by the label that a "label" action sets. */
function drawGroups(random: Random): readonly string[] {
  return choose(random, [
    [2, ["pool=a"]],
    [2, ["pool=b", "pool=a"]],
    [1, ["!pool", "pool in (a, b)"]],
  ]);
}

function drawDrain(random: Random): Properties {
  const timeoutSeconds = 60 + random.integer(600);
  // The selector matches every pod. It takes no draw of its own, which would change the scenarios of the fixed seeds.
  const refusal = timeoutSeconds % 2 === 0 ? "refuse" : "!disposable";
  return {
    timeoutSeconds,
    barePods: happens(random, 60) ? "evict" : "refuse",
    localData: happens(random, 80) ? "evict" : refusal,
  };
}

function forceEveryPdb({ workloads = [] }: CreateClusterOptions): readonly string[] {
  return workloads
    .filter(({ minAvailable }) => minAvailable !== undefined)
    .map(({ namespace, name }) => `force-drain:${namespace}/${name}`);
}

/** Long enough for a healthy cluster. Every timeout that runs out costs simulation time. */
function drawTimeouts(random: Random, nodes: number): Properties {
  return {
    healthSeconds: 60 + random.integer(120),
    nodeSeconds: 600 + random.integer(600),
    verifySeconds: 240 + random.integer(240),
    kubernetesSeconds: 1_200 + 60 * nodes + random.integer(1_200),
  };
}
