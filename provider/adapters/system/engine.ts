import { realpathSync } from "node:fs";
import { createRequire } from "node:module";
import { unlessThrown } from "../../errors/unless-thrown";

const cancelPath = "/pulumirpc.ResourceProvider/Cancel";

/**
 * Calls `listener` whenever the engine sends Cancel to the dynamic provider server in this process. That server only
 * acknowledges the call (pulumi/pulumi sdk/nodejs/cmd/dynamic-provider, cancelRPC), so this wraps the private handler
 * lookup of grpc-js (1.14 server.ts, _retrieveHandler). Returns false and changes nothing in any other process, or if
 * the server is implemented differently.
 */
export function onEngineCancel(listener: () => void): boolean {
  const prototype = serverPrototype();
  if (prototype === undefined) return false;
  const original = prototype._retrieveHandler;
  prototype._retrieveHandler = function (this: unknown, ...args: unknown[]) {
    if (args[0] === cancelPath) callIgnoringErrors(listener);
    return original.apply(this, args);
  };
  return true;
}

interface ServerPrototype {
  _retrieveHandler: (this: unknown, ...args: unknown[]) => unknown;
}

function serverPrototype(): ServerPrototype | undefined {
  const script = providerScript();
  if (script === undefined) return undefined;
  try {
    // The server's copy of grpc-js, which may differ from ours.
    const grpc = createRequire(script)("@grpc/grpc-js") as {
      Server: { prototype: ServerPrototype };
    };
    const { prototype } = grpc.Server;
    return typeof prototype._retrieveHandler === "function" ? prototype : undefined;
  } catch {
    return undefined;
  }
}

function callIgnoringErrors(listener: () => void): void {
  try {
    listener();
  } catch {
    // Its error must not fail the engine's call.
  }
}

interface EngineWatchOptions {
  /** Whether the engine is reachable. */
  readonly isEngineReachable: () => Promise<boolean>;
  /** Called once, after two consecutive failed probes. */
  readonly onGone: () => void;
  /** Probe interval, 500 by default. */
  readonly everyMs?: number;
}

/**
 * Probes the engine's address. That is the only way to detect a killed engine, which is not this process's parent and
 * closes none of its pipes. Returns a function that stops probing. Does not keep the process alive.
 */
export function watchEngine({
  isEngineReachable,
  onGone,
  everyMs = 500,
}: EngineWatchOptions): () => void {
  let isProbing = false;
  let misses = 0;
  const probe = async (): Promise<void> => {
    const isReachable = await isEngineReachable();
    misses = isReachable ? 0 : misses + 1;
    if (misses < 2) return;
    clearInterval(timer);
    onGone();
  };
  const timer = setInterval(() => {
    if (isProbing) return;
    isProbing = true;
    void probe().finally(() => {
      isProbing = false;
    });
  }, everyMs);
  timer.unref();
  return () => {
    clearInterval(timer);
  };
}

const dynamicProviderPath = /[\\/]@pulumi[\\/]pulumi[\\/]cmd[\\/]dynamic-provider[\\/]/;

/**
 * Path of Pulumi's dynamic provider server, if this process runs it as `node <script> <engine address>`
 * (pulumi/pulumi sdk/nodejs/dist/pulumi-resource-pulumi-nodejs). Undefined in any other process.
 */
export function providerScript(argv: readonly string[] = process.argv): string | undefined {
  const path = unlessThrown(() => realpathSync(argv[1] ?? "")) ?? "";
  return dynamicProviderPath.test(path) ? path : undefined;
}
