import { inMemoryRun } from "../../cli/rehearse/in-memory-run";
import type { Planned } from "../../provider/model/plan";
import type { Request } from "../../provider/model/request";
import { runUpgrade } from "../../provider/run/run";
import type { RunResult } from "../../provider/run/job/run-result";
import { newJobState, type RunState, type UpgradeRun } from "../../provider/run/job/run-state";
import { virtualClock, type VirtualClock } from "../../simulator/cluster/clocks";
import { createCluster, type CreateClusterOptions } from "../../simulator/cluster/create-cluster";
import type { SimulatedCluster } from "../../simulator/cluster/types";
import {
  type InProcess,
  type InProcessOptions,
  inProcessPorts,
  runInVirtualTime,
} from "../../simulator/in-process";
import { memoryFiles } from "../../simulator/in-process/memory-files";
import { fixedMatrix } from "../support/releases";
import { buildRequest } from "../support/request-builder";
import { analysis } from "../../provider/run/analysis/analysis";

export interface Simulation {
  readonly sim: SimulatedCluster;
  readonly clock: VirtualClock;
  readonly request: Request;
  /** Lets virtual time pass until the promise settles. */
  readonly settle: <T>(promise: Promise<T>) => Promise<T>;
  /** Starts a new process on the same simulated cluster and disk, with changes to the request. */
  readonly start: (options?: Partial<InProcessOptions>, request?: Partial<Request>) => Engine;
}

/** One process of ours. */
export interface Engine {
  readonly ports: InProcess;
  readonly upgrade: ReturnType<typeof inMemoryRun>;
  /** Starts the run. Virtual time must then be advanced. */
  readonly start: () => Promise<RunResult>;
  /** Runs to the end in virtual time. */
  readonly run: () => Promise<RunResult>;
  /** The plan as in a preview. */
  readonly plan: () => Promise<Planned>;
  /** The state before the first step, for tests of single steps. */
  readonly begin: () => Promise<RunState>;
}

export interface SimulationOptions {
  readonly sim?: CreateClusterOptions;
  readonly request?: Partial<Request>;
  readonly talosctlVersion?: string;
}

/** A simulated cluster in virtual time, with a request. */
export function simulate(options: SimulationOptions = {}): Simulation {
  const clock = virtualClock();
  const sim = createCluster(options.sim ?? {}, clock);
  const request = buildRequest(options.request);
  const files = memoryFiles();
  const settle = <T>(promise: Promise<T>): Promise<T> => runInVirtualTime({ clock }, promise);
  const start = (more: Partial<InProcessOptions> = {}, changed: Partial<Request> = {}): Engine => {
    const talosctlVersion = options.talosctlVersion ?? "1.13.0";
    const ports = inProcessPorts(sim, { talosctlVersion, files, ...more });
    // The simulator's registry lacks patches that a refresh adds to the bundled data.
    const upgrade = inMemoryRun(ports, { ...request, ...changed }, fixedMatrix);
    return {
      ports,
      upgrade,
      start: () => runUpgrade(upgrade),
      run: () => settle(runUpgrade(upgrade)),
      plan: () => settle(upgrade.observe().then(upgrade.plan)),
      begin: () => settle(begin(upgrade)),
    };
  };
  return { sim, clock, request, settle, start };
}

async function begin(upgrade: UpgradeRun): Promise<RunState> {
  const before = await upgrade.observe();
  const planned = await upgrade.plan(before);
  return {
    ...upgrade,
    before,
    snapshot: before,
    planned,
    plannedHop: undefined,
    ...newJobState(upgrade),
    analysis,
    direction: { kind: "apply" },
  };
}
