import { msg } from "../../provider/errors/message";
import { openScreen, type Screen } from "../../provider/errors/screen";
import { lastRunFailed } from "../../provider/model/diagnosis";
import type { Gate } from "../../provider/model/gate";
import type { Finding, Hop, Plan, Refusal } from "../../provider/model/plan";
import type { Request } from "../../provider/model/request";
import { isUpgradeInProgress, isLeaseHeldByOther } from "../../provider/model/concurrent-run";
import type { Preview } from "../../provider/lifecycle/engine/preview";
import { type Drift, findDrift } from "../../provider/plan/lines/drift";
import { countRows, rowsPerBlocker, screenRows } from "../../provider/findings/rows";
import { fullSummary } from "../../provider/plan/lines/describe";
import { detailSections, type Section, summarySections } from "./describe-findings";
import { findHolds, type Hold } from "../../provider/plan/held-nodes";
import { nodeLabel } from "../../provider/plan/lines/fit-line";
import type { Paint } from "../command-line/terminal";
import type { Failure } from "../command-line/command";
import type { RefusalAsJson } from "../path/path-summary";
import { counted, indentContinuation } from "../../provider/model/text";
import { pendingLines } from "../../provider/state/unresolved";
import { allowCommandFor } from "../../provider/lifecycle/engine/failures";

/** The result of planning against a live cluster. */
export interface PlanView {
  readonly clusterUid: string;
  readonly plan: Plan;
  readonly refusals: readonly Refusal[];
  readonly drift: readonly Drift[];
  readonly held: readonly Hold[];
  /** An earlier failure first, then blockers, warnings and notes. */
  readonly findings: readonly Finding[];
  /** Absent without `after`, unless upgrades are paused. */
  readonly gate?: Gate;
}

export type PlanVerdict = "nothing" | "pending" | "refused";

const severities = ["blocker", "warning", "note"] as const;

export function viewOf(
  { snapshot, planned, state, findings, gate }: Omit<Preview, "matrix">,
  request: Request,
): PlanView {
  const isUnverified = state.unresolved.isUnverified && !isLeaseHeldByOther(findings);
  return {
    clusterUid: snapshot.clusterUid,
    plan: { ...planned.plan, lines: pendingLines(planned.plan, isUnverified) },
    refusals: planned.kind === "refused" ? planned.refusals : [],
    drift: findDrift({ snapshot, request, fallbacks: state.fallbacks }),
    held: findHolds(snapshot, request),
    ...(gate && { gate }),
    findings: findings.toSorted((left, right) => rankOf(left) - rankOf(right)),
  };
}

function rankOf({ code, severity }: Finding): number {
  return code === lastRunFailed ? -1 : severities.indexOf(severity);
}

export function verdictOf({ plan, refusals, findings }: PlanView): PlanVerdict {
  const isBlocked = findings.some(({ severity }) => severity === "blocker");
  if (refusals.length > 0 || isBlocked) return "refused";
  if (isUpgradeInProgress(findings)) return "pending";
  return plan.lines.length === 0 ? "nothing" : "pending";
}

/** Human-readable output: the preview's lines, any drift that they omit, and the findings, which fit on one screen. */
export function describeView(
  view: PlanView,
  paint: Paint,
  screen: Screen = openScreen(undefined),
): string {
  const { findings, refusals } = view;
  const blockers = findings.filter(({ severity }) => severity === "blocker");
  const codes = new Set([...refusals, ...blockers].map(({ code }) => code));
  const others = [
    ...view.plan.lines.filter((line) => !line.startsWith("[")),
    ...refusals.map(({ code, message }) => msg`[${code}] ${message}`),
    // The verdict on stderr.
    ...(codes.size === 0 ? [] : ["Refused", "Hint"]),
  ];
  const taken = others.reduce((rows, line) => rows + countRows(line), 0);
  const rows = screenRows(view.plan) + rowsPerBlocker * codes.size - taken;
  return joinSections(view, paint, summarySections(findings, rows, { paint, screen }));
}

/** Like `describeView`, with every finding in full and a row for each object. */
export function describeDetails(view: PlanView, paint: Paint, screen: Screen): string {
  return joinSections(view, paint, detailSections(view.findings, { paint, screen }));
}

