import type { Properties } from "../../../provider/lifecycle/engine/properties";
import {
  createCluster,
  type CreateClusterOptions,
} from "../../../simulator/cluster/create-cluster";
import { scenarioOf, type Scenario } from "../scenario/scenario";
import { virtualClock } from "../../../simulator/cluster/clocks";
import { withOverrides } from "../scenario/generate-overrides";

/** A cluster and its request: one row of the tables. */
export interface Row {
  /** Control-plane nodes + workers. */
  readonly nodes: "1+0" | "1+1" | "3+2" | "5+3";
  /**
   * The upgrade API: `legacy` up to Talos 1.12, `lifecycle` from 1.13 on (v1.13.0
   * cmd/talosctl/cmd/talos/upgrade.go).
   */
  readonly api: "legacy" | "lifecycle";
  readonly upgradeType: "k8s" | "os" | "both";
  /** Minor versions to cross, on one side or on both. */
  readonly hops: "one hop" | "two hops";
  /** The seed from which overrides are drawn. Default: the request has none. */
  readonly overrides?: number;
}

/**
 * Every pair of values of two columns occurs in some row. Talos has no second minor with the lifecycle API yet,
 * so two hops there are two minors of Kubernetes.
 */
export const rows: readonly Row[] = [
  { nodes: "1+0", api: "legacy", upgradeType: "k8s", hops: "one hop" },
  { nodes: "1+0", api: "lifecycle", upgradeType: "os", hops: "one hop" },
  { nodes: "1+0", api: "legacy", upgradeType: "both", hops: "two hops" },
  { nodes: "1+1", api: "lifecycle", upgradeType: "k8s", hops: "one hop" },
  { nodes: "1+1", api: "legacy", upgradeType: "os", hops: "two hops", overrides: 3 },
  { nodes: "1+1", api: "lifecycle", upgradeType: "both", hops: "two hops" },
  { nodes: "3+2", api: "legacy", upgradeType: "k8s", hops: "two hops" },
  { nodes: "3+2", api: "lifecycle", upgradeType: "os", hops: "one hop", overrides: 4 },
  { nodes: "3+2", api: "legacy", upgradeType: "both", hops: "one hop" },
  { nodes: "5+3", api: "lifecycle", upgradeType: "k8s", hops: "two hops" },
  { nodes: "5+3", api: "legacy", upgradeType: "os", hops: "one hop", overrides: 2 },
  { nodes: "5+3", api: "lifecycle", upgradeType: "both", hops: "one hop" },
];

export function nameOf({ nodes, api, upgradeType, hops }: Row): string {
  return `${nodes} ${api} ${upgradeType} ${hops}`;
}

export function rowNamed(name: string): Row {
  const row = rows.find((each) => nameOf(each) === name);
  if (row !== undefined) return row;
  throw new Error(`Unknown row "${name}". Choose from: ${rows.map(nameOf).join("; ")}.`);
}

/** Rows with clusters of these sizes. */
export function rowsOf(...sizes: readonly Row["nodes"][]): readonly Row[] {
  return rows.filter(({ nodes }) => sizes.includes(nodes));
}

/** The versions before and after the upgrade. */
interface Versions {
  readonly talos: readonly [from: string, to: string];
  readonly kubernetes: readonly [from: string, to: string];
}

const versions: Readonly<Record<Row["api"], Readonly<Record<Row["hops"], Versions>>>> = {
  legacy: {
    "one hop": { talos: ["1.11.6", "1.12.0"], kubernetes: ["1.33.1", "1.34.1"] },
    "two hops": { talos: ["1.10.9", "1.12.0"], kubernetes: ["1.31.1", "1.33.1"] },
  },
  lifecycle: {
    "one hop": { talos: ["1.13.0", "1.13.9"], kubernetes: ["1.34.1", "1.35.1"] },
    "two hops": { talos: ["1.13.0", "1.13.9"], kubernetes: ["1.34.1", "1.36.1"] },
  },
};

/** Short durations, in milliseconds, so that events are mostly changes and not waiting. */
const shortDurations: CreateClusterOptions["durations"] = {
  pullImage: 2_000,
  install: 3_000,
  stopServices: 3_000,
  boot: 8_000,
  etcdRejoin: 3_000,
  kubeletReady: 4_000,
  kubeletRestart: 2_000,
  staticPodRestart: 3_000,
  podTermination: 2_000,
  podStart: 2_000,
};

/** The row as a scenario in which nothing else happens. */
export function scenarioOfRow({ nodes, api, upgradeType, hops, overrides }: Row): Scenario {
  const [controlPlanes = 0, workers = 0] = nodes.split("+").map(Number);
  const { talos, kubernetes } = versions[api][hops];
  const workload = { namespace: "default", name: "web", replicas: 2, minAvailable: 1 };
  const request: Properties = {
    upgradeType,
    ...(upgradeType === "k8s" ? {} : { talosVersion: talos[1] }),
    ...(upgradeType === "os" ? {} : { kubernetesVersion: kubernetes[1] }),
    profile: "the profile",
    // Talos 1.11 introduced etcd 3.6 (constants.go, DefaultEtcdVersion).
    allow: ["control-plane-downtime", "etcd-minor-crossing"],
  };
  const sim = {
    controlPlanes,
    workers,
    talosVersion: talos[0],
    kubernetesVersion: kubernetes[0],
    workloads: workers > 1 ? [workload] : [],
    durations: shortDurations,
  };
  if (overrides === undefined) return scenarioOf({ seed: 7, sim, request });
  const drawn = withOverrides(request, createCluster(sim, virtualClock()), {
    seed: overrides,
    percent: 100,
  });
  return scenarioOf({ seed: 7, sim, request: drawn });
}
