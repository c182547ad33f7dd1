import { readFileSync } from "node:fs";
import type { IncomingMessage } from "node:http";
import { Agent, get } from "node:https";
import { join } from "node:path";
import { json, text } from "node:stream/consumers";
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

/** Undefined if the API server responds with an error. Rejects if it does not respond. */
export async function getJson<Body>(
  agent: Agent,
  host: string,
  path: string,
): Promise<Body | undefined> {
  const signal = AbortSignal.timeout(2_000);
  const response = await new Promise<IncomingMessage>((resolve, reject) => {
    get({ agent, host, port: 6_443, path, signal }, resolve).on("error", reject);
  });
  const body = (await json(response)) as Body;
  return response.statusCode === 200 ? body : undefined;
}

/** Reads a path repeatedly from any API server that responds. It costs far less CPU than kubectl. */
export async function* pollApi<Body>(
  { directory, controlPlanes }: RealCluster,
  { path, intervalMs }: { readonly path: string; readonly intervalMs: number },
  end: Promise<unknown>,
): AsyncGenerator<Body> {
  const agent = createAdminAgent(directory);
  const ended = Promise.allSettled([end]).then(() => false);
  let failures = 0;
  try {
    while (await Promise.race([ended, setTimeout(intervalMs, true)])) {
      const host = controlPlanes[failures % controlPlanes.length] ?? "";
      const body = await getJson<Body>(agent, host, path).catch(() => undefined);
      if (body === undefined) failures += 1;
      else yield body;
    }
  } finally {
    agent.destroy();
  }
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
    const problems = await Promise.all(controlPlanes.map((host) => findProblem(agent, host)));
    const down = problems.filter((problem) => problem !== undefined);
    if (down.join() !== previous)
      console.error(new Date().toISOString().slice(11, 19), "API servers down:", down);
    previous = down.join();
    most = Math.max(most, down.length);
  }
  agent.destroy();
  return most;
}

/** Why the API server is not ready. A timeout suggests an overloaded host, and a refused connection a restart. */
async function findProblem(agent: Agent, host: string): Promise<string | undefined> {
  const options = { agent, host, port: 6_443, path: "/readyz", signal: AbortSignal.timeout(5_000) };
  try {
    const response = await new Promise<IncomingMessage>((resolve, reject) => {
      get(options, resolve).on("error", reject);
    });
    const failedChecks = (await text(response)).match(/(?<=^\[-\])\S+/gm) ?? [];
    return response.statusCode === 200 ? undefined : `${host}: ${failedChecks.join()}`;
  } catch (error) {
    return `${host}: ${String(error)}`;
  }
}
