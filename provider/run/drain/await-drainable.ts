import { knownAddOns } from "../../add-ons/catalogue";
import { willFinish } from "../../add-ons/match";
import { assessNode, type Obstacle } from "../../disruption/assess-node";
import { describeBlockingPdb } from "../../disruption/pdb-advice";
import { type BlockingPdb, statusLagMs } from "../../disruption/pdb-outlook";
import { configSetCommand } from "../../errors/commands";
import type { UpgradeError } from "../../errors/upgrade-error";
import { hasPreparingHook } from "../../model/request";
import { listed, nameOf } from "../../model/text";
import { callFailedError } from "../../verify/wait-for";
import type { Condition } from "../../verify/await-conditions";
import type { RunState } from "../run-state";
import { namespacesOf, viewOfNodes } from "./assess";
import { observeWork } from "./await-work";
import { isForced } from "./drain";
import { blockedError, refusedError } from "./obstacles";
import { evictablePods } from "./pods";
import { watched } from "../../ports/requests";
import { createSurgePlanner } from "./plan-live-surge";

const intervalMs = 10_000;

/**
 * - `start`: before the run's first change, for all nodes. Stopping at this point is harmless.
 * - `node`: before one node is cordoned.
 * - `cordoned`: after the cordon, for pods that were scheduled during the previous wait and must finish too.
 */
export type Phase = "start" | "node" | "cordoned";

/** Something that would block the drain of a node and is expected to resolve itself. */
interface Delay {
  readonly node: string;
  readonly reason: string;
  readonly limitMs: number;
  /** Ends the run at the limit. Without it the drain is attempted. */
  readonly error: UpgradeError | undefined;
}

/**
 * Nothing that resolves itself would block the drain of the nodes: protected pods that will finish, and
 * PodDisruptionBudgets that will allow disruptions again. Fails with DRAIN_BLOCKED or DRAIN_REFUSED at the deadline.
 */
export function isDrainable(run: RunState, nodes: readonly string[], phase: Phase): Condition {
  const { drain, timeouts } = run.request;
  const poll = delayPoller(run, nodes, phase);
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
      const all = await poll();
      const error = all.find((delay) => blockedMs >= delay.limitMs && delay.error)?.error;
      if (error !== undefined) return { kind: "failed", error };
      const delays = all.filter(({ limitMs }) => blockedMs < limitMs);
      if (delays.length === 0) return { kind: "passed" };
      const upToMs = Math.max(...delays.map(({ limitMs }) => limitMs));
      return { kind: "waiting", reason: describe(delays), upToMs };
    },
  };
}

function describe(delays: readonly Delay[]): string {
  return listed([...new Set(delays.map(({ reason }) => reason))]);
}

/** Each poll reads only the nodes that still had a delay in the one before, if any had. */
function delayPoller(
  run: RunState,
  nodes: readonly string[],
  phase: Phase,
): () => Promise<readonly Delay[]> {
  const { request, progress } = run;
  const { kubernetes } = run.ports;
  const addOns = knownAddOns(request);
  let remaining = nodes;
  let firstPods: ReadonlySet<string> | undefined;
  let allNodes: ReturnType<typeof viewOfNodes> | undefined;
  return async () => {
    allNodes ??= viewOfNodes(await watched(kubernetes).nodes(), progress.nodes.inFlight);
    const listings = await Promise.all(
      remaining.map(async (node) => ({ node, pods: await evictablePods(kubernetes, node) })),
    );
    const all = listings.flatMap(({ pods }) => pods);
    if (phase === "start") await observeWork(run, all);
    // A busy node gets new short-lived pods all the time. Only the cordon ends that.
    const first = (firstPods ??= new Set(all.map(({ uid }) => uid)));
    // Live, because a stale watch could hide a replica that is recovering.
    const pdbs =
      remaining.length > 1
        ? await kubernetes.pdbs()
        : await kubernetes.pdbs(namespacesOf(all), { liveFor: all });
    const view = { request, nodes: allNodes };
    const { remainingPdbs } = createSurgePlanner(kubernetes, view);
    const delays: Delay[] = [];
    for (const { node, pods } of listings) {
      const awaited = pods.filter((pod) => !willFinish(addOns, pod) || first.has(pod.uid));
      const relevant = await remainingPdbs({ node, pods, pdbs });
      const { obstacles } = assessNode(node, awaited, { ...view, pdbs: relevant });
      delays.push(...obstacles.flatMap((each) => delayFor(run, each, { node, phase }) ?? []));
    }
    remaining = delays.length === 0 ? nodes : [...new Set(delays.map(({ node }) => node))];
    return delays;
  };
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
    return { node, reason, limitMs: waitMs, error: refusedError(node, obstacle, waitMs) };
  }
  if (obstacle.kind !== "pdb") return undefined;
  const limit = pdbLimit(run, obstacle, phase);
  if (limit === undefined) return undefined;
  const { limitMs, setting } = limit;
  const longer = setting && configSetCommand(setting, limitMs / 500);
  const isTried = isForced(request) || obstacle.outlook === "if-configured";
  const error = isTried
    ? undefined
    : blockedError(obstacle, { node, afterMs: limitMs, longer }, request);
  return { node, reason: describeBlockingPdb(obstacle), limitMs, error };
}

/** How long to wait for the PDB to allow a disruption; undefined if it does not delay the node in this phase. */
function pdbLimit(
  { request, progress }: RunState,
  { pdb, outlook }: BlockingPdb,
  phase: Phase,
): { readonly limitMs: number; readonly setting?: string } | undefined {
  const full = { limitMs: request.drain.waitMs, setting: "drain.waitSeconds" };
  if (outlook === "finishing") return full;
  if (phase === "cordoned" || outlook === "on-cordon") return undefined;
  if (outlook === "recovering") return full;
  // A PDB that only started blocking during the run is likely to reopen.
  const isNew = progress.baseline?.blockingPdbs.has(nameOf(pdb)) === false;
  if (!isNew && (isForced(request) || hasPreparingHook(request))) return undefined;
  if (outlook === "degraded") {
    // A replica may be waiting for a node in flight. Otherwise it gets only the time to restart a few times.
    if (progress.nodes.inFlight.size > 0) return full;
    return { limitMs: Math.min(request.timeouts.recoveryMs, full.limitMs) };
  }
  if (isNew) return full;
  return phase === "start" && outlook !== "if-configured" ? { limitMs: statusLagMs } : undefined;
}
