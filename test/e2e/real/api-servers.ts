import { readFileSync } from "node:fs";
import { Agent, get } from "node:https";
import { join } from "node:path";
import { setTimeout } from "node:timers/promises";
import type { RealCluster } from "./real-cluster";

/** For requests to any API server of the cluster in this directory, as its administrator. */
export function createAdminAgent(directory: string): Agent {
  const kubeconfig = readFileSync(join(directory, "kubeconfig"), "utf8");
  const read = (field: string): Buffer =>
    Buffer.from(new RegExp(`${field}-data: (\\S+)`).exec(kubeconfig)?.[1] ?? "", "base64");
  return new Agent({
    keepAlive: true,
    servername: "kubernetes",
    ca: read("certificate-authority"),
    cert: read("client-certificate"),
    key: read("client-key"),
  });
}

/** Probes each API server every second until `end` resolves. Returns the most that were down at once. */
export async function countApiServersDown(
  { directory, controlPlanes }: RealCluster,
  end: Promise<unknown>,
): Promise<number> {
  const agent = createAdminAgent(directory);
  let most = 0;
  let previous = "";
  while (await Promise.race([end.then(() => false), setTimeout(1_000, true)])) {
    const results = await Promise.all(controlPlanes.map((host) => isReady(agent, host)));
    const down = controlPlanes.filter((_, index) => !results[index]);
    if (down.join() !== previous)
      console.error(new Date().toISOString().slice(11, 19), "API servers down:", down);
    previous = down.join();
    most = Math.max(most, down.length);
  }
  agent.destroy();
  return most;
}

function isReady(agent: Agent, host: string): Promise<boolean> {
  const options = { agent, host, port: 6_443, path: "/readyz", signal: AbortSignal.timeout(5_000) };
  return new Promise((resolve) => {
    const request = get(options, (response) => resolve(response.resume().statusCode === 200));
    request.on("error", () => resolve(false));
  });
}
