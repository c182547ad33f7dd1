import { hasCode } from "../../../errors/upgrade-error";
import type { ClusterSnapshot } from "../../../model/snapshot";
import {
  type CommandOptions,
  type CommandResult,
  isPortError,
  type KubernetesApi,
  type TalosApi,
  type Talosctl,
} from "../../../ports";
import type { KubernetesEndpoint } from "../../../ports/endpoints";
import { wrapMethods } from "../../../ports/requests";
import type { UpgradeRun } from "../run-state";
import { hasLostConnection } from "./talosctl-command";
import type { Api } from "./control-request";
import type { ConnectionMonitor } from "./monitor";

/**
 * One of these that got no response may have taken effect, or must not follow an outage without new checks, so only its
 * caller repeats it. Every other call is a read, or sets a fixed value.
 */
const unrepeatable: ReadonlySet<string> = new Set<keyof (TalosApi & KubernetesApi)>([
  "install",
  "replaceObject",
  "createNodeEvent",
  "evict",
  "deletePod",
]);

const localMethods = ["close", "watch", "access"];
const bothApis: readonly Api[] = ["talos", "kubernetes"];

/** How often a read is repeated although the control request succeeds. Outages do not count. */
const maxRetries = 2;

interface Read<T> {
  readonly apis: readonly Api[];
  readonly send: () => Promise<T>;
  /** What has not responded. It is empty if everything has. */
  readonly silentIn: (outcome: PromiseSettledResult<T>) => readonly string[];
  /** What was silent in the last read, despite its retries. Being down, it gets no further ones. */
  readonly down: Set<string>;
}

/** Repeats a read until it gets a response, or until its silence is one, because a control request succeeds. */
async function read<T>(monitor: ConnectionMonitor, request: Read<T>): Promise<T> {
  const { apis, send, silentIn, down } = request;
  for (let retries = 0; ;) {
    const outages = monitor.outages();
    const [outcome] = await monitor.unlessLost(() => Promise.allSettled([send()]));
    const silent = silentIn(outcome);
    if (silent.length > 0) for (const api of apis) await monitor.confirm(api);
    if (silent.length > 0 && monitor.outages() !== outages) continue;
    if (silent.some((each) => !down.has(each)) && retries++ < maxRetries) continue;
    down.clear();
    for (const each of silent) down.add(each);
    if (outcome.status === "rejected") throw outcome.reason;
    return outcome.value;
  }
}

function isSilence(outcome: PromiseSettledResult<unknown>): boolean {
  return outcome.status === "rejected" && isPortError(outcome.reason, "unreachable");
}

/** With the result, a PortError `unreachable` always means that its target is down while the cluster responds. */
export function guardPort<Port extends object>(
  monitor: ConnectionMonitor,
  api: Api,
  port: Port,
): Port {
  const targets = new Map<string, Set<string>>();
  return wrapMethods(port, localMethods, (name, call) => async (...args) => {
    if (unrepeatable.has(name)) return sendOnce(monitor, api, () => call(...args));
    const target = targetOf(api, name, args);
    const down = targets.get(target) ?? new Set();
    targets.set(target, down);
    const silentIn: Read<unknown>["silentIn"] = (outcome) => {
      if (isSilence(outcome)) return [target];
      // These two return what they have, whether the node has responded or not.
      if (name !== "inventory" && name !== "otherEndpoints") monitor.noteResponse();
      return [];
    };
    return read(monitor, { apis: [api], send: () => call(...args), silentIn, down });
  });
}

/** A Talos call goes to a node, and the probe of a pod to one of the API servers. */
function targetOf(api: Api, name: string, [first, second]: readonly unknown[]): string {
  if (name === "probePod" && typeof second === "string") return second;
  return (api === "talos" || name === "probeApiServer") && typeof first === "string" ? first : "";
}

async function sendOnce<T>(
  monitor: ConnectionMonitor,
  api: Api,
  send: () => Promise<T>,
): Promise<T> {
  try {
    return await monitor.unlessLost(send);
  } catch (error) {
    if (isPortError(error, "unreachable")) await monitor.confirm(api);
    throw error;
  }
}

