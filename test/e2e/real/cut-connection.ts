import { readFile } from "node:fs/promises";
import { join } from "node:path";
import { setTimeout } from "node:timers/promises";
import { execa } from "execa";
import type { RealCluster } from "./real-cluster";

/**
 * Takes this host's port out of the bridge in the cluster's own network namespace for a while. The nodes still reach each
 * other, and the client that sends the traffic still reaches them.
 */
export async function cutConnection({ directory }: RealCluster, ms: number): Promise<void> {
  const namespace = (await readFile(join(directory, "name"), "utf8")).trim();
  const setPort = (...args: string[]) =>
    execa("ip", ["-n", namespace, "link", "set", "machine", ...args]);
  await setPort("nomaster");
  await setTimeout(ms);
  await setPort("master", "switch");
}
