import { unlessPortError } from "../../../ports";
import { watched } from "../../../ports/requests";
import { describeWorkload, type WorkloadRef } from "../../../workloads/workload";
import { namespacesOf, viewOfNodes } from "../../cluster/drain/assess";
import { createSurgePlanner } from "../../cluster/drain/plan-live-surge";
import { evictablePods } from "../../cluster/drain/pods";
import { jobCache, type RunState } from "../../job/run-state";
import type { WaveMember } from "./wave-member";

/** A worker with the last ready replicas of some workloads. */
interface LastHost {
  readonly node: string;
  readonly last: readonly WorkloadRef[];
  /** The other workers in flight, which take no pods. */
  readonly running: readonly string[];
}

/** A prediction lists all pods, so a worker that waits does not repeat it until something has changed. */
const refused = jobCache(() => new Set<string>());

/** Whether `drain.surge` will replace each of those replicas before it stops. Throws PortError. */
export async function areReplacedFirst(run: RunState, host: LastHost): Promise<boolean> {
  const key = JSON.stringify(host);
  if (run.request.drain.surge === undefined || refused(run).has(key)) return false;
  if (host.last.some(({ kind }) => kind !== "Deployment")) return false;
  const areReplaced = await predictSurges(run, host);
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

/** A ResourceQuota may have room for the additional pods of one drain, but not of two. Throws PortError. */
export async function findSharedQuota(
  { ports: { kubernetes }, request }: RunState,
  last: readonly WorkloadRef[],
  draining: readonly WaveMember[],
): Promise<string | undefined> {
  if (request.drain.surge === undefined) return undefined;
  const surging = namespacesOf(draining.flatMap((member) => member.last));
  for (const namespace of namespacesOf(last).filter((each) => surging.includes(each))) {
    const listing = kubernetes.objects({ apiVersion: "v1", kind: "ResourceQuota", namespace });
    const quotas = (await unlessPortError(listing, "not-permitted")) ?? [];
    if (quotas.length > 0) return `the ResourceQuota of the namespace ${namespace}`;
  }
  return undefined;
}
