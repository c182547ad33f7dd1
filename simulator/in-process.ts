import type { Message } from "../provider/errors/message";
import { render } from "../provider/errors/render";
import { kubernetesApi } from "../provider/adapters/kubernetes/kubernetes-api";
import type { KubernetesClient } from "../provider/adapters/kubernetes/kubernetes-client";
import { kubernetesInspection } from "../provider/adapters/kubernetes/kubernetes-inspection";
import { kubernetesJournals } from "../provider/adapters/kubernetes/kubernetes-journals";
import { kubernetesLeases } from "../provider/adapters/kubernetes/kubernetes-leases";
import { readWithRetries } from "../provider/adapters/kubernetes/lazy-client";
import { memoize } from "../provider/model/memoize";
import type { Clock, Ports, Reporter } from "../provider/ports";
import type { KubernetesInspection, TalosInspection } from "../provider/ports/inspection";
import type { Journals, Leases } from "../provider/ports/leases";
import { withCallLogging } from "./in-process/record-calls";
import {
  createProcessLifetime,
  type ProcessLifetime,
  requireKubernetesApi,
} from "./in-process/process-lifetime";
import {
  backupStoresPort,
  filesOnDisk,
  type MemoryFiles,
  memoryFiles,
  restorationsPort,
} from "./in-process/memory-files";
import { externalPort, type ExternalStubs } from "./in-process/external-port";
import { talosApiPort, talosInspectionPort } from "./in-process/talos-api-port";
import { type TalosctlFault, talosctlPort } from "./in-process/talosctl-port";
import { toHttpFailure, watchClient } from "./in-process/watch-client";
import { handleRequest } from "./kubernetes-api/handle-request";
import { simulationEpoch, settle, type VirtualClock } from "./cluster/clocks";
import type { TalosctlCommand } from "./cluster/fault";
import { kubernetesDelay } from "./cluster/faults/kubernetes-faults";
import { clockOffset } from "./cluster/faults/upgrader-faults";
import { evictPod } from "./cluster/kubernetes/pdbs";
import type { SimulatedCluster, SimulatedNode } from "./cluster/types";
import { describeEvent } from "../provider/model/progress-event";
import { liveApiServers } from "./kubernetes-api/kubernetes-api";
import { defectsOfKind } from "./cluster/defects/passive-defects";
import type { KubernetesEndpoint } from "../provider/ports/endpoints";
import { HttpFailure } from "../provider/adapters/kubernetes/http-exchange";
import { connectionOf } from "./in-process/connection";
import {
  overConnection,
  talosctlOverConnection,
  talosOverConnection,
} from "./in-process/over-connection";
import { retryingReads } from "../provider/adapters/talos/retry-reads";

export interface InProcessOptions {
  /** Version of the simulated talosctl, which determines the upgrade API that it uses. */
  readonly talosctlVersion: string;
  /** A file system to share between runs. Empty by default. */
  readonly files?: MemoryFiles;
  /** Called at the end of every talosctl command. */
  readonly talosctlFault?: (command: TalosctlCommand) => TalosctlFault | undefined;
  readonly onLine?: (line: ReportedLine) => void;
  /** The user's external commands and servers. By default they all succeed. */
  readonly external?: ExternalStubs;
  /** Identifies this process in the log if there are several: the run ID in its Lease. */
  readonly process?: string;
  /** Called for every Kubernetes response and watch event, with the number of objects in it. */
  readonly onObjects?: (count: number, from: "request" | "watch") => void;
}

interface RecordingReporter extends Reporter {
  readonly lines: readonly ReportedLine[];
}

/** In-memory implementations of the engine's ports, backed by a simulated cluster. */
export interface InProcess extends Ports {
  readonly talosInspection: TalosInspection;
  readonly kubernetesInspection: KubernetesInspection;
  readonly endpoints: () => readonly KubernetesEndpoint[];
  readonly leases: Leases;
  readonly journals: Journals;
  readonly reporter: RecordingReporter;
  readonly files: MemoryFiles;
  /** Simulates killing the engine: its pending calls never complete. The cluster keeps running. */
  kill(): void;
}

