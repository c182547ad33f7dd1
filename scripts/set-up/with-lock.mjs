import { randomUUID } from "node:crypto";
import * as files from "node:fs";
import { hostname } from "node:os";
import { dirname, join } from "node:path";
import { clearInterval, setInterval } from "node:timers";
import { setTimeout as sleep } from "node:timers/promises";

const heartbeatMs = 10_000;
const deadElsewhereMs = 60_000;
const deadHereMs = 10 * 60_000;
const breakingMs = 10_000;
const unknownOwner = { token: "", host: "", pids: [] };

/**
 * Runs `work` while this process holds the lock directory. A lock whose owner died is taken over.
 * `work` may name further processes (`keepFor`) that keep the lock alive when this one is killed.
 */
export async function withLock(directory, work, { onWait = () => {}, pollMs = 100 } = {}) {
  const owner = { token: randomUUID(), host: hostname(), pids: [process.pid] };
  await acquire({ directory, owner, onWait, pollMs });
  const heartbeat = setInterval(() => touch(directory), heartbeatMs);
  heartbeat.unref();
  try {
    return await work({ keepFor: (pid) => addPid({ directory, owner, pid }) });
  } finally {
    clearInterval(heartbeat);
    removeLock(directory, owner);
  }
}

async function acquire({ directory, owner, onWait, pollMs }) {
  const candidate = `${directory}.${owner.token}`;
  files.mkdirSync(candidate, { recursive: true });
  writeOwner(candidate, owner);
  let isWaiting = false;
  while (!take(candidate, directory)) {
    const holder = readOwner(directory);
    if (isDead(directory, holder)) {
      breakLock(directory, holder);
      continue;
    }
    if (!isWaiting && holder !== unknownOwner) {
      onWait(`process ${holder.pids[0]} on ${holder.host}`);
      isWaiting = true;
    }
    await sleep(pollMs);
  }
}

// The directory is renamed into place with its owner file, so a lock never lacks an owner.
function take(candidate, directory) {
  try {
    files.renameSync(candidate, directory);
    return true;
  } catch (error) {
    if (error.code === "ENOTEMPTY" || error.code === "EEXIST") return false;
    throw error;
  }
}

function isDead(directory, owner) {
  const age = ageMs(directory);
  if (owner.host !== hostname()) return age > deadElsewhereMs;
  // The age is checked too, because the process ID may have been reused.
  return !owner.pids.some(isRunning) || age > deadHereMs;
}

// Only one of two processes that find a stale lock may remove it, or the second would remove the first's new lock.
function breakLock(directory, deadOwner) {
  const breaking = `${directory}.breaking`;
  try {
    files.mkdirSync(breaking);
  } catch {
    if (ageMs(breaking) > breakingMs) files.rmSync(breaking, { recursive: true, force: true });
    return;
  }
  removeLock(directory, deadOwner);
  files.rmSync(breaking, { recursive: true, force: true });
}

function removeLock(directory, owner) {
  if (readOwner(directory).token !== owner.token) return;
  const removed = `${directory}.${randomUUID()}`;
  try {
    files.renameSync(directory, removed);
  } catch {
    return;
  }
  files.rmSync(removed, { recursive: true, force: true });
}

function addPid({ directory, owner, pid }) {
  owner.pids.push(pid);
  writeOwner(directory, owner);
}

function writeOwner(directory, owner) {
  files.mkdirSync(dirname(directory), { recursive: true });
  const written = join(directory, `owner.${owner.token}`);
  files.writeFileSync(written, JSON.stringify(owner));
  files.renameSync(written, join(directory, "owner.json"));
}

function readOwner(directory) {
  try {
    return JSON.parse(files.readFileSync(join(directory, "owner.json"), "utf8"));
  } catch {
    return unknownOwner;
  }
}

function isRunning(pid) {
  try {
    process.kill(pid, 0);
    return !isZombie(pid);
  } catch (error) {
    return error.code === "EPERM";
  }
}

// A zombie. In a container without an init process it would hold the lock for ever.
function isZombie(pid) {
  try {
    const state = files.readFileSync(`/proc/${pid}/stat`, "utf8").split(") ").at(-1);
    return state.startsWith("Z");
  } catch {
    return false;
  }
}

function ageMs(directory) {
  try {
    return Date.now() - files.statSync(directory).mtimeMs;
  } catch {
    return 0;
  }
}

function touch(directory) {
  const now = new Date();
  try {
    files.utimesSync(directory, now, now);
  } catch {
    // The lock was taken over, so there is nothing to update.
  }
}
