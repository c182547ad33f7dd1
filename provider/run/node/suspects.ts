import { hasCode } from "../../errors/upgrade-error";
import { digestConfiguration } from "../../observe/staged-configuration";
import { type FailedCheck, runHealthChecks } from "../../health-checks/run-health-checks";
import { unlessPortError } from "../../ports";
import { showsFault } from "./node-faults";
import { withRetry } from "../../verify/wait-for";
import { isHealthyNow } from "./containment";
import { followNode } from "../follow-node";
import type { NodeTurn } from "./node-turn";
import { perRun, type RunState } from "../run-state";
import { unchangedNodes } from "../observation/changed-nodes";
import { type Verdict, verdictOf } from "../observation/verdict";
import { resumedTurn } from "./resumed-turn";
import type { ChangedNode } from "../../model/unresolved";

/** A node whose change may have caused the run's failure. */
export interface Suspect {
  readonly turn: NodeTurn;
  /** The node itself is unhealthy. */
  readonly isBroken: boolean;
  /** Its workloads had recovered, so it may hold the newest copy of some data. */
  readonly hasPassed: boolean;
}

const memory = perRun(() => ({
  failed: [] as Suspect[],
  /** The last turn of each node that is under observation. */
  turns: new Map<string, NodeTurn>(),
  /** The verified nodes after which the health checks have not passed yet. */
  passed: new Set<NodeTurn>(),
}));

/** Call before the reboot. The backup has the configuration too, but a run cannot decrypt that. */
export async function keepPreviousConfiguration(turn: NodeTurn): Promise<void> {
  const { run, node } = turn;
  if (!run.request.rollbackOnFailure || node.staged === undefined) return;
  const text = await withRetry(run.ports, {
    node: node.name,
    what: "its machine configuration to be read",
    request: async () =>
      run.ports.talos.machineConfiguration((await followNode(run.ports, turn.change)).address),
  });
  if (digestConfiguration(text) === node.configurationDigest) turn.previousConfiguration = text;
}

/** Call once the node is back in service. */
export function noteObserved(turn: NodeTurn): void {
  memory(turn.run).turns.set(turn.node.name, turn);
}

/** Call once its workloads have recovered too. */
export function notePassed(turn: NodeTurn): void {
  memory(turn.run).passed.add(turn);
}

/** Call before the conditions of a node are read, and call the result once they have passed. */
export function prepareClearance(run: RunState): () => void {
  const { passed } = memory(run);
  const earlier = [...passed];
  return () => {
    for (const turn of earlier) passed.delete(turn);
  };
}

/** Returns whether the node is left to the rollback, which then also decides whether it returns to service. */
export async function noteFailed(
  turn: NodeTurn,
  error: unknown,
  isBroken: boolean,
): Promise<boolean> {
  if (!turn.run.request.rollbackOnFailure) return false;
  const isOfBoot = hasCode(error, "NODE_CAME_BACK_DIFFERENT", "NODE_NOT_BACK");
  const isOfHealth =
    turn.hasBooted && hasCode(error, "NODE_HAS_LESS", "LAST_REPLICA_NOT_BACK", "CHECKS_FAILED");
  const hasLoss = hasCode(error, "CHANGE_BREAKS_NODE") && error.values["node"] === turn.node.name;
  if (!isOfBoot && !hasLoss && !(isOfHealth && (await showsFault(turn)))) return false;
  memory(turn.run).failed.push({ turn, isBroken, hasPassed: false });
  return true;
}

/** The errors that say something about the cluster's health. A stop, a hook or a lost Lease does not. */
const healthErrors = [
  "HEALTH_CHECK_CLOSED",
  "SOAK_FAILED",
  "CHECKS_FAILED",
  "QUORUM_AT_RISK",
  "NODE_HAS_LESS",
  "LAST_REPLICA_NOT_BACK",
] as const;

/** The changed nodes against which there is evidence. What cannot be read, or fails on an unchanged node, accuses nobody. */
export async function findSuspects(run: RunState, error: unknown): Promise<readonly Suspect[]> {
  const { failed, passed } = memory(run);
  if (run.progress.hop?.kind === "kubernetes") return failed;
  const verdict = verdictOf(run);
  if (verdict !== undefined) return [...failed, ...exposedSuspects(run, verdict)];
  const causes = causesOf(error);
  if (failed.length > 0 || !causes.some((each) => hasCode(each, ...healthErrors))) return failed;
  const isOfCheck = causes.some((each) => hasCode(each, "HEALTH_CHECK_CLOSED"));
  const isAccusedByCheck = isOfCheck && (await healthCheckAccuses(run));
  const suspects: Suspect[] = [];
  // A turn that has failed was evaluated by `noteFailed`.
  const finished = observedTurns(run).filter(({ node }) => run.progress.cleared.has(node.name));
  for (const turn of finished) {
    // Only the latest nodes are cordoned. A fault that all have would otherwise leave no node in service.
    const isLatest = passed.has(turn);
    if (!isLatest && !run.request.rollbackOnFailure) continue;
    const hasFault = await showsFault(turn);
    if (!hasFault && !(isAccusedByCheck && isLatest)) continue;
    const isBroken = isLatest && hasFault && !(await isHealthyNow(turn));
    suspects.push({ turn, isBroken, hasPassed: true });
  }
  return suspects;
}

/** The node with the newest change comes first. */
function observedTurns(run: RunState): readonly NodeTurn[] {
  const { turns } = memory(run);
  const verified = run.progress.hop?.nodes.filter(({ verified }) => verified !== undefined) ?? [];
  return verified.flatMap(({ node }) => turns.get(node) ?? []).toReversed();
}

/** Includes the nodes that earlier runs have changed. A node whose turn in this run has failed is left to `noteFailed`. */
function exposedSuspects(run: RunState, { exposed, broken }: Verdict): readonly Suspect[] {
  const { turns, failed } = memory(run);
  const turnOf = (changed: ChangedNode): NodeTurn | undefined => {
    if (!run.progress.upgraded.has(changed.node)) return resumedTurn(run, changed);
    return changed.verified && turns.get(changed.node);
  };
  return (run.progress.hop?.nodes ?? [])
    .filter(
      ({ node }) => exposed.includes(node) && failed.every(({ turn }) => turn.node.name !== node),
    )
    .toReversed()
    .flatMap((changed) => turnOf(changed) ?? [])
    .map((turn) => ({ turn, isBroken: broken.includes(turn.node.name), hasPassed: true }))
    .toSorted((a, b) => Number(b.isBroken) - Number(a.isBroken));
}

/** Whether a check fails that may judge a change, was evaluated, and has no explanation on an unchanged node. */
async function healthCheckAccuses(run: RunState): Promise<boolean> {
  const judging = run.request.healthChecks.filter(({ guardOnly }) => guardOnly !== true);
  const failed = await runHealthChecks(judging, { ...run.ports, signal: run.stopping.signal });
  const isEvaluated = ({ monitoring, isUnreadable }: FailedCheck): boolean =>
    monitoring === undefined && !isUnreadable;
  if (!failed.some(isEvaluated)) return false;
  const unchanged = unchangedNodes(run);
  const nodes = await unlessPortError(run.ports.kubernetes.nodes());
  return nodes?.every(({ name, ready }) => ready || !unchanged.includes(name)) === true;
}

function causesOf(error: unknown): readonly unknown[] {
  if (hasCode(error, "WORKERS_FAILED") && error.cause instanceof AggregateError)
    return error.cause.errors;
  return [error];
}
