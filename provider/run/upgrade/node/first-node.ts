import { knownAddOns } from "../../../add-ons/catalogue";
import { isServiceReplica } from "../../../disruption/assess-node";
import type { UpgradeNode } from "../../../model/plan";
import { groupBy } from "../../../model/text";
import { isOlder } from "../../../model/version";
import { unlessPortError } from "../../../ports";
import { isServing } from "../../../workloads/pod";
import { workloadName } from "../../../workloads/workload";
import type { RunState } from "../../job/run-state";
import { controlPlaneOf } from "../../../model/snapshot";
import { hopPolicy } from "../../job/hop/hop-policy";

type Candidates = readonly [UpgradeNode, ...UpgradeNode[]];

/** The control-plane nodes that may start a hop, in order of preference. Once one has started, they keep the plan's order. */
export async function rankFirstNodes(run: RunState, pending: Candidates): Promise<Candidates> {
  const controlPlane = controlPlaneOf(run.snapshot);
  const hasBegun = controlPlane.some(
    ({ name, cordonState }) =>
      cordonState !== undefined || run.changes.upgraded.get(name)?.to === pending[0].to,
  );
  // A rollback starts with the node that has failed.
  const isRollback =
    hopPolicy(run).startsWithFailedParts || pending.some(({ from, to }) => isOlder(to, from));
  if (hasBegun || isRollback) return pending;
  return sortByLastReplicas(run, await withoutEndpointNode(run, pending));
}

/** If the change failed on the node that is the Kubernetes endpoint, every client of the cluster would lose the API. */
async function withoutEndpointNode(run: RunState, pending: Candidates): Promise<Candidates> {
  const addresses = (await run.endpointAddresses?.()) ?? [];
  const [first, ...others] = pending.filter(({ address }) => !addresses.includes(address));
  return first === undefined ? pending : [first, ...others];
}

/**
 * The first node's pods have no upgraded node to go to, so they move twice. Each move of a last replica costs an outage,
 * or the wait for a surge. If the pods cannot be read, the order stays, because it does not affect safety.
 */
async function sortByLastReplicas(run: RunState, pending: Candidates): Promise<Candidates> {
  if (pending.length === 1) return pending;
  const pods = (await unlessPortError(run.ports.kubernetes.listPods({}, "watch"))) ?? [];
  const addOns = knownAddOns(run.request);
  const replicas = pods.filter((pod) => isServing(pod) && isServiceReplica(pod, addOns));
  const workloads = [...groupBy(replicas, workloadName).values()];
  const countOnlyOn = ({ node }: UpgradeNode): number =>
    workloads.filter((own) => own.every((pod) => pod.node === node)).length;
  const [first = pending[0], ...others] = pending.toSorted(
    (left, right) => countOnlyOn(left) - countOnlyOn(right),
  );
  return [first, ...others];
}
