import { counted, describeDuration, groupBy, listed } from "../../provider/model/text";
import { approximately } from "../../provider/plan/lines/estimate";
import type { Paint, Terminal } from "../command-line/terminal";
import { wrapLine } from "../../provider/errors/wrap";
import { failures } from "./scenarios";
import type { FailureOutcome, Pause } from "./summary";
import { predictsPause, type Rehearsal, type RehearsalFinding } from "./verdict";

/** What the terminal shows at most. The JSON and the page have everything. */
const limits = { columns: 80, pauses: 5, findingsPerCode: 3, messageLength: 400 };

export const signs = { blocker: "✗", warning: "!", note: "·", passed: "✓" } as const;

type Upgrade = NonNullable<Rehearsal["upgrade"]>;

export function headlineOf({ verdict, preflightChecked, upgrade }: Rehearsal): string {
  const scope = preflightChecked ? "" : " (simulation only, no preflight checks)";
  if (verdict === "ready")
    return upgrade === null ? "Ready: no upgrade is pending." : `Ready${scope}.`;
  return `${verdict === "blocked" ? "Blocked" : "Ready with warnings"}${scope}.`;
}

/** The result for a terminal, wrapped at words. */
export function describeRehearsal(
  rehearsal: Rehearsal,
  { columns, stdout: paint }: Pick<Terminal, "columns" | "stdout">,
): string {
  const { verdict, upgrade, runs } = rehearsal;
  const width = Math.min(columns, limits.columns);
  const colour = { ready: paint.good, "ready-with-warnings": paint.warn, blocked: paint.bad };
  const sections = [
    [
      ...wrap(headlineOf(rehearsal), "", width).map((line) => paint.strong(colour[verdict](line))),
      ...findingLines(rehearsal.findings, paint, width),
    ],
  ];
  if (upgrade !== null) {
    sections.push([
      paint.strong(`Simulated upgrade (${counted(runs, "run")})`),
      ...upgradeFacts(upgrade, rehearsal.findings).flatMap(([name, text]) =>
        wrap(text, `  ${`${name}:`.padEnd(11)}`, width),
      ),
      ...pauseLines(upgrade.pauses, width),
    ]);
  }
  if (rehearsal.failures.length > 0) {
    sections.push([
      paint.strong("If a node fails"),
      ...rehearsal.failures.flatMap((outcome) => wrap(describeFailure(outcome), "  - ", width)),
    ]);
  }
  return `${sections.map((lines) => lines.join("\n")).join("\n\n")}\n`;
}

export function describeFinding({ severity, code, node, message }: RehearsalFinding): string {
  const sentence = /[.…]$/.test(message) ? message : `${message}.`;
  return `${node === null ? "" : `${node}: `}${sentence}${severity === "passed" ? "" : ` (${code})`}`;
}

function findingLines(
  findings: readonly RehearsalFinding[],
  { bad, warn, faint, good }: Paint,
  width: number,
): readonly string[] {
  const colours = { blocker: bad, warning: warn, note: faint, passed: good };
  const groups = groupBy(findings, ({ severity, code }) => `${severity} ${code}`);
  return [...groups.values()].flatMap((group) => {
    // What was not simulated is always named.
    const shown =
      group[0]?.code === "not-simulated" ? group : group.slice(0, limits.findingsPerCode);
    const lines = shown.flatMap((finding, index) => {
      const { severity, message, remedy } = finding;
      const text = describeFinding({ ...finding, message: shorten(message) });
      const [first = "", ...rest] = wrap(text, "    ", width);
      const isRemedyRepeated = remedy === shown[index + 1]?.remedy;
      return [
        `  ${colours[severity](signs[severity])} ${first.trimStart()}`,
        ...rest,
        ...(isRemedyRepeated ? [] : wrap(remedy, "    → ", width)),
      ];
    });
    return [...lines, ...moreLines(group.length - shown.length, width)];
  });
}

/** The sentences that fit, and the first one unless it would fill the screen. */
function shorten(message: string): string {
  const sentences = message.split(/(?<=\.)(?= [A-Z])/);
  while (sentences.length > 1 && sentences.join("").length > limits.messageLength) sentences.pop();
  const text = sentences.join("");
  return text.length <= 3 * limits.messageLength
    ? text
    : "Too long to show: see the page or --json.";
}

function moreLines(count: number, width: number): readonly string[] {
  return count <= 0 ? [] : wrap(`… and ${count} more: see the page or --json.`, "    ", width);
}

/** Duration and downtime, as label and text. The list of pauses follows the last one. */
export function upgradeFacts(
  upgrade: Upgrade,
  findings: readonly RehearsalFinding[],
): readonly (readonly [name: string, text: string])[] {
  const { apiDowntimeMs, pauses } = upgrade;
  const api =
    apiDowntimeMs === 0
      ? "The Kubernetes API stays available."
      : `The Kubernetes API is down for about ${describeDuration(apiDowntimeMs)}.`;
  return [
    ["Duration", describeTime(upgrade)],
    ["API", api],
    ["Workloads", describePauses(pauses.length, findings)],
  ];
}

function describeTime(upgrade: Upgrade): string {
  const { durationMs, shortestMs, longestMs, windowMs } = upgrade;
  const typical = approximately(durationMs);
  const [shortest, longest] = [approximately(shortestMs), approximately(longestMs)];
  const range = shortest === longest ? "" : ` (${shortest} to ${longest})`;
  const sentences = [`${typical}${range}.`];
  if (windowMs !== null && longestMs <= windowMs) {
    const spare = approximately(windowMs - longestMs);
    sentences.push(`It fits the maintenance window with ${spare} to spare.`);
  }
  return sentences.join(" ");
}

function describePauses(count: number, findings: readonly RehearsalFinding[]): string {
  // The simulator schedules pods itself, so it can miss a pause that follows from where they really run.
  const isPredicted = findings.some(predictsPause);
  if (count > 0)
    return `Downtime for ${counted(count, "workload")}${isPredicted ? "; see also the warnings above" : ""}.`;
  if (isPredicted)
    return "Expect the downtime in the warnings above; the simulation found no more.";
  const hasGaps = findings.some(({ code }) => code === "not-simulated");
  return hasGaps ? "No simulated workload has downtime." : "No workload has downtime.";
}

export function describePause({ workload, ms, reason }: Pause): string {
  return `${workload}: ${describeDuration(ms)} (${reason})`;
}

function pauseLines(pauses: readonly Pause[], width: number): readonly string[] {
  const shown = pauses.slice(0, limits.pauses);
  return [
    ...shown.flatMap((pause) => wrap(describePause(pause), "    - ", width)),
    ...moreLines(pauses.length - shown.length, width),
  ];
}

export function describeFailure({ kind, role, nodes, code, losesQuorum }: FailureOutcome): string {
  const failure = `${nodes.length === 1 ? "" : "One of "}${listed(nodes)} ${failures[kind]}`;
  if (losesQuorum)
    return `${failure}: etcd loses quorum, and the cluster is down until the node is back.`;
  if (code === null) {
    const cause =
      kind === "eviction-refused" ? ": it has no pod to evict, or force-drain applies" : "";
    return `${failure}: the simulated upgrade still completes${cause}.`;
  }
  const quorum = kind === "node-stays-down" && role === "controlplane" ? ", etcd keeps quorum" : "";
  return `${failure}: the upgrade stops${quorum} (${code}).`;
}

/** Continuation lines are indented as far as `prefix`. */
function wrap(text: string, prefix: string, width: number): readonly string[] {
  return text === "" ? [] : wrapLine(`${prefix}${text}`, width, prefix.length);
}
