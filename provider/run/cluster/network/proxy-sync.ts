import { fieldsOf, parseJson } from "../../../model/fields";
import { ipFamilies, type IpFamily } from "../../../model/path-names";
import { unlessPortError } from "../../../ports";
import type { PodResponse } from "../../../ports/pod-proxy";
import type { PodFacts } from "../../../workloads/pod";
import type { RunState } from "../../job/run-state";

/** Bounds the requests in a cluster of any size. */
const maxPods = 3;

/** What one kube-proxy reports. A part that cannot be read is undefined. */
export interface ProxyReport {
  /** The last lines, each with the timestamp of the container runtime. */
  readonly log: string | undefined;
  readonly livez: PodResponse | undefined;
}

/** The IP families for which these pods of kube-proxy cannot write their rules. Throws as `queryLivez`. */
export async function readUnsyncedFamilies(
  run: RunState,
  pods: readonly PodFacts[],
): Promise<readonly IpFamily[]> {
  const sample = sampleProxies(pods);
  return unsyncedFamilies(await Promise.all(sample.map((pod) => readReport(run, pod))));
}

/** The same for one pod. Undefined without its health port, which alone shows that a failed sync has been repeated. */
export async function readNodeSync(
  run: RunState,
  pod: PodFacts,
): Promise<readonly IpFamily[] | undefined> {
  const report = await readReport(run, pod);
  return hasReport(report.livez) ? unsyncedFamilies([report]) : undefined;
}

/** The API server and a load balancer in front of it respond too. */
function hasReport(livez: PodResponse | undefined): livez is PodResponse {
  return livez?.body.includes('"lastUpdated"') === true;
}

export function sampleProxies(pods: readonly PodFacts[]): readonly PodFacts[] {
  return pods.filter(({ ready }) => ready).slice(0, maxPods);
}

export function expectsHealthPort({ hopRecord }: Pick<RunState, "hopRecord">): boolean {
  return hopRecord.current?.kubernetes?.dataPath?.hasHealthPort === true;
}

/**
 * /healthz also fails on a node that is being deleted.
 *
 * @throws PortError if the API server does not respond, unless the port did not work before the change either.
 */
export function queryLivez(run: RunState, pod: PodFacts): Promise<PodResponse | undefined> {
  const query = run.ports.kubernetes.queryPod(pod, 10_256, "/livez");
  return expectsHealthPort(run) ? query : unlessPortError(query);
}

async function readReport(run: RunState, pod: PodFacts): Promise<ProxyReport> {
  const [log, livez] = await Promise.all([
    unlessPortError(readLog(run, pod)),
    queryLivez(run, pod),
  ]);
  return { log, livez };
}

async function readLog({ ports, snapshot }: RunState, pod: PodFacts): Promise<string | undefined> {
  const { address } = snapshot.nodes.find(({ name }) => name === pod.node) ?? {};
  if (address === undefined) return undefined;
  const container = (await ports.talos.containers(address)).find(
    ({ id, state }) => id.startsWith(`${pod.namespace}/${pod.name}:`) && state === "running",
  );
  return container && ports.talos.containerLog(address, container.id);
}

/**
 * /livez fails only once a change of endpoints has waited for a minute, and `lastUpdated` is also set at the start
 * (Kubernetes: pkg/proxy/healthcheck/proxy_health.go). Until a pod moves, the only sign is therefore one line in the
 * log. A single sync can fail by chance, so that line counts only if every pod has it.
 */
export function unsyncedFamilies(reports: readonly ProxyReport[]): readonly IpFamily[] {
  const logged = reports.filter(({ log }) => log !== undefined);
  return ipFamilies.filter((family) => {
    if (reports.some(({ livez }) => isUnhealthy(livez, family))) return true;
    return logged.length > 0 && logged.every((report) => hasLastSyncFailed(report, family));
  });
}

/** Empty in older versions, which report one state for both families. */
function statusOf(livez: PodResponse | undefined, family: IpFamily): Record<string, unknown> {
  return fieldsOf(fieldsOf(fieldsOf(parseJson(livez?.body ?? ""))["status"])[family]);
}

function isUnhealthy(livez: PodResponse | undefined, family: IpFamily): boolean {
  if (!hasReport(livez) || livez.status !== 503) return false;
  const { healthy = family !== "IPv4" } = statusOf(livez, family);
  return healthy === false;
}

/** The ipvs mode logs only the second. */
const failure = /"(?:Sync failed|Failed to execute iptables-restore)"/;

function hasLastSyncFailed({ log = "", livez }: ProxyReport, family: IpFamily): boolean {
  const failures = log.split("\n").filter((line) => failure.test(line));
  const ofFamilies = failures.filter((line) => line.includes("ipFamily="));
  const last =
    ofFamilies.length === 0 && family === "IPv4"
      ? failures.at(-1)
      : ofFamilies.findLast((line) => line.includes(`ipFamily="${family}"`));
  if (last === undefined) return false;
  const [timestamp = ""] = /^\d{4}-\S+/.exec(last) ?? [];
  const syncedAt = Date.parse(String(statusOf(livez, family)["lastUpdated"]));
  // The time that is set at the start directly precedes the first failure.
  const hasSyncedSince = syncedAt > Date.parse(timestamp);
  return !hasSyncedSince;
}
