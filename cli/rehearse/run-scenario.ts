import { catalogue } from "../../provider/errors/catalogue";
import type { ErrorEntry } from "../../provider/errors/error-entry";
import { type UpgradeError, withSingleStops } from "../../provider/errors/upgrade-error";
import { recordReport } from "../../provider/lifecycle/engine/record-report";
import type { Request } from "../../provider/model/request";
import type { ClusterSnapshot } from "../../provider/model/snapshot";
import type { UpgradeReport } from "../../provider/model/state";
import type { Clock } from "../../provider/ports";
import { observe } from "../../provider/observe/observe";
import { makePlan } from "../../provider/plan/make-plan";
import { runUpgrade } from "../../provider/run/run";
import { pacedClock } from "../../provider/adapters/system/clock";
import { readEnvironment, readPace } from "../../provider/adapters/system/environment";
import { createStopping } from "../../provider/run/stopping";
import { type InProcess, inProcessPorts, runInVirtualTime } from "../../simulator/in-process";
import { attachChecker } from "../../simulator/invariants";
import { neverBelowQuorum } from "../../simulator/invariants/quorum";
import { virtualClock } from "../../simulator/cluster/clocks";
import type { Fault, NodeFaultKind } from "../../simulator/cluster/fault";
import { armFault } from "../../simulator/cluster/faults";
import type { SimulatedCluster } from "../../simulator/cluster/types";
import { restoreReleases } from "./saved-releases";
import { type ClusterCopy, describeChange } from "./cluster-copy";
import { buildSimulated } from "./copy/build-world";
import { requestOf } from "./copy/copy-request";
import { leftLabels } from "./copy/install-workloads";

/** What happens to one upgrade of the copy. */
export interface Scenario {
  readonly seed: number;
  readonly faults: readonly { readonly kind: NodeFaultKind; readonly node: string }[];
}

/** How a story ended. */
export interface Told extends Scenario {
  readonly report: UpgradeReport;
  /** Code, reason and advice of the error that ended it; undefined where all was done. */
  readonly problem:
    { readonly code: string; readonly why: string; readonly next: string } | undefined;
  /** The simulator's own referee saw etcd lose its quorum. */
  readonly lostQuorum: boolean;
}

/** Why the copy cannot be played: its plan is another one than that of the live cluster. Undefined where it is the same. */
export async function differenceInPlan(copy: ClusterCopy): Promise<string | undefined> {
  const { settle, observed } = play(copy, 1);
  const planned = await settle(observed());
  if (planned.kind === "refused") return planned.refusals.map(({ message }) => message).join(" ");
  const lines = planned.plan.changes.flatMap(describeChange);
  const at = copy.plan.findIndex((line, index) => line !== lines[index]);
  if (at === -1 && lines.length === copy.plan.length) return undefined;
  return `the simulator would do "${lines[at] ?? "nothing"}" where the cluster's plan says "${copy.plan[at] ?? "nothing"}"`;
}

/** Plays one upgrade in virtual time. */
export async function runScenario(copy: ClusterCopy, scenario: Scenario): Promise<Told> {
  const { sim, ports, request, settle, look, observed } = play(copy, scenario.seed);
  for (const fault of scenario.faults) armFault(sim, fault as Fault);
  const checker = attachChecker(sim, [neverBelowQuorum], {});
  const snapshot = await settle(look());
  const upgrade = {
    ...{ request, snapshot, cluster: copy.cluster, reporter: ports.reporter },
    ...{ holder: "the simulator", isResumed: false, stored: undefined },
  };
  const keeping = await settle(recordReport(upgrade, ports));
  const result = await settle(
    runUpgrade({
      ports: { ...ports, reporter: keeping.reporter },
      request,
      clusterName: copy.cluster,
      toolVersion: "",
      neededBackups: () => Promise.resolve([]),
      isUnverified: false,
      stopping: createStopping({ clock: ports.clock, deadlineMs: undefined }),
      observe: look,
      plan: observed,
      updateProfile: () => Promise.resolve(),
    }),
  );
  const report = await settle(keeping.end(result));
  checker.finish();
  return {
    ...scenario,
    report,
    problem: result.kind === "done" ? undefined : describeProblem(result.error),
    lostQuorum: sim.violations.length > 0,
  };
}

