import {
  type Evidence,
  isFailing,
  isMachineSignal,
  type Origin,
  type Regression,
  type RegressionKey,
} from "../../../model/regression";
import { isSystemTemplate } from "../../../workloads/workload";

export type RegressionState = "open" | "confirmed" | "cleared";

/** A regression, with what only the current run knows of it. */
export interface ObservedRegression extends Regression {
  /** The changed nodes that have the fault or could show it next, such as those that could get a failing pod. */
  readonly exposed?: readonly string[] | undefined;
  /** The node has yet to show that it is healthy after its change. */
  readonly isUnverified?: boolean | undefined;
  /** The name of the workload whose pods fail. */
  readonly workload?: string | undefined;
  /** Its counter-test would also have ended it if its cause were temporary, like the outage of a registry. */
  readonly mayBeTransient?: boolean | undefined;
  /** Only one pod has shown it, so its replacement might have worked anywhere. */
  readonly isOfOnePod?: boolean | undefined;
}

/** What follows from a regression. Each list has names of nodes. */
export interface Judgement {
  readonly state: RegressionState;
  /** Their logs are saved, the error says how to roll them back, and the change stays held if they are removed. */
  readonly suspected: readonly string[];
  /** They are cordoned. */
  readonly contained: readonly string[];
  /** Their pods are evicted. */
  readonly evacuated: readonly string[];
  /** They get a taint, so that new pods prefer other nodes. */
  readonly avoided: readonly string[];
  /** They are rolled back if the user has asked for that. While the regression is open, that is its counter-test. */
  readonly reverted: readonly string[];
}

const noEffects = { suspected: [], contained: [], evacuated: [], avoided: [], reverted: [] };

/** Decides whether a change is to blame for a regression, and what happens to the nodes. */
export function judge(regression: ObservedRegression): Judgement {
  const { nodes, exposed = [], impact, evidence, isUnverified = false } = regression;
  const state = stateOf(evidence);
  if (state === "cleared") return { state, ...noEffects };

  // A fault that every node has must not cordon them all, and one node is enough for a counter-test.
  const first = nodes.slice(0, 1);
  const affectsNode = impact === "node" || impact === "pod-network";
  if (state === "open") {
    const needsTest = needsRollbackTest(regression);
    // Keeping a node cordoned takes less evidence than a rollback: a failed request is enough.
    const contained = affectsNode && (needsTest || isUnverified) ? first : [];
    const suspected = isFailing(regression) ? nodes : [];
    return { state, ...noEffects, suspected, contained, reverted: needsTest ? first : [] };
  }

  const all = [...new Set([...nodes, ...exposed])];
  const contained = affectsNode ? first : [];
  return {
    state,
    suspected: all,
    contained,
    evacuated: impact === "pod-network" ? contained : [],
    avoided: all.filter((node) => !contained.includes(node)),
    reverted: all,
  };
}

export function originOf({ signal, subject }: RegressionKey): Origin {
  if (signal === "health-check") return signal;
  if (signal === "pods") return isSystemTemplate(subject) ? "system" : "workload";
  return signal === "workloads" || signal === "recovery" ? "workload" : "system";
}

/** Whether it is the reboots or the pressure of a single node. */
export function mayBeOfMachine({ signal, mayBeTransient }: ObservedRegression): boolean {
  return mayBeTransient === true && isMachineSignal(signal);
}

export function isConfirmed(regression: Regression): boolean {
  return judge(regression).state === "confirmed";
}

export function isConfirmedOfPods(regression: Regression): boolean {
  return regression.signal === "pods" && isConfirmed(regression);
}

export function isCleared(regression: Regression): boolean {
  return judge(regression).state === "cleared";
}

/** Whether it is open, and only a rollback can show whether the change is the cause. */
export function needsRollbackTest({ evidence }: Regression): boolean {
  return (
    stateOf(evidence) === "open" &&
    evidence.withChange === "keeps-failing" &&
    evidence.withoutChange === "needs-rollback"
  );
}

export function isRollbackDue(regression: Regression): boolean {
  return isConfirmed(regression) || needsRollbackTest(regression);
}

/** Whether it has worked without the change, if only after a revert or a long wait. */
export function hasRecovered({ withoutChange }: Evidence): boolean {
  return withoutChange === "works" || withoutChange === "recovers-late";
}

export function stateOf(evidence: Evidence): RegressionState {
  const { withChange, withoutChange, isWaived } = evidence;
  if (isWaived || withChange === "works" || withoutChange === "keeps-failing") return "cleared";
  return withChange === "keeps-failing" && withoutChange === "works" ? "confirmed" : "open";
}
