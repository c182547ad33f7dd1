import { pacedMs } from "../../../ports";
import type { PodResponse } from "../../../ports/pod-proxy";
import type { RunState } from "../../job/run-state";
import { type PodFacts, restartCount } from "../../../workloads/pod";
import { queryLivez, sampleProxies, expectsHealthPort } from "../../cluster/network/proxy-sync";
import { workingMs } from "../../cluster/workloads/pod-history";
import { minSteadyMs } from "../../../workloads/pod-symptoms";

/** `closed`: the node has refused the connection. A firewall or a missing permission gives `unknown`. */
type PortState = "open" | "closed" | "unknown";

export function portStateOf(response: PodResponse | undefined): PortState {
  if (response === undefined) return "unknown";
  if (response.body.includes('"lastUpdated"')) return "open";
  return /:10256\b.*connection refused/.test(response.body) ? "closed" : "unknown";
}

/** Throws PortError. */
export async function probeHealthPort(run: RunState, pod: PodFacts): Promise<PortState> {
  return portStateOf(await queryLivez(run, pod));
}

/** Whether these pods of kube-proxy respond on the port, and their successors should too. Throws PortError. */
export async function measureHealthPort(
  run: RunState,
  pods: readonly PodFacts[],
): Promise<boolean> {
  const states = await Promise.all(sampleProxies(pods).map((pod) => probeHealthPort(run, pod)));
  if (!states.includes("open") || states.includes("closed")) return false;
  const manifests = (await run.manifestAccess?.talos.manifests()) ?? [];
  return !movesHealthPort(
    JSON.stringify(manifests.filter(({ name }) => name.startsWith("kube-proxy"))),
  );
}

/** Whether kube-proxy's flags or its configuration file give the port another address than the default. */
export function movesHealthPort(settings: string): boolean {
  return /healthz-?(?:bind-?address|port)(?!\W+(?:0\.0\.0\.0:)?10256\b)/i.test(settings);
}

/** Whether none of these pods has opened the port in time, unlike their predecessors. Throws PortError. */
export async function hasLostHealthPort(
  run: RunState,
  pods: readonly PodFacts[],
): Promise<boolean> {
  if (!expectsHealthPort(run)) return false;
  const startMs = pacedMs(run.ports.clock, minSteadyMs);
  const started = pods.filter((pod) => restartCount(pod) > 0 || workingMs(run, pod) >= startMs);
  const states = await Promise.all(sampleProxies(started).map((pod) => probeHealthPort(run, pod)));
  return states.includes("closed") && !states.includes("open");
}
