import { constants } from "node:os";

/** A returned promise is awaited. */
type Action = (signal: NodeJS.Signals) => unknown;

const signals: readonly NodeJS.Signals[] = ["SIGINT", "SIGTERM", "SIGHUP"];
const actions = new Set<Action>();
let isEnding = false;

/**
 * How long to wait for asynchronous actions. Pulumi kills a provider 5 s after SIGINT
 * (sdk/go/common/util/cmdutil/child_unix.go), and talosctl's supervisor takes another second.
 */
export const shutdownTimeoutMs = 2_500;

/**
 * Runs a short action on SIGINT, SIGTERM or SIGHUP. The signal then has its usual effect: other listeners handle it,
 * or it terminates the process. Asynchronous actions are awaited for up to `shutdownTimeoutMs` or until the next
 * signal; other listeners then receive the signal twice. Returns a function that unregisters the action.
 */
export function onShutdownSignal(action: Action): () => void {
  // Prepended: some libraries, such as execa, only terminate the process if theirs is the last listener, so this one
  // must be gone when they run.
  if (actions.size === 0 && !isEnding)
    for (const signal of signals) process.prependListener(signal, handleSignal);
  actions.add(action);
  return () => {
    actions.delete(action);
    if (actions.size === 0 && !isEnding) stopListening();
  };
}

function handleSignal(signal: NodeJS.Signals): void {
  const promises = isEnding ? [] : runActions(signal);
  if (promises.length > 0) {
    void endAfter(promises, signal);
    return;
  }
  stopListening();
  if (process.listenerCount(signal) === 0) endBy(signal);
}

function runActions(signal: NodeJS.Signals): readonly Promise<unknown>[] {
  const results = [...actions].map((action) => action(signal));
  actions.clear();
  return results.filter((each) => each instanceof Promise);
}

/** Keeps listening while it waits, so that no library assumes that it has the last listener. */
async function endAfter(
  promises: readonly Promise<unknown>[],
  signal: NodeJS.Signals,
): Promise<void> {
  isEnding = true;
  const time = new Promise((resolve) => setTimeout(resolve, shutdownTimeoutMs));
  await Promise.race([Promise.allSettled(promises), time]);
  stopListening();
  if (process.listenerCount(signal) === 0) endBy(signal);
  else process.kill(process.pid, signal);
}

/** PID 1 in a container ignores signals for which it has no handler (pid_namespaces(7)). */
function endBy(signal: NodeJS.Signals): void {
  if (process.pid === 1) process.exit(128 + constants.signals[signal]);
  process.kill(process.pid, signal);
}

function stopListening(): void {
  isEnding = false;
  for (const signal of signals) process.off(signal, handleSignal);
}
