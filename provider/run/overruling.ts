import type { Message } from "../errors/message";
import { repairFindings } from "../plan/declared-repair";
import {
  commandToOverrule,
  type CurrentUpgrade,
  overruledFindings,
  overruledNames,
} from "../plan/overruled";
import { perRun, type RunState } from "./run-state";

interface Memory {
  /** The plan shrinks during the run, but an entry applies until its end. */
  names?: readonly string[];
  readonly warned: Set<string>;
}

const memory = perRun((): Memory => ({ warned: new Set() }));

function upgradeOf({ request, planned, progress }: RunState): CurrentUpgrade {
  return { request, plan: planned.plan, unresolved: { hopAtStart: progress.recordedHop } };
}

/** The findings, checks and signals that `allow` overrules in this run. */
export function overruledIn(run: RunState): readonly string[] {
  if (run.request.overrules === undefined) return [];
  return (memory(run).names ??= overruledNames(upgradeOf(run)));
}

export function isOverruled(run: RunState, name: string): boolean {
  return overruledIn(run).includes(name);
}

export function overruleCommand(run: RunState, names: readonly string[]): Message {
  return commandToOverrule(names, upgradeOf(run), run.progress.recordedHop?.kind);
}

/** Warnings also go into the report. */
export function announceOverruled(run: RunState): void {
  const findings = [...overruledFindings(upgradeOf(run)), ...repairFindings(run.planned.plan.hops)];
  for (const { message } of findings) run.ports.reporter.warn(message);
}

/** Reports the first failure of something that is overruled. `reason` is a clause. */
export function warnOverruled(run: RunState, name: string, reason: string): void {
  const { warned } = memory(run);
  if (warned.has(name)) return;
  warned.add(name);
  run.ports.reporter.warn(`Continuing, because allow overrules ${name}: ${reason}.`);
}
