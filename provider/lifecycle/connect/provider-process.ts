import type { Request } from "../../model/request";
import type { Clock, Reporter } from "../../ports";
import type { StopReason } from "../../ports/external";
import { createStopping } from "../../run/stopping";
import { beforeSignalEnd } from "../../adapters/system/shutdown-handler";
import { onEngineCancel, providerScript, watchEngine } from "../../adapters/system/engine";
import { engineLog, printLine } from "../../adapters/system/engine-log";
import type { ShutdownHandler, OpenStopping } from "../dependencies";

/** What the process of our provider learns of its engine, and how it ends. */
interface ProcessEvents {
  readonly onCancel: (listener: () => void) => boolean;
  readonly onEngineGone: (listener: () => void) => void;
  /** Ends the process. */
  readonly exit: () => void;
}

/** A source of requests to stop. Returns the way to unsubscribe. */
export type StopSource = (ask: (request: StopReason) => void) => () => void;

const cancelled: StopReason = { cause: "cancelled", reason: "Pulumi was interrupted" };
const orphaned: StopReason = {
  cause: "engine-gone",
  reason: "Pulumi has ended without waiting for this run",
};

/**
 * Tells the runs of this process when the engine cancels them and when it is gone. A process without engine ends
 * with its last run.
 */
export function stopsOfProcess({ onCancel, onEngineGone, exit }: ProcessEvents): StopSource {
  const runs = new Set<(request: StopReason) => void>();
  let isOrphan = false;
  const askAll = (request: StopReason): void => {
    for (const ask of runs) ask(request);
  };
  onCancel(() => {
    askAll(cancelled);
  });
  onEngineGone(() => {
    isOrphan = true;
    askAll(orphaned);
    if (runs.size === 0) exit();
  });
  return (ask) => {
    runs.add(ask);
    if (isOrphan) ask(orphaned);
    return () => {
      runs.delete(ask);
      if (isOrphan && runs.size === 0) exit();
    };
  };
}

/** One that is gone refuses at once; one that only has no turn on a busy machine takes its time. */
const answerMs = 5_000;

/** The events of this very process. */
export const processEvents: ProcessEvents = {
  onCancel: onEngineCancel,
  onEngineGone: (onGone) => {
    if (providerScript() === undefined) return;
    const engine = engineLog({ urn: undefined });
    watchEngine({ answers: () => engine.answers(answerMs), onGone });
  },
  exit: () => process.exit(1),
};

/**
 * Has last words printed when a signal ends this very process: the engine that sent it answers no more, and passes
 * on what stands on stderr.
 */
export function beforeProcessEnd(lastWords: ShutdownHandler): () => void {
  return beforeSignalEnd(async (signal) => {
    const line = await lastWords(signal);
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
 * Stopping by the time that the request gives to a run, and by the source. A request is told at once: what is under
 * way may take long.
 */
export function openStopping({ timeouts }: Request, ports: StoppingPorts): OpenStopping {
  const { clock, reporter, source } = ports;
  const stopping = createStopping({ clock, deadlineMs: timeouts.runMs });
  const ask = (request: StopReason): void => {
    if (!stopping.signal.aborted) reporter.warn(describe(request));
    stopping.ask(request);
  };
  const end = source?.(ask);
  return { ...stopping, ask, end: () => end?.() };
}

function describe({ reason }: StopReason): string {
  return `Stopping: ${reason}. The run starts no new change. It first finishes and verifies a node that is being upgraded.`;
}
