/** The part of a PodDisruptionBudget's status that a scenario predicts. */
export interface PdbStatus {
  readonly expectedPods: number;
  readonly currentHealthy: number;
  readonly desiredHealthy: number;
  readonly disruptionsAllowed: number;
  /** Of the condition `DisruptionAllowed`. */
  readonly reason: "SufficientPods" | "InsufficientPods" | "SyncFailed";
}

export interface Manifest {
  readonly apiVersion: string;
  readonly kind: string;
  readonly metadata: { readonly name: string; readonly labels?: Record<string, string> };
  readonly spec: object;
}

/**
 * For a cluster with exactly one schedulable node. The manifests name no namespace, and those of different scenarios
 * can share one. Apply `objects`, wait until their schedulable pods are Ready, then apply `updates` and
 * `podDisruptionBudget`. Its status must settle at `expected`.
 */
export interface PdbScenario {
  readonly title: string;
  readonly objects: readonly Manifest[];
  readonly updates: readonly Manifest[];
  readonly podDisruptionBudget: Manifest;
  readonly expected: PdbStatus;
}

type Workload = (name: string) => Manifest;

function podSpec(container: object = {}): object {
  return {
    terminationGracePeriodSeconds: 1,
    containers: [{ name: "pause", image: "registry.k8s.io/pause:3.10", ...container }],
  };
}

function workload(kind: string, spec: object, pod: object = podSpec()): Workload {
  return (name) => ({
    apiVersion: "apps/v1",
    kind,
    metadata: { name: `${name}-${kind.toLowerCase()}` },
    spec: {
      ...spec,
      selector: { matchLabels: { app: name, kind } },
      template: { metadata: { labels: { app: name, kind } }, spec: pod },
    },
  });
}

function barePod(suffix: string): Workload {
  return (name) => ({
    apiVersion: "v1",
    kind: "Pod",
    metadata: { name: `${name}-${suffix}`, labels: { app: name } },
    spec: podSpec(),
  });
}

const three = workload("Deployment", { replicas: 3 });
const statefulSet = workload("StatefulSet", { replicas: 2, serviceName: "none" });
const daemonSet = workload("DaemonSet", {});
const barePods = [barePod("a"), barePod("b")];

/** Anti-affinity leaves the second replica Pending. */
const onePending: Workload = (name) => {
  const term = {
    labelSelector: { matchLabels: { app: name } },
    topologyKey: "kubernetes.io/hostname",
  };
  const affinity = { podAntiAffinity: { requiredDuringSchedulingIgnoredDuringExecution: [term] } };
  return workload("Deployment", { replicas: 2 }, { ...podSpec(), affinity })(name);
};

/** The new pods fit no node, so the rollout stops with 3 of 4 old replicas and 2 new ones. */
const rollout = {
  objects: [workload("Deployment", { replicas: 4 })],
  updates: [
    workload("Deployment", { replicas: 4 }, { ...podSpec(), nodeSelector: { absent: "true" } }),
  ],
};

type Row = readonly [
  title: string,
  workloads: { readonly objects: readonly Workload[]; readonly updates?: readonly Workload[] },
  spec: object,
  status:
    readonly [expected: number, healthy: number, desired: number, allowed: number] | "SyncFailed",
];

const rows: readonly Row[] = [
  ["a whole-number minAvailable", { objects: [three] }, { minAvailable: 2 }, [3, 3, 2, 1]],
  ["minAvailable above the replicas", { objects: [three] }, { minAvailable: 5 }, [3, 3, 5, 0]],
  ["a percentage minAvailable", { objects: [three] }, { minAvailable: "50%" }, [3, 3, 2, 1]],
  ["a whole-number maxUnavailable", { objects: [three] }, { maxUnavailable: 1 }, [3, 3, 2, 1]],
  ["a percentage maxUnavailable", { objects: [three] }, { maxUnavailable: "50%" }, [3, 3, 1, 2]],
  [
    "minAvailable with a Pending replica",
    { objects: [onePending] },
    { minAvailable: 1 },
    [2, 1, 1, 0],
  ],
  [
    "maxUnavailable with a Pending replica",
    { objects: [onePending] },
    { maxUnavailable: 1 },
    [2, 1, 1, 0],
  ],
  ["minAvailable during a rollout", rollout, { minAvailable: 2 }, [5, 3, 2, 1]],
  ["a percentage during a rollout", rollout, { minAvailable: "50%" }, [4, 3, 2, 1]],
  ["maxUnavailable during a rollout", rollout, { maxUnavailable: 1 }, [4, 3, 3, 0]],
  ["two controllers", { objects: [three, statefulSet] }, { maxUnavailable: 1 }, [5, 5, 4, 1]],
  ["minAvailable over bare pods", { objects: barePods }, { minAvailable: 1 }, [2, 2, 1, 1]],
  ["maxUnavailable over bare pods", { objects: barePods }, { maxUnavailable: 1 }, [0, 2, 0, 0]],
  [
    "bare pods next to a Deployment",
    { objects: [three, ...barePods] },
    { maxUnavailable: 1 },
    [3, 5, 2, 3],
  ],
  ["minAvailable over a DaemonSet", { objects: [daemonSet] }, { minAvailable: 0 }, [1, 1, 0, 1]],
  [
    "maxUnavailable over a DaemonSet",
    { objects: [daemonSet] },
    { maxUnavailable: 1 },
    "SyncFailed",
  ],
  ["no matching pods", { objects: [] }, { minAvailable: 1 }, [0, 0, 1, 0]],
];

export const pdbScenarios: readonly PdbScenario[] = rows.map(
  ([title, { objects, updates = [] }, spec, status], index) => {
    const name = `pdb-${String(index + 1)}`;
    const [expectedPods, currentHealthy, desiredHealthy, disruptionsAllowed] =
      status === "SyncFailed" ? [0, 0, 0, 0] : status;
    const synced = disruptionsAllowed > 0 ? "SufficientPods" : "InsufficientPods";
    const reason = status === "SyncFailed" ? status : synced;
    return {
      title,
      objects: objects.map((build) => build(name)),
      updates: updates.map((build) => build(name)),
      podDisruptionBudget: {
        apiVersion: "policy/v1",
        kind: "PodDisruptionBudget",
        metadata: { name },
        spec: { ...spec, selector: { matchLabels: { app: name } } },
      },
      expected: { expectedPods, currentHealthy, desiredHealthy, disruptionsAllowed, reason },
    };
  },
);

/** Reads the predicted fields from the status of a live PodDisruptionBudget. */
export function pdbStatusOf(status: unknown): Partial<PdbStatus> {
  const { expectedPods, currentHealthy, desiredHealthy, disruptionsAllowed, conditions } =
    status as PdbStatus & { readonly conditions?: readonly Pick<PdbStatus, "reason">[] };
  const reason = conditions?.[0]?.reason;
  const numbers = { expectedPods, currentHealthy, desiredHealthy, disruptionsAllowed };
  return reason === undefined ? numbers : { ...numbers, reason };
}
