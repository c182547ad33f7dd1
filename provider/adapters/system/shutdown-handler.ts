import { constants } from "node:os";

/** What it returns, where it is a promise, is waited for. */
type Action = (signal: NodeJS.Signals) => unknown;

const endings: readonly NodeJS.Signals[] = ["SIGINT", "SIGTERM", "SIGHUP"];
const actions = new Set<Action>();
let isEnding = false;

/**
 * So long, in milliseconds, promises of actions are waited for: Pulumi kills a provider 5 s after its SIGINT
 * (sdk/go/common/util/cmdutil/child_unix.go), and talosctl's supervisor takes another second.
 */
export const lastWordsMs = 2_500;

/**
 * Runs a short action at SIGINT, SIGTERM or SIGHUP. The signal then takes its usual effect: other listeners decide,
 * else it ends this process. It waits for actions that give promises, up to `lastWordsMs` or the next signal; other
 * listeners then see it twice. Returns the way to take the action back.
 */
export function beforeSignalEnd(action: Action): () => void {
  // First in line: listeners that end the process only when no other one is left, as those of libraries that start
  // programs, must not see this one.
  if (actions.size === 0 && !isEnding)
    for (const signal of endings) process.prependListener(signal, actAndEnd);
  actions.add(action);
  return () => {
    actions.delete(action);
    if (actions.size === 0 && !isEnding) stopListening();
  };
}

function actAndEnd(signal: NodeJS.Signals): void {
  const promises = isEnding ? [] : actAll(signal);
  if (promises.length > 0) {
    void endAfter(promises, signal);
    return;
  }
  stopListening();
  if (process.listenerCount(signal) === 0) endBy(signal);
}

function actAll(signal: NodeJS.Signals): readonly Promise<unknown>[] {
  const given = [...actions].map((action) => action(signal));
  actions.clear();
  return given.filter((each) => each instanceof Promise);
}

/** Keeps listening meanwhile, so that no library takes itself for the last listener. */
async function endAfter(
  promises: readonly Promise<unknown>[],
  signal: NodeJS.Signals,
): Promise<void> {
  isEnding = true;
  const time = new Promise((resolve) => setTimeout(resolve, lastWordsMs));
  await Promise.race([Promise.allSettled(promises), time]);
  stopListening();
  if (process.listenerCount(signal) === 0) endBy(signal);
  else process.kill(process.pid, signal);
}

/** The first process of a container is ended by no signal that it does not listen to (pid_namespaces(7)). */
function endBy(signal: NodeJS.Signals): void {
  if (process.pid === 1) process.exit(128 + constants.signals[signal]);
  process.kill(process.pid, signal);
}

function stopListening(): void {
  isEnding = false;
  for (const signal of endings) process.off(signal, actAndEnd);
}
