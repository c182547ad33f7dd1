import type { Facts } from "../../provider/preflight/facts";
import { healthyCluster, now, type PreflightCluster } from "./preflight-cluster";
import { fixedMatrix } from "./releases";

/** The facts of a healthy cluster, with changes. */
export function buildFacts(
  facts: Partial<Facts> = {},
  changes: Partial<PreflightCluster> = {},
): Facts {
  const cluster = healthyCluster({
    ...changes,
    ...(facts.snapshot === undefined ? {} : { snapshot: facts.snapshot }),
  });
  const { snapshot, plan, request, access, pdbs, pods, capacities } = cluster;
  return {
    snapshot,
    plan,
    request,
    matrix: fixedMatrix,
    estimatedMs: 3_600_000,
    ownPod: undefined,
    now,
    access,
    pdbs,
    pods,
    capacities,
    persistentVolumes: cluster.persistentVolumes,
    leases: { requestedAt: now, respondedAt: now, renewals: cluster.renewals },
    deprecatedCalls: cluster.deprecatedCalls,
    customResources: cluster.customResources,
    volumes: new Map(snapshot.nodes.map(({ name }) => [name, cluster.volumes])),
    manifests: cluster.manifests.map((manifest) => ({ manifest, live: manifest.object })),
    staleObjects: [],
    denied: [],
    rejected: [],
    unread: [],
    ...facts,
  };
}
