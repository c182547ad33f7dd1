import { cliCommand, placeholder, pulumiUp } from "../../provider/errors/commands";
import { type Message, msg } from "../../provider/errors/message";
import { type CurrentStack, render } from "../../provider/errors/render";
import { mergeFindings } from "../../provider/lifecycle/engine/failures";
import type { Finding, Refusal, Severity } from "../../provider/model/plan";
import { counted, describeDuration, listed } from "../../provider/model/text";
import type { ClusterCopy } from "./cluster-copy";
import { distinctScenarios, failures } from "./scenarios";
import type { Simulation } from "./simulate";
import {
  controlPlaneOf,
  type FailureOutcome,
  type SimulatedUpgrade,
  summarize,
  type Summary,
  toleratesNodeLoss,
} from "./summary";
import type { ProbeResult } from "./probe-external";

export type RehearsalVerdict = "ready" | "ready-with-warnings" | "blocked";

/** The result of `rehearse`. The text, the JSON, the page and the exit code are all derived from it. */
export interface Rehearsal {
  readonly verdict: RehearsalVerdict;
  /** False for a saved cluster. */
  readonly preflightChecked: boolean;
  /** Most severe first. */
  readonly findings: readonly RehearsalFinding[];
  /** Simulation runs that finished. */
  readonly runs: number;
  readonly upgrade: (SimulatedUpgrade & Estimate) | null;
  readonly failures: readonly FailureOutcome[];
}

export interface RehearsalFinding {
  readonly severity: Severity | "passed";
  readonly code: string;
  readonly node: string | null;
  readonly message: string;
  /** Empty if there is nothing to do. */
  readonly remedy: string;
}

/** A finding whose commands do not name the stack yet. */
interface DraftFinding extends Omit<RehearsalFinding, "message" | "remedy"> {
  readonly message: Message;
  readonly remedy: Message;
}

interface Estimate {
  /** What `plan` prints; null for a saved cluster. */
  readonly planEstimateMs: number | null;
  /** How long the next maintenance window is open; null without one. */
  readonly windowMs: number | null;
}

/** What only a live cluster can provide. */
export interface Preflight extends Estimate {
  readonly refusals: readonly Refusal[];
  readonly findings: readonly Finding[];
  readonly tried: readonly ProbeResult[];
  readonly etcdVoters: number;
}

interface Evidence {
  /** Undefined for a saved cluster. */
  readonly preflight: Preflight | undefined;
  /** Undefined if there is no upgrade to simulate. */
  readonly simulated: { readonly copy: ClusterCopy; readonly simulation: Simulation } | undefined;
}

const severities: readonly RehearsalFinding["severity"][] = [
  "blocker",
  "warning",
  "note",
  "passed",
];

/** Preflight findings that predict a pause from where the pods really run. */
const pauseCodes = ["last-replica", "local-volume", "no-room-elsewhere"];

export function predictsPause({ code }: Pick<Finding, "code">): boolean {
  return pauseCodes.includes(code);
}

/** Decides the verdict: blocked by any blocker, and ready only without any warning. */
export function assess({ preflight, simulated }: Evidence, stack?: CurrentStack): Rehearsal {
  const summary =
    simulated &&
    withPlanEstimate(
      summarize(simulated.copy, simulated.simulation.results, preflight?.etcdVoters, stack),
      preflight?.planEstimateMs ?? null,
    );
  const findings = [
    ...(preflight === undefined ? [preflightSkipped] : preflightFindings(preflight)),
    ...(simulated && summary ? simulationFindings({ ...simulated, summary, preflight }) : []),
  ].toSorted(
    (left, right) => severities.indexOf(left.severity) - severities.indexOf(right.severity),
  );
  const { planEstimateMs = null, windowMs = null } = preflight ?? {};
  return {
    verdict: verdictOf(findings),
    preflightChecked: preflight !== undefined,
    findings: findings.map((each) => renderFinding(each, stack)),
    runs: simulated?.simulation.results.length ?? 0,
    upgrade:
      summary?.upgrade === undefined ? null : { ...summary.upgrade, planEstimateMs, windowMs },
    failures: summary?.failures ?? [],
  };
}

function verdictOf(findings: readonly DraftFinding[]): RehearsalVerdict {
  if (findings.some(({ severity }) => severity === "blocker")) return "blocked";
  return findings.some(({ severity }) => severity === "warning") ? "ready-with-warnings" : "ready";
}

function finding(
  severity: DraftFinding["severity"],
  code: string,
  message: Message,
  remedy: Message = "",
): DraftFinding {
  return { severity, code, node: null, message, remedy };
}

function renderFinding(draft: DraftFinding, stack: CurrentStack | undefined): RehearsalFinding {
  const oneLine = (text: Message): string => render(text, stack).trim().split(/\s+/).join(" ");
  return { ...draft, message: oneLine(draft.message), remedy: oneLine(draft.remedy) };
}

const preflightSkipped = finding(
  "note",
  "preflight-not-checked",
  "The preflight checks need the live cluster, so their findings were not checked.",
  "Run rehearse without --from before the upgrade.",
);

/**
 * An upgrade has one estimate, that of the preview, which also decides whether it fits a window. The simulation adds how
 * much its runs vary.
 */
function withPlanEstimate(summary: Summary, durationMs: number | null): Summary {
  const { upgrade } = summary;
  if (upgrade === undefined || durationMs === null) return summary;
  const ratio = durationMs / upgrade.durationMs;
  const shortestMs = Math.round(upgrade.shortestMs * ratio);
  const longestMs = Math.round(upgrade.longestMs * ratio);
  return { ...summary, upgrade: { ...upgrade, durationMs, shortestMs, longestMs } };
}

