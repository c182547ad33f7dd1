import {
  type CommandOptions,
  type CommandResult,
  PortError,
  type TalosApi,
  type Talosctl,
} from "../../provider/ports";
import { wrapMethods } from "../../provider/ports/requests";
import type { SimulatedCluster } from "../cluster/types";
import { type Call, connectionOf } from "./connection";
import type { ProcessLifetime } from "./process-lifetime";

/** The adapters' timeout of one call. */
export const callTimeoutMs = 10_000;

interface Client {
  readonly sim: SimulatedCluster;
  readonly lifetime: ProcessLifetime;
}

interface Request<T> extends Call {
  readonly timeoutMs?: number | undefined;
  /** Latency from other causes. */
  readonly delayMs?: number;
  readonly perform: () => Promise<T>;
  /** The client's error if the response does not arrive. */
  readonly fail: (how: "reset" | "timeout") => Error;
}

/** Sends a request over the cluster's connection, and honours its timeout. */
export async function overConnection<T>(
  { sim, lifetime }: Client,
  request: Request<T>,
): Promise<T> {
  const { api, timeoutMs = callTimeoutMs, perform, fail } = request;
  const connection = connectionOf(sim);
  const { delayMs = 0, loses } = connection.disturb?.(request) ?? {};
  const latencyMs = delayMs + (request.delayMs ?? 0);
  const timeOut = async (): Promise<never> => {
    await lifetime.wait(timeoutMs);
    throw fail("timeout");
  };
  if (connection.isCut(api) || latencyMs > timeoutMs) return timeOut();
  if (latencyMs > 0) await lifetime.wait(latencyMs);
  if (loses === "request") throw fail("reset");
  const value = await perform();
  if (connection.isCut(api)) return timeOut();
  if (loses === "response") throw fail("reset");
  return value;
}

/** A Talos port whose calls cross the cluster's connection. */
export function talosOverConnection<Port extends object>(client: Client, port: Port): Port {
  const local = ["close", "access", "otherEndpoints"];
  return wrapMethods(port, local, (name, call) => (...args) => {
    let isSent = false;
    const response = overConnection(client, {
      api: "talos",
      name,
      node: typeof args[0] === "string" ? args[0] : undefined,
      perform: () => {
        isSent = true;
        return call(...args);
      },
      fail: (how) => new LostTalosCall(how),
    });
    const instead = responsesToLoss[name as keyof TalosApi];
    if (instead === undefined) return response;
    return response.catch((error: unknown) => {
      if (!(error instanceof LostTalosCall) || (name === "install" && !isSent)) throw error;
      return instead;
    });
  });
}

class LostTalosCall extends PortError {
  constructor(how: "reset" | "timeout") {
    const reason = how === "reset" ? "Connection dropped" : "connection timed out";
    super({ kind: "unreachable", message: `no Talos endpoint is reachable: ${reason}` });
  }
}

/** What the adapter returns instead of throwing. */
const responsesToLoss: Partial<Record<keyof TalosApi, object>> = {
  inventory: { isIncomplete: true },
  install: { kind: "disconnected", reason: "Connection dropped" },
};

/** A talosctl whose commands cross the cluster's connection. If that breaks, talosctl exits and the node continues. */
export function talosctlOverConnection({ sim, lifetime }: Client, talosctl: Talosctl): Talosctl {
  const connection = connectionOf(sim);
  const local = ["version", "patchOffline", "validateConfiguration"];
  return wrapMethods(talosctl, local, (name, call) => async (...args) => {
    const options = args.at(-1) as CommandOptions;
    const startedAt = sim.clock.now();
    const fail = async (afterMs: number): Promise<CommandResult> => {
      await lifetime.wait(afterMs);
      const stderr = "rpc error: code = Unavailable desc = connection error: connection reset\n";
      const durationMs = sim.clock.now() - startedAt;
      return { exitCode: 1, signal: undefined, timedOut: false, stdout: "", stderr, durationMs };
    };
    const { delayMs = 0, loses } = connection.disturb?.({ api: "talosctl", name }) ?? {};
    if (delayMs > 0) await lifetime.wait(delayMs);
    if (connection.isCut("talosctl")) return fail(Math.min(callTimeoutMs, options.deadlineMs));
    if (loses === "request") return fail(1);

    const cut = new AbortController();
    const untrack = connection.track("talosctl", () => cut.abort());
    const signal = options.signal ? AbortSignal.any([options.signal, cut.signal]) : cut.signal;
    const result = await call(...args.slice(0, -1), { ...options, signal }).finally(untrack);
    if (cut.signal.aborted) return fail(callTimeoutMs);
    return loses === "response" ? fail(1) : result;
  });
}
