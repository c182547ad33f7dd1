import { spawn } from "node:child_process";
import {
  lstatSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  readlinkSync,
  rmSync,
  writeFileSync,
} from "node:fs";
import { Socket } from "node:net";
import { hostname, tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { codeOf, FileError, unusableFile } from "../../ports/file-error";
import { beforeSignalEnd } from "./shutdown-handler";

/** A folder, mode 0700, for secrets that a child process has to read from files. */
export interface ScratchFolder {
  readonly path: string;
  /** Writes a file, mode 0600, and returns its path. Throws FILE_UNUSABLE. */
  write(name: string, text: string): string;
  /** A file that exists only while it is used. */
  lend(name: string, text: string): LentFile;
  /** Removes the folder with all that is in it. May be called more than once. */
  remove(): void;
}

/** A secret that is on disk only while it is used, so that a process killed between two uses leaves none. */
export interface LentFile {
  readonly path: string;
  /**
   * Has the file lie there, mode 0600, for as long as the work takes, and as any other that uses it meanwhile.
   * Throws FILE_UNUSABLE.
   */
  use<T>(work: () => Promise<T>): Promise<T>;
}

const prefix = "pulumi-talos-upgrade-";
/** How the removal after our death is taken back, by path. */
const live = new Map<string, () => void>();
let stopWatchingSignals = (): void => undefined;

/**
 * Makes a scratch folder. `remove` removes it, and so does the end of this process, also by SIGKILL. A signal
 * removes it at once, even where another listener keeps the process alive. What is left all the same is removed when
 * the next folder is made. Throws FILE_UNUSABLE.
 */
export function makeScratchFolder(parent: string = tmpdir()): ScratchFolder {
  removeAbandoned(parent, prefix);
  const path = makePrivateFolder(parent);
  watchForTheEnd();
  // Before any secret lies in it.
  live.set(path, removeAfterDeath(path));
  return {
    path,
    write: (name, text) => writePrivate(join(path, name), text),
    lend: (name, text) => lentFile(join(path, name), text),
    remove: () => {
      removeNow(path);
      if (live.size === 0) stopWatching();
    },
  };
}

/** Lends a scratch folder to the work and removes it on every way out. */
export async function withScratchFolder<T>(
  work: (folder: ScratchFolder) => Promise<T>,
): Promise<T> {
  const folder = makeScratchFolder();
  try {
    return await work(folder);
  } finally {
    folder.remove();
  }
}

function writePrivate(file: string, text: string): string {
  try {
    writeFileSync(file, text, { mode: 0o600, flag: "wx" });
  } catch (error) {
    // A disk that is full takes the beginning of a secret.
    if (codeOf(error) !== "EEXIST") rmSync(file, { force: true });
    // The folder itself is gone when this is read.
    const parent = dirname(dirname(file));
    throw unusableFile(new FileError("write", file, error, parent));
  }
  return file;
}

function lentFile(path: string, text: string): LentFile {
  let users = 0;
  return {
    path,
    use: async (work) => {
      if (users === 0) writePrivate(path, text);
      users += 1;
      try {
        return await work();
      } finally {
        users -= 1;
        if (users === 0) rmSync(path, { force: true });
      }
    },
  };
}

/** mkdtemp makes folders with mode 0700. */
function makePrivateFolder(parent: string): string {
  let path: string | undefined;
  try {
    path = mkdtempSync(join(parent, prefix));
    markAsOurs(path);
    return path;
  } catch (error) {
    // Without its mark no later run would take it for ours.
    if (path !== undefined) rmSync(path, { recursive: true, force: true });
    throw unusableFile(new FileError("make a folder in", parent, error, parent));
  }
}

function removeNow(path: string): void {
  rmSync(path, { recursive: true, force: true });
  live.get(path)?.();
  live.delete(path);
}

function removeAll(): void {
  for (const path of live.keys()) removeNow(path);
}

function watchForTheEnd(): void {
  if (live.size > 0) return;
  process.on("exit", removeAll);
  stopWatchingSignals = beforeSignalEnd(removeAll);
}

function stopWatching(): void {
  process.off("exit", removeAll);
  stopWatchingSignals();
}

const markName = "owner";

/** Writes into a folder which process it belongs to. Throws Node's error of the file operation. */
export function markAsOurs(folder: string): void {
  const text = JSON.stringify({ place: place(), pid: process.pid });
  writeFileSync(join(folder, markName), text, { mode: 0o600, flag: "wx" });
}

/**
 * Removes the marked folders of this user whose process was killed: only those of this machine and container, where
 * a number that no process has tells that its owner is gone. Never throws.
 */
export function removeAbandoned(parent: string, prefix: string): void {
  for (const name of namesIn(parent)) {
    const folder = join(parent, name);
    if (name.startsWith(prefix) && isAbandoned(folder)) removeIfWeMay(folder);
  }
}

function namesIn(folder: string): readonly string[] {
  try {
    return readdirSync(folder);
  } catch {
    return [];
  }
}

function isAbandoned(folder: string): boolean {
  try {
    const { uid } = lstatSync(folder);
    if (process.getuid !== undefined && uid !== process.getuid()) return false;
    const mark: unknown = JSON.parse(readFileSync(join(folder, markName), "utf8"));
    if (typeof mark !== "object" || mark === null) return false;
    if (!("place" in mark) || !("pid" in mark) || typeof mark.pid !== "number") return false;
    return mark.place === place() && !isAlive(mark.pid);
  } catch {
    return false;
  }
}

/** Process numbers mean nothing elsewhere: in another container, or on another machine that shares the folder. */
function place(): string {
  try {
    return `${hostname()} ${readlinkSync("/proc/self/ns/pid")}`;
  } catch {
    return hostname();
  }
}

function isAlive(pid: number): boolean {
  try {
    process.kill(pid, 0);
    return true;
  } catch (error) {
    // Another user's process exists, but may not be signalled.
    return !(error instanceof Error && "code" in error && error.code === "ESRCH");
  }
}

function removeIfWeMay(folder: string): void {
  try {
    rmSync(folder, { recursive: true, force: true });
  } catch {
    // The next run tries again.
  }
}

/**
 * Removes a folder when this process is gone, also after SIGKILL, by a process of its own. If that cannot be
 * started, the folder stays. Returns the way to take it back.
 */
export function removeAfterDeath(folder: string): () => void {
  const remover = spawn(process.execPath, [join(__dirname, "remover.js"), folder], {
    env: {},
    stdio: ["pipe", "ignore", "ignore"],
    // A session of its own: signals to our group, which Pulumi and terminals send, must not end it before us.
    detached: true,
  });
  remover.once("error", () => undefined);
  remover.stdin.once("error", () => undefined);
  // It must not keep us alive.
  remover.unref();
  if (remover.stdin instanceof Socket) remover.stdin.unref();
  return () => {
    remover.kill("SIGKILL");
  };
}
