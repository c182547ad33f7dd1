import { startImageFactory } from "../../../../simulator/image-factory";
import type { CreateClusterOptions } from "../../../../simulator/cluster/create-cluster";
import type { SimulatedCluster } from "../../../../simulator/cluster/types";
import { smallCluster } from "../cluster/fixtures/small-cluster";

export interface ServedCluster {
  readonly sim: SimulatedCluster;
  readonly host: string;
  readonly get: (path: string, init?: RequestInit) => Promise<Response>;
}

/** Serves a new cluster's image factory while the callback runs. */
export async function serveCluster<T>(
  work: (served: ServedCluster) => Promise<T>,
  options: CreateClusterOptions = {},
): Promise<T> {
  const { sim } = smallCluster(options);
  const { host, close } = await startImageFactory(sim);
  try {
    return await work({ sim, host, get: (path, init) => fetch(`http://${host}${path}`, init) });
  } finally {
    await close();
  }
}