function preflightFindings({ refusals, findings, tried }: Preflight): readonly DraftFinding[] {
  return [
    ...refusals.map(({ code, message, nearest }) =>
      finding(
        "blocker",
        code,
        message,
        nearest && `Nearest: Talos ${nearest.talos}, Kubernetes ${nearest.kubernetes}.`,
      ),
    ),
    ...mergeFindings(findings).map(({ severity, code, node = null, message, remedy }) => ({
      ...finding(severity, code, message, remedy),
      node,
    })),
    ...tried.map(({ isGood, text, remedy }) =>
      finding(isGood ? "passed" : "warning", "notification-test", text, remedy),
    ),
  ];
}

interface Simulated {
  readonly copy: ClusterCopy;
  readonly simulation: Simulation;
  readonly summary: Summary;
  readonly preflight: Preflight | undefined;
}

function simulationFindings(simulated: Simulated): readonly DraftFinding[] {
  return [
    failedUpgrade,
    interruption,
    quorumLoss,
    pausedWorkloads,
    windowOverrun,
    gapsInCopy,
    skippedScenarios,
  ].flatMap((rule) => rule(simulated));
}

function failedUpgrade({ summary: { problem } }: Simulated): DraftFinding[] {
  if (problem === undefined) return [];
  const message = `The simulated upgrade failed. ${problem.why}`;
  return [finding("blocker", problem.code, message, problem.next)];
}

function interruption({ simulation, summary, preflight }: Simulated): DraftFinding[] {
  const { interruption: cause, results } = simulation;
  if (cause === undefined) return [];
  const hasUpgrade = summary.upgrade !== undefined;
  // Without the preflight checks and without a fault-free run, nothing at all is known.
  const severity = hasUpgrade || preflight !== undefined ? "warning" : "blocker";
  const unknown = hasUpgrade
    ? `The results cover only ${counted(results.length, "run")}.`
    : "Outcome, duration and downtime are unknown.";
  const code = `simulation-${cause.kind}`;
  if (cause.kind === "cancelled") {
    const remedy = "Run rehearse again and let it finish.";
    return [finding(severity, code, `The simulation was cancelled. ${unknown}`, remedy)];
  }
  const what = cause.kind === "crashed" ? "crashed" : "could not run";
  const reason = cause.reason.replace(/\.?\s*$/, ".");
  const remedy =
    preflight === undefined
      ? "Save the cluster again with this release: rehearse --save cluster.json."
      : "Report it, and attach the file from: rehearse --save cluster.json --anonymous.";
  return [finding(severity, code, `The simulation ${what}: ${reason} ${unknown}`, remedy)];
}

/** Follows from the number of etcd members, so it is reported even if no simulation finished. */
function quorumLoss({ copy, summary, simulation, preflight }: Simulated): DraftFinding[] {
  const controlPlane = controlPlaneOf(copy);
  const voters = preflight?.etcdVoters ?? controlPlane.length;
  const remedy = msg`Have console access ready. If the node is lost for good, restore etcd from the backup: ${cliCommand("restore-help", { words: [placeholder("snapshot")] })}`;
  if (toleratesNodeLoss(voters)) {
    const isLost = simulation.results.some(({ lostQuorum }) => lostQuorum);
    const message = "etcd lost quorum in a simulation run, which takes the cluster down.";
    return isLost && summary.problem === undefined
      ? [finding("blocker", "quorum-at-risk", message, remedy)]
      : [];
  }
  const rebootsVoter = distinctScenarios(copy).some(({ node }) => controlPlane.includes(node));
  if (!rebootsVoter) return [];
  const message = `etcd has ${counted(voters, "member")}. If ${controlPlane.join(" or ")} does not come back from its reboot, the cluster is down until it is back.`;
  return [finding("warning", "quorum-at-risk", message, remedy)];
}

function pausedWorkloads({ copy, summary, preflight }: Simulated): DraftFinding[] {
  const pauses = summary.upgrade?.pauses ?? [];
  if (pauses.length === 0 || preflight?.findings.some(predictsPause) === true) return [];
  const message = `Downtime is expected for ${counted(pauses.length, "workload")}.`;
  const remedy =
    copy.nodes.length === 1
      ? ""
      : "Accept it, or run replicas on several nodes with a PodDisruptionBudget.";
  return [finding("warning", "workloads-pause", message, remedy)];
}

function windowOverrun({ summary: { upgrade }, preflight }: Simulated): DraftFinding[] {
  const windowMs = preflight?.windowMs ?? Infinity;
  if (upgrade === undefined || upgrade.longestMs <= windowMs) return [];
  const message = `The upgrade may take ${describeDuration(upgrade.longestMs - windowMs)} longer than the maintenance window is open.`;
  const remedy = msg`Widen the window, or finish in the next one with ${pulumiUp}.`;
  return [finding("warning", "window-too-short", message, remedy)];
}

function gapsInCopy({ copy }: Simulated): DraftFinding[] {
  return (copy.notSimulated ?? []).map((sentence) =>
    finding("warning", "not-simulated", `Not simulated: ${sentence}`),
  );
}

/** Left out by a low `--runs`, which is the user's choice, or by an interruption, which has its own warning. */
function skippedScenarios({ copy, summary }: Simulated): DraftFinding[] {
  if (summary.upgrade === undefined) return [];
  const skipped = distinctScenarios(copy)
    .filter(
      ({ kind, node }) =>
        !summary.failures.some((each) => each.kind === kind && each.nodes.includes(node)),
    )
    .map(({ kind, node }) => `${node} ${failures[kind]}`);
  if (skipped.length === 0) return [];
  const message = `Failure scenarios not simulated: ${listed(skipped, skipped.length)}.`;
  return [finding("note", "scenarios-skipped", message)];
}
