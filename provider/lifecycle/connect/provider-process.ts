import type { Request } from "../../model/request";
import type { Clock, Reporter } from "../../ports";
import type { StopReason } from "../../ports/external";
import { createStopping } from "../../run/job/stopping";
import { onShutdownSignal } from "../../adapters/system/shutdown-handler";
import { onEngineCancel, providerScript, watchEngine } from "../../adapters/system/engine";
import { engineLog, printLine } from "../../adapters/system/engine-log";
import type { ShutdownHandler, OpenStopping } from "./dependencies";

/** The engine events that the provider process receives, and how it exits. */
interface ProcessEvents {
  readonly onCancel: (listener: () => void) => boolean;
  readonly onEngineGone: (listener: () => void) => void;
  /** Ends the process. */
  readonly exit: () => void;
}

/** Subscribes to stop requests. Returns a function that unsubscribes. */
export type StopSource = (listener: (request: StopReason) => void) => () => void;

const cancelled: StopReason = { cause: "cancelled", reason: "Pulumi was interrupted" };
const orphaned: StopReason = {
  cause: "engine-gone",
  reason: "Pulumi has ended without waiting for this run",
};

/**
 * Stops the runs of this process when the engine cancels them or exits. A process without an engine exits after its
 * last run.
 */
export function processStopSource({ onCancel, onEngineGone, exit }: ProcessEvents): StopSource {
  const runs = new Set<(request: StopReason) => void>();
  let isOrphan = false;
  const stopAll = (request: StopReason): void => {
    for (const listener of runs) listener(request);
  };
  onCancel(() => {
    stopAll(cancelled);
  });
  onEngineGone(() => {
    isOrphan = true;
    stopAll(orphaned);
    if (runs.size === 0) exit();
  });
  return (listener) => {
    runs.add(listener);
    if (isOrphan) listener(orphaned);
    return () => {
      runs.delete(listener);
      if (isOrphan && runs.size === 0) exit();
    };
  };
}

/** An engine that has exited refuses immediately. One that is starved of CPU may take this long. */
const pingTimeoutMs = 5_000;

/** The events of this very process. */
export const processEvents: ProcessEvents = {
  onCancel: onEngineCancel,
  onEngineGone: (onGone) => {
    if (providerScript() === undefined) return;
    const engine = engineLog({ urn: undefined });
    watchEngine({ isEngineReachable: () => engine.isReachable(pingTimeoutMs), onGone });
  },
  exit: () => process.exit(1),
};

/**
 * Prints the handler's message when a signal terminates this process. The engine that sent the signal no longer
 * accepts calls, but it forwards stderr.
 */
export function beforeProcessEnd(handler: ShutdownHandler): () => void {
  return onShutdownSignal(async (signal) => {
    const line = await handler(signal);
    if (line !== undefined) printLine(line);
  });
}

interface StoppingPorts {
  readonly clock: Clock;
  readonly reporter: Reporter;
  /** None by default. */
  readonly source?: StopSource;
}

/**
 * Stops a run when its timeout expires or the source requests it. A request is logged immediately, because the
 * current step may take long.
 */
export function openStopping({ timeouts }: Request, ports: StoppingPorts): OpenStopping {
  const { clock, reporter, source } = ports;
  const stopping = createStopping({ clock, deadlineMs: timeouts.runMs });
  const requestStop = (request: StopReason): void => {
    if (!stopping.signal.aborted) reporter.warn(describe(request));
    stopping.requestStop(request);
  };
  const end = source?.(requestStop);
  return { ...stopping, requestStop, end: () => end?.() };
}

function describe({ reason }: StopReason): string {
  return `Stopping: ${reason}. The run starts no new change. It first finishes and verifies a node that is being upgraded.`;
}
