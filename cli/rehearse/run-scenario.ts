import { mapParts, mapText, type Message } from "../../provider/errors/message";
import { render } from "../../provider/errors/render";
import { explain } from "../../provider/errors/catalogue";
import { type UpgradeError, collapseFullStops } from "../../provider/errors/upgrade-error";
import { recordReport } from "../../provider/lifecycle/engine/record-report";
import type { AddOn } from "../../provider/model/add-on";
import type { Request } from "../../provider/model/request";
import type { UpgradeReport } from "../../provider/model/state";
import type { Clock } from "../../provider/ports";
import { observe } from "../../provider/observe/observe";
import { runUpgrade } from "../../provider/run/run";
import { pacedClock } from "../../provider/adapters/system/clock";
import { readEnvironment, readPace } from "../../provider/adapters/system/environment";
import type { UpgradeRun } from "../../provider/run/job/run-state";
import { createStopping } from "../../provider/run/job/stopping";
import { configurationOf } from "../../simulator/cluster/machine-configuration/read";
import { type InProcess, inProcessPorts, runInVirtualTime } from "../../simulator/in-process";
import { attachChecker } from "../../simulator/invariants";
import { neverBelowQuorum } from "../../simulator/invariants/quorum";
import { virtualClock } from "../../simulator/cluster/clocks";
import type { Fault, NodeFaultKind } from "../../simulator/cluster/fault";
import { armFault } from "../../simulator/cluster/faults";
import type { SimulatedCluster } from "../../simulator/cluster/types";
import { liveApiServers } from "../../simulator/kubernetes-api/kubernetes-api";
import { restoreReleases } from "./saved-releases";
import type { ClusterCopy } from "./cluster-copy";
import { buildSimulated } from "./copy/build-cluster";
import { requestOf } from "./copy/copy-request";
import { memberAddOn, releasingKind } from "./copy/install-pdbs";
import { roleLabel } from "./copy/install-primaries";
import { leftLabels, untrackedLabel } from "./copy/install-workloads";
import { highestVersion } from "../../provider/model/version";
import { requestedVersions } from "./copy/copy-request";
import { newRebootRequest } from "../../provider/model/reboot-request";
import { savePlan } from "./saved-plan";
import { inMemoryRun } from "./in-memory-run";

/** The seed and injected faults of one simulation run. */
export interface Scenario {
  readonly seed: number;
  readonly faults: readonly { readonly kind: NodeFaultKind; readonly node: string }[];
}

export interface ScenarioResult extends Scenario {
  readonly report: UpgradeReport;
  /** The error that ended the run; undefined if it succeeded. */
  readonly problem:
    { readonly code: string; readonly why: string; readonly next: Message } | undefined;
  /** Whether the simulator's invariant checker saw etcd lose quorum. */
  readonly lostQuorum: boolean;
  /** For how long no simulated API server was ready. */
  readonly apiDowntimeMs: number;
}

/** Describes the first difference between the simulated plan and the live cluster's; undefined if they match. */
export async function differenceInPlan(copy: ClusterCopy): Promise<string | undefined> {
  const { settle, run } = setUpSimulation(copy, 1);
  const planned = await settle(run.observe().then(run.plan));
  if (planned.kind === "refused")
    return planned.refusals.map(({ message }) => render(message)).join(" ");
  const lines = savePlan(planned.plan.changes);
  const at = copy.plan.findIndex((line, index) => line !== lines[index]);
  if (at === -1 && lines.length === copy.plan.length) return undefined;
  return `the simulator would do "${lines[at] ?? "nothing"}" where the cluster's plan says "${copy.plan[at] ?? "nothing"}"`;
}

