import { isDeepStrictEqual } from "node:util";
import type { UpgradeError } from "../../../errors/upgrade-error";
import { getOrCreate } from "../../../model/memoize";
import {
  isSameRegression,
  lossSignals,
  type Regression,
  type RegressionKey,
} from "../../../model/regression";
import type { PodFacts } from "../../../workloads/pod";
import { templateKey } from "../../../workloads/workload";
import type { HopRecord } from "./hop-record";
import {
  isCleared,
  judge,
  type Judgement,
  needsRollbackTest,
  type ObservedRegression,
  originOf,
  isRollbackDue,
} from "./judge";

/** How the run's rollback has ended. */
export interface RollbackOutcome {
  /** Nothing fails any more. */
  readonly hasHelped: boolean;
  /** Later runs refuse the change. */
  readonly isHeld: boolean;
  /** Something still runs the change. */
  readonly isPartial: boolean;
}

/**
 * What has failed with the change, and what follows from it. Times are from the run's clock.
 *
 * Stored: each regression until it is cleared, and the templates that were rescued. The conclusions of a job end with it:
 * the next one observes the stored regressions again, and the holds are in the run record.
 */
export class Regressions {
  /** Once a parallel worker has met a regression, the others stop with the same error. */
  error: UpgradeError | undefined;
  /** The entries of `allow` with which the job's failure would have been none. */
  acceptingEntries: readonly string[] | undefined;
  /** Undefined unless the job has finished a rollback. */
  rollback: RollbackOutcome | undefined;
  /**
   * In a Talos hop that changes kubelets too. `suspected`: no test has shown which of the two is the cause. `reverted`: the
   * rollback has undone only kubelets.
   */
  kubelets: "suspected" | "reverted" | undefined;
  /** The templates that have also failed under an old kubelet, during this job's wait for them. */
  readonly ofCluster = new Set<string>();
  /** The templates that failed together with one that also failed without the change. They may recover at any moment. */
  readonly inSharedOutage = new Set<string>();
  readonly #hop: HopRecord;
  readonly #openSince = new Map<string, number>();
  readonly #concluded = new Map<string, ObservedRegression>();

  constructor(hop: HopRecord) {
    this.#hop = hop;
  }

  /** The regressions of this job and of earlier ones that are not cleared. */
  recorded(): readonly Regression[] {
    return this.#hop.current?.regressions ?? [];
  }

  find(key: RegressionKey): Regression | undefined {
    return this.recorded().find((each) => isSameRegression(each, key));
  }

  /** The regression of the pod's template. */
  ofPod(pod: PodFacts): Regression | undefined {
    return this.find({ signal: "pods", subject: templateKey(pod) });
  }

  /** Stores an observation, or removes the regression if that clears it. Only the first `since` counts. */
  report(regression: Regression, since: number): void {
    const known = this.find(regression);
    const kept = isCleared(regression) ? undefined : regression;
    if (kept === undefined) this.#openSince.delete(idOf(regression));
    else getOrCreate(this.#openSince, idOf(regression), () => since);
    if (isDeepStrictEqual(known, kept)) return;
    const others = this.recorded().filter((each) => each !== known);
    this.#hop.amend({ regressions: kept ? [...others, kept] : others });
  }

  /** How long ago this job first saw the regression. */
  openMs(key: RegressionKey, now: number): number {
    return now - (this.#openSince.get(idOf(key)) ?? now);
  }

  /** Whether a pod of the template has once been moved away without a verdict. */
  wasRescued(template: string): boolean {
    return this.#hop.current?.rescuedTemplates?.includes(template) === true;
  }

  noteRescue(template: string): void {
    const earlier = this.#hop.current?.rescuedTemplates ?? [];
    this.#hop.amend({ rescuedTemplates: [...new Set([...earlier, template])] });
  }

  /** Call once the job has stopped waiting for a regression. The remedies of a failed job follow from these alone. */
  conclude(regression: ObservedRegression, { isTestable }: { readonly isTestable: boolean }): void {
    const evidence = { ...regression.evidence };
    if (!isTestable && needsRollbackTest(regression)) evidence.withoutChange = "untested";
    this.#concluded.set(idOf(regression), { ...regression, evidence });
  }

  concluded(): readonly ObservedRegression[] {
    return [...this.#concluded.values()];
  }

  /** The concluded regressions that call for a rollback. */
  due(): readonly ObservedRegression[] {
    return this.concluded().filter(isRollbackDue);
  }

  /** The nodes on which any concluded regression has this effect. */
  judgedNodes(effect: Exclude<keyof Judgement, "state">): readonly string[] {
    const all = this.concluded();
    const tests = all.filter(needsRollbackTest);
    // However many workloads fail, one node reboots to test them.
    const [, ...ofWorkloads] = tests.filter((each) => originOf(each) === "workload");
    // The same goes for a loss, for which the other nodes are not cordoned either.
    const [, ...ofLosses] = tests.filter(({ signal }) =>
      lossSignals.some((each) => each === signal),
    );
    const skipped = [
      ...(effect === "reverted" ? ofWorkloads : []),
      ...(effect === "suspected" ? [] : ofLosses),
    ];
    const due = all.filter((each) => !skipped.includes(each));
    return [...new Set(due.flatMap((each) => judge(each)[effect]))];
  }

  /** The nodes on which something has failed because of the hop's own change. Any changed node may be the cause of a failure of the cluster. */
  failedNodes(): readonly string[] {
    // An add-on that fails itself does so on nodes with and without a new kubelet.
    const isOfAddOn = this.concluded().some(({ signal }) => signal === "rollout");
    if (isOfAddOn || this.kubelets === "reverted") return [];
    const located = this.concluded().filter(({ impact }) => impact !== "cluster");
    return [...new Set(located.flatMap((each) => judge(each).suspected))];
  }
}

export function idOf({ signal, subject }: RegressionKey): string {
  return `${signal} ${subject}`;
}
