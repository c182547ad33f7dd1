import { cliCommand } from "../../errors/commands";
import { joinMessages, type Message, msg } from "../../errors/message";
import { describeFinding } from "../../findings/describe";
import { digestFindings } from "../../findings/digest";
import { isEffect } from "../../findings/effects";
import { explainsUpdate, isDecision } from "../../findings/importance";
import { mergeFindings } from "../../findings/merge";
import { countRows, screenRows } from "../../findings/rows";
import type { Finding, Plan } from "../../model/plan";
import { nodesHeld } from "../../plan/held-nodes";
import type { Reporter } from "../../ports";

type Log = Pick<Reporter, "info" | "warn">;

/** The screen that the findings appear on. A caller that names none gets their full text. */
export type Occasion = "preview" | "refusal" | "after-failure" | "update" | "rollback" | undefined;

/** Routine notes can be acted on only before the upgrade starts. */
export function showsNotes(occasion: Occasion): boolean {
  return occasion === undefined || occasion === "preview";
}

/** What Pulumi's table, outputs and counts leave of the screen. */
export function previewRows(plan: Pick<Plan, "hops">): number {
  return screenRows(plan) - 16;
}

/** These repeat the failure that the user is rolling back. */
const reasonsToRollBack: readonly string[] = ["last-run-failed", "health-check-closed"];

/** What a failed run may have left. Forecasts would only bury its explanation in the refusal that follows. */
const leftByRuns: readonly string[] = [
  "etcd-restored",
  "installation-pending",
  "node-contained",
  "pod-detached",
  "run-leftover",
  "upgrade-under-way",
  "upgrader-at-work",
];

/** The run logs these itself, so that its report has them. */
const loggedByRun: readonly string[] = ["overruled", "repair-declared"];

/**
 * Logs what to decide, the expected effects, and then the notes, each where it can be acted on. Blockers become failures
 * instead. A preview and a refusal are shortened to `maxRows`. An update's log may be the only record, so it is not.
 */
export function logFindings(
  reporter: Log,
  findings: readonly Finding[],
  occasion?: Occasion,
  maxRows = previewRows({ hops: [] }),
): void {
  const relevant = findings.filter(({ severity }) => severity !== "blocker");
  if (occasion === undefined) {
    for (const finding of mergeFindings(relevant)) logFinding(reporter, finding);
    logTerminalLines(reporter, relevant);
    return;
  }
  const shown = relevant.filter((finding) => isShown(finding, occasion)).map(withoutRoutineRemedy);
  const hasPointer = occasion === "preview" || occasion === "refusal";
  const headings = 1 + Number(shown.some(isEffect));
  const digest = digestFindings(shown, hasPointer ? maxRows - headings : Infinity);
  for (const finding of digest.decisions) logFinding(reporter, finding);
  logTerminalLines(reporter, shown);
  if (digest.effects.length > 0)
    reporter.info(joinMessages(["During the upgrade:", ...digest.effects], "\n"));
  for (const finding of digest.notes) logFinding(reporter, finding);
  if (digest.rest !== "") reporter.info(digest.rest);
  const hasMore = digest.isShortened || digest.notes.length > 0 || findings.length > shown.length;
  if (hasPointer && hasMore) reporter.info(detailsPointer);
}

export const detailsPointer: Message = msg`All findings in full, with their remedies and objects: ${cliCommand("plan", { words: ["--details"] })}`;

function logFinding(reporter: Log, finding: Finding): void {
  const text = describeFinding(finding);
  if (finding.severity === "warning") reporter.warn(text);
  else reporter.info(explainsUpdate.includes(finding.code) ? text : msg`note: ${text}`);
}

/** Warnings are stored with a run's report, and information is not. */
function logTerminalLines(reporter: Log, findings: readonly Finding[]): void {
  for (const { terminalOnly } of findings)
    if (terminalOnly !== undefined) reporter.info(terminalOnly);
}

function isShown(finding: Finding, occasion: Occasion): boolean {
  const { code, severity } = finding;
  if (explainsUpdate.includes(code)) return true;
  if (occasion === "after-failure") return leftByRuns.includes(code);
  // The effects of a drain matter only once the upgrade may start.
  if (isEffect(finding)) return occasion !== "refusal";
  if (occasion === "rollback" && reasonsToRollBack.includes(code)) return false;
  if (occasion === "update" && loggedByRun.includes(code)) return false;
  // Without the holds, an update that succeeds would look as if every node ran the requested versions.
  if (code === nodesHeld || code === "allow-in-force") return true;
  // A job without a preview must name what to do after it.
  if (code === "stored-configurations" && occasion === "update") return true;
  return severity === "warning" || showsNotes(occasion);
}

function withoutRoutineRemedy(finding: Finding): Finding {
  if (isDecision(finding)) return finding;
  const [message = ""] = finding.message.split("\n", 1);
  return { ...finding, message, remedy: "", shortRemedy: "" };
}

/** Counts the rows that are logged through it, so that the findings can take the rest of the screen. */
export function countingRows<Counted extends Log>(
  reporter: Counted,
): Counted & { readonly rows: () => number } {
  let rows = 0;
  return {
    ...reporter,
    info: (line, kind) => {
      if (kind !== "progress") rows += countRows(line);
      reporter.info(line, kind);
    },
    warn: (line) => {
      rows += countRows(msg`warning: ${line}`);
      reporter.warn(line);
    },
    rows: () => rows,
  };
}
