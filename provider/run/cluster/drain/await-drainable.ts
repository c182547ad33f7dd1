import { knownAddOns } from "../../../add-ons/catalogue";
import { willFinish } from "../../../add-ons/match";
import { assessNode, type Obstacle } from "../../../disruption/assess-node";
import { describeBlockingPdb } from "../../../disruption/pdb-advice";
import { type BlockingPdb, duringBackoff, statusLagMs } from "../../../disruption/pdb-outlook";
import { doubleTimeoutCommand } from "../../../errors/commands";
import { type UpgradeError, withValues } from "../../../errors/upgrade-error";
import { isForced } from "../../../model/allow";
import { hasPreparingHook } from "../../../model/request";
import { listed, nameOf } from "../../../model/text";
import { watched } from "../../../ports/requests";
import { withPdbRepairAdvice } from "../../../preflight/pdb-repair-advice";
import type { Condition } from "../../../verify/await-conditions";
import { callFailedError } from "../../../verify/wait-for";
import type { PodFacts } from "../../../workloads/pod";
import { clusterNow } from "../../job/cluster-time";
import type { RunState } from "../../job/run-state";
import { failsWithChange } from "../workloads/excuses";
import { namespacesOf, viewOfNodes } from "./assess";
import { observeWork } from "./await-work";
import { blockedError, refusedError } from "./obstacles";
import { createSurgePlanner } from "./plan-live-surge";
import { evictablePods } from "./pods";

const intervalMs = 10_000;

/**
 * - `start`: before the run's first change, for all nodes. Stopping at this point is harmless.
 * - `node`: before one node is cordoned.
 * - `cordoned`: after the cordon, for pods that were scheduled during the previous wait and must finish too.
 */
export type Phase = "start" | "node" | "cordoned";

/** What one wait remembers between its polls. */
interface DrainWait {
  readonly nodes: readonly string[];
  readonly phase: Phase;
  /** The nodes that had a delay in the previous poll. */
  delayed: readonly string[];
  /** The UIDs of the pods in the first poll. */
  firstPods?: ReadonlySet<string>;
  /** Which nodes take pods, as of the first poll. */
  view?: ReturnType<typeof viewOfNodes>;
}

/** Something that would block the drain of a node and is expected to resolve itself. */
interface Delay {
  readonly node: string;
  readonly reason: string;
  readonly limitMs: number;
  /** Ends the run at the limit. Without it the drain is attempted. */
  readonly error: UpgradeError | undefined;
}

/**
 * The condition that no temporary obstacle would block the drain of the nodes: a protected pod that will finish, or a
 * PodDisruptionBudget that will allow disruptions again. Fails with DRAIN_BLOCKED or DRAIN_REFUSED at the deadline.
 */
export function drainIsUnblocked(run: RunState, nodes: readonly string[], phase: Phase): Condition {
  const { drain, timeouts } = run.request;
  const state: DrainWait = { nodes, phase, delayed: [] };
  const what = phase === "start" ? "the nodes to be drainable" : "it to be drainable";
  return {
    what,
    intervalMs,
    // Each delay has its own limit, so only failed requests reach this one.
    deadline: {
      ms: Math.max(drain.waitMs, timeouts.recoveryMs),
      error: (reason) => callFailedError(`${listed(nodes)}: waited for ${what}: ${reason}`),
    },
    probe: async ({ blockedMs }) => {
      const delays = await readDelays(run, state);
      state.delayed = [...new Set(delays.map(({ node }) => node))];
      for (const { limitMs, error } of delays)
        if (blockedMs >= limitMs && error !== undefined) return { kind: "failed", error };
      const awaited = delays.filter(({ limitMs }) => blockedMs < limitMs);
      if (awaited.length === 0) return { kind: "passed" };
      const upToMs = Math.max(...awaited.map(({ limitMs }) => limitMs));
      return { kind: "waiting", reason: describe(awaited), upToMs };
    },
  };
}

function describe(delays: readonly Delay[]): string {
  return listed([...new Set(delays.map(({ reason }) => reason))]);
}

