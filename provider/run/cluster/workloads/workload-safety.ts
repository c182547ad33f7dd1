import {
  type AddOnResource,
  type AddOnResources,
  describeResource,
  isBusy,
  readAddOnResources,
  unsafeReason,
} from "../../../add-ons/resources";
import { doubleTimeoutCommand } from "../../../errors/commands";
import { UpgradeError } from "../../../errors/upgrade-error";
import type { WorkloadBaseline } from "../../../model/fallback";
import { describeDuration, listed } from "../../../model/text";
import type { Condition, Verdict } from "../../../verify/await-conditions";
import { withRetry } from "../../../verify/wait-for";
import { isActive, isServing } from "../../../workloads/pod";
import { exemptCommand } from "../../../workloads/resource-health";
import {
  controllerOf,
  parseWorkloadKey,
  workloadKey,
  type WorkloadRef,
} from "../../../workloads/workload";
import { hopPolicy } from "../../job/hop/hop-policy";
import type { KnownFacts, RunState } from "../../job/run-state";
import { type CachedReads, isBroken, newCachedReads } from "./cached-reads";
import { expectsHealthy, safeBaseline } from "./health-expectations";
import { emptyBaseline, inheritedBaseline, storeAwaited } from "./stored-baselines";
import { isUnverified } from "./workload-baseline";
import {
  findUnhealthyResources,
  owningResources,
  readResourceHealth,
  warnUnreadable,
} from "./workload-health";
import { replicaShortfall, withExcuses } from "./workload-recovery";

const intervalMs = 10_000;

/**
 * The condition before the run's first change: the add-ons' resources can lose a node. Those whose rule tolerates it
 * are not waited for, now or later. Undefined if there is nothing to wait for.
 *
 * @throws UpgradeError CLUSTER_CALL_FAILED.
 */
export async function addOnsAreSafeAtStart(
  run: RunState,
  nodes: readonly string[],
): Promise<Condition<CachedReads> | undefined> {
  const { resources, unreadable } = await withRetry(run.ports, {
    node: "cluster",
    what: "the resources of add-ons to be listed",
    request: () => readOn(run, newCachedReads(run), nodes),
  });
  warnUnreadable(run, unreadable);
  const { waits } = run;
  const unsafe = resources.filter(unsafeReason);
  for (const resource of unsafe)
    if (resource.rule.toleratedAtStart === true)
      waits.giveUp("unsafe-resource", workloadKey(resource));
  // A repair decides for each node, since the unsafe member may be on the one that it repairs.
  if (
    !hopPolicy(run).requiresHealthyStart ||
    unsafe.every((each) => waits.hasGivenUp("unsafe-resource", workloadKey(each)))
  )
    return undefined;
  return addOnsAreSafe(run, nodes);
}

/**
 * The add-ons' resources can lose this node, and their operations on it have finished. An operation that outlasts
 * `drain.waitSeconds` is interrupted. For a list of nodes, operations are not waited for.
 */
export function addOnsAreSafe(
  run: RunState,
  subject: string | readonly string[],
): Condition<CachedReads> {
  const { waitMs } = run.request.drain;
  const { waits } = run;
  const node = typeof subject === "string" ? subject : undefined;
  let unsafe: readonly AddOnResource[] = [];
  let busy: readonly AddOnResource[] = [];
  return {
    what: "applications to tolerate the loss of a node",
    intervalMs,
    deadline: { ms: waitMs, error: (reason) => notReadyError(run, reason, unsafe[0]) },
    probe: async ({ reads, blockedMs }) => {
      const { resources, unreadable } = await readOn(run, reads, [subject].flat());
      // A wait is not over just because its resource can no longer be read.
      const awaitedKinds = new Set([...unsafe, ...busy].map(({ kind }) => kind));
      const lost = unreadable.find(({ kind }) => awaitedKinds.has(kind));
      if (lost !== undefined) throw lost.error;
      warnUnreadable(run, unreadable);
      const { health = {} } = expectedByRepair(run);
      unsafe = (node !== undefined && mayBeCause(run, node) ? [] : resources)
        .filter(unsafeReason)
        .filter(
          (each) =>
            !waits.hasGivenUp("unsafe-resource", workloadKey(each)) || expectsHealthy(health, each),
        );
      if (node === undefined) return verdictFor(run, unsafe.map(describeAwaited));
      busy = resources.filter(
        (each) => isBusy(each) && !waits.hasGivenUp("operation", workloadKey(each)),
      );
      await storeAwaited(run, node, { health: safeBaseline(unsafe) });
      if (unsafe.length === 0 && busy.length > 0 && blockedMs >= waitMs) {
        abandon(run, node, busy);
        busy = [];
      }
      return verdictFor(run, [...new Set([...unsafe, ...busy])].map(describeAwaited));
    },
  };
}

