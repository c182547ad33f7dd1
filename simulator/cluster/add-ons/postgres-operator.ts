import { internalsOf } from "../internals";
import { terminatePod } from "../kubernetes/pods";
import { nodeNameOf } from "../kubernetes/read-objects";
import type { KubernetesObject } from "../object-store";
import type { SimulatedCluster } from "../types";
import { installObjects } from "./install-objects";
import {
  addController,
  definitionObject,
  isAnyRunning,
  isNodeCordoned,
  isRunning,
  pdbObject,
  workloadObject,
} from "./stateful-operators";

export interface PostgresOperatorOptions {
  /** 2 by default. A single instance is deleted when its node is cordoned. */
  readonly instances?: number;
  /** From the cordon until a replica is the leader. 15 by default. */
  readonly switchoverSeconds?: number;
  /** True by default. Older releases move the leader only if `node_readiness_label` is set. */
  readonly movesLeader?: boolean;
}

const namespace = "postgres";
const cluster = "acid-minimal-cluster";
const operator = "postgres-operator";
const roleLabel = "spilo-role";

/** How long Patroni's leader lock outlives the leader, in milliseconds. */
const failoverMs = 30_000;

/**
 * Installs a database whose PDB covers only the leader, and the operator that moves the leader off a cordoned node
 * (zalando/postgres-operator: pkg/controller/node.go; pkg/cluster/pod.go, MigrateMasterPod).
 */
export function installPostgresOperator(
  sim: SimulatedCluster,
  options: PostgresOperatorOptions = {},
): void {
  const { instances = 2, switchoverSeconds = 15, movesLeader = true } = options;
  const labels = { application: "spilo", "cluster-name": cluster };
  let leader = `${cluster}-0`;
  let promoteAt: number | undefined;
  addController(sim, (requeueAt) => {
    const pods = internalsOf(sim)
      .store.peekAll("Pod", namespace)
      .filter((pod) => pod.metadata.labels?.["cluster-name"] === cluster && isRunning(sim, pod));
    const isOnCordoned = (pod: KubernetesObject): boolean => isNodeCordoned(sim, nodeNameOf(pod));
    const current = pods.find(({ metadata }) => metadata.name === leader);
    const mustMove =
      movesLeader &&
      current !== undefined &&
      isOnCordoned(current) &&
      isAnyRunning(sim, namespace, ["app", operator]);
    // The only instance, or a candidate that is on a cordoned node too, is recreated elsewhere.
    if (mustMove && pods.every(isOnCordoned)) {
      const moved = instances === 1 ? current : pods.find((pod) => pod !== current);
      if (moved !== undefined) terminatePod(sim, moved);
    }
    const successor =
      current === undefined
        ? pods[0]
        : mustMove
          ? pods.find((pod) => !isOnCordoned(pod))
          : undefined;
    const now = sim.clock.now();
    const delayMs = mustMove ? switchoverSeconds * 1000 : failoverMs;
    promoteAt = successor === undefined ? undefined : (promoteAt ?? now + delayMs);
    if (promoteAt !== undefined && now < promoteAt) requeueAt(promoteAt);
    else if (successor !== undefined) leader = successor.metadata.name;
    for (const pod of pods) setRole(sim, pod, pod.metadata.name === leader ? "master" : "replica");
  });
  installObjects(sim, [
    definitionObject("acid.zalan.do/v1", "postgresql"),
    {
      apiVersion: "acid.zalan.do/v1",
      kind: "postgresql",
      metadata: { namespace, name: cluster },
      spec: { numberOfInstances: instances },
    },
    workloadObject("Deployment", {
      namespace,
      name: operator,
      image: `ghcr.io/zalando/${operator}:v1.14.0`,
    }),
    workloadObject("StatefulSet", {
      namespace,
      name: cluster,
      image: "ghcr.io/zalando/spilo-17:4.0-p2",
      labels,
      replicas: instances,
    }),
    pdbObject(
      { namespace, name: `postgres-${cluster}-pdb`, labels },
      { minAvailable: 1, selector: { matchLabels: { ...labels, [roleLabel]: "master" } } },
    ),
  ]);
}

function setRole(sim: SimulatedCluster, { metadata }: KubernetesObject, role: string): void {
  const { store } = internalsOf(sim);
  const pod = store.peek("Pod", namespace, metadata.name);
  if (pod === undefined || pod.metadata.labels?.[roleLabel] === role) return;
  const labels = { ...pod.metadata.labels, [roleLabel]: role };
  store.write({ ...pod, metadata: { ...pod.metadata, labels } });
}
