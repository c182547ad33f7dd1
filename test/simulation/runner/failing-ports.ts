import { UpgradeError } from "../../../provider/errors/upgrade-error";
import {
  PortError,
  type Clock,
  type CommandOptions,
  type CommandResult,
} from "../../../provider/ports";
import { FileError } from "../../../provider/ports/file-error";
import { NoAnswer } from "../../../provider/ports/waiting";
import type { InProcess } from "../../../simulator/in-process";

/** Whether a process of ours still lives. It can be killed at any call. */
export interface Life {
  /** Counts a call. False once the process is dead. */
  readonly step: () => boolean;
  readonly isOver: () => boolean;
}

/**
 * The port as the process sees it. After the kill its methods do nothing and never answer, so that no code of
 * the process that waits for a port continues.
 */
export function mortal<Port extends object>(port: Port, life: Life): Port {
  return withMethods(port, (_name, call) => (...given) => {
    if (!life.step()) return never;
    const answer = call(...given);
    return answer instanceof Promise ? whileAlive(answer, life) : answer;
  });
}

const never = new Promise<never>(() => undefined);

function whileAlive(answer: Promise<unknown>, life: Life): Promise<unknown> {
  return new Promise((resolve, reject) => {
    answer.then(
      (value) => {
        if (!life.isOver()) resolve(value);
      },
      (error: unknown) => {
        if (!life.isOver()) reject(error instanceof Error ? error : new Error(String(error)));
      },
    );
  });
}

/** Whether a call, such as `talos.members`, is never answered. */
export type IsSilent = (call: string) => boolean;

/** How long the adapters try before they give up a call, retries included, in milliseconds. */
const givenUpMs = 60_000;

/** The port with silent calls: the adapter waits in vain and reports that in its own way. */
export function withSilentCalls<Port extends object>(
  name: string,
  port: Port,
  { clock, isSilent }: { readonly clock: Clock; readonly isSilent: IsSilent | undefined },
): Port {
  if (isSilent === undefined) return port;
  return withMethods(port, (method, call) => (...given) => {
    const full = `${name}.${method}`;
    if (!isSilent(full)) return call(...given);
    if (full === "files.stream") return silentPieces(clock, given);
    if (full === "talosctl.version") return silentVersion(clock);
    return name === "talosctl" ? hangingCommand(clock, given) : silence(clock, name, given);
  });
}

async function silence(clock: Clock, name: string, [path]: readonly unknown[]): Promise<never> {
  await clock.sleep(givenUpMs);
  const reason = new NoAnswer(givenUpMs);
  if (name === "files") throw new FileError("use", String(path), reason);
  throw new PortError({ kind: "unreachable", message: reason.message });
}

async function* silentPieces(clock: Clock, given: readonly unknown[]): AsyncGenerator<Uint8Array> {
  yield await silence(clock, "files", given);
}

async function silentVersion(clock: Clock): Promise<never> {
  await clock.sleep(givenUpMs);
  throw new UpgradeError("TALOSCTL_UNREADABLE", { values: { path: "talosctl" } });
}

/** The command is interrupted at its deadline, and abandoned a little later. */
async function hangingCommand(clock: Clock, given: readonly unknown[]): Promise<unknown> {
  const { deadlineMs = 0, signal } = (given.at(-1) ?? {}) as Partial<CommandOptions>;
  const until = clock.now() + deadlineMs;
  while (clock.now() < until && signal?.aborted !== true) {
    await clock.sleep(Math.min(5_000, until - clock.now()));
  }
  await clock.sleep(givenUpMs);
  const durationMs = deadlineMs + givenUpMs;
  return { timedOut: true, signal: "SIGKILL", stdout: "", stderr: "", durationMs };
}

/** The network between our machine and the cluster. */
export interface Network {
  readonly isCut: boolean;
  /** Breaks open connections. The cluster still carries out what it has received. */
  cut(): void;
  restore(): void;
  /** Aborted by the next cut. */
  readonly connections: AbortSignal;
}

