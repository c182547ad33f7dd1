import assert from "node:assert/strict";
import { setTimeout } from "node:timers/promises";
import { electionMs } from "../../../simulator/processes/real-etcd";
import type { SimulatedCluster } from "../../../simulator/cluster/types";
import { waitUntil } from "../wire/wait-until";
import {
  keyPrefix,
  eventId,
  type Pause,
  type Reader,
  startReader,
  startWatcher,
  startWriter,
  type StoreEvent,
  tryPut,
  type Watcher,
  type Writer,
} from "./clients";

/** The results of the load. */
export interface LoadReport {
  readonly writes: number;
  readonly reads: number;
  readonly events: number;
  readonly resumed: number;
  /** Longest pause of the writer in milliseconds, without times in which our own process did not run. */
  readonly longestPauseMs: number;
  readonly lostWrites: readonly string[];
  readonly lostEvents: readonly string[];
  /** Reads that missed an acknowledged write. */
  readonly staleReads: readonly string[];
}

/** Changes of the leader during the run. */
export interface LeaderReport {
  /** How often a leader was elected, for any reason. */
  readonly leaderChanges: number;
  /** How often the engine requested a leadership transfer. */
  readonly handOffs: number;
}

/**
 * One hop of Talos must lose nothing and hardly pause the writer. One hand-off is allowed, plus one for each
 * time that the test moved the leader (`ownMoves`). On a busy machine an unrequested election may happen: it
 * allows one more hand-off, and a pause as long as an election.
 */
export function assertLoad(
  report: LoadReport & LeaderReport,
  { least, ownMoves = 0 }: { readonly least: number; readonly ownMoves?: number },
): void {
  const { writes, reads, leaderChanges, handOffs, longestPauseMs } = report;
  assert.deepEqual(report.lostWrites, [], "acknowledged writes are lost");
  assert.deepEqual(report.staleReads, [], "linearizable reads saw less than was acknowledged");
  assert.deepEqual(report.lostEvents, [], "events of the watch are lost");
  assert.ok(Math.min(writes, reads) >= least, `hardly any load: ${writes} writes, ${reads} reads`);
  const unrequested = Math.max(0, leaderChanges - handOffs - ownMoves);
  assert.ok(handOffs <= 1 + ownMoves + unrequested, `${handOffs} hand-offs in one hop`);
  const longest = 2 * electionMs * (1 + unrequested);
  assert.ok(longestPauseMs <= longest, `the writer paused for ${Math.round(longestPauseMs)} ms`);
}

/** The measurements in one line. */
export function describeLoad(
  what: string,
  report: LoadReport & LeaderReport & { readonly runMs: number },
  more: readonly string[] = [],
): string {
  const { writes, reads, events, resumed, leaderChanges, handOffs, longestPauseMs } = report;
  const parts = [
    `${writes} writes acknowledged, none lost`,
    `longest pause ${Math.round(longestPauseMs)} ms, election timeout ${electionMs} ms`,
    `${reads} linearizable reads`,
    `${events} events, watch resumed ${resumed} times`,
    `leader changes ${leaderChanges}, handed off by us ${handOffs}`,
    ...more,
    `run ${(report.runMs / 1_000).toFixed(1)} s`,
  ];
  return `     quorum, ${what}: ${parts.join("; ")}`;
}

export function handOffsIn({ log }: SimulatedCluster): number {
  return log.filter(({ action }) => action === "forfeit-leadership").length;
}

export interface Load {
  readonly writer: Pick<Writer, "acknowledged">;
  /** Stops the load and reads the entire history back. */
  finish(): Promise<LoadReport>;
  /** Stops the load without any check. */
  stop(): Promise<void>;
}

/** Starts a writer, a linearizable reader and a watcher on all endpoints. */
export function startLoad(urls: () => readonly string[], fromRevision: number): Load {
  const stalls = watchStalls();
  const writer = startWriter(urls);
  const reader = startReader(urls, writer.acknowledged);
  const watcher = startWatcher(urls, fromRevision);
  const stop = async (): Promise<void> => {
    stalls.stop();
    await Promise.all([writer.stop(), reader.stop(), watcher.stop()]);
  };
  return {
    writer,
    stop,
    finish: async () => {
      await Promise.all([writer.stop(), reader.stop()]);
      const end = await writeEnd(urls());
      const history = await readHistory(urls, { from: fromRevision, end });
      await untilSeen(watcher.events, end);
      await stop();
      const net = (pause: Pause): number => pause.to - pause.from - stalls.within(pause);
      const longestPauseMs = Math.max(0, ...writer.pauses.map(net));
      return { longestPauseMs, ...compareWithHistory({ writer, reader, watcher }, history) };
    },
  };
}

function compareWithHistory(
  load: { readonly writer: Writer; readonly reader: Reader; readonly watcher: Watcher },
  history: readonly StoreEvent[],
): Omit<LoadReport, "longestPauseMs"> {
  const { writer, reader, watcher } = load;
  const stored = new Set(history.map(eventId));
  const seen = new Set(watcher.events.map(eventId));
  return {
    writes: writer.acknowledged.length,
    reads: reader.reads(),
    events: watcher.events.length,
    resumed: watcher.resumed(),
    lostWrites: writer.acknowledged.map(eventId).filter((id) => !stored.has(id)),
    lostEvents: history.map(eventId).filter((id) => !seen.has(id)),
    staleReads: reader.lost,
  };
}

const endMarker = { key: `${keyPrefix}end`, value: "no more" };

const timeoutMs = 30_000;
const restMs = 20;

/** The last write of a run. Rejects if no member acknowledges it within 30 s. */
async function writeEnd(urls: readonly string[]): Promise<StoreEvent> {
  const end = performance.now() + timeoutMs;
  while (performance.now() < end) {
    for (const url of urls) {
      const revision = await tryPut(url, endMarker);
      if (revision !== undefined) return { ...endMarker, revision };
    }
    await setTimeout(restMs);
  }
  throw new Error("No member acknowledges a write any more.");
}

/** All writes from a revision to the last one, read from the members by a new watch. */
async function readHistory(
  urls: () => readonly string[],
  { from, end }: { readonly from: number; readonly end: StoreEvent },
): Promise<readonly StoreEvent[]> {
  const watcher = startWatcher(urls, from);
  try {
    await untilSeen(watcher.events, end);
    return [...watcher.events];
  } finally {
    await watcher.stop();
  }
}

function untilSeen(events: readonly StoreEvent[], end: StoreEvent): Promise<void> {
  return waitUntil("the last write is seen", () => (events.at(-1)?.revision ?? 0) >= end.revision);
}

const beatMs = 20;

/** Periods in which this process did not run because the machine was busy. */
interface Stalls {
  /** How much of a pause is due to that, in milliseconds. */
  within(pause: Pause): number;
  stop(): void;
}

function watchStalls(): Stalls {
  const missed: Pause[] = [];
  let last = performance.now();
  const timer = setInterval(() => {
    const now = performance.now();
    if (now - last > 3 * beatMs) missed.push({ from: last + beatMs, to: now });
    last = now;
  }, beatMs);
  return {
    within: ({ from, to }) =>
      missed.reduce(
        (sum, still) => sum + Math.max(0, Math.min(to, still.to) - Math.max(from, still.from)),
        0,
      ),
    stop: () => {
      clearInterval(timer);
    },
  };
}
