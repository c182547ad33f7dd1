import { hasCode } from "../../errors/upgrade-error";
import { digestConfiguration } from "../../observe/staged-configuration";
import { withRetry } from "../../verify/wait-for";
import { isHealthyNow } from "./containment";
import { followNode } from "../follow-node";
import type { NodeTurn } from "./node-turn";
import { perRun, type RunState } from "../run-state";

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
  /** The verified nodes after which the conditions of no other node have passed yet. */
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
export function noteFailed(turn: NodeTurn, error: unknown, isBroken: boolean): boolean {
  if (!turn.run.request.rollbackOnFailure) return false;
  const isOfBoot = hasCode(error, "NODE_CAME_BACK_DIFFERENT", "NODE_NOT_BACK");
  const isOfWorkloads = hasCode(error, "NODE_HAS_LESS", "LAST_REPLICA_NOT_BACK");
  const isOfChecks = hasCode(error, "CHECKS_FAILED") && (isBroken || turn.cordon === undefined);
  if (!isOfBoot && !(turn.hasBooted && (isOfWorkloads || isOfChecks))) return false;
  memory(turn.run).failed.push({ turn, isBroken, hasPassed: false });
  return true;
}

/** The nodes in flight when the run failed. Nodes that passed earlier are not among them. */
export async function findSuspects(run: RunState, error: unknown): Promise<readonly Suspect[]> {
  const { failed, passed } = memory(run);
  if (failed.length > 0 || run.progress.hop?.kind === "kubernetes") return failed;
  const causes = causesOf(error);
  const isOfCheck = causes.some((each) => hasCode(each, "HEALTH_CHECK_CLOSED", "SOAK_FAILED"));
  const isOfNode = causes.some((each) => hasCode(each, "CHECKS_FAILED", "QUORUM_AT_RISK"));
  if (!isOfCheck && !isOfNode) return [];
  const suspects: Suspect[] = [];
  for (const turn of passed) {
    const isBroken = !(await isHealthyNow(turn));
    if (isOfCheck || isBroken) suspects.push({ turn, isBroken, hasPassed: true });
  }
  return suspects;
}

function causesOf(error: unknown): readonly unknown[] {
  if (hasCode(error, "WORKERS_FAILED") && error.cause instanceof AggregateError)
    return error.cause.errors;
  return [error];
}
