import assert from "node:assert/strict";
import { setTimeout } from "node:timers/promises";
import { installServices } from "../../bench/requests/install-services";
import { startClient } from "../../bench/requests/start-client";
import type { Versions } from "../accept/evaluate";
import { useRealNodes, versionFlags } from "./checked-upgrades";
import { collectDnsExits, findLostInDnsExits } from "./dns-exits";
import { collectHandovers, describeHandovers, findLostInHandovers } from "./handovers";
import type { ApplicationCluster } from "./install-database";
import { findLostInRestarts, readKubeletRestarts } from "./kubelet-restarts";
import type { RealCluster } from "./real-cluster";

interface Traffic<Result> {
  readonly result: Result;
  readonly sentRequests: number;
  readonly failedRequests: number;
  /** Those of the failed requests that were open when MetalLB moved their address. */
  readonly lostInHandovers: number;
  /** Those of the rest that were sent just after a kubelet had restarted. */
  readonly lostInKubeletRestarts: number;
  /** Those of the rest that needed DNS just after a pod of CoreDNS had ended. */
  readonly lostInDnsExits: number;
}

/** Starts nodes with the services for the tests of a `describe`. `shape` is such as `3+1`. */
export function useNodesWithServices(
  shape: string,
  from: Versions,
  to: Versions,
): () => ApplicationCluster {
  const real = useRealNodes("--nodes", shape, "--traffic", ...versionFlags(from, to));
  before(() => installServices(real()));
  return real;
}

/** Prints the duration and the failed requests, and requires that every service responds afterwards. */
export async function underTraffic<Result>(
  nodes: RealCluster,
  work: () => Promise<Result>,
  omittedServices: readonly string[] = [],
): Promise<Traffic<Result>> {
  const stopClient = await startClient(nodes, omittedServices);
  const startedAt = Date.now();
  const working = work();
  const [handovers, dnsExits] = await Promise.all([
    collectHandovers(nodes.directory, working),
    collectDnsExits(nodes.directory, working),
  ]);
  const [result] = await Promise.allSettled([working]);
  const endedAt = Date.now();
  await setTimeout(15_000);
  const routes = await stopClient();
  const failures = routes.flatMap((route) => route.failures);
  const sent = routes.reduce((sum, route) => sum + route.sent, 0);
  const seconds = Math.round((endedAt - startedAt) / 1_000);
  const restarts = await readKubeletRestarts(nodes.directory);
  let lostInHandovers = 0;
  let lostInKubeletRestarts = 0;
  let lostInDnsExits = 0;
  for (const route of routes) {
    const handedOver = findLostInHandovers(route, handovers);
    const rest = route.failures.filter((at) => !handedOver.includes(at));
    lostInHandovers += handedOver.length;
    const inRestarts = new Set(findLostInRestarts(rest, restarts));
    lostInKubeletRestarts += inRestarts.size;
    const others = rest.filter((at) => !inRestarts.has(at));
    lostInDnsExits += findLostInDnsExits({ ...route, failures: others }, dnsExits).length;
    if (route.balancer === "MetalLB" && others.length > 0)
      console.error(describeHandovers(route, others, handovers));
  }
  console.error(
    `${seconds} s; ${failures.length} of ${sent} requests failed, ${lostInHandovers} of them in MetalLB's ${handovers.filter(({ at }) => at > startedAt).length} handovers, ${lostInKubeletRestarts} at a kubelet's restart, ${lostInDnsExits} after ${dnsExits.length} exits of CoreDNS`,
  );
  for (const route of routes.filter((each) => each.failures.length > 0))
    console.error(
      `${route.service} through ${route.balancer} failed at`,
      [...new Set(route.failures.map((at) => new Date(at).toISOString().slice(11, 19)))].join(),
    );
  if (result.status === "rejected") throw result.reason;
  assert.deepEqual(
    failures.filter((at) => at > endedAt + 5_000),
    [],
  );
  return {
    result: result.value,
    sentRequests: sent,
    failedRequests: failures.length,
    lostInHandovers,
    lostInKubeletRestarts,
    lostInDnsExits,
  };
}
