import { UpgradeError } from "../../../provider/errors/upgrade-error";
import {
  PortError,
  type Clock,
  type CommandOptions,
  type CommandResult,
} from "../../../provider/ports";
import { FileError } from "../../../provider/ports/file-error";
import { ResponseTimeoutError } from "../../../provider/ports/waiting";
import type { InProcess } from "../../../simulator/in-process";

/** Whether a process of ours still lives. It can be killed at any call. */
export interface Life {
  /** Counts a call. False once the process is dead. */
  readonly step: () => boolean;
  readonly isOver: () => boolean;
}

/**
 * Wraps a port so that after the kill its methods do nothing and never settle. Code that awaits them never
 * resumes.
 */
export function mortal<Port extends object>(port: Port, life: Life): Port {
  return withMethods(port, (_name, call) => (...args) => {
    if (!life.step()) return never;
    const response = call(...args);
    return response instanceof Promise ? whileAlive(response, life) : response;
  });
}

const never = new Promise<never>(() => undefined);

function whileAlive(response: Promise<unknown>, life: Life): Promise<unknown> {
  return new Promise((resolve, reject) => {
    response.then(
      (value) => {
        if (!life.isOver()) resolve(value);
      },
      (error: unknown) => {
        if (!life.isOver()) reject(error instanceof Error ? error : new Error(String(error)));
      },
    );
  });
}

/** Whether a call, such as `talos.members`, hangs. */
export type IsSilent = (call: string) => boolean;

/** How long the adapters try before they give up a call, retries included, in milliseconds. */
const timeoutMs = 60_000;

/** Wraps a port so that silent calls time out, each with the error of its real adapter. */
export function withSilentCalls<Port extends object>(
  name: string,
  port: Port,
  { clock, isSilent }: { readonly clock: Clock; readonly isSilent: IsSilent | undefined },
): Port {
  if (isSilent === undefined) return port;
  return withMethods(port, (method, call) => (...args) => {
    const full = `${name}.${method}`;
    if (!isSilent(full)) return call(...args);
    if (full === "files.stream") return silentChunks(clock, args);
    if (full === "talosctl.version") return silentVersion(clock);
    return name === "talosctl" ? hangingCommand(clock, args) : silence(clock, name, args);
  });
}

async function silence(clock: Clock, name: string, [path]: readonly unknown[]): Promise<never> {
  await clock.sleep(timeoutMs);
  const reason = new ResponseTimeoutError(timeoutMs);
  if (name === "files") throw new FileError("use", String(path), reason);
  throw new PortError({ kind: "unreachable", message: reason.message });
}

async function* silentChunks(clock: Clock, args: readonly unknown[]): AsyncGenerator<Uint8Array> {
  yield await silence(clock, "files", args);
}

async function silentVersion(clock: Clock): Promise<never> {
  await clock.sleep(timeoutMs);
  throw new UpgradeError("TALOSCTL_UNREADABLE", { values: { path: "talosctl" } });
}

/** The command is interrupted at its deadline, and abandoned a little later. */
async function hangingCommand(clock: Clock, args: readonly unknown[]): Promise<unknown> {
  const { deadlineMs = 0, signal } = (args.at(-1) ?? {}) as Partial<CommandOptions>;
  const until = clock.now() + deadlineMs;
  while (clock.now() < until && signal?.aborted !== true) {
    await clock.sleep(Math.min(5_000, until - clock.now()));
  }
  await clock.sleep(timeoutMs);
  const durationMs = deadlineMs + timeoutMs;
  return { timedOut: true, signal: "SIGKILL", stdout: "", stderr: "", durationMs };
}

/** Wraps talosctl so that the selected commands, such as `upgradeKubernetes`, fail before they reach the cluster. */
export function withFailingCommands(
  talosctl: InProcess["talosctl"],
  fails: (command: string) => boolean = () => false,
): InProcess["talosctl"] {
  return withMethods(talosctl, (name, call) => {
    if (localCommands.includes(name) || name === "patchOffline") return call;
    return (...args) => (fails(name) ? Promise.resolve(broken(0)) : call(...args));
  });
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
  const link: Link = { network, clock: ports.clock };
  return {
    ...ports,
    talos: severed(ports.talos, link),
    kubernetes: severed(ports.kubernetes, link),
    leases: severed(ports.leases, link),
    journals: severed(ports.journals, link),
    talosInspection: severed(ports.talosInspection, link),
    kubernetesInspection: severed(ports.kubernetesInspection, link),
    talosctl: withMethods(ports.talosctl, (name, call) =>
      localCommands.includes(name) ? call : (...args) => overLink(link, call, args),
    ),
  };
}

interface Link {
  readonly network: Network;
  readonly clock: Clock;
}

/** The adapters' own time limit of a call, in milliseconds. */
const callTimeoutMs = 10_000;

/** These methods do not contact the cluster. */
const localCalls: readonly string[] = ["close", "access", "watch"];
const localCommands: readonly string[] = ["version", "validate"];

function severed<Port extends object>(port: Port, link: Link): Port {
  return withMethods(port, (name, call) => {
    if (localCalls.includes(name)) return call;
    return (...args) => {
      if (link.network.isCut) return unreachable(link);
      const { connections } = link.network;
      const response = call(...args);
      if (!(response instanceof Promise)) return response;
      const result = unlessBroken(response, connections, link);
      if (name !== "install") return result;
      // Like the adapter, it throws only if the request was not sent.
      return result.catch((error: unknown) => {
        if (!connections.aborted) throw error;
        return { kind: "disconnected", reason: "the network is unreachable" };
      });
    };
  });
}

async function unreachable({ clock }: Link): Promise<never> {
  await clock.sleep(callTimeoutMs);
  throw new PortError({ kind: "unreachable", message: "no answer: the network is unreachable" });
}

/** If the connection breaks first, the response is lost. */
async function unlessBroken(
  response: Promise<unknown>,
  connections: AbortSignal,
  link: Link,
): Promise<unknown> {
  try {
    const value = await response;
    if (!connections.aborted) return value;
  } catch (error) {
    if (!connections.aborted) throw error;
  }
  return unreachable(link);
}

/** If the connection breaks, talosctl exits with an error and the node continues. */
async function overLink(
  { network, clock }: Link,
  call: Call,
  args: readonly unknown[],
): Promise<unknown> {
  const options = args.at(-1) as CommandOptions;
  const started = clock.now();
  if (network.isCut) {
    await clock.sleep(Math.min(callTimeoutMs, options.deadlineMs));
    return broken(clock.now() - started);
  }
  const { connections } = network;
  const signal = AbortSignal.any([connections, ...(options.signal ? [options.signal] : [])]);
  const result = await call(...args.slice(0, -1), { ...options, signal });
  return connections.aborted ? broken(clock.now() - started) : result;
}

function broken(durationMs: number): CommandResult {
  const stderr = "rpc error: code = Unavailable desc = connection error: network is unreachable\n";
  return { exitCode: 1, signal: undefined, timedOut: false, stdout: "", stderr, durationMs };
}

type Call = (...args: readonly unknown[]) => unknown;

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
      const call: Call = (...args) => Reflect.apply(value, target, args) as unknown;
      const replaced = replace(String(name), call);
      made.set(name, replaced);
      return replaced;
    },
  });
}