function describeProblem({ code, values }: UpgradeError): Told["problem"] {
  const { title, why, next }: ErrorEntry = catalogue[code];
  return {
    code,
    why: withSingleStops(`${title} ${why(values)}`),
    next: withSingleStops(next(values)),
  };
}

interface Stage {
  readonly sim: SimulatedCluster;
  readonly ports: InProcess;
  readonly request: Request;
  readonly settle: <T>(promise: Promise<T>) => Promise<T>;
  readonly look: () => Promise<ClusterSnapshot>;
  readonly observed: () => Promise<ReturnType<typeof makePlan>>;
}

function play(copy: ClusterCopy, seed: number): Stage {
  const clock = virtualClock();
  const request = simulatedRequest(copy);
  const { matrix, releases } = restoreReleases(copy);
  const sim = buildSimulated(copy, { request, releases, seed, clock });
  const simulated = inProcessPorts(sim, {
    talosctlVersion: request.talosVersion ?? sim.options.talosVersion,
  });
  const pace = readPace(readEnvironment().variables["PULUMI_TALOS_UPGRADE_PACE"]);
  const changed = whereChanged(sim);
  const machineReads = [
    "version",
    "extensions",
    "machineStatus",
    "services",
    "diagnostics",
  ] as const;
  const reads = {
    talos: changed(simulated.talos, machineReads),
    kubernetes: changed(simulated.kubernetes, [
      "nodes",
      "systemPods",
      "podsOnNode",
      "podsIn",
      "budgets",
      "workload",
    ]),
  };
  const ports = { ...simulated, ...reads, clock: quickClock(simulated.clock, pace) };
  const { look } = changed({ look: () => observe(ports, request) }, ["look"]);
  return {
    ...{ sim, ports, request, look },
    settle: (promise) => runInVirtualTime({ clock }, promise),
    observed: async () => makePlan(await look(), request, { matrix }),
  };
}

/**
 * Has some questions of a port answered again only where something has changed since: a run asks every few seconds, and
 * most of the work are its questions.
 */
function whereChanged(sim: SimulatedCluster) {
  let changes = 0;
  sim.listeners.add(() => {
    changes += 1;
  });
  return <Port extends object>(port: Port, questions: readonly (keyof Port & string)[]): Port => {
    const answers = new Map<string, unknown>();
    let state = "";
    const remembered = questions.map((name) => {
      const ask = port[name] as (...about: readonly unknown[]) => unknown;
      const again = (...about: readonly unknown[]): unknown => {
        const now = `${String(changes)} ${String(sim.etcd.revision)}`;
        if (now !== state) answers.clear();
        state = now;
        const key = [name, ...about].join();
        if (!answers.has(key)) answers.set(key, ask(...about));
        return answers.get(key);
      };
      return [name, again] as const;
    });
    return { ...port, ...Object.fromEntries(remembered) };
  };
}

/** As a run from here sees a cluster that lives faster: by its own clock it looks more often, and all is over sooner. */
function quickClock(clock: Clock, pace: number): Clock {
  const began = clock.now();
  const quick: Clock = {
    now: () => Math.round(began + (clock.now() - began) * pace),
    sleep: (ms) => clock.sleep(ms / pace),
  };
  return pacedClock(quick, pace);
}

function simulatedRequest(copy: ClusterCopy): Request {
  const request = requestOf(copy);
  const leaves = copy.workloads.some(({ isLeft }) => isLeft);
  return leaves ? { ...request, leftPods: { matchLabels: leftLabels } } : request;
}
