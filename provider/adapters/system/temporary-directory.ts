import { spawn } from "node:child_process";
import {
  lstatSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  readlinkSync,
  rmSync,
  statSync,
  writeFileSync,
} from "node:fs";
import { Socket } from "node:net";
import { hostname, tmpdir, uptime } from "node:os";
import { dirname, join } from "node:path";
import { codeOf, FileError, unusableFile } from "../../ports/file-error";
import { onShutdownSignal } from "./shutdown-handler";
import { fieldsOf, parseJson } from "../../model/fields";
import { unlessThrown } from "../../errors/unless-thrown";

/** A directory with mode 0700, for secrets that a child process must read from files. */
export interface TemporaryDirectory {
  readonly path: string;
  /** Writes a file, mode 0600, and returns its path. Throws FILE_UNUSABLE. */
  write(name: string, text: string): string;
  /** A file that exists only while it is used. */
  transientFile(name: string, text: string): TransientFile;
  /** Removes the directory recursively. Idempotent. */
  remove(): void;
}

/** A secret that is on disk only while in use, so that a process killed between uses leaves nothing behind. */
export interface TransientFile {
  readonly path: string;
  /** Keeps the file on disk, mode 0600, until `work` and all concurrent uses finish. Throws FILE_UNUSABLE. */
  use<T>(work: () => Promise<T>): Promise<T>;
}

const prefix = "pulumi-talos-upgrade-";
/** For each live directory, the function that cancels its remover process. */
const live = new Map<string, () => void>();
let stopWatchingSignals = (): void => undefined;

/**
 * Creates a temporary directory. It is removed by `remove` or when this process exits, even by SIGKILL. A signal
 * removes it immediately, even if another listener keeps the process alive. Any leftovers are removed when the next
 * directory is created. Throws FILE_UNUSABLE.
 */
export function makeTemporaryDirectory(parent: string = tmpdir()): TemporaryDirectory {
  removeAbandoned(parent, prefix);
  const path = makePrivateDirectory(parent);
  watchForExit();
  // Before any secret is written to it.
  live.set(path, removeAfterDeath(path));
  return {
    path,
    write: (name, text) => writePrivate(join(path, name), text),
    transientFile: (name, text) => transientFile(join(path, name), text),
    remove: () => {
      removeNow(path);
      if (live.size === 0) stopWatching();
    },
  };
}

/** Runs `work` with a temporary directory and always removes it afterwards. */
export async function withTemporaryDirectory<T>(
  work: (directory: TemporaryDirectory) => Promise<T>,
): Promise<T> {
  const directory = makeTemporaryDirectory();
  try {
    return await work(directory);
  } finally {
    directory.remove();
  }
}

function writePrivate(file: string, text: string): string {
  try {
    writeFileSync(file, text, { mode: 0o600, flag: "wx" });
  } catch (error) {
    // A full disk can leave part of the secret behind.
    if (codeOf(error) !== "EEXIST") rmSync(file, { force: true });
    // The temporary directory no longer exists when the user reads the error.
    const parent = dirname(dirname(file));
    throw unusableFile(new FileError("write", file, error, parent));
  }
  return file;
}

function transientFile(path: string, text: string): TransientFile {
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

/** mkdtemp creates directories with mode 0700. */
function makePrivateDirectory(parent: string): string {
  let path: string | undefined;
  try {
    path = mkdtempSync(join(parent, prefix));
    writeOwnerFile(path);
    return path;
  } catch (error) {
    // Without the owner file, no later run would clean it up.
    if (path !== undefined) rmSync(path, { recursive: true, force: true });
    throw unusableFile(new FileError("create a directory in", parent, error, parent));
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

function watchForExit(): void {
  if (live.size > 0) return;
  process.on("exit", removeAll);
  stopWatchingSignals = onShutdownSignal(removeAll);
}

function stopWatching(): void {
  process.off("exit", removeAll);
  stopWatchingSignals();
}

const ownerFileName = "owner";

/** The remover rewrites it for as long as the owner lives, for those who cannot see the owner's process. */
const heartbeatFileName = "heartbeat";

/** Long enough for the clock of a file server to differ from ours. */
const maxSilenceMs = 10 * 60_000;

/** Records this process as the directory's owner. Throws Node's file system error. */
export function writeOwnerFile(directory: string): void {
  const owner = { host: hostname(), boot: bootId(), place: pidNamespace(), pid: process.pid };
  const options = { mode: 0o600, flag: "wx" };
  writeFileSync(join(directory, heartbeatFileName), "", options);
  writeFileSync(join(directory, ownerFileName), JSON.stringify(owner), options);
}

/** Removes this user's directories whose owner process no longer exists. Never throws. */
export function removeAbandoned(parent: string, prefix: string): void {
  for (const name of unlessThrown(() => readdirSync(parent)) ?? []) {
    const directory = join(parent, name);
    // After a failure, the next run tries again.
    if (name.startsWith(prefix) && unlessThrown(() => isAbandoned(directory)))
      unlessThrown(() => rmSync(directory, { recursive: true, force: true }));
  }
}

function isAbandoned(directory: string): boolean {
  const { uid } = lstatSync(directory);
  if (process.getuid !== undefined && uid !== process.getuid()) return false;
  const text = readFileSync(join(directory, ownerFileName), "utf8");
  const { host, boot = bootId(), place, pid } = fieldsOf(parseJson(text));
  if (typeof pid === "number" && place === pidNamespace() && boot === bootId())
    return !isAlive(pid);
  const silenceMs = Date.now() - statSync(join(directory, heartbeatFileName)).mtimeMs;
  const isFromEarlierBoot = host === hostname() && boot !== bootId() && silenceMs > uptime() * 1000;
  return isFromEarlierBoot || silenceMs > maxSilenceMs;
}

/** After a reboot, another process may have the same PID. Empty on systems other than Linux. */
function bootId(): string {
  return unlessThrown(() => readFileSync("/proc/sys/kernel/random/boot_id", "utf8").trim()) ?? "";
}

/** A PID is meaningless in another container, or on another host that shares the directory. */
function pidNamespace(): string {
  return unlessThrown(() => `${hostname()} ${readlinkSync("/proc/self/ns/pid")}`) ?? hostname();
}

function isAlive(pid: number): boolean {
  try {
    process.kill(pid, 0);
    return true;
  } catch (error) {
    // EPERM means that the process exists but belongs to another user.
    return codeOf(error) !== "ESRCH";
  }
}

/**
 * Starts a process that removes the directory when this process exits, even by SIGKILL. If it cannot be started, the
 * directory remains. Returns a function that cancels the removal.
 */
export function removeAfterDeath(directory: string): () => void {
  const argv = [join(__dirname, "remover.js"), directory, join(directory, heartbeatFileName)];
  const remover = spawn(process.execPath, argv, {
    env: {},
    stdio: ["pipe", "ignore", "ignore"],
    // A separate session, so that signals from Pulumi or a terminal do not end the remover first.
    detached: true,
  });
  remover.once("error", () => undefined);
  remover.stdin.once("error", () => undefined);
  // It must not keep this process alive.
  remover.unref();
  if (remover.stdin instanceof Socket) remover.stdin.unref();
  return () => {
    remover.kill("SIGKILL");
  };
}
