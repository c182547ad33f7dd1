import { watched } from "../../../ports/requests";
import { withRetry } from "../../../verify/wait-for";
import { describeWorkload, type WorkloadRef } from "../../../workloads/workload";
import { namespacesOf, viewOfNodes } from "../../cluster/drain/assess";
import { createSurgePlanner } from "../../cluster/drain/plan-live-surge";
import { evictablePods } from "../../cluster/drain/pods";
import { jobCache, type RunState } from "../../job/run-state";

/** A worker with the last ready replicas of some workloads. */
export interface LastHost {
  readonly node: string;
  readonly last: readonly WorkloadRef[];
  /** The other workers in flight, which take no pods. */
  readonly running: readonly string[];
}

/** A prediction lists all pods, so a worker that waits does not repeat it until something has changed. */
const refused = jobCache(() => new Set<string>());

/** Whether `drain.surge` will replace each of those replicas before it stops. Throws UpgradeError CLUSTER_CALL_FAILED. */
export async function areReplacedFirst(run: RunState, host: LastHost): Promise<boolean> {
  const key = JSON.stringify(host);
  if (run.request.drain.surge === undefined || refused(run).has(key)) return false;
  if (host.last.some(({ kind }) => kind !== "Deployment")) return false;
  const areReplaced = await withRetry(run.ports, {
    node: host.node,
    what: "its Deployments to be listed",
    request: () => predictSurges(run, host),
  });
  if (!areReplaced) refused(run).add(key);
  return areReplaced;
}

async function predictSurges(
  { ports: { kubernetes }, request }: RunState,
  { node, last, running }: LastHost,
): Promise<boolean> {
  const workloads = last.map(describeWorkload);
  const pods = await evictablePods(kubernetes, node);
  const pdbs = await watched(kubernetes).pdbs(namespacesOf(pods));
  const all = await watched(kubernetes).nodes();
  const nodes = viewOfNodes(all, undefined).filter(({ name }) => !running.includes(name));
  const planner = createSurgePlanner(kubernetes, { request, nodes });
  const plan = await planner.plan({ node, pods, pdbs }, (workload) => workloads.includes(workload));
  return workloads.every((workload) => plan.get(workload) === "surges");
}
