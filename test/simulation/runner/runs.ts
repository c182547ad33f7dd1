import type { Lifecycle } from "../../../provider/lifecycle/engine/create-lifecycle";
import type { Properties } from "../../../provider/lifecycle/engine/properties";
import type { ShutdownHandler } from "../../../provider/lifecycle/connect/dependencies";
import type { StopReason } from "../../../provider/ports/external";
import { shutdownTimeoutMs } from "../../../provider/adapters/system/shutdown-handler";
import type { ReportedLine } from "../../../simulator/in-process";
import type { VirtualClock } from "../../../simulator/cluster/clocks";
import { drainMicrotasks } from "../../../simulator/cluster/clocks";
import type { Kill } from "../scenario/scenario";
import { startProcess, type ProcessOptions } from "./engine-process";
import { newStack, up, type Outcome, type Reason, type StackState } from "./pulumi";
import type { Fixture } from "./fixture";
import type { Subject } from "./timeline";

/** A running process of ours. It makes progress while virtual time passes. */
export interface Running<Result = Outcome> {
  readonly name: string;
  /** The lines that it has printed so far. */
  readonly lines: readonly string[];
  /** Undefined until it has ended. A killed process never has one. */
  readonly outcome: Result | undefined;
  /** Rethrows the error if the process crashed. */
  readonly isOver: () => boolean;
  /** Requests a stop, as the engine does. False if the process is not listening yet. */
  readonly requestStop: (request: StopReason) => boolean;
  /** Sends it a signal. It may clean up, and then ends. */
  readonly end: (signal: string) => Promise<void>;
  readonly kill: () => void;
}

/** How to start a process. Default: on the disk of the fixture. */
export interface Start extends Partial<Omit<ProcessOptions, "name" | "sim" | "onLine">> {
  /** Unique among all processes of the scenario. */
  readonly name: string;
  readonly onLine?: (text: string, kind: ReportedLine["kind"]) => void;
  /** Its name in the timeline. Default: `us`. */
  readonly subject?: Subject;
}

export interface StartUp extends Start {
  /** Changes to the request of the fixture. */
  readonly request?: Properties;
  /** Pulumi's state. Default: a new, empty stack, as in another directory. */
  readonly stack?: StackState;
}

/** Starts a `pulumi up` on the cluster of the fixture. */
export function startUp(
  fixture: Fixture,
  { request, stack = newStack(), ...start }: StartUp,
): Running {
  const news = { ...fixture.request, ...request };
  return startWork(fixture, start, (lifecycle) => up(lifecycle, stack, news));
}

type Work<Result> = (lifecycle: Lifecycle) => Promise<Result>;

/** Starts a process that does `work` on the cluster of the fixture. */
export function startWork<Result>(
  fixture: Fixture,
  start: Start,
  work: Work<Result>,
): Running<Result> {
  const { onLine, subject = "us", ...options } = start;
  const lines: string[] = [];
  const stopListeners = new Set<(request: StopReason) => void>();
  const shutdownHandlers = new Set<ShutdownHandler>();
  const engine = startProcess({
    sim: fixture.sim,
    files: fixture.files,
    stopSource: (listener) => subscribe(stopListeners, listener),
    beforeEnd: (handler) => subscribe(shutdownHandlers, handler),
    ...options,
    onLine: ({ text, kind }) => {
      fixture.trace(subject, text);
      lines.push(text);
      onLine?.(text, kind);
    },
  });
  const end: { outcome?: Result; failure?: unknown; isOver: boolean } = { isOver: false };
  // Starts in the next turn, so that callbacks can use the returned object.
  Promise.resolve(engine.lifecycle)
    .then(work)
    .then(
      (outcome) => Object.assign(end, { outcome, isOver: true }),
      (failure: unknown) => Object.assign(end, { failure, isOver: true }),
    );
  return {
    name: start.name,
    lines,
    get outcome() {
      return end.outcome;
    },
    isOver: () => {
      if ("failure" in end) throw end.failure;
      return end.isOver;
    },
    requestStop: (request) => {
      for (const listener of stopListeners) listener(request);
      return stopListeners.size > 0;
    },
    end: async (signal) => {
      const handled = Promise.all([...shutdownHandlers].map((handler) => handler(signal)));
      await Promise.race([handled, after(fixture, shutdownTimeoutMs)]);
      engine.kill();
    },
    kill: engine.kill,
  };
}

/** Adds a listener. Returns the function that removes it. */
function subscribe<T>(listeners: Set<T>, listener: T): () => void {
  listeners.add(listener);
  return () => {
    listeners.delete(listener);
  };
}

function after({ clock }: Fixture, ms: number): Promise<void> {
  return new Promise((resolve) => {
    clock.after(ms, resolve);
  });
}

/** How a process of a scenario ended. */
export type Ended<Result> =
  { readonly kind: "ended"; readonly value: Result } | { readonly kind: "killed" };

/**
 * Runs a process to its end in virtual time, with the faults and actions of the scenario. An event is a change of
 * the simulated cluster or a call of a port.
 */
export async function runProcess<Result>(
  fixture: Fixture,
  {
    kill,
    work,
  }: { readonly kill: Pick<Kill, "event" | "after"> | undefined; readonly work: Work<Result> },
): Promise<Ended<Result>> {
  const { sim, clock, faults, programs } = fixture;
  let events = 0;
  let isKilled = false;
  const onEvent = (): void => {
    // Later changes in the same turn no longer count as events of the process.
    if (isKilled) return;
    faults.count();
    const { action, times = 0 } = kill?.after ?? {};
    if (times > 0 && sim.log.filter((entry) => entry.action === action).length < times) return;
    events += 1;
    if (events !== kill?.event) return;
    isKilled = true;
    run.kill();
    fixture.trace("killed", `our process, at its event ${events}`);
  };
  sim.listeners.add(onEvent);
  const start = { name: String(fixture.ends.length + 1), external: programs.external };
  const run = startWork(fixture, { ...start, onCall: onEvent, onLine: faults.onLine }, work);
  fixture.running = run;
  try {
    await drive(clock, () => isKilled || run.isOver());
  } finally {
    sim.listeners.delete(onEvent);
  }
  return isKilled ? { kind: "killed" } : { kind: "ended", value: run.outcome as Result };
}

/** Why a run was refused or failed. Empty for any other. */
export function reasonsOf({ outcome }: Pick<Running, "outcome">): readonly Reason[] {
  return outcome === undefined || outcome.kind === "done" ? [] : outcome.reasons;
}

export function codesOf(run: Pick<Running, "outcome">): readonly string[] {
  return reasonsOf(run).map(({ code }) => code);
}

/** Lets this much virtual time pass. */
export async function pass({ clock }: Fixture, ms: number): Promise<void> {
  const end = clock.now() + ms;
  clock.after(ms, () => undefined);
  await drive(clock, () => clock.now() >= end);
}

/** A process that takes longer than this virtual time hangs. */
const longestMs = 48 * 3_600_000;

/**
 * Moves the clock from timer to timer until `isOver`. All promises settle in between, so no real time is waited
 * for. Throws if no timer is left, or after two days of virtual time.
 */
export async function drive(clock: VirtualClock, isOver: () => boolean): Promise<void> {
  const latest = clock.now() + longestMs;
  await drainMicrotasks();
  while (!isOver()) {
    if (!clock.advanceToNext()) throw new Error("Deadlock: no timer is left.");
    if (clock.now() > latest) throw new Error("Still running after two days of virtual time.");
    await drainMicrotasks();
  }
}
