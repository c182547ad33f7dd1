import { PortError, type PortFailure } from "../../provider/ports";
import { hasQuorum } from "../cluster/etcd/membership";
import { maintenanceTlsError } from "../cluster/faults/install-faults";
import { isUsableEndpoint, countFormerAddressRequest } from "../cluster/faults/talos-api-faults";
import { findNode } from "../cluster/nodes";
import type { SimulatedCluster, SimulatedNode } from "../cluster/types";
import { ClusterError, type SimulatedErrorCode } from "../cluster/cluster-error";
import { connectionOf } from "./connection";

/** The lifetime of a simulated engine process. After `kill`, its waits never end. */
export interface ProcessLifetime {
  /** Waits for `ms` simulated milliseconds. Never resolves after `kill`. */
  wait(ms: number): Promise<void>;
  /** Polls like the clock's `repeat`, until `poll` returns undefined or throws. Never resolves after `kill`. */
  repeat(ms: number, poll: () => number | undefined): Promise<void>;
  kill(): void;
  readonly isKilled: boolean;
}

export function createProcessLifetime(sim: SimulatedCluster): ProcessLifetime {
  let isKilled = false;
  const timers = new Set<{ cancel(): void }>();
  const connection = connectionOf(sim);
  const schedule = (ms: number, resolve: () => void): void => {
    const timer = sim.clock.after(ms, () => {
      timers.delete(timer);
      // A machine that sleeps runs no timer.
      if (connection.asleepMs() > 0) schedule(connection.asleepMs(), resolve);
      else resolve();
    });
    timers.add(timer);
  };
  return {
    wait: (ms) =>
      new Promise((resolve) => {
        if (!isKilled) schedule(ms, resolve);
      }),
    repeat: (ms, poll) =>
      new Promise((resolve, reject) => {
        if (isKilled) return;
        const timer = sim.clock.repeat(ms, () => {
          try {
            const next = poll();
            if (next !== undefined) return next;
            resolve();
          } catch (error) {
            reject(error instanceof Error ? error : new Error(String(error)));
          }
          timers.delete(timer);
          return undefined;
        });
        timers.add(timer);
      }),
    kill: () => {
      isKilled = true;
      for (const timer of timers) timer.cancel();
      timers.clear();
    },
    get isKilled() {
      return isKilled;
    },
  };
}

/** Finds a node by name or address. @throws PortError if it is unreachable. */
export function reachNode(sim: SimulatedCluster, nameOrAddress: string): SimulatedNode {
  reachAnyControlPlaneNode(sim);
  const node = findNode(sim, nameOrAddress);
  if (node === undefined) {
    countFormerAddressRequest(sim, nameOrAddress);
    throw new PortError({ kind: "unreachable", message: `no route to ${nameOrAddress}` });
  }
  if (node.isUp) return node;
  const reason = maintenanceTlsError(node) ?? "does not answer";
  throw new PortError({ kind: "unreachable", message: `${node.address}: ${reason}` });
}

/** Finds a usable endpoint. @throws PortError if there is none. */
export function reachAnyControlPlaneNode(sim: SimulatedCluster): SimulatedNode {
  for (const node of sim.nodes.values()) if (isUsableEndpoint(sim, node)) return node;
  throw new PortError({ kind: "unreachable", message: "no endpoint answers" });
}

/** @throws PortError unless an API server is ready and etcd has quorum. */
export function requireKubernetesApi(sim: SimulatedCluster): void {
  const serves = [...sim.nodes.values()].some(
    (node) => node.isUp && node.staticPods.get("kube-apiserver")?.isReady === true,
  );
  if (serves && hasQuorum(sim.etcd)) return;
  throw new PortError({ kind: "unreachable", message: "the Kubernetes API does not answer" });
}

/** Runs a call and converts its ClusterError to a PortError. */
export function withPortErrors<T>(call: () => T): T {
  try {
    return call();
  } catch (error) {
    if (!(error instanceof ClusterError)) throw error;
    throw new PortError({ kind: kindOf(error.code), message: error.message }, { cause: error });
  }
}

function kindOf(code: SimulatedErrorCode): PortFailure["kind"] {
  switch (code) {
    case "unavailable":
    case "too-many-requests":
      return "unreachable";
    case "not-found":
      return "not-found";
    case "permission-denied":
      return "not-permitted";
    case "unimplemented":
      return "unsupported";
    case "conflict":
    case "already-exists":
      return "conflict";
    default:
      return "other";
  }
}