export function openNetwork(): Network {
  let isCut = false;
  let breaking = new AbortController();
  return {
    get isCut() {
      return isCut;
    },
    get connections() {
      return breaking.signal;
    },
    cut: () => {
      isCut = true;
      breaking.abort();
    },
    restore: () => {
      isCut = false;
      breaking = new AbortController();
    },
  };
}

/** The ports of a process whose network can be cut. Clock, files and reports are local and keep working. */
export function severable(ports: InProcess, network: Network | undefined): InProcess {
  if (network === undefined) return ports;
  const line: Line = { network, clock: ports.clock };
  return {
    ...ports,
    talos: severed(ports.talos, line),
    kubernetes: severed(ports.kubernetes, line),
    leases: severed(ports.leases, line),
    journals: severed(ports.journals, line),
    talosInspection: severed(ports.talosInspection, line),
    kubernetesInspection: severed(ports.kubernetesInspection, line),
    talosctl: withMethods(ports.talosctl, (name, call) =>
      localCommands.includes(name) ? call : (...given) => overLine(line, call, given),
    ),
  };
}

interface Line {
  readonly network: Network;
  readonly clock: Clock;
}

/** The adapters' own time limit of a call, in milliseconds. */
const callTimeoutMs = 10_000;

/** These methods do not contact the cluster. */
const localCalls: readonly string[] = ["close", "access"];
const localCommands: readonly string[] = ["version", "validate"];

function severed<Port extends object>(port: Port, line: Line): Port {
  return withMethods(port, (name, call) => {
    if (localCalls.includes(name)) return call;
    return (...given) => {
      if (line.network.isCut) return unreachable(line);
      const { connections } = line.network;
      const answer = call(...given);
      return answer instanceof Promise ? unlessBroken(answer, connections, line) : answer;
    };
  });
}

async function unreachable({ clock }: Line): Promise<never> {
  await clock.sleep(callTimeoutMs);
  throw new PortError({ kind: "unreachable", message: "no answer: the network is unreachable" });
}

/** If the connection breaks first, the answer is lost. */
async function unlessBroken(
  answer: Promise<unknown>,
  connections: AbortSignal,
  line: Line,
): Promise<unknown> {
  try {
    const value = await answer;
    if (!connections.aborted) return value;
  } catch (error) {
    if (!connections.aborted) throw error;
  }
  return unreachable(line);
}

/** If the connection breaks, talosctl ends with an error and the node goes on. */
async function overLine(
  { network, clock }: Line,
  call: Call,
  given: readonly unknown[],
): Promise<unknown> {
  const options = given.at(-1) as CommandOptions;
  const started = clock.now();
  if (network.isCut) {
    await clock.sleep(Math.min(callTimeoutMs, options.deadlineMs));
    return broken(clock.now() - started);
  }
  const { connections } = network;
  const signal = AbortSignal.any([connections, ...(options.signal ? [options.signal] : [])]);
  const result = await call(...given.slice(0, -1), { ...options, signal });
  return connections.aborted ? broken(clock.now() - started) : result;
}

function broken(durationMs: number): CommandResult {
  const stderr = "rpc error: code = Unavailable desc = connection error: network is unreachable\n";
  return { exitCode: 1, signal: undefined, timedOut: false, stdout: "", stderr, durationMs };
}

type Call = (...given: readonly unknown[]) => unknown;

/** The port with each of its methods wrapped. */
function withMethods<Port extends object>(
  port: Port,
  replace: (name: string, call: Call) => Call,
): Port {
  const made = new Map<string | symbol, Call>();
  return new Proxy(port, {
    get: (target, name, receiver) => {
      const known = made.get(name);
      if (known !== undefined) return known;
      const value: unknown = Reflect.get(target, name, receiver);
      if (typeof value !== "function") return value;
      const call: Call = (...given) => Reflect.apply(value, target, given) as unknown;
      const replaced = replace(String(name), call);
      made.set(name, replaced);
      return replaced;
    },
  });
}
