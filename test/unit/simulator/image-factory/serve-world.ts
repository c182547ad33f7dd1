import { startImageFactory } from "../../../../simulator/image-factory";
import type { CreateClusterOptions } from "../../../../simulator/cluster/create-cluster";
import type { SimulatedCluster } from "../../../../simulator/cluster/types";
import { smallSimulated } from "../cluster/fixtures/small-world";

export interface ServedSimulated {
  readonly sim: SimulatedCluster;
  readonly host: string;
  readonly get: (path: string, init?: RequestInit) => Promise<Response>;
}

/** Serves a new cluster's image factory while the callback runs. */
export async function serveSimulated<T>(
  work: (served: ServedSimulated) => Promise<T>,
  options: CreateClusterOptions = {},
): Promise<T> {
  const { sim } = smallSimulated(options);
  const { host, close } = await startImageFactory(sim);
  try {
    return await work({ sim, host, get: (path, init) => fetch(`http://${host}${path}`, init) });
  } finally {
    await close();
  }
}