/** Simulates one upgrade in virtual time. */
export async function runScenario(copy: ClusterCopy, scenario: Scenario): Promise<ScenarioResult> {
  const { sim, ports, settle, run } = setUpSimulation(copy, scenario.seed);
  for (const fault of scenario.faults) injectFailure(sim, fault);
  const apiDowntimeMs = measureApiDowntime(sim);
  const checker = attachChecker(sim, [neverBelowQuorum], {});
  const snapshot = await settle(run.observe());
  const upgrade = {
    request: run.request,
    snapshot,
    cluster: copy.cluster,
    reporter: ports.reporter,
    holder: "the simulator",
    unfinished: [],
    stored: undefined,
  };
  const recording = await settle(recordReport(upgrade, ports));
  const result = await settle(
    runUpgrade({
      ...run,
      ports: {
        ...ports,
        kubernetes: withRookExemptions(ports.kubernetes, copy),
        reporter: recording.reporter,
      },
      clusterName: copy.cluster,
      endpointAddresses: () => Promise.resolve(simulatedEndpoint(sim, copy)),
      toolVersion: "",
      stopping: createStopping({ clock: ports.clock, deadlineMs: undefined }),
    }),
  );
  const report = await settle(recording.end(result));
  checker.finish();
  return {
    ...scenario,
    report,
    problem: result.kind === "done" ? undefined : describeProblem(result.error, sim),
    lostQuorum: sim.violations.length > 0,
    apiDowntimeMs: apiDowntimeMs(),
  };
}

/** The addresses that the nodes behind the cluster's Kubernetes endpoint have in the simulator. */
function simulatedEndpoint(sim: SimulatedCluster, { nodes }: ClusterCopy): readonly string[] {
  return nodes
    .filter(({ isEndpoint }) => isEndpoint)
    .flatMap(({ name }) => sim.nodes.get(name)?.address ?? []);
}

function injectFailure(sim: SimulatedCluster, fault: Scenario["faults"][number]): void {
  if (fault.kind === "kubelet-not-ready") breakNewKubelet(sim, fault.node);
  else armFault(sim, fault as Fault);
}

/** The node is not Ready for as long as it has another kubelet than now. */
function breakNewKubelet(sim: SimulatedCluster, node: string): void {
  const target = sim.nodes.get(node);
  if (target === undefined) return;
  // The configuration changes before the kubelet starts, so the new one never reports Ready.
  const readImage = (): string | undefined => configurationOf(target).kubeletImage;
  const working = readImage();
  let isBroken = false;
  let repair: (() => void) | undefined;
  sim.listeners.add(() => {
    const hasNewKubelet = readImage() !== working;
    if (hasNewKubelet === isBroken) return;
    // Arming or clearing a fault calls this listener again.
    isBroken = hasNewKubelet;
    if (isBroken) repair = armFault(sim, { kind: "kubelet-not-ready", node });
    else repair?.();
  });
}

/** Returns a function that reads the total so far. */
function measureApiDowntime(sim: SimulatedCluster): () => number {
  let totalMs = 0;
  let downSince: number | undefined;
  const update = (): number => {
    const now = sim.clock.now();
    totalMs += now - (downSince ?? now);
    downSince = liveApiServers(sim).length === 0 ? now : undefined;
    return totalMs;
  };
  sim.listeners.add(update);
  return update;
}

/** A copy has no Rook objects, from which the run would learn which nodes to leave untainted. */
function withRookExemptions(
  kubernetes: InProcess["kubernetes"],
  { nodes }: ClusterCopy,
): InProcess["kubernetes"] {
  const exempt = new Set(nodes.filter((node) => node.staysUntainted).map(({ name }) => name));
  return {
    ...kubernetes,
    setNodeTaint: (node, ...change) =>
      exempt.has(node) ? Promise.resolve() : kubernetes.setNodeTaint(node, ...change),
  };
}

function describeProblem(
  { code, values }: UpgradeError,
  sim: SimulatedCluster,
): ScenarioResult["problem"] {
  const { title, why, next } = explain(code, { ...values, address: values["node"] });
  return {
    code,
    why: collapseFullStops(`${title} ${render(withNodeNames(why, sim))}`),
    next: mapText(withNodeNames(next, sim), collapseFullStops),
  };
}

/** A simulated node's address may be that of another node in the real cluster. */
function withNodeNames(message: Message, sim: SimulatedCluster): Message {
  const names = new Map([...sim.nodes.values()].map(({ name, address }) => [address, name]));
  const nameOf = (address: string): string => names.get(address) ?? address;
  return mapParts(message, (part) => {
    if (typeof part === "string") return part.replace(/\b\d+(?:\.\d+){3}\b/g, nameOf);
    return part.kind === "node" ? { ...part, target: nameOf(part.target) } : part;
  });
}

