import { cliCommand } from "../../errors/commands";
import { msg } from "../../errors/message";
import { gateClosed, paused } from "../../model/gate";
import type { Finding } from "../../model/plan";
import { nodesHeld } from "../../plan/held-nodes";
import type { Reporter } from "../../ports";
import { windowsClosed } from "../../preflight/rules/nodes";
import { describeFinding, mergeFindings } from "./failures";

/** The screen that the findings appear on. A caller that names none gets their full text. */
export type Occasion = "preview" | "refusal" | "update" | "rollback" | undefined;

/** Routine notes can be acted on only before the upgrade starts. */
export function showsNotes(occasion: Occasion): boolean {
  return occasion === undefined || occasion === "preview";
}

/** These say why nothing happens, or what a reboot activates besides the plan. */
const neverRoutine: readonly string[] = [gateClosed, paused, windowsClosed, "configuration-staged"];

/** These predict the effects of a drain, which matter only once the upgrade may start. */
const forecasts: readonly string[] = ["last-replica", "no-room-elsewhere"];

/** These repeat the failure that the user is rolling back. */
const reasonsToRollBack: readonly string[] = ["last-run-failed", "health-check-closed"];

/** The run logs these itself, so that its report has them. */
const loggedByRun: readonly string[] = ["overruled", "repair-declared"];

/** Logs warnings, then notes, each where it can be acted on. Blockers become failures instead. */
export function logFindings(
  reporter: Pick<Reporter, "info" | "warn">,
  findings: readonly Finding[],
  occasion?: Occasion,
): void {
  const merged = mergeFindings(findings);
  const warnings = merged.filter(({ severity }) => severity === "warning");
  const notes = merged.filter(({ severity }) => severity === "note");
  let isShortened = false;
  for (const finding of [...warnings, ...notes]) {
    const form = formOf(finding, occasion);
    if (form !== "full") isShortened = true;
    if (form === "omitted") continue;
    const text = form === "full" ? describeFinding(finding) : summarize(finding);
    if (finding.severity === "warning") reporter.warn(text);
    else reporter.info(text);
  }
  if (isShortened && (occasion === "preview" || occasion === "refusal"))
    reporter.info(msg`All findings in full: ${cliCommand("plan")}`);
}

function formOf({ code, severity }: Finding, occasion: Occasion): "full" | "summary" | "omitted" {
  if (occasion === undefined || neverRoutine.includes(code)) return "full";
  if (occasion === "refusal" && forecasts.includes(code)) return "omitted";
  if (occasion === "rollback" && reasonsToRollBack.includes(code)) return "omitted";
  if (occasion === "update" && loggedByRun.includes(code)) return "omitted";
  if (severity === "warning") return "full";
  // Without the holds, an update that succeeds would look as if every node ran the requested versions.
  return showsNotes(occasion) || code === nodesHeld ? "summary" : "omitted";
}

/** Drops the remedy. A later sentence of the message often has the consequence. */
function summarize({ code, node, message }: Finding): string {
  const [firstLine = ""] = message.split("\n", 1);
  const where = node === undefined ? "" : `[${node}] `;
  return `note: ${where}${firstLine} (${code})`;
}
