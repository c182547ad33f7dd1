// What a job expects of the kubelets that a Kubernetes hop has left to a later one.
import type { ClusterSnapshot } from "../../../model/snapshot";
import type { Version } from "../../../model/version";
import type { KnownFacts, RunState } from "../run-state";
import { hasDeferredKubelets } from "./begun-hop";

/** The version that each kubelet must still have, because its turn has not come or this job has reverted it. */
export function dueKubelets(run: KnownFacts): ReadonlyMap<string, Version> {
  const { planned, plannedHop, snapshot } = run;
  const { hops, waiting = [] } = planned.plan;
  const changes = [...hops, ...waiting, ...(plannedHop ? [plannedHop] : [])].flatMap(
    (hop) => hop.changes,
  );
  const isAnyLeft = hasDeferredKubelets(run) && hops.some(({ kind }) => kind === "kubernetes");
  const deferred = new Set(
    changes.flatMap((change) => {
      if (change.kind === "upgrade-kubernetes") return change.deferred?.nodes ?? [];
      return change.kubelet === undefined ? [] : change.node;
    }),
  );
  const due = snapshot.nodes
    .filter(({ name }) => isAnyLeft || deferred.has(name))
    .map(({ name, kubeletVersion }) => [name, kubeletVersion] as const);
  // The snapshot may predate this job's patches.
  return new Map([...due, ...run.changes.kubeletVersions]);
}

/** The snapshot to plan from. The reading of a node in flight may predate its patch, which would look like an operator's revert. */
export function withStaleReadings(
  snapshot: ClusterSnapshot,
  { nodes: { inFlight } }: RunState["progress"],
): ClusterSnapshot {
  return { ...snapshot, settledWorkers: inFlight.union(snapshot.settledWorkers ?? new Set()) };
}