function abandon(run: RunState, node: string, busy: readonly AddOnResource[]): void {
  for (const resource of busy) run.waits.giveUp("operation", workloadKey(resource));
  const limit = describeDuration(run.request.drain.waitMs);
  const note = `${listed(busy.map(describeResource))} did not finish in ${limit}, and may fail`;
  run.ports.reporter.warn(`${node}: ${note}`);
  run.progress.notes.add(note);
}

function describeAwaited(resource: AddOnResource): string {
  return `${describeResource(resource)}: ${unsafeReason(resource) ?? "in progress"}`;
}

/** A repair ignores members that are not ready: they are lost already, and only the repair may bring them back. */
async function readOn(
  run: RunState,
  reads: CachedReads,
  nodes: readonly string[],
): Promise<AddOnResources> {
  const pods = (await reads.workloads.podsOn(nodes)).filter(
    hopPolicy(run).requiresHealthyStart ? isActive : isServing,
  );
  return readAddOnResources(reads.kubernetes, reads.addOns, pods);
}

/**
 * The custom resources that have a ready pod on the node are as healthy as this run has seen them. In a repair, they
 * and the stateful workloads have also recovered from the failed run.
 */
export function resourcesAreHealthy(run: RunState, node: string): Condition<CachedReads> {
  const { waits } = run;
  let first: WorkloadRef | undefined;
  return {
    what: "custom resources and stateful workloads to be healthy",
    intervalMs,
    deadline: { ms: run.request.drain.waitMs, error: (why) => notReadyError(run, why, first) },
    probe: async ({ reads }) => {
      if (mayBeCause(run, node)) return { kind: "passed" };
      const all = await reads.workloads.podsOn([node]);
      const pods = all.filter((pod) => isServing(pod) && !isBroken(reads, pod));
      const current = await readResourceHealth(reads, pods);
      for (const [key, signals] of Object.entries(current)) waits.noteHealthy(key, signals);
      const inherited = expectedByRepair(run);
      const expected = (await owningResources(reads, pods)).map(workloadKey).flatMap((key) => {
        const signals =
          inherited.health?.[key] ?? (key in current ? undefined : waits.healthySignals(key));
        return signals === undefined ? [] : [[key, signals] as const];
      });
      const unhealthy = await findUnhealthyResources(reads, Object.fromEntries(expected), []);
      first = unhealthy[0]?.owner;
      const keys = new Set(unhealthy.map(({ owner }) => workloadKey(owner)));
      const health = Object.fromEntries(expected.filter(([key]) => keys.has(key)));
      await storeAwaited(run, node, { health });
      const here = new Set(
        pods
          .filter((pod) => !reads.workloads.willFinish(pod))
          .map(controllerOf)
          .map(workloadKey),
      );
      const shortfalls = await Promise.all(
        Object.entries(inherited.ready)
          .filter(([key]) => here.has(key))
          .map(([key, count]) =>
            replicaShortfall(withExcuses(run, reads), parseWorkloadKey(key), count),
          ),
      );
      const problems = [...unhealthy, ...shortfalls].flatMap((each) => each?.text ?? []);
      return verdictFor(run, problems);
    },
  };
}

/** Any other run has waited for this before its first node. */
function expectedByRepair(run: KnownFacts): WorkloadBaseline {
  return hopPolicy(run).verifiesEarlierRunsFirst ? emptyBaseline : inheritedBaseline(run);
}

/** Whether the node's own failed upgrade may be why an application is degraded, so that waiting would not help. */
function mayBeCause(run: KnownFacts, node: string): boolean {
  const { failure, hopAtStart: hop } = run.unresolved;
  const failedSoak = failure === "SOAK_FAILED" && hop?.soak?.node === node;
  const hasFallback = run.before.nodes.some(({ name, fallback }) => name === node && fallback);
  if (run.changes.upgraded.has(node)) return false;
  return (
    hasFallback || (hopPolicy(run).startsWithFailedParts && (failedSoak || isUnverified(run, node)))
  );
}

function verdictFor({ request }: Pick<RunState, "request">, problems: readonly string[]): Verdict {
  if (problems.length === 0) return { kind: "passed" };
  return { kind: "waiting", reason: listed(problems), upToMs: request.drain.waitMs };
}

function notReadyError(
  { request }: Pick<RunState, "request">,
  reason: string,
  resource?: WorkloadRef,
): UpgradeError {
  const longer = doubleTimeoutCommand("drain.waitSeconds", request.drain.waitMs);
  const values = { reason, longer, ...(resource && { ignoreHealth: exemptCommand(resource) }) };
  return new UpgradeError("APPLICATION_NOT_READY", { values });
}
