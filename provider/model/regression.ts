/** What has been seen of something that worked before a change. */
export interface Evidence {
  /** `fails`: it fails now, and may still recover. `keeps-failing`: it has failed repeatedly, or beyond its deadline. */
  readonly withChange: (typeof resultsWithChange)[number];
  /**
   * The result of a comparable start without the change. `needs-rollback`: no unchanged node can provide one.
   * `recovers-late`: it works, but only after a revert or a long wait, during which another cause may have ended.
   */
  readonly withoutChange: (typeof resultsWithoutChange)[number];
  /** The user has changed or removed it, or has accepted its loss. */
  readonly isWaived?: boolean | undefined;
}

export const resultsWithChange = ["works", "unknown", "fails", "keeps-failing"] as const;
export const resultsWithoutChange = [
  "works",
  "keeps-failing",
  "untested",
  "needs-rollback",
  "recovers-late",
] as const;

/**
 * What a regression affects:
 *
 * - `workload`: some pods. The node can run others.
 * - `node`: the node, or a pod that is bound to it.
 * - `pod-network`: the node, whose pods are ready but cannot be reached.
 * - `cluster`: something that no single node accounts for, such as a health check.
 */
export const impacts = ["workload", "node", "pod-network", "cluster"] as const;

/** The losses that stop a run. */
export const lossSignals = [
  "pod-network",
  "link",
  "bond-member",
  "default-route",
  "resolvers",
  "extension-service",
] as const;

export type LossSignal = (typeof lossSignals)[number];

/** What can observe a regression. The names are stored. */
export const signalNames = [
  ...lossSignals,
  "api-server",
  "boots",
  "control-plane",
  "data-path",
  "endpoint",
  "health-check",
  "kubelet",
  "node",
  "node-pressure",
  "pods",
  "recovery",
  "rollout",
  "system",
  "workloads",
] as const;

export type SignalName = (typeof signalNames)[number];

/** Whether it observes reboots or pressure, which a power supply or a full disk explains too. */
export function isMachineSignal(signal: SignalName): boolean {
  return signal === "boots" || signal === "node-pressure";
}

/** Something that worked before a change, and has failed with it. */
export interface Regression {
  readonly signal: SignalName;
  /** What fails: the name of a node, or the `templateKey` of pods. */
  readonly subject: string;
  /** The changed nodes on which it has failed. Empty if it points at what a Kubernetes hop has changed for all nodes. */
  readonly nodes: readonly string[];
  /** A clause, such as `pod web-1 is in a crash loop`. */
  readonly symptom: string;
  readonly impact: (typeof impacts)[number];
  readonly evidence: Evidence;
  /** How long it must work to show that this failure is gone. */
  readonly steadyMs?: number | undefined;
}

export type RegressionKey = Pick<Regression, "signal" | "subject">;

export function isSameRegression(left: RegressionKey, right: RegressionKey): boolean {
  return left.signal === right.signal && left.subject === right.subject;
}

export function isFailing({ evidence: { withChange } }: Regression): boolean {
  return withChange === "fails" || withChange === "keeps-failing";
}

/** Keeps the evidence that `seen` does not replace. */
export function updateEvidence<T extends Regression>(regression: T, seen: Partial<Evidence>): T {
  return { ...regression, evidence: { ...regression.evidence, ...seen } };
}

/** Drops the evidence, which was about another change or another pod, and keeps what to watch for. */
export function withoutEvidence(regression: Regression): Regression {
  return { ...regression, evidence: { withChange: "unknown", withoutChange: "untested" } };
}

/** A second try is watched for no longer, however late the change had failed. */
export const maxSecondTryMs = 30 * 60_000;

/** What has failed. Only a failure of the `system` is evidence against a release by itself. */
export const origins = ["system", "workload", "health-check"] as const;

export type Origin = (typeof origins)[number];

/** Pods whose failure may have another cause than the change. With only `template`, they lost their readiness before it. */
export interface UnsteadyTemplate {
  /** Their `templateKey`. */
  readonly template: string;
  /** Present if their containers kept exiting: how long they ran. */
  readonly runMs?: number | undefined;
  /** They had crashed before the upgrade, and had recovered. */
  readonly hasCrashed?: true | undefined;
  /** One of them was failing before the first change of the upgrade. */
  readonly wasBroken?: true | undefined;
  /** A counter-test has seen one fail on an unchanged node. */
  readonly failsWithoutChange?: true | undefined;
  /** They fail only on changed nodes, and began to do so hours after the change. */
  readonly hasFailedLate?: true | undefined;
}

/** Whether a rollback may test a failure of these pods. Having been unsteady only earns them more time. */
export function isTestableTemplate(known: UnsteadyTemplate | undefined): boolean {
  return !known?.wasBroken && !known?.failsWithoutChange && !known?.hasFailedLate;
}
