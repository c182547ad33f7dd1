import type { LeaseFacts } from "../provider/ports/leases";
import { hasHolderEnded, progressOn } from "../provider/lease/lease";
import type { LeaseRecord } from "../provider/state/run-record";
import { steps } from "../provider/run/upgrade/steps";

/**
 * What a held Lease says about its holder. `stale`: the last renewal is further from this machine's time than the
 * Lease's duration, so the holder is dead or a clock is wrong. `dead` does not depend on two clocks agreeing.
 */
export type HolderState = "running" | "stale" | "dead";

/** From one read of the Lease. */
export function holderState(lease: LeaseFacts, now: number): HolderState {
  if (hasHolderEnded(lease)) return "dead";
  const { renewedAt, durationMs } = lease;
  if (renewedAt === undefined || durationMs === undefined) return "stale";
  return Math.abs(now - renewedAt) > durationMs ? "stale" : "running";
}

/** The id itself for a step of another release. */
export function stepTitle(id: string): string {
  const rollback = { name: "roll-back", title: "Roll back" };
  const all = [...steps.first, ...steps.eachHop, ...steps.last, rollback];
  return all.find(({ name }) => name === id)?.title ?? id;
}

/** For display: the record with its step's title in place of the id. */
export function withStepTitle(record: LeaseRecord): LeaseRecord {
  const { step } = record;
  return { ...record, step: step && { ...step, name: `"${stepTitle(step.name)}"` } };
}

/** What the holder last reported to be doing: nodes in progress, then anything else. */
export function activitiesOn(lease: LeaseFacts): readonly string[] {
  const { rows, active } = progressOn(lease);
  const nodes = [...rows].flatMap(([node, row]) =>
    active.includes(node) ? `${node}: ${row}` : [],
  );
  return [...nodes, ...otherActivityOn(lease)];
}

/** What the holder is doing, unless a node's row already shows it. */
export function otherActivityOn(lease: LeaseFacts): readonly string[] {
  const { rows, doing, active } = progressOn(lease);
  const isInRow = rows.has(active.at(-1) ?? "");
  return doing === "" || isInRow ? [] : [doing];
}
