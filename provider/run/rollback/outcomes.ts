import { explain } from "../../errors/catalogue";
import { type Message, msg } from "../../errors/message";
import { UpgradeError } from "../../errors/upgrade-error";
import { perRun, type RunState } from "../run-state";
import { isStop } from "../stopping";

const refusals = perRun((): string[] => []);

/** For the error of a run: the nodes that `rollbackOnFailure` could not undo, and why. */
export function refusedRollbacks(run: RunState): string | undefined {
  return refusals(run).join("\n") || undefined;
}

export function noteRefusal(run: RunState, node: string, reason: string): void {
  refusals(run).push(`${node} was not rolled back: ${reason}.`);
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

/** The error as a part of another one. */
export function summarize({ code, values, explanation }: UpgradeError): Message {
  if (code === "CLUSTER_CALL_FAILED") return explanation;
  // What the error presumes about its cause is outdated once a rollback has tested that.
  const { node = "a changed node", workload, symptom, others } = values;
  if (symptom !== undefined) {
    const more = others === undefined ? "" : msg` Also failing: ${others}.`;
    const subject = workload === undefined ? msg`On ${node}` : msg`${workload} on ${node}`;
    return msg`${subject}: ${symptom}.${more} (${code})`;
  }
  return msg`${explain(code, values).title} ${explanation} (${code})`;
}