async function readDelays(run: RunState, state: DrainWait): Promise<readonly Delay[]> {
  const { request, progress } = run;
  const { kubernetes } = run.ports;
  const { phase } = state;
  state.view ??= viewOfNodes(await watched(kubernetes).nodes(), progress.nodes.inFlight);
  // While some nodes are delayed, the others are not read again.
  const nodes = state.delayed.length > 0 ? state.delayed : state.nodes;
  const listings = await Promise.all(
    nodes.map(async (node) => ({ node, pods: await evictablePods(kubernetes, node) })),
  );
  const allPods = listings.flatMap(({ pods }) => pods);
  if (phase === "start") await observeWork(run, allPods);
  const firstPods = (state.firstPods ??= new Set(allPods.map(({ uid }) => uid)));
  // The PDBs are read live, because a stale watch could hide a replica that is recovering.
  const live =
    nodes.length > 1
      ? await kubernetes.pdbs()
      : await kubernetes.pdbs(namespacesOf(allPods), { liveFor: allPods });
  // A PDB that is open only for a moment would block a later drain, when nodes have rebooted already.
  const pdbs = phase === "start" ? duringBackoff(live, allPods, clusterNow(run)) : live;
  const isFailing = (pod: PodFacts): boolean => failsWithChange(run, pod);
  const view = { request, nodes: state.view, isFailing };
  const { remainingPdbs } = createSurgePlanner(kubernetes, view);
  const addOns = knownAddOns(request);
  const delays: Delay[] = [];
  for (const { node, pods } of listings) {
    // A busy node gets new short-lived pods all the time. Only the cordon ends that, so they are not waited for.
    const awaited = pods.filter((pod) => !willFinish(addOns, pod) || firstPods.has(pod.uid));
    const relevant = await remainingPdbs({ node, pods, pdbs });
    const { obstacles } = assessNode(node, awaited, { ...view, pdbs: relevant });
    delays.push(...obstacles.flatMap((each) => delayFor(run, each, { node, phase }) ?? []));
  }
  return delays;
}

function delayFor(
  run: RunState,
  obstacle: Obstacle,
  { node, phase }: { readonly node: string; readonly phase: Phase },
): Delay | undefined {
  const { request } = run;
  const { waitMs } = request.drain;
  if (obstacle.kind === "protected" && obstacle.outlook === "finishing") {
    const reason = `pod ${nameOf(obstacle.pod)} has not finished`;
    return {
      node,
      reason,
      limitMs: waitMs,
      error: refusedError(node, obstacle, { request, waitedMs: waitMs }),
    };
  }
  if (obstacle.kind !== "pdb") return undefined;
  const limit = pdbLimit(run, obstacle, phase);
  if (limit === undefined) return undefined;
  const { limitMs, setting } = limit;
  const reason = describeBlockingPdb(obstacle);
  // The drain may still succeed: it can delete the pods, or the operator may release them after the cordon.
  if (isForced(request, obstacle.pdb) || obstacle.outlook === "if-configured")
    return { node, reason, limitMs, error: undefined };
  const longer = setting && doubleTimeoutCommand(setting, limitMs);
  const error = blockedError(obstacle, { node, afterMs: limitMs, longer }, request);
  return { node, reason, limitMs, error: offeringRepair(run, obstacle, error) };
}

function offeringRepair(run: RunState, blocking: BlockingPdb, error: UpgradeError): UpgradeError {
  const unresolved = { ...run.unresolved, hopAtStart: run.hopRecord.current };
  const upgrade = { ...run, unresolved, plan: run.planned.plan, now: clusterNow(run) };
  return withValues(error, { repair: withPdbRepairAdvice("", blocking, upgrade) });
}

/** How long to wait for the PDB to allow a disruption; undefined if it does not delay the node in this phase. */
function pdbLimit(
  { request, progress }: Pick<RunState, "progress" | "request">,
  { pdb, outlook }: BlockingPdb,
  phase: Phase,
): { readonly limitMs: number; readonly setting?: string } | undefined {
  const full = { limitMs: request.drain.waitMs, setting: "drain.waitSeconds" };
  if (outlook === "finishing") return full;
  if (phase === "cordoned" || outlook === "on-cordon") return undefined;
  if (outlook === "recovering") return full;
  // A PDB that only started blocking during the run is likely to reopen.
  const isNew = progress.baseline?.blockingPdbs.has(nameOf(pdb)) === false;
  const mayBeOvercome = isForced(request, pdb) || hasPreparingHook(request);
  if (mayBeOvercome && !isNew) return undefined;
  if (outlook === "degraded") {
    // A replica may be waiting for a node in flight. Otherwise it gets only the time to restart a few times.
    if (progress.nodes.inFlight.size > 0) return full;
    return { limitMs: Math.min(request.timeouts.recoveryMs, full.limitMs) };
  }
  if (isNew) return full;
  if (phase !== "start" || outlook === "if-configured") return undefined;
  // The PDB seems to block for good, but its status may only lag behind an eviction.
  return { limitMs: statusLagMs };
}
