import { getOrCreate } from "../../provider/model/memoize";
import type { SimulatedCluster } from "../cluster/types";

/** One request of the engine, or one command of talosctl. */
export interface Call {
  readonly api: "talos" | "talosctl" | "kubernetes";
  /** The method of the port, or for Kubernetes the HTTP method and the path. */
  readonly name: string;
  /** The address of the node that it is sent to, if any. */
  readonly node?: string | undefined;
}

/** What the network does to one call. */
export interface Disturbance {
  readonly delayMs?: number;
  /** The connection is reset before the call takes effect, or afterwards. */
  readonly loses?: "request" | "response";
}

/** The network between the engine's machine and the cluster, and that machine's clock. Perfect until a test changes it. */
export class Connection {
  disturb: ((call: Call) => Disturbance | undefined) | undefined;
  /** For processes that start from now on. */
  clockAheadMs = 0;
  private outage: { readonly until: number; readonly apis: readonly Call["api"][] } | undefined;
  private wakesAt = 0;
  private readonly open = new Map<() => void, Call["api"]>();

  constructor(private readonly clock: SimulatedCluster["clock"]) {}

  /** Drops all packets of these APIs. The cluster still carries out what it has received. */
  cut(ms: number, apis: readonly Call["api"][] = ["talos", "talosctl", "kubernetes"]): void {
    this.outage = { until: this.clock.now() + ms, apis };
    for (const [breakCall, api] of [...this.open]) if (apis.includes(api)) breakCall();
  }

  /** Suspends the engine's machine, whose monotonic clock keeps counting, as on macOS. Its VPN needs `reconnectMs` afterwards. */
  sleep(ms: number, reconnectMs: number): void {
    this.wakesAt = this.clock.now() + ms;
    this.cut(ms + reconnectMs);
  }

  isCut(api: Call["api"]): boolean {
    const { outage } = this;
    return outage !== undefined && this.clock.now() < outage.until && outage.apis.includes(api);
  }

  /** How much longer the engine's machine sleeps. */
  asleepMs(): number {
    return Math.max(0, this.wakesAt - this.clock.now());
  }

  /** Calls `onCut` if the connection is cut before the returned function is called. */
  track(api: Call["api"], onCut: () => void): () => void {
    this.open.set(onCut, api);
    return () => void this.open.delete(onCut);
  }
}

const connections = new WeakMap<SimulatedCluster, Connection>();

export function connectionOf(sim: SimulatedCluster): Connection {
  return getOrCreate(connections, sim, () => new Connection(sim.clock));
}
