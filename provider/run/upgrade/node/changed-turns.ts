import type { Change } from "../../../model/changes/hop-changes";
import { digestConfiguration } from "../../../observe/staged-configuration";
import { withRetry } from "../../../verify/wait-for";
import { followNode } from "../../job/connection/follow-node";
import type { TurnOutcome } from "../../job/owners/turns";
import type { RunState } from "../../job/run-state";
import type { NodeTurn } from "./node-turn";
import { resumedTurn } from "./resumed-turn";

export function outcomeOf(
  run: Pick<RunState, "hopRecord" | "turns">,
  node: string,
): TurnOutcome | undefined {
  return run.turns.find(node, run.hopRecord.current)?.outcome;
}

/** The turn in which this run or an earlier one has changed the node. */
export function changedTurn(run: RunState, changed: Change): NodeTurn | undefined {
  const { turn } = run.turns.find(changed.node, run.hopRecord.current) ?? {};
  // The same object, since its containment and its rollback both update it.
  return turn === undefined ? resumedTurn(run, changed) : Object.assign(turn, { run });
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