/** Creates the engine's ports for a simulated cluster. They take no real time. */
export function inProcessPorts(sim: SimulatedCluster, options: InProcessOptions): InProcess {
  const lifetime = createProcessLifetime(sim);
  const files = filesOnDisk(sim, options.files ?? memoryFiles());
  const clock = simulatedClockPort(sim, lifetime);
  const kubernetes = { clock, client: simulatedClient(sim, lifetime, { ...options, clock }) };
  const nodeClient = (address: string): Promise<KubernetesClient> | undefined => {
    if (defectsOfKind(sim, "private-api-servers").length > 0) return undefined;
    const server = liveApiServers(sim).find((node) => node.address === address);
    if (server === undefined) return Promise.resolve(vacantAddress(lifetime));
    return simulatedClient(sim, lifetime, { ...options, clock }, server).client();
  };
  const remote = <Port extends object>(port: Port): Port =>
    retryingReads(talosOverConnection({ sim, lifetime }, port), clock);
  const ports: InProcess = {
    talos: remote(talosApiPort(sim, lifetime)),
    talosctl: talosctlOverConnection(
      { sim, lifetime },
      talosctlPort({
        sim,
        lifetime,
        files,
        clientVersion: options.talosctlVersion,
        fault: options.talosctlFault ?? (() => undefined),
      }),
    ),
    kubernetes: kubernetesApi("", { ...kubernetes, nodeClient }),
    talosInspection: remote(talosInspectionPort(sim, lifetime)),
    kubernetesInspection: kubernetesInspection("", kubernetes),
    endpoints: () => [clusterEndpoint(sim)],
    leases: kubernetesLeases("", kubernetes),
    journals: kubernetesJournals("", kubernetes),
    clock,
    reporter: recordingReporter(sim, options.onLine),
    files,
    restorations: restorationsPort(sim, lifetime, files),
    backupStores: backupStoresPort(files),
    external: externalPort(lifetime, options.external),
    kill: () => {
      lifetime.kill();
    },
  };
  return options.process === undefined ? ports : withCallLogging(sim, options.process, ports);
}

function clusterEndpoint(sim: SimulatedCluster): KubernetesEndpoint {
  const isSkipped = ({ running }: SimulatedNode): boolean =>
    defectsOfKind(sim, "endpoint-skips-nodes").some(
      ({ talosVersion = running.talosVersion }) => talosVersion === running.talosVersion,
    );
  const hasBackend = (): boolean => !liveApiServers(sim).every(isSkipped);
  return {
    name: "cluster",
    host: "kubernetes:6443",
    workedAtStart: hasBackend(),
    responds: () => Promise.resolve(hasBackend() && !connectionOf(sim).isCut("kubernetes")),
  };
}

/** Cached, because a run polls the same paths. The handlers only read the result. */
const parseUrl = memoize(1_000, (path) => new URL(path, "https://kubernetes"));

const latencyMs = 2;

interface SendOptions {
  readonly body?: { readonly mediaType: string; readonly value: object };
  readonly timeoutMs?: number | undefined;
}

/** As Node.js reports them. */
function connectionError(how: "reset" | "timeout"): Error {
  return how === "reset"
    ? Object.assign(new Error("read ECONNRESET"), { code: "ECONNRESET" })
    : Object.assign(new Error("request timed out"), { name: "TimeoutError" });
}

/** A client for an address at which no API server listens. */
function vacantAddress(lifetime: ProcessLifetime): KubernetesClient {
  const timeOut = async (timeoutMs = 3_000): Promise<never> => {
    await lifetime.wait(timeoutMs);
    throw connectionError("timeout");
  };
  return {
    get: () => timeOut(),
    getText: (_path, limits) => timeOut(limits?.timeoutMs),
    query: () => timeOut(),
    write: () => timeOut(),
    watch: () => timeOut(),
  };
}