interface Simulation {
  readonly sim: SimulatedCluster;
  readonly ports: InProcess;
  readonly run: UpgradeRun;
  readonly settle: <T>(promise: Promise<T>) => Promise<T>;
}

/** A request for those simulated nodes whose originals are still to reboot. */
function simulatedReboot({ nodes }: ClusterCopy, sim: SimulatedCluster): Partial<Request> {
  const due = nodes.flatMap(({ name, isRebootRequested }) =>
    isRebootRequested === true ? (sim.nodes.get(name) ?? []) : [],
  );
  const rebootRequest = "rehearsal";
  return due.length === 0
    ? {}
    : { rebootRequest, storedReboot: newRebootRequest(rebootRequest, due) };
}

function setUpSimulation(copy: ClusterCopy, seed: number): Simulation {
  const clock = virtualClock();
  const settings = simulatedRequest(copy);
  const { matrix, releases } = restoreReleases(copy);
  const sim = buildSimulated(copy, { request: settings, releases, seed, clock });
  const request = { ...settings, ...simulatedReboot(copy, sim) };
  const simulated = inProcessPorts(sim, {
    talosctlVersion: highestVersion(requestedVersions(copy)) ?? sim.options.talosVersion,
  });
  const pace = readPace(readEnvironment().variables["PULUMI_TALOS_UPGRADE_PACE"]);
  const cached = cacheUntilChanged(sim);
  const machineReads = [
    "version",
    "extensions",
    "machineStatus",
    "services",
    "diagnostics",
  ] as const;
  const reads = {
    talos: cached(simulated.talos, machineReads),
    kubernetes: cached(simulated.kubernetes, [
      "nodes",
      "systemPods",
      "podsOnNode",
      "podsIn",
      "pdbs",
      "workload",
    ]),
  };
  const ports = { ...simulated, ...reads, clock: quickClock(simulated.clock, pace) };
  const { snapshot: takeSnapshot } = cached({ snapshot: () => observe(ports, request) }, [
    "snapshot",
  ]);
  return {
    sim,
    ports,
    run: { ...inMemoryRun(ports, request, matrix), observe: takeSnapshot },
    settle: (promise) => runInVirtualTime({ clock }, promise),
  };
}

/**
 * Caches the named queries of a port until the simulated cluster changes. A run polls every few seconds, and those
 * polls dominate the cost of a simulation.
 */
function cacheUntilChanged(sim: SimulatedCluster) {
  let changes = 0;
  sim.listeners.add(() => {
    changes += 1;
  });
  return <Port extends object>(port: Port, queries: readonly (keyof Port & string)[]): Port => {
    const cache = new Map<string, unknown>();
    let state = "";
    const overrides = queries.map((name) => {
      const query = port[name] as (...args: readonly unknown[]) => unknown;
      const cachedQuery = (...args: readonly unknown[]): unknown => {
        const now = `${String(changes)} ${String(sim.etcd.revision)}`;
        if (now !== state) cache.clear();
        state = now;
        const key = [name, ...args].join();
        if (!cache.has(key)) cache.set(key, query(...args));
        return cache.get(key);
      };
      return [name, cachedQuery] as const;
    });
    return { ...port, ...Object.fromEntries(overrides) };
  };
}

/** The clock of a run against a cluster that is `pace` times faster: it polls more often and finishes sooner. */
function quickClock(clock: Clock, pace: number): Clock {
  const began = clock.now();
  const quick: Clock = {
    now: () => Math.round(began + (clock.now() - began) * pace),
    sleep: (ms) => clock.sleep(ms / pace),
  };
  return pacedClock(quick, pace);
}

/** Describes the copied workloads to the run, as add-ons do in the live cluster. */
const simulatedAddOn: AddOn = {
  name: "rehearsal",
  pods: [{ labels: untrackedLabel, perNode: true }, { labels: roleLabel }],
  primary: { labels: [`${roleLabel}=primary`], switchover: "never" },
  pdbs: [{ ownerKind: releasingKind, release: "on-cordon" }],
};

function simulatedRequest(copy: ClusterCopy): Request {
  const request = { ...requestOf(copy), addOns: [simulatedAddOn, memberAddOn(copy)] };
  const leaves = copy.workloads.some(({ isLeft }) => isLeft);
  return leaves ? { ...request, unevictedPods: { matchLabels: leftLabels } } : request;
}
