import { shellQuote } from "../../../errors/shell-quote";
import { UpgradeError } from "../../../errors/upgrade-error";
import { commandToAllow, lossEntry } from "../../../model/allow";
import { type Evidence, type Regression, withoutEvidence } from "../../../model/regression";
import { groupBy, nameOf } from "../../../model/text";
import type { PodFacts } from "../../../workloads/pod";
import { minSteadyMs, steadyMsFor } from "../../../workloads/pod-symptoms";
import {
  isKind,
  isNodeBound,
  templateKey,
  workloadName,
  workloadOf,
} from "../../../workloads/workload";
import { reportRegression, reportWorking } from "../../job/regressions";
import {
  awaitingRepair,
  witnessesFor,
  describeChange,
  observedNodes,
} from "../../job/hop/changed-nodes";
import type { KnownFacts, RunState } from "../../job/run-state";
import { isConfirmed, type ObservedRegression } from "../../job/owners/judge";
import { expectedStartMs, usualStartMs } from "../../cluster/workloads/start-times";
import {
  describeFault,
  isOnItsWay,
  observePods,
  type PodFault,
  type PodObservation,
  type TemplateFaults,
} from "./pod-faults";
import { historyOf, unchangedMs, workingMs } from "../../cluster/workloads/pod-history";
import type { SignalReport } from "./signal";
import { type HopStage } from "../../job/analysis";

export function podRegressions(run: Pick<RunState, "regressions">): readonly Regression[] {
  return run.regressions.recorded().filter(({ signal }) => signal === "pods");
}

export function byTemplate(faults: readonly PodFault[]): ReadonlyMap<string, TemplateFaults> {
  return groupBy(faults, ({ pod }) => templateKey(pod));
}

/** Observes the pods of the changed nodes once, and reports what has begun or ceased to fail. Throws PortError. */
export async function pollPods(run: RunState, stage: HopStage): Promise<PodObservation> {
  const observation = await observePods(run, observedNodes(run, stage));
  const unusual = observation.faults.filter((fault) => !isUsualStart(run, fault));
  for (const faults of byTemplate(unusual).values()) reportFaults(run, faults);
  if (observation.observed.size > 0) reportRecoveries(run, observation);
  return observation;
}

export function isUsualStart(run: KnownFacts, fault: PodFault): boolean {
  if (!isOnItsWay(fault)) return false;
  const expectedMs = fault.symptom === "starting" ? expectedStartMs(run, fault.pod) : 0;
  return unchangedMs(run, fault.pod) < Math.max(usualStartMs, expectedMs);
}

function reportFaults(run: RunState, faults: TemplateFaults): void {
  const [first, ...others] = faults.filter(({ symptom }) => symptom !== "unsteady");
  const { pod } = first ?? faults[0];
  const known = run.regressions.ofPod(pod);
  const seen = toRegression(run, first ? [first, ...others] : faults, {
    withChange: first ? "fails" : "unknown",
    withoutChange: "untested",
  });
  const isNews = first !== undefined && known?.evidence.withChange !== "keeps-failing";
  reportRegression(run, isNews ? seen : (known ?? seen), historyOf(run, pod).since);
}

function reportRecoveries(run: RunState, { pods, faults, hosts, observed }: PodObservation): void {
  const skipped = new Set([...byTemplate(faults).keys(), ...awaitingRepair(run)]);
  const ended = podRegressions(run).filter(({ subject }) => !skipped.has(subject));
  if (ended.length === 0) return;
  const steady = pods.filter((pod) => workingMs(run, pod) >= minSteadyMs);
  const working = groupBy(steady, templateKey);
  for (const regression of ended) {
    // The pods of a node in flight have not been observed.
    if (regression.nodes.some((node) => run.progress.nodes.inFlight.has(node))) continue;
    // A pod under an old kubelet does not show that it works under a new one.
    const needsHost = regression.nodes.some((node) => hosts.has(node));
    const isWitness = witnessesFor(run, regression.nodes);
    const witnesses = witnessesOf(regression, hosts);
    const counts = ({ node }: PodFacts): boolean =>
      regression.nodes.length === 0 ||
      (needsHost ? witnesses.has(node) && isWitness(node) : observed.has(node));
    if (working.get(regression.subject)?.some(counts)) reportWorking(run, regression);
    else if (!isConfirmed(regression)) reportRegression(run, withoutEvidence(regression));
  }
}

