import { configSetCommand } from "../../errors/commands";
import { msg } from "../../errors/message";
import type { Finding } from "../../model/plan";
import { approximately, planDuration } from "../../plan/lines/estimate";
import type { Capacity } from "../../ports/scheduling";
import { assessNodes } from "../assess-nodes";
import type { Facts } from "../facts";
import { hasFinished } from "../../workloads/pod";

/** The default `maxUnavailable` of a Deployment. */
const maxShare = 0.25;

/** The lowest `workers.parallel` that halves the estimate, if the other workers have room for the evicted pods. */
export function fasterWorkers(facts: Facts): readonly Finding[] {
  const { snapshot, plan, request, pods, capacities } = facts;
  // Each group starts with one worker and waits for the previous group, which the estimate leaves out.
  const isPaced = request.nodePauseMs !== undefined || request.workerGroups.length > 0;
  if (pods === undefined || capacities === undefined || isPaced) return [];
  const workers = new Set(
    snapshot.nodes.filter(({ role }) => role === "worker").map(({ name }) => name),
  );
  const estimate = (count: number): number =>
    planDuration(plan, {
      snapshot,
      request: { ...request, workersParallel: { kind: "count", count } },
    });
  const currentMs = planDuration(plan, facts);
  const most = Math.min(Math.floor(workers.size * maxShare), independentWorkers(facts, workers));
  let count = 2;
  while (count <= most && estimate(count) > currentMs / 2) count += 1;
  if (count > most || !hasRoom(facts, workers, count)) return [];
  return [
    {
      code: "workers-could-be-parallel",
      severity: "note",
      message: `With ${count} workers at a time, the upgrade would take ${approximately(estimate(count))} instead of ${approximately(currentMs)}.`,
      remedy: msg`To upgrade them in parallel: ${configSetCommand("workers.parallel", count)}.`,
    },
  ];
}

/** A worker with a last replica runs alone, and stateful pods may have to go one at a time, so only others count. */
function independentWorkers(facts: Facts, workers: ReadonlySet<string>): number {
  const assessments = assessNodes(facts).filter(({ node }) => workers.has(node));
  const independent = assessments.filter(
    ({ outages, obstacles, evicted }) =>
      outages.size + obstacles.length === 0 && evicted.every(({ claims }) => claims.length === 0),
  );
  // Otherwise the estimate would not hold.
  return independent.length >= assessments.length * (1 - maxShare) ? independent.length : 0;
}

/** Whether the workers' requests fit even while the `count` largest are down. */
function hasRoom(
  { pods = [], capacities = [] }: Facts,
  workers: ReadonlySet<string>,
  count: number,
): boolean {
  // A tainted worker may not accept the evicted pods.
  const nodes = capacities.filter(
    ({ node, unschedulable, taints }) => workers.has(node) && !unschedulable && taints.length === 0,
  );
  const running = pods.filter((pod) => workers.has(pod.node) && !hasFinished(pod));
  return (["cpuMillis", "memoryBytes"] as const).every((resource) => {
    const sum = (amounts: readonly Capacity[]): number =>
      amounts.reduce((total, each) => total + each[resource], 0);
    const remaining = nodes
      .map(({ allocatable }) => allocatable)
      .toSorted((left, right) => right[resource] - left[resource])
      .slice(count);
    return sum(running.map(({ requests }) => requests)) <= sum(remaining);
  });
}
