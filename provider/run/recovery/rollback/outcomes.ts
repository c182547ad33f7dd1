import { explain } from "../../../errors/catalogue";
import { type Message, msg } from "../../../errors/message";
import { render } from "../../../errors/render";
import { UpgradeError } from "../../../errors/upgrade-error";
import type { RunState } from "../../job/run-state";
import { isStop } from "../../job/stopping";

/** For the error of a run: the nodes that `rollbackOnFailure` could not undo, and why. */
export function refusedRollbacks(run: Pick<RunState, "summary">): string | undefined {
  return run.summary.refusals.join("\n") || undefined;
}

export function noteRefusal(run: RunState, node: string, reason: string): void {
  run.summary.refusals.push(`${node} was not rolled back: ${reason}.`);
}

/** A stop, or a cordon that could not be removed, says nothing about health. */
export async function problemOf(verification: Promise<void>): Promise<UpgradeError | undefined> {
  try {
    await verification;
    return undefined;
  } catch (error) {
    if (!(error instanceof UpgradeError) || isStop(error)) throw error;
    if (error.code === "CORDON_NOT_RESTORED") throw error;
    return error;
  }
}

/** The error as a part of another one, whose code is the only one that the user sees. */
export function summarize({ code, values, explanation }: UpgradeError): Message {
  if (code === "CLUSTER_CALL_FAILED") return explanation;
  // What the error presumes about its cause is outdated once a rollback has tested that.
  const { node = "a changed node", workload, symptom, others } = values;
  if (symptom !== undefined) {
    const more = others === undefined ? "" : msg` Also failing: ${others}.`;
    if (workload !== undefined) return msg`${workload} on ${node}: ${symptom}.${more}`;
    const namesNode = render(msg`${symptom}`).includes(render(msg`${node}`));
    return msg`${namesNode ? "" : msg`On ${node}: `}${symptom}.${more}`;
  }
  return msg`${explain(code, values).title} ${explanation}`;
}
