import type { Clock, CommandOptions, CommandResult } from "../ports";
import { ownWords } from "../ports/file-error";
import { describeDuration } from "../model/text";

/** A talosctl that runs while we look at the node. `result` and `failure` stay undefined until it has ended. */
export interface StartedCommand {
  readonly result: () => CommandResult | undefined;
  /** Why it could not be run at all. */
  readonly failure: () => Error | undefined;
  readonly hasEnded: () => boolean;
  /** Resolves, never rejects, once it has ended. */
  readonly ended: Promise<void>;
}

/** Follows a command without waiting for it, so that a hanging one cannot hold the run. */
export function startCommand(command: Promise<CommandResult>): StartedCommand {
  let result: CommandResult | undefined;
  let failure: Error | undefined;
  const ended = command.then(
    (value) => {
      result = value;
    },
    (error: unknown) => {
      failure = error instanceof Error ? error : new Error(String(error));
    },
  );
  return {
    result: () => result,
    failure: () => failure,
    hasEnded: () => result !== undefined || failure !== undefined,
    ended,
  };
}

// The clock of a pause that was not needed runs on for so long at most.
const pauseMs = 5_000;

/** Lets a command whose work is seen to be done tell the rest, but not for ever. Time in milliseconds. */
export async function letEnd(
  clock: Clock,
  command: StartedCommand,
  lingerMs: number,
): Promise<void> {
  const until = clock.now() + lingerMs;
  while (!command.hasEnded() && clock.now() < until) {
    await Promise.race([clock.sleep(Math.min(pauseMs, until - clock.now())), command.ended]);
  }
}

// A talosctl that was told to end does so at once; one that does not is left behind.
const endingMs = 30_000;

export type Unstalled =
  | { readonly kind: "ended"; readonly result: CommandResult }
  /** It was told to end. */
  | { readonly kind: "stalled" };

/**
 * Runs a command and ends it when it falls silent after a first line. Before that only its deadline counts:
 * without a terminal `talosctl image pull` prints nothing until it is over (v1.13.0
 * cmd/talosctl/cmd/talos/image.go). Throws when it cannot be run.
 */
export async function endWhenStalled(
  clock: Clock,
  { deadlineMs, stalledMs }: { readonly deadlineMs: number; readonly stalledMs: number },
  start: (options: CommandOptions) => Promise<CommandResult>,
): Promise<Unstalled> {
  let toldAt: number | undefined;
  const ending = new AbortController();
  const onLine = (): void => {
    toldAt = clock.now();
  };
  const command = startCommand(start({ deadlineMs, signal: ending.signal, onLine }));
  while (!command.hasEnded()) {
    await Promise.race([clock.sleep(pauseMs), command.ended]);
    if (toldAt === undefined || clock.now() - toldAt < stalledMs || command.hasEnded()) continue;
    ending.abort();
    await Promise.race([clock.sleep(endingMs), command.ended]);
    return { kind: "stalled" };
  }
  const failure = command.failure();
  if (failure !== undefined) throw failure;
  const result = command.result();
  if (result === undefined) throw new Error("A command ended without a result.");
  return { kind: "ended", result };
}

const keptLines = 4;
const keptCharacters = 300;

/**
 * How a talosctl ended, with the last lines of its error output. Its standard output is left out: that of
 * `upgrade-k8s` shows manifests, which may be Secrets.
 */
export function describeOutcome(result: CommandResult): string {
  const words = ownWords(result.stderr, keptLines)
    .map((line) => withoutQuote(line).slice(0, keptCharacters))
    .join(" | ");
  const { explanation } = result;
  if (explanation === undefined || words.includes(explanation)) {
    return words === "" ? ending(result) : `${ending(result)}: ${words}`;
  }
  return `${ending(result)}: ${explanation}${words === "" ? "" : ` (${words})`}`;
}

/** Kubernetes quotes what it refuses, such as the whole template of a Job with its variables, before it says why. */
function withoutQuote(line: string): string {
  return line.replace(/(Invalid value): .*(?=: [^:]*$)/, "$1");
}

function ending(result: CommandResult): string {
  if (result.timedOut) return `talosctl was ended after ${describeDuration(result.durationMs)}`;
  if (result.exitCode !== undefined) return `talosctl exited with code ${result.exitCode}`;
  return `talosctl was killed by ${result.signal ?? "a signal"}`;
}

/**
 * Refusals of Talos because another upgrade is under way: the etcd upgrade mutex of the legacy API (v1.12.0
 * internal/app/machined/ internal/server/v1alpha1/v1alpha1_server.go, tryLockUpgradeMutex), the lock of the
 * newer one (v1.13.0 internal/app/lifecycle/ lifecycle.go), and the lock of a machine's sequences
 * (internal/app/machined/pkg/runtime/errors.go).
 */
const refusals =
  /failed to acquire upgrade mutex|another (?:install|upgrade)[^\n]*in progress|sequence is locked|error: locked/i;

/** Whether a talosctl was refused because of another upgrade. */
export function isBusy(result: CommandResult | undefined): boolean {
  return result !== undefined && result.exitCode !== 0 && refusals.test(result.stderr);
}
