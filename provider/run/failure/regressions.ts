import { isDeepStrictEqual } from "node:util";
import { getOrCreate } from "../../model/memoize";
import {
  isFailing,
  isSameRegression,
  isTestableTemplate,
  type Regression,
  type RegressionKey,
  updateEvidence,
} from "../../model/regression";
import type { PodFacts } from "../../workloads/pod";
import { templateKey } from "../../workloads/workload";
import { recordHopFacts } from "../begun-hop";
import { announceEnd, announceRegression } from "../notify/announce-regression";
import { isRolledBack, perRun, type RunState } from "../run-state";
import {
  isCleared,
  judge,
  type Judgement,
  needsRollbackTest,
  type ObservedRegression,
  originOf,
} from "./judge";

/** Leaves time for a poll before and after it, within two minutes of the failure. */
const announceAfterMs = 75_000;

const memory = perRun(() => ({
  openSince: new Map<string, number>(),
  /** The regressions with which the run ends. */
  final: new Map<string, ObservedRegression>(),
}));

function idOf({ signal, subject }: RegressionKey): string {
  return `${signal} ${subject}`;
}

/** The regressions of this run and of earlier ones that are not cleared. */
export function recordedRegressions({ progress }: RunState): readonly Regression[] {
  return progress.recordedHop?.regressions ?? [];
}

export function findRegression(run: RunState, key: RegressionKey): Regression | undefined {
  return recordedRegressions(run).find((each) => isSameRegression(each, key));
}

/** The regression of the pod's template. */
export function findPodRegression(run: RunState, pod: PodFacts): Regression | undefined {
  return findRegression(run, { signal: "pods", subject: templateKey(pod) });
}

/**
 * Call with every observation of a regression. It is stored for later jobs until it is cleared, and announced if it lasts.
 * `since` is when it began, by the run's clock.
 */
export function reportRegression(
  run: RunState,
  regression: Regression,
  since: number = run.ports.clock.now(),
): void {
  const { openSince } = memory(run);
  const id = idOf(regression);
  store(run, regression);
  // After a rollback, the upgrade no longer waits, and the run's error reports the result.
  const { nodes } = regression;
  const isUndone = nodes.length > 0 && nodes.every((node) => isRolledBack(run, node));
  if (isCleared(regression)) {
    openSince.delete(id);
    if (!isUndone) announceEnd(run, id);
    return;
  }
  const openMs = run.ports.clock.now() - getOrCreate(openSince, id, () => since);
  if (isFailing(regression) && openMs >= announceAfterMs && !isUndone)
    announceRegression(run, id, regression);
}

/** Reports that something works with the change. It need not have failed. */
export function reportWorking(run: RunState, key: RegressionKey): void {
  const known = findRegression(run, key);
  if (known !== undefined) reportRegression(run, updateEvidence(known, { withChange: "works" }));
}

function store(run: RunState, regression: Regression): void {
  const known = findRegression(run, regression);
  const others = recordedRegressions(run).filter((each) => each !== known);
  const kept = isCleared(regression) ? undefined : regression;
  if (isDeepStrictEqual(known, kept)) return;
  recordHopFacts(run, { regressions: kept ? [...others, kept] : others });
}

/** How long ago this run first saw the regression. */
export function openMsOf(run: RunState, key: RegressionKey): number {
  const now = run.ports.clock.now();
  return now - (memory(run).openSince.get(idOf(key)) ?? now);
}

/** Call once the run has stopped waiting for a regression. The remedies of a failed run follow from these alone. */
export function concludeRegression(run: RunState, regression: ObservedRegression): void {
  const evidence = { ...regression.evidence };
  if (!isTestable(run, regression) && needsRollbackTest(regression))
    evidence.withoutChange = "untested";
  memory(run).final.set(idOf(regression), { ...regression, evidence });
}

/** A rollback does not test what also fails without the change or began long after it, and one that has not helped is not repeated. */
export function isTestable({ progress }: RunState, key: RegressionKey): boolean {
  if (progress.recordedHop?.futileTests?.includes(originOf(key))) return false;
  return isTestableTemplate(progress.unsteadyTemplates.get(key.subject));
}

/** What it shows that something works after a revert. Unless the system itself has failed, once may be a coincidence. */
export function recoveryAfterRevert(
  { progress: { recordedHop: hop } }: RunState,
  regression: ObservedRegression,
): "works" | "recovers-late" {
  const isRepeated = hop?.kind === "kubernetes" ? hop.kubernetes?.wasRetried : hop?.wasCleared;
  const isCertain = originOf(regression) === "system" && !regression.mayBeTransient;
  return isCertain || isRepeated ? "works" : "recovers-late";
}

export function concludedRegressions(run: RunState): readonly ObservedRegression[] {
  return [...memory(run).final.values()];
}

/** The nodes on which any concluded regression has this effect. */
export function judgedNodes(
  run: RunState,
  effect: Exclude<keyof Judgement, "state">,
): readonly string[] {
  const all = concludedRegressions(run);
  // However many workloads fail, one node reboots to test them.
  const [, ...furtherTests] = all.filter(
    (each) => needsRollbackTest(each) && originOf(each) === "workload",
  );
  const due = all.filter((each) => effect !== "reverted" || !furtherTests.includes(each));
  return [...new Set(due.flatMap((each) => judge(each)[effect]))];
}

/** The suspected nodes on which something has failed. Any changed node may be the cause of a failure of the cluster. */
export function failedNodes(run: RunState): readonly string[] {
  const located = concludedRegressions(run).filter(({ impact }) => impact !== "cluster");
  return [...new Set(located.flatMap((each) => judge(each).suspected))];
}
