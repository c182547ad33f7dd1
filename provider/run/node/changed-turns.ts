import type { ChangedNode } from "../../model/unresolved";
import { digestConfiguration } from "../../observe/staged-configuration";
import { withRetry } from "../../verify/wait-for";
import { followNode } from "../follow-node";
import { perRun, type RunState } from "../run-state";
import type { NodeTurn } from "./node-turn";
import { resumedTurn } from "./resumed-turn";
import { isPatch } from "../../model/changes/parts";

/**
 * How the turn ended in which this run has changed a node.
 *
 * - `passed`: the node and its workloads have recovered.
 * - `followed`: since then, the health checks have passed before another node's turn.
 * - `awaits-rollback`: it has failed, and the rollback decides whether the node returns to service.
 */
export type TurnOutcome = "passed" | "followed" | "failed" | "awaits-rollback";

interface EndedTurn {
  readonly turn: NodeTurn;
  outcome: TurnOutcome;
}

/** The last turn of each node, which its containment or rollback continues. */
const endedTurns = perRun(() => new Map<string, EndedTurn>());

export function noteOutcome(turn: NodeTurn, outcome: TurnOutcome): void {
  endedTurns(turn.run).set(turn.node.name, { turn, outcome });
}

/** A kubelet's turn says nothing about a Talos hop, and the other way round. */
function endedTurn(run: RunState, node: string): EndedTurn | undefined {
  const ended = endedTurns(run).get(node);
  const isOfKubernetes = run.progress.recordedHop?.kind === "kubernetes";
  return ended !== undefined && isPatch(ended.turn.change) === isOfKubernetes ? ended : undefined;
}

export function outcomeOf(run: RunState, node: string): TurnOutcome | undefined {
  return endedTurn(run, node)?.outcome;
}

/** The turn in which this run or an earlier one has changed the node. */
export function changedTurn(run: RunState, changed: ChangedNode): NodeTurn | undefined {
  return endedTurn(run, changed.node)?.turn ?? resumedTurn(run, changed);
}

/** Call before the conditions of a node are read, and call the result once they have passed. */
export function prepareClearance(run: RunState): () => void {
  const earlier = [...endedTurns(run).values()].filter(({ outcome }) => outcome === "passed");
  return () => {
    for (const ended of earlier) ended.outcome = "followed";
  };
}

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
