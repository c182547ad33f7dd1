import assert from "node:assert/strict";
import { drive, codesOf, pass, type Running } from "../runner/runs";
import { type Network, openNetwork } from "../runner/failing-ports";
import { newStack } from "../runner/pulumi";
import { openFixture, type Fixture } from "../runner/fixture";
import type { TraceEvent } from "../runner/timeline";
import { ScenarioFailed } from "../oracle/check-success";
import { checkRun, leaseHolders, watchScenario, type ScenarioWatch } from "./check-cell";
import { recordEvents, type RecordedEvent } from "./record-events";
import { scenarioOfRow, type Row } from "./rows";

/** A run that is being interrupted, and the means to do it. */
export interface Interrupted {
  readonly fixture: Fixture;
  readonly network: Network;
  readonly run: Running;
  /** Starts a concurrent `pulumi up`. */
  readonly start: ScenarioWatch["start"];
  /** Kills the run; the test no longer waits for it. */
  readonly kill: () => void;
  /** Calls `act` after this many more events, if the run gets that far. */
  readonly afterEvents: (events: number, act: () => void) => void;
}

/** Cleanup and assertions that follow an interruption. */
export interface Consequence {
  /** Awaited once the interrupted run has ended or was killed. */
  readonly afterwards?: () => Promise<void> | void;
  /** Throws if the interrupted run did not end as it should. */
  readonly verify?: () => void;
}

/** A way to interrupt a run. */
export interface Interruption {
  readonly name: string;
  /** What is counted: all events by default, or only writes of our files, each before it happens. */
  readonly at?: "write";
  readonly inject: (interrupted: Interrupted, event: RecordedEvent) => Consequence;
  /** Whether Pulumi is gone too and stores nothing of the result. */
  readonly losesState?: boolean;
}

/** The result of one interruption at one event. */
export interface CellEnd {
  /** Undefined if the run ended before the event. */
  readonly event: RecordedEvent | undefined;
  /** Runs that were needed after the interrupted one. */
  readonly runs: number;
  /** Whether one of them took over the Lease of the dead run. */
  readonly tookOver: boolean;
}

/** Milliseconds until the operator tries again; the first retry alternates between the two. */
const pausesMs = [1_000, 120_000] as const;
const maxRuns = 12;

/** Interrupts the row's run at this event, retries until it succeeds, and checks the result. Throws ScenarioFailed. */
export async function runCell(
  row: Row,
  interruption: Interruption,
  moment: number,
  onTrace: (event: TraceEvent) => void = () => undefined,
): Promise<CellEnd> {
  const fixture = await openFixture(scenarioOfRow(row), onTrace);
  const watch = watchScenario(fixture);
  try {
    const { event, isKept } = await runInterrupted(fixture, watch, { interruption, moment });
    const isDead = leaseHolders(fixture.sim).length > 0;
    const { runs, lines } = await retryUntilDone(fixture, watch, moment);
    const tookOver = lines.some((line) =>
      /^The Lease .* This run (?:takes it over|releases it)/.test(line),
    );
    watch.checkEnd({ isKept: isKept && !tookOver });
    if (!isKept)
      assert.equal(tookOver, isDead, "a Lease is taken over exactly when its holder died with it");
    return { event, runs, tookOver };
  } catch (error) {
    if (error instanceof ScenarioFailed) throw error;
    throw new ScenarioFailed(error instanceof Error ? error.message : String(error), {
      cause: error,
    });
  }
}

/** The events of the row's run without any interruption. */
export async function recordRun(row: Row): Promise<readonly RecordedEvent[]> {
  const fixture = await openFixture(scenarioOfRow(row));
  const events: RecordedEvent[] = [];
  const files = recordEvents(fixture.sim, fixture.files, {
    onEvent: (event) => events.push(event),
  });
  const watch = watchScenario(fixture);
  const run = watch.start({ name: "first", files, network: openNetwork(), stack: fixture.stack });
  await drive(fixture.clock, () => run.isOver());
  return events;
}

interface Moment {
  readonly interruption: Interruption;
  readonly moment: number;
}

async function runInterrupted(
  fixture: Fixture,
  watch: ScenarioWatch,
  { interruption, moment }: Moment,
): Promise<{ readonly event: RecordedEvent | undefined; readonly isKept: boolean }> {
  const { sim, clock, trace } = fixture;
  const network = openNetwork();
  const state: InterruptionState = { isKilled: false, later: [] };
  const count = (event: RecordedEvent): void => {
    if (event.number !== moment || state.isKilled || run.outcome !== undefined) return;
    state.injectedAt = event;
    trace("killed", `${interruption.name} at event ${event.number}: ${event.description}`);
    state.consequence = interruption.inject(interrupted, event);
  };
  const onEvent = (event: RecordedEvent): void => {
    if (interruption.at === undefined) count(event);
    for (const each of state.later.splice(0)) {
      if (each.events === 0) each.act();
      else state.later.push({ ...each, events: each.events - 1 });
    }
  };
  let writes = 0;
  const beforeWrite = (path: string): void => {
    writes += 1;
    const description = `before ${path} is written`;
    if (interruption.at === "write") count({ number: writes, kind: "file", description });
  };
  const files = recordEvents(sim, fixture.files, { onEvent, beforeWrite });
  const stack = interruption.losesState === true ? newStack() : fixture.stack;
  const run = watch.start({ name: "first", files, network, stack });
  const interrupted: Interrupted = {
    fixture,
    network,
    run,
    start: (start) => watch.start(start),
    kill: () => {
      state.isKilled = true;
      run.kill();
    },
    afterEvents: (events, act) => state.later.push({ events, act }),
  };
  await drive(clock, () => state.isKilled || run.isOver());
  await state.consequence?.afterwards?.();
  state.consequence?.verify?.();
  return {
    event: state.injectedAt,
    isKept: run.outcome?.kind === "done" && keepsLease(fixture, run),
  };
}

/**
 * If the interrupted run still succeeded, a later run cleans up only if the record shows unfinished work. Otherwise, a
 * Lease that it reported as not released stays until it expires, and so does another holder's Lease.
 */
function keepsLease({ sim }: Fixture, { lines }: Running): boolean {
  return (
    lines.some((line) => /^The Lease .* could not be released/.test(line)) ||
    leaseHolders(sim).some((holder) => !holder.endsWith("run first"))
  );
}

/** What has happened to the interrupted run so far. */
interface InterruptionState {
  isKilled: boolean;
  injectedAt?: RecordedEvent;
  consequence?: Consequence;
  readonly later: { readonly events: number; readonly act: () => void }[];
}

/** Retries with pauses until a run succeeds. */
async function retryUntilDone(
  fixture: Fixture,
  watch: ScenarioWatch,
  moment: number,
): Promise<{ readonly runs: number; readonly lines: readonly string[] }> {
  const lines: string[] = [];
  for (let runs = 1; runs <= maxRuns; runs += 1) {
    await pass(fixture, pausesMs[runs === 1 ? moment % pausesMs.length : 1] ?? 0);
    const run = watch.start({ name: `next-${runs}`, stack: fixture.stack });
    await drive(fixture.clock, run.isOver);
    checkRun(run, fixture.sim);
    lines.push(...run.lines);
    if (run.outcome?.kind === "done") return { runs, lines };
    fixture.trace("end", codesOf(run).join(", "));
  }
  throw new ScenarioFailed(`not done after ${maxRuns} more runs`);
}
