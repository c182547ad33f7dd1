import type { Message } from "../../../errors/message";
import { repairFindings } from "../../../plan/declared-repair";
import { commandToOverrule, type CurrentUpgrade, overruledFindings } from "../../../plan/overruled";
import type { RunState } from "../run-state";
import { overrulePrefix, allowedSubjects, allows } from "../../../model/allow";
import { noteEffect } from "./allow-effects";
import type { AcceptableLoss } from "../../../model/unresolved";
import { isFirstMention } from "../repeated-warnings";

function upgradeOf({
  request,
  planned,
  hopRecord,
}: Pick<RunState, "hopRecord" | "planned" | "request">): CurrentUpgrade {
  return { request, plan: planned.plan, unresolved: { hopAtStart: hopRecord.current } };
}

/** The findings, checks and signals that `allow` overrules in this run. */
export function overruledIn(run: Pick<RunState, "request">): readonly string[] {
  return allowedSubjects(run.request, "overrule");
}

export function isOverruled(run: Pick<RunState, "request">, name: string): boolean {
  return overruledIn(run).includes(name);
}

export function overruleCommand(
  run: Pick<RunState, "hopRecord" | "request">,
  names: readonly string[],
): Message {
  return commandToOverrule(names, run.request, run.hopRecord.current?.kind);
}

/** Warnings also go into the report. */
export function announceOverruled(run: RunState): void {
  const findings = [...overruledFindings(upgradeOf(run)), ...repairFindings(run.planned.plan.hops)];
  for (const { message } of findings) run.ports.reporter.warn(message);
}

/** Reports the first failure of something that is overruled. `reason` is a clause. */
export function warnOverruled(run: RunState, name: string, reason: string): void {
  if (!isFirstMention(run, `${overrulePrefix}${name}`)) return;
  noteEffect(run, `${overrulePrefix}${name}`, reason);
  run.ports.reporter.warn(`Continuing, because allow overrules ${name}: ${reason}.`);
}

/** Whether `allow` accepts this kind of loss in this upgrade, or with the version of the current hop. */
export function isLossAllowed(
  run: Pick<RunState, "hopRecord" | "request">,
  signal: AcceptableLoss,
): boolean {
  const loss = `${signal}@${run.hopRecord.current?.to ?? ""}`;
  return isOverruled(run, signal) || allows(run.request, "accept-loss", loss);
}
