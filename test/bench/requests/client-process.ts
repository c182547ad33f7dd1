// client-process.js DIRECTORY NETWORK [OMITTED…]: requests each other service five times a second through each balancer. It
// prints a line once all respond, and its counts when stdin ends. Start it with `nodes/run`, whose network has only the test nodes.
import { get } from "node:http";
import { setTimeout } from "node:timers/promises";
import { runHaproxy } from "./haproxy";
import { metalLbAddress, servicePorts, services } from "./services";

/** The requests to one service through one balancer. */
export interface Route {
  readonly balancer: "MetalLB" | "HAProxy";
  readonly service: string;
  readonly url: string;
  sent: number;
  /** When each failed request was sent, in Unix milliseconds. */
  readonly failures: number[];
}

const intervalMs = 200;
const timeoutMs = 2_000;
const warmUpMs = 10_000;
const warmUpLimitMs = 180_000;

/** Each request has its own connection. */
function succeeds({ url }: Route): Promise<boolean> {
  return new Promise((resolve) => {
    const options = { agent: false, signal: AbortSignal.timeout(timeoutMs) };
    const request = get(url, options, (response) => resolve(response.resume().statusCode === 200));
    request.on("error", () => resolve(false));
  });
}

async function warmUp(routes: readonly Route[]): Promise<void> {
  const started = Date.now();
  for (let failedAt = started; Date.now() - failedAt < warmUpMs; await setTimeout(intervalMs)) {
    const results = await Promise.all(routes.map(succeeds));
    const failed = routes.filter((_, index) => !results[index]).map(({ url }) => url);
    if (failed.length > 0) failedAt = Date.now();
    if (failedAt - started > warmUpLimitMs)
      throw new Error(`Requests fail before the upgrade: ${failed.join(", ")}`);
  }
}

async function probe(route: Route): Promise<void> {
  const at = Date.now();
  route.sent += 1;
  if (!(await succeeds(route))) route.failures.push(at);
}

async function main([directory = "", network = "", ...omitted]: readonly string[]): Promise<void> {
  const requested = services.filter(({ name }) => !omitted.includes(name));
  const routes = requested.flatMap((each): Route[] => {
    const common = { service: each.name, sent: 0 };
    const proxy = `${network}.1:${servicePorts(each).haproxy}`;
    return [
      {
        ...common,
        balancer: "MetalLB",
        url: `http://${metalLbAddress(network, each)}`,
        failures: [],
      },
      { ...common, balancer: "HAProxy", url: `http://${proxy}`, failures: [] },
    ];
  });
  const ended = new Promise((resolve) => process.stdin.resume().once("end", resolve));
  // Its rejection ends the process.
  void runHaproxy(directory, network);
  await warmUp(routes);
  process.stdout.write("ready\n");
  const timer = setInterval(() => void Promise.all(routes.map(probe)), intervalMs);
  await ended;
  clearInterval(timer);
  await setTimeout(timeoutMs + intervalMs);
  process.stdout.write(`${JSON.stringify(routes)}\n`, () => process.exit());
}

void main(process.argv.slice(2));