function joinSections(view: PlanView, paint: Paint, findings: readonly Section[]): string {
  const lines = [planSection(view, paint), driftSection(view, paint), ...findings]
    .filter((section) => section.length > 0)
    .map((section) => section.map(indentContinuation).join("\n"));
  return lines.length === 0 ? "" : `${lines.join("\n\n")}\n`;
}

/** The number of blockers, and one command if several have entries for `allow`. Empty if there are none. */
export function describeBlockers(
  { findings, refusals }: PlanView,
  { bad }: Paint,
  screen: Screen = openScreen(undefined),
): string {
  const blockers = findings.filter(({ severity }) => severity === "blocker").length;
  if (blockers === 0) return "";
  const command = allowCommandFor(refusals, findings);
  const all =
    command === undefined ? "" : screen(msg` To add all their entries to allow: ${command}`);
  return `${bad("Refused")}: ${counted(blockers, "blocker")} among the findings.${all}\n`;
}

function planSection(view: PlanView, { strong, good, warn }: Paint): readonly string[] {
  const { lines } = view.plan;
  if (lines.length > 0) return [strong(fullSummary(view.plan, view.findings)), ...lines.slice(1)];
  if (verdictOf(view) !== "nothing") return [];
  return view.held.length === 0
    ? [good("Nothing to do: the cluster runs the requested versions.")]
    : [warn("No upgrade is planned, but not every node runs the requested versions.")];
}

/** A plan with hops already lists drift. */
function driftSection({ plan, drift }: PlanView, { strong, warn }: Paint): readonly string[] {
  if (plan.hops.length > 0 || drift.length === 0) return [];
  return [
    strong("Drift"),
    ...drift.map(({ name, address, text }) => warn(`${nodeLabel(name, address)} ${text}`)),
  ];
}

/** What `plan --json` prints. */
interface ViewAsJson {
  readonly verdict: PlanVerdict;
  /** UID of the kube-system namespace; null if the cluster was not read. */
  readonly clusterUid: string | null;
  /** The lines of the preview. */
  readonly plan: readonly string[];
  readonly hops: readonly HopAsJson[];
  readonly hazards: readonly string[];
  readonly refusals: readonly RefusalAsJson[];
  readonly drift: readonly { readonly node: string; readonly text: string }[];
  readonly findings: readonly FindingAsJson[];
  readonly held: readonly Hold[];
  /** Null without `after`, unless upgrades are paused. */
  readonly gate: Gate | null;
}

type HopAsJson = Pick<Hop, "kind" | "from" | "to" | "reason" | "hazards"> & {
  /** The nodes that it reboots, in order. */
  readonly nodes: readonly string[];
};

/** `node` is null for a cluster-wide finding. */
type FindingAsJson = Omit<
  Finding,
  "node" | "recommendedTalos" | "remedyInRetry" | "tip" | "headline" | "summary" | "shortRemedy"
> & {
  readonly node: string | null;
};

export function viewAsJson(view: PlanView): ViewAsJson {
  const { clusterUid, plan, refusals, drift, findings } = view;
  return {
    verdict: verdictOf(view),
    clusterUid,
    plan: plan.lines,
    hops: plan.hops.map(({ kind, from, to, reason, hazards, changes }) => ({
      kind,
      from,
      to,
      reason,
      hazards,
      nodes: changes.flatMap((change) => ("node" in change ? [change.node] : [])),
    })),
    hazards: plan.hazards,
    refusals: refusals.map(({ code, message, nearest }) => ({
      code,
      message,
      nearest: nearest ?? null,
    })),
    drift: drift.map(({ name, text }) => ({ node: name, text })),
    findings: findings.map(
      ({ code, severity, node, message, remedy, pauses, objects, addedMs }) => ({
        code,
        severity,
        node: node ?? null,
        message,
        remedy,
        ...(pauses && { pauses }),
        ...(objects && { objects }),
        ...(addedMs !== undefined && { addedMs }),
      }),
    ),
    held: view.held,
    gate: view.gate ?? null,
  };
}

/** A failure has the same JSON shape, with an empty plan. */
export function planFailureAsJson({ code, message }: Failure): ViewAsJson {
  return {
    verdict: "refused",
    clusterUid: null,
    plan: [],
    hops: [],
    hazards: [],
    refusals: [{ code, message, nearest: null }],
    drift: [],
    findings: [],
    held: [],
    gate: null,
  };
}
