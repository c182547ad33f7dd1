// The decisions on a pod that keeps failing after a change. `pod-signal.ts` collects their facts, and acts on them.
import type { Evidence } from "../../../model/regression";
import { stateOf } from "../../job/owners/judge";

/** What is known of a failing template before its counter-test. */
export interface FaultFacts {
  /** An earlier counter-test has confirmed it. */
  readonly isConfirmed: boolean;
  /** It is a crashing control-plane component, or it also fails under an old kubelet. */
  readonly pointsAtCluster: boolean;
  /** An unchanged node could take the pod, and nothing forbids its eviction. */
  readonly canMove: boolean;
  /** It has had its extra time to recover in place. */
  readonly hasWaited: boolean;
  /** The revert of a kubelet would test it without a restart. */
  readonly isTestedByRevert: boolean;
}

/**
 * - `none`: the result is known.
 * - `cluster`: no unchanged node can test what all nodes share.
 * - `move`: the pod is evicted, and its replacement is watched on an unchanged node.
 * - `compare`: the pod stays, and is compared with its siblings on unchanged nodes.
 */
export type TestKind = "none" | "cluster" | "move" | "compare";

export function chooseTest(facts: FaultFacts): TestKind {
  if (facts.isConfirmed) return "none";
  if (facts.pointsAtCluster) return "cluster";
  return facts.canMove && !facts.hasWaited && !facts.isTestedByRevert ? "move" : "compare";
}

/** What is known after the counter-test. */
export interface TestFacts {
  readonly test: "move" | "compare";
  readonly outcome: Evidence["withoutChange"];
  /** A move has cured this template before, without a verdict. */
  readonly wasRescued: boolean;
  /** Any restart might have cured it, and a later start on a changed node can still show otherwise. */
  readonly mayNeedOnlyRestart: boolean;
  /** The revert that would follow takes seconds, so it need not be put off. */
  readonly isQuicklyReverted: boolean;
  readonly hasWaited: boolean;
}

export interface PodVerdict {
  readonly evidence: Evidence;
  /**
   * - `clear`: it also fails without the change.
   * - `wait`: it gets more time in place, because only a stop or a rollback can follow.
   * - `observe`: nothing is down any more. Its next start on a changed node shows whether the failure repeats.
   * - `report`: the run ends, and the judge decides what follows.
   */
  readonly next: "clear" | "wait" | "observe" | "report";
}

export function decideVerdict(facts: TestFacts): PodVerdict {
  const { test, outcome } = facts;
  const isFirstRescue = test === "move" && !facts.wasRescued;
  const hasRecovered = outcome === "works" || outcome === "recovers-late";
  const evidence: Evidence = {
    withChange: isFirstRescue && facts.mayNeedOnlyRestart ? "fails" : "keeps-failing",
    // A second recovery is no coincidence.
    withoutChange: hasRecovered && !isFirstRescue ? "works" : outcome,
  };
  const state = stateOf(evidence);
  if (state === "cleared") return { evidence, next: "clear" };
  const hasStayed = test === "compare" || outcome === "needs-rollback";
  if (hasStayed && !facts.isQuicklyReverted && !facts.hasWaited) return { evidence, next: "wait" };
  const isInconclusiveRescue = isFirstRescue && hasRecovered && state !== "confirmed";
  return { evidence, next: isInconclusiveRescue ? "observe" : "report" };
}
