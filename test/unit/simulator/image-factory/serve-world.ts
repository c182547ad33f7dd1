import { startImageFactory } from "../../../../simulator/image-factory";
import type { CreateWorldOptions } from "../../../../simulator/cluster/create-cluster";
import type { World } from "../../../../simulator/cluster/types";
import { smallWorld } from "../cluster/fixtures/small-world";

export interface ServedWorld {
  readonly world: World;
  readonly host: string;
  readonly get: (path: string, init?: RequestInit) => Promise<Response>;
}

/** Serves a new world's factory for as long as the work goes on. */
export async function serveWorld<T>(
  work: (served: ServedWorld) => Promise<T>,
  options: CreateWorldOptions = {},
): Promise<T> {
  const { world } = smallWorld(options);
  const { host, close } = await startImageFactory(world);
  try {
    return await work({ world, host, get: (path, init) => fetch(`http://${host}${path}`, init) });
  } finally {
    await close();
  }
}