/** A client for the engine's Kubernetes adapters that calls the simulated API directly. */
function simulatedClient(
  sim: SimulatedCluster,
  lifetime: ProcessLifetime,
  { clock, onObjects }: Pick<InProcessOptions, "onObjects"> & { readonly clock: Clock },
  server?: SimulatedNode,
) {
  const setting = {
    sim,
    server,
    operations: { evictPod },
    calendar: (simulatedTime: number) => new Date(simulationEpoch + simulatedTime),
  };
  const send = (method: string, path: string, { body, timeoutMs }: SendOptions = {}) =>
    overConnection(
      { sim, lifetime },
      {
        api: "kubernetes",
        name: `${method} ${path}`,
        node: server?.address,
        timeoutMs,
        // A request that is late by exactly its timeout still succeeds.
        delayMs: Math.max(latencyMs, kubernetesDelay(sim)),
        perform: () => Promise.resolve().then(() => respond(method, path, body)),
        fail: connectionError,
      },
    );
  const respond = (method: string, path: string, body: SendOptions["body"]): unknown => {
    requireKubernetesApi(sim);
    const url = parseUrl(path);
    try {
      const request = { method, url, body: body ?? { mediaType: "", value: undefined } };
      const { code, body: response } = handleRequest(setting, request);
      // Only a proxied pod fails without a Status.
      if (code >= 400) throw new HttpFailure(code, JSON.stringify(response), {});
      onObjects?.((response as { items?: unknown[] }).items?.length ?? 1, "request");
      return response;
    } catch (error) {
      throw error instanceof HttpFailure ? error : toHttpFailure(error);
    }
  };
  const client: KubernetesClient = {
    get: (path) => send("GET", path),
    watch: watchClient(setting, lifetime, () => onObjects?.(1, "watch")),
    getText: async (path, limits) => {
      const response = await send("GET", path, { timeoutMs: limits?.timeoutMs });
      return typeof response === "string" ? response : JSON.stringify(response);
    },
    query: ({ path, body, method = "POST", contentType = "application/json" }) =>
      send(method, path, { body: { mediaType: contentType, value: body } }),
    write: async ({ method, path, contentType, body }) =>
      JSON.stringify(
        await send(method, path, {
          body: { mediaType: contentType, value: JSON.parse(JSON.stringify(body)) as object },
        }),
      ),
  };
  return {
    client: () => Promise.resolve(client),
    read: <T>(call: string, perform: (from: KubernetesClient) => Promise<T>) =>
      readWithRetries(clock, call, () => perform(client)),
  };
}

/** Advances simulated time until the promise settles, and returns its result. */
export function runInVirtualTime<T>(
  sim: { readonly clock: VirtualClock },
  promise: Promise<T>,
): Promise<T> {
  return settle(sim.clock, promise);
}

/** A line that the engine reported, with the simulated time in milliseconds. */
export interface ReportedLine {
  readonly at: number;
  readonly kind: "status" | "info" | "warn";
  readonly text: string;
}

/** Records every line and passes it to `onLine`. */
export function recordingReporter(
  sim: SimulatedCluster,
  onLine: ((line: ReportedLine) => void) | undefined,
): RecordingReporter {
  const lines: ReportedLine[] = [];
  const record = (kind: ReportedLine["kind"]) => (text: Message) => {
    const line = { at: sim.clock.now(), kind, text: render(text) };
    lines.push(line);
    onLine?.(line);
  };
  const emit: Reporter["emit"] = (event) => {
    const text = describeEvent(event);
    if (text !== undefined) record(event.kind === "node-upgraded" ? "info" : "status")(text);
  };
  return { lines, emit, info: record("info"), warn: record("warn") };
}

/** The engine's clock: simulated time plus the local clock's offset when the engine started. */
export function simulatedClockPort(sim: SimulatedCluster, lifetime: ProcessLifetime): Clock {
  const offset = clockOffset(sim) + connectionOf(sim).clockAheadMs;
  return {
    now: () => simulationEpoch + sim.clock.now() + offset,
    sleep: (ms) => lifetime.wait(ms),
  };
}
