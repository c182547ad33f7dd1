import { redact } from "../errors/redact";
import type { Beginning, Stretch, Track } from "../model/timeline";
import type { Clock, Reporter } from "../ports";

/** What is done in a run, and was done. */
export interface Timeline {
  /** Passes on what it is told, and notes it. */
  readonly reporter: Reporter;
  /** Grows with the run, as the warnings do. */
  readonly tracks: Track[];
  readonly warnings: string[];
}

/** What somebody does now, and what he waits for. */
interface Doing {
  readonly stretch: Stretch;
  reason: string | undefined;
  since: number;
  longestMs: number;
}

/** Follows a run by what it reports, without the secrets in that. `earlier` are the tracks of the same upgrade before it was interrupted. */
export function followRun(
  reporter: Reporter,
  clock: Pick<Clock, "now">,
  earlier: readonly Track[] = [],
): Timeline {
  const tracks = structuredClone([...earlier]);
  const byKey = new Map(tracks.map((track) => [keyOf(track), track]));
  const doing = new Map<string, Doing>();
  const warnings: string[] = [];

  const wait = (key: string, reason: string | undefined): void => {
    const now = doing.get(key);
    if (now === undefined || now.reason === reason) return;
    const ms = clock.now() - now.since;
    if (now.reason !== undefined && ms > now.longestMs) {
      now.longestMs = ms;
      now.stretch.why = now.reason;
    }
    Object.assign(now, { reason, since: clock.now() });
  };
  const isNew = ({ of, name, does }: Beginning): boolean =>
    doing.get(keyOf({ of, name }))?.stretch.does !== does;
  const begin = ({ of, name, does }: Beginning): void => {
    const key = keyOf({ of, name });
    const before = doing.get(key);
    wait(key, undefined);
    doing.delete(key);
    const from = timeText(clock.now());
    if (before !== undefined) before.stretch.until = from;
    if (does === undefined) return;
    const stretch: Stretch = { does, from };
    const track = byKey.get(key) ?? { of, name, stretches: [] };
    if (!byKey.has(key)) tracks.push(track);
    byKey.set(key, track);
    track.stretches.push(stretch);
    doing.set(key, { stretch, reason: undefined, since: clock.now(), longestMs: 0 });
  };
  return {
    tracks,
    warnings,
    reporter: {
      ...reporter,
      status: (line) => {
        const { node = "", what, reason = what } = told.exec(redact(line))?.groups ?? {};
        const key = keyOf({ of: node === "" ? "cluster" : "node", name: node });
        wait(key, reason);
        reporter.status(line);
      },
      warn: (line) => {
        warnings.push(redact(line));
        reporter.warn(line);
      },
      begins: (beginning) => {
        if (!isNew(beginning)) return;
        begin(beginning);
        reporter.begins?.(beginning);
      },
    },
  };
}

function keyOf({ of, name }: Pick<Track, "of" | "name">): string {
  return `${of} ${name}`;
}

/** ISO 8601, to the second. */
export function timeText(at: number): string {
  return new Date(at).toISOString().replace(/\.\d+/, "");
}

/** As `waitFor` tells it: `cp-1: still waiting for its pods to leave (30 s): 1 still there`. */
const told =
  /^(?:(?<node>[^\s:]+): )?(?:(?:still )?(?<what>waiting for [^:]+?)(?: \([^)]*\))?(?:: (?<reason>.+)|$))?/s;