/** For work that waits for the Lease by itself, and gives up without having done anything. */
export async function repeatAfterOutage<T>(
  monitor: ConnectionMonitor,
  work: () => Promise<T>,
): Promise<T> {
  for (;;) {
    const outages = monitor.outages();
    try {
      return await monitor.unlessLost(work);
    } catch (error) {
      if (!hasCode(error, "LEASE_UNPROVEN") && !isPortError(error, "unreachable")) throw error;
      await monitor.confirm("kubernetes");
      if (monitor.outages() === outages) throw error;
    }
  }
}

/** An observation reports what did not respond as unreadable, so it is repeated in the same way. */
export function guardObservations(
  monitor: ConnectionMonitor,
  observe: UpgradeRun["observe"],
): UpgradeRun["observe"] {
  const down = new Set<string>();
  return (focus) =>
    read(monitor, { apis: bothApis, send: () => observe(focus), silentIn: unreadIn, down });
}

function unreadIn(outcome: PromiseSettledResult<ClusterSnapshot>): readonly string[] {
  if (outcome.status === "rejected")
    return hasCode(outcome.reason, "CLUSTER_UNREACHABLE", "CLUSTER_EMPTY") ? ["the cluster"] : [];
  const { nodes, unreadable, etcd } = outcome.value;
  const members = nodes.filter(({ role }) => role === "controlplane");
  const withoutView = members.filter(({ name }) => !etcd.some(({ node }) => node === name));
  return [...unreadable, ...withoutView].map(({ name }) => name);
}

export function guardEndpoint(
  monitor: ConnectionMonitor,
  endpoint: KubernetesEndpoint,
): KubernetesEndpoint {
  const request: Read<boolean> = {
    apis: ["kubernetes"],
    send: endpoint.responds,
    silentIn: (outcome) => (outcome.status === "fulfilled" && outcome.value ? [] : [endpoint.name]),
    down: new Set(),
  };
  return { ...endpoint, responds: () => read(monitor, request) };
}

/** These commands change nothing that another attempt could change twice. */
const repeatable: ReadonlySet<string> = new Set<keyof Talosctl>([
  "health",
  "etcdSnapshot",
  "pullImage",
]);
/** Control-plane nodes that keep rebooting would otherwise have a command repeated forever. */
const maxAttempts = 10;
/** One that has to wait for the connection must not be sent afterwards, when the last check of quorum is old. */
const rebooting: ReadonlySet<string> = new Set<keyof Talosctl>(["reboot", "upgrade"]);

/** With the result, a command that has failed returns only once the cluster responds. */
export function guardTalosctl(monitor: ConnectionMonitor, talosctl: Talosctl): Talosctl {
  const local = ["version", "patchOffline", "validateConfiguration"];
  return wrapMethods(talosctl, local, (name, call) => async (...args) => {
    const options = args.at(-1) as CommandOptions;
    const isRepeatable = repeatable.has(name);
    for (let retries = 0, attempts = 1; ; attempts += 1) {
      const outages = monitor.outages();
      const own = monitor.abortedBy(rebooting.has(name) ? "outage" : "loss");
      const signal = options.signal ? AbortSignal.any([options.signal, own]) : own;
      const send = () => call(...args.slice(0, -1), { ...options, signal });
      const result = (await repeatAfterOutage(monitor, send)) as CommandResult;
      if (result.exitCode === 0 || options.signal?.aborted) return result;
      // The node may be the only endpoint, and the wait for its boot is under way.
      if (rebooting.has(name)) return { ...result, isCutOff: own.aborted };
      for (const api of bothApis) await monitor.confirm(api);
      const isCutOff = monitor.outages() !== outages;
      const mayPass = isCutOff || (hasLostConnection(result) && retries++ < maxRetries);
      if (!isRepeatable || !mayPass || attempts === maxAttempts) return { ...result, isCutOff };
    }
  });
}
