import { redact } from "../errors/redact";
import { describeDuration } from "../model/texts";
import { type Beginning, lengthOf, type Stretch, type Track } from "../model/timeline";
import type { Clock, Reporter } from "../ports";

/** What is done in a run, and was done. */
export interface Timeline {
  /** Passes on what it is told, and notes it. */
  readonly reporter: Reporter;
  /** Grows with the run, as the warnings do. */
  readonly tracks: Track[];
  readonly warnings: string[];
  /** What each node does or did last, in a few words: `drains, 12 s: 1 still there`. */
  readonly rows: () => ReadonlyMap<string, string>;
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
  const lastWords = new Map<string, string>();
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
    // What was said of it before tells nothing of how this ends.
    lastWords.delete(name);
    const stretch: Stretch = { does, from };
    const track = byKey.get(key) ?? { of, name, stretches: [] };
    if (!byKey.has(key)) tracks.push(track);
    byKey.set(key, track);
    track.stretches.push(stretch);
    doing.set(key, { stretch, reason: undefined, since: clock.now(), longestMs: 0 });
  };
  const rowOf = ({ name, stretches }: Track): string => {
    const now = doing.get(keyOf({ of: "node", name }));
    if (now !== undefined) return describeDoing(now, tracks, clock.now());
    return lastWords.get(name) ?? `stopped where it ${stretches.at(-1)?.does ?? "was"}`;
  };
  return {
    tracks,
    warnings,
    rows: () =>
      new Map(tracks.flatMap((track) => (track.of === "node" ? [[track.name, rowOf(track)]] : []))),
    reporter: {
      ...reporter,
      status: (line) => {
        const { node = "", reason } = told.exec(redact(line))?.groups ?? {};
        const key = keyOf({ of: node === "" ? "cluster" : "node", name: node });
        wait(key, reason);
        reporter.status(line);
      },
      info: (line, kind) => {
        const { node, text } = ofNode.exec(redact(line))?.groups ?? {};
        if (node !== undefined && text !== undefined) lastWords.set(node, text);
        reporter.info(line, kind);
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

const ofNode = /^(?<node>[^\s:]+): (?<text>.+)/s;
/** As `waitFor` tells it: `cp-1: still waiting for its pods to leave (30 s): 1 still there`. */
const told =
  /^(?:(?<node>[^\s:]+): )?(?:(?:still )?waiting for [^:]+?(?: \([^)]*\))?: (?<reason>.+))?/s;

/** Nothing that is told meanwhile says more than the word itself. */
const plain = ["installs", "reboots"];

function describeDoing({ stretch, reason }: Doing, tracks: readonly Track[], now: number): string {
  const { does } = stretch;
  const lasts = `${does}, ${describeDuration(lengthOf(stretch, now))}`;
  if (!plain.includes(does)) return reason === undefined ? lasts : `${lasts}: ${reason}`;
  const others = tracks
    .flatMap(({ stretches }) => stretches)
    .filter((each) => each.does === does && each.until !== undefined)
    .map((each) => lengthOf(each, now));
  if (others.length === 0) return lasts;
  const usual = others.reduce((sum, ms) => sum + ms, 0) / others.length;
  return `${lasts} of ~${describeDuration(usual)}`;
}
