import { appendFile, readdir, rename, rm, stat } from "node:fs/promises";
import { basename, dirname, extname, join } from "node:path";
import { redact } from "../../errors/redact";
import { answerWithin } from "../../ports/waiting";

/** A file of lines, each with its time. No method throws: a log must never stop an upgrade. */
export interface RunLog {
  readonly write: (line: string) => void;
  /** Ends when every line is written. */
  readonly end: () => Promise<void>;
}

/** A folder of a network may hang: longest wait for the last lines, in milliseconds. */
const lastMs = 10_000;

/**
 * The first line begins a new file, and earlier ones are kept beside it. The folder may be made later, as that of
 * the backups in a first run.
 */
export function openRunLog(path: string): RunLog {
  let lines = "";
  let hasBegun = false;
  let written = Promise.resolve();
  const flush = async (): Promise<void> => {
    const text = lines;
    if (text === "") return;
    if (!hasBegun) await keepEarlier(path);
    await appendFile(path, text, { mode: 0o600 });
    hasBegun = true;
    lines = lines.slice(text.length);
  };
  const write = (line: string): void => {
    lines += line;
    // What cannot be written now is written with the next line.
    written = written.then(flush).catch(() => undefined);
  };
  return {
    write: (line) => {
      write(`${new Date().toISOString()} ${redact(line)}\n`);
    },
    end: () => {
      write("");
      return answerWithin(lastMs, written).catch(() => undefined);
    },
  };
}

const mostEarlier = 9;

/** Gives the file of the run before the time of its last line as a name: `talosctl-20261222T045504Z.log`. */
async function keepEarlier(path: string): Promise<void> {
  const found = await stat(path).catch(() => undefined);
  if (found === undefined) return;
  const ending = extname(path);
  const beginning = `${basename(path, ending)}-`;
  const time = found.mtime.toISOString().replace(/[-:]|\.\d+/g, "");
  await rename(path, join(dirname(path), `${beginning}${time}${ending}`));
  const earlier = (await readdir(dirname(path))).filter(
    (name) =>
      name.startsWith(beginning) && /^\d{8}T\d{6}Z\.\w+$/.test(name.slice(beginning.length)),
  );
  for (const name of earlier.toSorted().slice(0, -mostEarlier)) await rm(join(dirname(path), name));
}
