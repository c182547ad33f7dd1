import type { CommandOptions, CommandResult } from "../../../provider/ports";
import { countFormerAddressRequest } from "../../cluster/faults/talos-api-faults";
import { internalsOf } from "../../cluster/internals";
import { requireQuorum } from "../../cluster/kubernetes/recording-store";
import { findNode } from "../../cluster/nodes";
import type { MemoryObjectStore } from "../../cluster/object-store";
import type { SimulatedCluster, SimulatedNode } from "../../cluster/types";
import { ClusterError } from "../../cluster/cluster-error";
import type { ProcessLifetime } from "../process-lifetime";

/** A pause of a command: its length in milliseconds, and the error, if any, that ends the command after it. */
interface Pause {
  readonly ms: number;
  readonly end: () => Error | undefined;
}

/** The output streams and timers of a running talosctl command. */
export interface RunningCommand {
  readonly sim: SimulatedCluster;
  readonly lifetime: ProcessLifetime;
  readonly stdout: (line: string) => void;
  readonly stderr: (line: string) => void;
  /** @throws Ended if the command is cancelled or times out meanwhile. */
  readonly wait: (ms: number) => Promise<void>;
  /** Polls every `pauseMs` until `holds` returns true. Throws like `wait`. */
  readonly waitUntil: (pauseMs: number, holds: () => boolean) => Promise<void>;
  /** Plans a pause that starts now. */
  readonly pause: (ms: number) => Pause;
}

/** Exits with code 1 and prints the message to stderr. */
export class CommandFailure extends Error {}

/** The command was killed by an external signal. */
export class Killed extends Error {}

class Ended extends Error {}

/** Runs a simulated talosctl. The exit code is 1 for CommandFailure or ClusterError, and undefined after a signal. */
export async function runCommand(
  context: { readonly sim: SimulatedCluster; readonly lifetime: ProcessLifetime },
  options: CommandOptions,
  body: (command: RunningCommand) => Promise<void>,
): Promise<CommandResult> {
  const { sim, lifetime } = context;
  const started = sim.clock.now();
  const output = { stdout: "", stderr: "" };
  const print = (stream: "stdout" | "stderr") => (line: string) => {
    output[stream] += `${line}\n`;
    options.onLine?.(line);
  };
  const pause = (ms: number): Pause => {
    const left = started + options.deadlineMs - sim.clock.now();
    return {
      ms: Math.max(0, Math.min(ms, left)),
      end: () => (options.signal?.aborted === true || ms >= left ? new Ended() : undefined),
    };
  };
  const command: RunningCommand = {
    sim,
    lifetime,
    stdout: print("stdout"),
    stderr: print("stderr"),
    ...waitsOf(lifetime, pause),
  };
  const end = await endOf(command, body);
  const isAborted = options.signal?.aborted === true;
  return {
    exitCode: typeof end === "number" ? end : undefined,
    signal: typeof end === "number" ? undefined : end,
    timedOut: end === "SIGINT" && !isAborted,
    ...output,
    durationMs: sim.clock.now() - started,
  };
}

/** Its exit code, or the signal that ended it. */
async function endOf(
  command: RunningCommand,
  body: (command: RunningCommand) => Promise<void>,
): Promise<number | "SIGINT" | "SIGKILL"> {
  try {
    await body(command);
    return 0;
  } catch (error) {
    if (error instanceof Ended) return "SIGINT";
    if (error instanceof Killed) return "SIGKILL";
    if (error instanceof ClusterError) command.stderr(grpcError(error));
    else if (error instanceof CommandFailure) command.stderr(error.message);
    else throw error;
    return 1;
  }
}

/** Builds a command's wait functions from `pause`. */
export function waitsOf(
  lifetime: ProcessLifetime,
  pause: RunningCommand["pause"],
): Pick<RunningCommand, "pause" | "wait" | "waitUntil"> {
  const waitUntil: RunningCommand["waitUntil"] = (pauseMs, holds) => {
    let current = pause(pauseMs);
    return lifetime.repeat(current.ms, () => {
      const end = current.end();
      if (end !== undefined) throw end;
      if (holds()) return undefined;
      current = pause(pauseMs);
      return current.ms;
    });
  };
  return { pause, waitUntil, wait: (ms) => waitUntil(ms, () => true) };
}

/** As grpc-go prints a status. */
export function grpcError({ code, message }: ClusterError): string {
  const name = code
    .split("-")
    .map((word) => word.charAt(0).toUpperCase() + word.slice(1))
    .join("");
  return `rpc error: code = ${name} desc = ${message}`;
}

const pollMs = 500;

/** Waits for an operation, within the command's deadline. */
export async function during<T>(command: RunningCommand, call: Promise<T>): Promise<T> {
  let isSettled = false;
  const outcome = call.finally(() => {
    isSettled = true;
  });
  outcome.catch(() => undefined);
  await command.waitUntil(pollMs, () => isSettled);
  return outcome;
}

/** The command's target node. @throws ClusterError `unavailable` if it is unreachable. */
export function nodeAt(sim: SimulatedCluster, address: string): SimulatedNode {
  const node = findNode(sim, address);
  if (node === undefined) countFormerAddressRequest(sim, address);
  if (node?.isUp === true) return node;
  throw new ClusterError("unavailable", `connection error: dial tcp ${address}:50000: no answer`);
}

/** A condition that a command waits for. Times are in milliseconds. */
interface Poll {
  readonly intervalMs: number;
  readonly limitMs: number;
  /** Why the condition is not met, or undefined once it is. */
  readonly problem: () => string | undefined;
  readonly onProblem?: (problem: string) => void;
}

/** Polls until there is no problem. @throws CommandFailure with the last problem on timeout. */
export async function poll(command: RunningCommand, wait: Poll): Promise<void> {
  const { clock } = command.sim;
  const until = clock.now() + wait.limitMs;
  let reported: string | undefined;
  let problem = wait.problem();
  while (problem !== undefined) {
    if (problem !== reported) wait.onProblem?.(problem);
    reported = problem;
    if (clock.now() >= until) throw new CommandFailure(`timeout: ${problem}`);
    await command.waitUntil(wait.intervalMs, () => {
      problem = wait.problem();
      return problem !== reported || clock.now() >= until;
    });
  }
}

/** Read-only access to the Kubernetes objects. @throws ClusterError `unavailable`. */
export function kubernetesStore(
  sim: SimulatedCluster,
): Pick<MemoryObjectStore, "peek" | "peekAll"> {
  requireQuorum(sim);
  return internalsOf(sim).store;
}