/**
 * The changed nodes on which a working pod shows that the regression has ended. After a lasting failure, those are the nodes
 * that had it, because the others may have other hardware.
 */
export function witnessesOf(
  { nodes, evidence }: Regression,
  hosts: ReadonlySet<string>,
): ReadonlySet<string> {
  const own = nodes.filter((node) => hosts.has(node));
  return evidence.withChange === "keeps-failing" && own.length > 0 ? new Set(own) : hosts;
}

/** The kubelet's backoff no longer counts a run of this length as a part of a crash loop. */
const maxSteadyMs = 600_000;

export function toRegression(
  run: KnownFacts,
  faults: TemplateFaults,
  evidence: Evidence,
): Regression {
  const [{ pod }] = faults;
  // What recovers by itself needs no long observation afterwards.
  const lasting = evidence.withChange === "keeps-failing" ? faults : [];
  const times = lasting.map((fault) => {
    const { wasReadyMs = 0 } = historyOf(run, fault.pod);
    return fault.symptom === "no-longer-ready"
      ? 2 * wasReadyMs + minSteadyMs
      : steadyMsFor(fault.pod);
  });
  const steadyMs = Math.max(run.regressions.ofPod(pod)?.steadyMs ?? 0, ...times);
  return {
    signal: "pods",
    subject: templateKey(pod),
    nodes: [...new Set(faults.map((fault) => fault.pod.node))],
    symptom: describeFault(faults[0]),
    impact: isNodeBound(workloadOf(pod)) ? "node" : "workload",
    evidence,
    steadyMs: Math.round(Math.min(steadyMs, maxSteadyMs)),
  };
}

export interface PodFinding {
  readonly regression: ObservedRegression;
  /** Any pod of the template. */
  readonly pod: PodFacts;
  readonly exposed: readonly string[];
  /** A clause: where the template works, or why that is not known. */
  readonly detail: string;
}

/** Each error names all of the failing workloads. */
export function toReports(run: RunState, findings: readonly PodFinding[]): readonly SignalReport[] {
  return findings.map((finding) => ({
    ...finding.regression,
    exposed: finding.exposed,
    workload: workloadName(finding.pod),
    toError: (state) => {
      const values = errorValues(run, finding, findings);
      return state === "confirmed"
        ? new UpgradeError("CHANGE_BREAKS_PODS", {
            values: { ...values, evidence: finding.detail },
          })
        : new UpgradeError("CHANGED_NODE_UNHEALTHY", {
            values: { ...values, reason: finding.detail },
          });
    },
  }));
}

function errorValues(run: RunState, { regression, pod }: PodFinding, all: readonly PodFinding[]) {
  const hop = run.hopRecord.current;
  const [node = pod.node] = regression.nodes;
  const host = run.changes.of(regression.nodes[0]);
  const ofCluster = hop?.kubernetes && `Kubernetes ${hop.kubernetes.to}`;
  const workload = workloadOf(pod);
  const others = new Set(all.map((each) => workloadName(each.pod)));
  others.delete(workloadName(pod));
  const entries = new Set(all.map((each) => lossEntry(nameOf(workloadOf(each.pod)))));
  const canRestart = isKind(workload, "Deployment", "StatefulSet");
  return {
    node,
    workload: workloadName(pod),
    namespace: pod.namespace,
    change: host ? describeChange(run, host) : (ofCluster ?? "the change"),
    symptom: regression.symptom,
    ...(others.size > 0 && { others: [...others].join(", ") }),
    ...(canRestart && { restart: shellQuote(`${workload.kind.toLowerCase()}/${workload.name}`) }),
    accept: commandToAllow(run.request, [...entries], hop?.kind),
  };
}
