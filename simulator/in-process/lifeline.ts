import { PortError, type PortFailure } from "../../provider/ports";
import { hasQuorum } from "../cluster/etcd/membership";
import { strangeCertificateOf } from "../cluster/faults/install-faults";
import { isUsableEndpoint, noteFormerAddress } from "../cluster/faults/talos-api-faults";
import { findNode } from "../cluster/nodes";
import type { World, WorldNode } from "../cluster/types";
import { WorldError, type WorldErrorCode } from "../cluster/cluster-error";

/** The life of the engine on the world. Once it is cut, the engine stops where it is, as a killed process does. */
export interface Lifeline {
  /** Lets so many milliseconds of world time pass; never resolves once it is cut. */
  wait(ms: number): Promise<void>;
  /** Calls `look` as the clock's `repeat` does, until it gives undefined or throws. Never resolves once it is cut. */
  repeat(ms: number, look: () => number | undefined): Promise<void>;
  cut(): void;
  readonly isCut: boolean;
}

export function createLifeline(world: World): Lifeline {
  let isCut = false;
  const timers = new Set<{ cancel(): void }>();
  return {
    wait: (ms) =>
      new Promise((resolve) => {
        if (isCut) return;
        const timer = world.clock.after(ms, () => {
          timers.delete(timer);
          resolve();
        });
        timers.add(timer);
      }),
    repeat: (ms, look) =>
      new Promise((resolve, reject) => {
        if (isCut) return;
        const timer = world.clock.repeat(ms, () => {
          try {
            const next = look();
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
    cut: () => {
      isCut = true;
      for (const timer of timers) timer.cancel();
      timers.clear();
    },
    get isCut() {
      return isCut;
    },
  };
}

/** The node with this name or address, when a caller gets through to it. Throws PortError. */
export function reachNode(world: World, nameOrAddress: string): WorldNode {
  reachAnyControlPlaneNode(world);
  const node = findNode(world, nameOrAddress);
  if (node === undefined) {
    noteFormerAddress(world, nameOrAddress);
    throw new PortError({ kind: "unreachable", message: `no route to ${nameOrAddress}` });
  }
  if (node.isUp) return node;
  const reason = strangeCertificateOf(node) ?? "does not answer";
  throw new PortError({ kind: "unreachable", message: `${node.address}: ${reason}` });
}

/** A control-plane node that answers. Throws PortError where there is none. */
export function reachAnyControlPlaneNode(world: World): WorldNode {
  for (const node of world.nodes.values()) if (isUsableEndpoint(world, node)) return node;
  throw new PortError({ kind: "unreachable", message: "no endpoint answers" });
}

/** Throws PortError unless the Kubernetes API answers: an API server that is ready, on an etcd with quorum. */
export function requireKubernetesApi(world: World): void {
  const serves = [...world.nodes.values()].some(
    (node) => node.isUp && node.staticPods.get("kube-apiserver")?.isReady === true,
  );
  if (serves && hasQuorum(world.etcd)) return;
  throw new PortError({ kind: "unreachable", message: "the Kubernetes API does not answer" });
}

/** Runs a call of the world and says its refusals in the words of the ports. */
export function inPortWords<T>(call: () => T): T {
  try {
    return call();
  } catch (error) {
    if (!(error instanceof WorldError)) throw error;
    throw new PortError({ kind: kindOf(error.code), message: error.message }, { cause: error });
  }
}

function kindOf(code: WorldErrorCode): PortFailure["kind"] {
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
