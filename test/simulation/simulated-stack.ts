import type { Lifecycle } from "../../provider/lifecycle/engine/create-lifecycle";
import type { Properties } from "../../provider/lifecycle/engine/properties";
import { virtualClock, type VirtualClock } from "../../simulator/cluster/clocks";
import { createCluster, type CreateClusterOptions } from "../../simulator/cluster/create-cluster";
import type { SimulatedCluster } from "../../simulator/cluster/types";
import { runInVirtualTime } from "../../simulator/in-process";
import { type MemoryFiles, memoryFiles } from "../../simulator/in-process/memory-files";
import { type ProcessOptions, startProcess } from "./runner/engine-process";
import { talosconfig } from "./runner/fixture";
import { newStack, type StackState, up } from "./runner/pulumi";

/** A cluster and the Pulumi stack that upgrades it, in memory and in virtual time. */
export interface SimulatedStack {
  readonly sim: SimulatedCluster;
  readonly clock: VirtualClock;
  /** The disk of the machine that runs Pulumi. */
  readonly files: MemoryFiles;
  readonly state: StackState;
  /** Advances the clock until the work is done. */
  readonly settle: <T>(work: Promise<T>) => Promise<T>;
  readonly wait: (ms: number) => Promise<void>;
  /** Starts a provider process. */
  readonly start: () => Lifecycle;
  /** Kills the process that was started last. */
  readonly kill: () => void;
  /** Runs `pulumi up` in a new process. */
  readonly job: (request: Properties) => Promise<JobResult>;
}

export interface JobResult {
  /** The error code, `done`, `killed`, or `same` if there was no diff. */
  readonly code: string | undefined;
  /** The text of the error. */
  readonly text: string;
}

/** `environment` is that of each provider process. */
export function simulatedStack(
  options: CreateClusterOptions,
  environment: Partial<Omit<ProcessOptions, "sim" | "files">> = {},
): SimulatedStack {
  const clock = virtualClock();
  const [sim, files, state] = [createCluster(options, clock), memoryFiles(), newStack()];
  const settle = <T>(work: Promise<T>): Promise<T> => runInVirtualTime({ clock }, work);
  let killProcess = (): void => undefined;
  let endJob = (): void => undefined;
  const start = (): Lifecycle => {
    const name = `job-${clock.now()}`;
    const engine = startProcess({ sim, files, name, onLine: () => undefined, ...environment });
    killProcess = () => {
      engine.kill();
    };
    return engine.lifecycle;
  };
  return {
    ...{ sim, clock, files, state, settle, start },
    wait: (ms) => settle(new Promise<void>((resolve) => clock.after(ms, resolve))),
    kill: () => {
      killProcess();
      endJob();
    },
    job: async (request) => {
      const news = { talosconfig: await talosconfig(), __provider: "simulated", ...request };
      const killed = new Promise<void>((resolve) => (endJob = resolve));
      const outcome = await settle(Promise.race([up(start(), state, news), killed]));
      if (outcome === undefined) return { code: "killed", text: "" };
      if (outcome.kind === "done") return { code: outcome.touched ? "done" : "same", text: "" };
      const text = outcome.reasons.map((reason) => reason.text).join("\n");
      return { code: outcome.reasons[0]?.code, text };
    },
  };
}
