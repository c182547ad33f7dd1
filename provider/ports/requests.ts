import { getOrCreate } from "../model/memoize";
import type { KubernetesApi } from "../ports";

/**
 * Limits concurrent requests. Waiting requests run last in, first out. Deadlines and retries start inside the limiter,
 * so that queueing never looks like an unresponsive server.
 */
export type RequestLimiter = <T>(request: () => Promise<T>) => Promise<T>;

/** `limit` is the number of requests in flight, at least 1. */
export function requestLimiter(limit: number): RequestLimiter {
  const waiting: (() => void)[] = [];
  let inFlight = 0;

  const acquire = async (): Promise<void> => {
    if (inFlight < limit) {
      inFlight += 1;
      return;
    }
    await new Promise<void>((resolve) => waiting.push(resolve));
  };

  // The latest request usually continues work in progress, which would otherwise wait for the first steps of all nodes.
  const release = (): void => {
    const next = waiting.pop();
    if (next === undefined) inFlight -= 1;
    else next();
  };

  return async (request) => {
    await acquire();
    try {
      return await request();
    } finally {
      release();
    }
  };
}

/** How to renew credentials that a run may outlive. */
interface Renewal<Client> {
  /** Reconnects with freshly read credentials; undefined if they cannot be used yet. */
  readonly renew: (() => Promise<Client | undefined>) | undefined;
  /** Whether a call failed because its credentials are invalid or expired. */
  readonly isRefused: (error: unknown) => boolean;
}

/**
 * Runs calls on a client. If a call is rejected for its credentials, renews the client and retries once. Concurrent
 * rejections share one renewal.
 */
export function renewable<Client>(
  first: Client,
  { renew, isRefused }: Renewal<Client>,
): <Result>(use: (client: Client) => Promise<Result>) => Promise<Result> {
  let current = first;
  let renewal: Promise<void> | undefined;
  const renewOnce = async (open: () => Promise<Client | undefined>): Promise<void> => {
    current = (await open()) ?? current;
  };
  return async (use) => {
    const used = current;
    try {
      return await use(used);
    } catch (error) {
      if (renew === undefined || !isRefused(error)) throw error;
      if (current === used) {
        await (renewal ??= renewOnce(renew).finally(() => {
          renewal = undefined;
        }));
      }
      if (current === used) throw error;
      return use(current);
    }
  };
}

export const unlimited: RequestLimiter = (request) => request();

type WatchedReads = Pick<KubernetesApi, "nodes" | "systemPods" | "pdbs">;

/** The lists that grow with the cluster, from its watches. Not for the last check before a pod or a node goes down. */
export function watched(kubernetes: WatchedReads): WatchedReads {
  return {
    nodes: (name) => kubernetes.nodes(name, "watch"),
    systemPods: () => kubernetes.systemPods("watch"),
    pdbs: (namespaces) => kubernetes.pdbs(namespaces, "watch"),
  };
}

type ObjectReads = Pick<KubernetesApi, "objects">;

/** Caches list requests, so that each is sent once however often it is needed. */
export function listingOnce(kubernetes: ObjectReads): ObjectReads {
  const lists = new Map<string, ReturnType<ObjectReads["objects"]>>();
  return {
    objects: (selection) =>
      getOrCreate(lists, JSON.stringify(selection), () => kubernetes.objects(selection)),
  };
}

type Method = (...args: readonly unknown[]) => Promise<unknown>;

/** A copy of a port in which each method is wrapped, except for those that are named. */
export function wrapMethods<Port extends object>(
  port: Port,
  except: readonly string[],
  wrap: (name: string, call: Method) => Method,
): Port {
  const entries = Object.entries(port).map(([name, value]: [string, unknown]) => {
    if (typeof value !== "function" || except.includes(name)) return [name, value];
    return [name, wrap(name, value as Method)];
  });
  return Object.fromEntries(entries) as Port;
}
