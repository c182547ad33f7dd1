import { isLossAccepted, nodesToRepair, startAdvice } from "../../../disruption/startup/exemptions";
import {
  findStartObstacles,
  type StartObstacle,
} from "../../../disruption/startup/start-obstacles";
import { UpgradeError } from "../../../errors/upgrade-error";
import type { Condition } from "../../../verify/await-conditions";
import { isServing } from "../../../workloads/pod";
import { describeWorkload } from "../../../workloads/workload";
import { pendingRepair } from "../../job/hop/hop-policy";
import { clusterNow } from "../../job/cluster-time";
import { warnOncePerKind } from "../../job/repeated-warnings";
import type { KnownFacts, RunState } from "../../job/run-state";
import { type CachedReads, isBroken } from "./cached-reads";

/** Every ready pod of the node could start again. It is waited for, since a release may be under way. */
export function podsCanRestart(run: RunState, node: string): Condition<CachedReads> | undefined {
  const suspects = suspectsInRun(run);
  if (suspects.has(node)) return undefined;
  const { recoveryMs } = run.request.timeouts;
  let obstacles: readonly StartObstacle[] = [];
  return {
    what: "its pods to be able to restart",
    intervalMs: 10_000,
    deadline: { ms: recoveryMs, error: () => restartError(run, node, obstacles) },
    probe: async ({ reads }) => {
      const pods = (await reads.workloads.podsOn([node])).filter(
        (pod) => isServing(pod) && !isBroken(reads, pod),
      );
      const now = clusterNow(run);
      const kubernetes = { ...run.ports.kubernetes, ...reads.kubernetes };
      const found = await findStartObstacles({ ...reads, kubernetes, now, suspects }, pods);
      obstacles = found.filter(({ workload }) => !isLossAccepted(run.request, workload));
      if (obstacles.length === 0) return { kind: "passed" };
      return { kind: "waiting", reason: describeObstacles(obstacles), upToMs: recoveryMs };
    },
  };
}

/** Throws UpgradeError POD_CANNOT_RESTART, or only warns if the losses are accepted or the node is being repaired. */
export function refuseObstacles(
  run: RunState,
  node: string,
  found: readonly StartObstacle[],
): void {
  if (found.length === 0) return;
  const obstacles = found.filter(({ workload }) => !isLossAccepted(run.request, workload));
  if (obstacles.length > 0 && !suspectsInRun(run).has(node))
    throw restartError(run, node, obstacles);
  const objects = found.map(({ workload }) => ({ name: describeWorkload(workload) }));
  warnOncePerKind(run, {
    kind: "cannot restart",
    node,
    message: describeObstacles(found),
    objects,
  });
}

function suspectsInRun(run: KnownFacts): ReadonlySet<string> {
  return nodesToRepair(run.snapshot.nodes, pendingRepair(run));
}

function restartError(
  { request }: Pick<RunState, "request">,
  node: string,
  obstacles: readonly StartObstacle[],
): UpgradeError {
  const values = {
    node,
    reason: describeObstacles(obstacles),
    remedy: startAdvice(request, obstacles),
  };
  return new UpgradeError("POD_CANNOT_RESTART", { values });
}

function describeObstacles(obstacles: readonly StartObstacle[]): string {
  const clauses = obstacles.map(
    ({ workload, reason }) =>
      `${describeWorkload(workload)} would not come back, because ${reason}`,
  );
  return [...new Set(clauses)].join("; ");
}
