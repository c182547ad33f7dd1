// The one answer to "does this node have the change?". `changed-nodes.ts` collects the facts, and its lists are filters of it.

/** What is known of one node and the change of the current hop. */
export interface NodeChangeFacts {
  /** The hop's record lists the node. One that an earlier job has rolled back for another try counts as not listed. */
  readonly isRecorded: boolean;
  /** It runs what the record says that a run has installed. In a Talos hop, that may be only the first kubelet. */
  readonly runsRecordedChange: boolean;
  /** It has the hop's version, image or configuration, no matter who installed it. */
  readonly hasChange: boolean;
  /** Its turn has begun, and its observation has not. */
  readonly isInTurn: boolean;
  /** This job has undone its change. */
  readonly isRolledBack: boolean;
  /** It runs what the hop replaces, and that version is not known to be broken. */
  readonly runsPrevious: boolean;
}

/**
 * - `unchanged`: no run has begun to change it.
 * - `changing`: it is in its turn, and runs the change only from some point of that on.
 * - `changed`: it runs what a run has installed.
 * - `reverted`: a run has begun to change it, and it does not run the change: it was rolled back, fell back, or never got it.
 * - `foreign`: it has the change from someone else, or the record of it is lost.
 *
 * Only a control can show whether something works without the change.
 */
export type ChangeState =
  | { readonly kind: "unchanged" | "reverted"; readonly isControl: boolean }
  | { readonly kind: "changing"; readonly runsChange: boolean }
  | { readonly kind: "changed" | "foreign" };

export function classifyNode(facts: NodeChangeFacts): ChangeState {
  const { isRecorded, runsRecordedChange } = facts;
  if (facts.isRolledBack) return { kind: "reverted", isControl: true };
  if (isRecorded && facts.isInTurn) return { kind: "changing", runsChange: runsRecordedChange };
  if (runsRecordedChange) return { kind: "changed" };
  if (facts.hasChange) return { kind: "foreign" };
  // No run has verified it since its fallback, or since the operator's revert.
  if (isRecorded) return { kind: "reverted", isControl: false };
  return { kind: "unchanged", isControl: facts.runsPrevious };
}

export function isControl(state: ChangeState): boolean {
  return "isControl" in state && state.isControl;
}

/** Whether it runs what a run has installed. */
export function hasOwnChange(state: ChangeState): boolean {
  return state.kind === "changed" || (state.kind === "changing" && state.runsChange);
}
