import type { Properties } from "../../../provider/lifecycle/engine/outputs";
import { runInVirtualTime, type ReportedLine } from "../../../simulator/in-process";
import { type MemoryFiles, memoryFiles } from "../../../simulator/in-process/memory-files";
import {
  createCluster,
  type CreateClusterOptions,
} from "../../../simulator/cluster/create-cluster";
import type { SimulatedCluster } from "../../../simulator/cluster/types";
import { virtualClock, type VirtualClock } from "../../../simulator/cluster/clocks";
import type { Failure } from "../../../provider/lifecycle/engine/failures";
import { startProcess } from "../runner/engine-process";
import { newStack, type Outcome, preview, up } from "../runner/pulumi";
import { talosconfig } from "../runner/fixture";

/** A simulated cluster that a user wants to upgrade. */
export interface CaseCluster {
  readonly sim: SimulatedCluster;
  readonly clock: VirtualClock;
  /** The disk of the machine that runs Pulumi. */
  readonly files: MemoryFiles;
  /** The pending plan or the refusal, as `pulumi preview` shows it. */
  readonly preview: (request?: Properties) => Promise<string>;
  readonly up: (request?: Properties) => Promise<Outcome>;
  /** The arguments that are refused. */
  readonly check: (request: Properties) => Promise<readonly Failure[]>;
  /** Output of the last run. */
  readonly lines: readonly string[];
}

/** By default both versions are upgraded. */
const usual = { talosVersion: "1.13.0", kubernetesVersion: "1.35.1" };

/** In memory and in virtual time. */
export function caseCluster(options: CreateClusterOptions = {}): CaseCluster {
  const clock = virtualClock();
  const sim = createCluster(options, clock);
  const files = memoryFiles();
  const lines: string[] = [];
  const start = () => {
    lines.length = 0;
    const onLine = ({ text }: ReportedLine): void => void lines.push(text);
    return startProcess({ sim, files, name: "case", onLine }).lifecycle;
  };
  const complete = async (request: Properties): Promise<Properties> => ({
    talosconfig: await talosconfig(),
    allow: ["unproven-backup"],
    ...usual,
    ...request,
  });
  const play = <T>(promise: Promise<T>): Promise<T> => runInVirtualTime({ clock }, promise);
  return {
    sim,
    clock,
    files,
    lines,
    preview: async (request = {}) => {
      const news = await complete(request);
      return (await play(preview(start(), newStack(), news))).join("\n");
    },
    up: async (request = {}) => {
      const news = await complete(request);
      return play(up(start(), newStack(), news));
    },
    check: async (request) => {
      const news = { talosconfig: await talosconfig(), ...request };
      return (await play(start().check({}, news))).failures;
    },
  };
}

/** Checks the arguments after something has happened to the cluster. Returns the failures and the output. */
export async function previewOn(
  options: CreateClusterOptions,
  request: Properties,
  happened: (sim: SimulatedCluster) => void = () => undefined,
): Promise<{ readonly failures: readonly Failure[]; readonly lines: readonly string[] }> {
  const { sim, check, lines } = caseCluster(options);
  happened(sim);
  return { failures: await check(request), lines };
}
