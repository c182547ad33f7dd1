import { realpathSync } from "node:fs";
import { createRequire } from "node:module";

const cancelPath = "/pulumirpc.ResourceProvider/Cancel";

/**
 * Calls back whenever the engine's Cancel reaches the server of dynamic providers that this process runs: it answers
 * the call and does nothing else (pulumi/pulumi sdk/nodejs/cmd/dynamic-provider, cancelRPC). To see it, the look-up
 * of handlers of grpc-js is wrapped, which is private to it (1.14 server.ts, _retrieveHandler). Gives false, and
 * changes nothing, in any other process and where the server is made in another way.
 */
export function onEngineCancel(listener: () => void): boolean {
  const prototype = serverPrototype();
  if (prototype === undefined) return false;
  const original = prototype._retrieveHandler;
  prototype._retrieveHandler = function (this: unknown, ...given: unknown[]) {
    if (given[0] === cancelPath) callUnlessThrowing(listener);
    return original.apply(this, given);
  };
  return true;
}

interface ServerPrototype {
  _retrieveHandler: (this: unknown, ...given: unknown[]) => unknown;
}

function serverPrototype(): ServerPrototype | undefined {
  const script = providerScript();
  if (script === undefined) return undefined;
  try {
    // The grpc-js of that server, which need not be ours.
    const grpc: unknown = createRequire(script)("@grpc/grpc-js");
    const prototype = memberOf(memberOf(grpc, "Server"), "prototype");
    const lookUp = memberOf(prototype, "_retrieveHandler");
    return typeof lookUp === "function" ? (prototype as ServerPrototype) : undefined;
  } catch {
    return undefined;
  }
}

function memberOf(value: unknown, name: string): unknown {
  const holds = (typeof value === "object" || typeof value === "function") && value !== null;
  return holds ? (value as Readonly<Record<string, unknown>>)[name] : undefined;
}

// The engine's call is answered whatever becomes of ours.
function callUnlessThrowing(listener: () => void): void {
  try {
    listener();
  } catch {
    // Its error must not fail the engine's call.
  }
}

interface EngineWatchOptions {
  /** Whether the engine answers now. */
  readonly answers: () => Promise<boolean>;
  /** Called once, when it has not answered twice in a row. */
  readonly onGone: () => void;
  /** Milliseconds between two questions; 500 by default. */
  readonly everyMs?: number;
}

/**
 * Watches the engine that this process works for. A killed one closes no pipe of ours and is no parent of ours: only
 * its address tells. Returns the way to stop; it does not keep the process alive.
 */
export function watchEngine({ answers, onGone, everyMs = 500 }: EngineWatchOptions): () => void {
  let isAsking = false;
  let misses = 0;
  const ask = async (): Promise<void> => {
    const isThere = await answers();
    misses = isThere ? 0 : misses + 1;
    if (misses < 2) return;
    clearInterval(timer);
    onGone();
  };
  const timer = setInterval(() => {
    if (isAsking) return;
    isAsking = true;
    void ask().finally(() => {
      isAsking = false;
    });
  }, everyMs);
  timer.unref();
  return () => {
    clearInterval(timer);
  };
}

const serverOfPulumi = /[\\/]@pulumi[\\/]pulumi[\\/]cmd[\\/]dynamic-provider[\\/]/;

/**
 * Path of Pulumi's server of dynamic providers, where this process runs it: `node <script> <address of the engine>`
 * (pulumi/pulumi sdk/nodejs/dist/pulumi-resource-pulumi-nodejs). Undefined in any other process.
 */
export function providerScript(argv: readonly string[] = process.argv): string | undefined {
  try {
    const path = realpathSync(argv[1] ?? "");
    return serverOfPulumi.test(path) ? path : undefined;
  } catch {
    return undefined;
  }
}
