import { appendFile, readdir, rename, rm, stat } from "node:fs/promises";
import { basename, dirname, extname, join } from "node:path";
import { redact } from "../../errors/redact";
import { withTimeout } from "../../ports/waiting";

/** A log file with timestamped lines. No method throws, because logging must never stop an upgrade. */
export interface RunLog {
  readonly write: (line: string) => void;
  /** Resolves when all lines are written. */
  readonly end: () => Promise<void>;
}

/** Timeout for the final flush, because a network file system can hang. */
const flushTimeoutMs = 10_000;

/**
 * The first write rotates the previous log. The directory may be created later, as the backup directory is on a first
 * run.
 */
export function openRunLog(path: string): RunLog {
  let lines = "";
  let hasBegun = false;
  let written = Promise.resolve();
  const flush = async (): Promise<void> => {
    const text = lines;
    if (text === "") return;
    if (!hasBegun) await rotate(path);
    await appendFile(path, text, { mode: 0o600 });
    hasBegun = true;
    lines = lines.slice(text.length);
  };
  const write = (line: string): void => {
    lines += line;
    // After a failure, the buffered lines are retried with the next line.
    written = written.then(flush).catch(() => undefined);
  };
  return {
    write: (line) => {
      write(`${new Date().toISOString()} ${redact(line)}\n`);
    },
    end: () => {
      write("");
      return withTimeout(flushTimeoutMs, written).catch(() => undefined);
    },
  };
}

const maxRotatedLogs = 9;

/** Renames the previous log after its modification time: `talosctl-20261222T045504Z.log`. */
async function rotate(path: string): Promise<void> {
  const found = await stat(path).catch(() => undefined);
  if (found === undefined) return;
  const extension = extname(path);
  const prefix = `${basename(path, extension)}-`;
  const time = found.mtime.toISOString().replace(/[-:]|\.\d+/g, "");
  await rename(path, join(dirname(path), `${prefix}${time}${extension}`));
  const earlier = (await readdir(dirname(path))).filter(
    (name) => name.startsWith(prefix) && /^\d{8}T\d{6}Z\.\w+$/.test(name.slice(prefix.length)),
  );
  for (const name of earlier.toSorted().slice(0, -maxRotatedLogs))
    await rm(join(dirname(path), name));
}
