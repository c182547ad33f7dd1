import type { Properties } from "../../../provider/lifecycle/engine/properties";
import type { Failure } from "../../../provider/lifecycle/engine/failures";
import type { CreateClusterOptions } from "../../../simulator/cluster/create-cluster";
import type { SimulatedCluster } from "../../../simulator/cluster/types";
import type { ReportedLine } from "../../../simulator/in-process";
import { newStack, type Outcome, preview, up } from "../runner/pulumi";
import { talosconfig } from "../runner/fixture";
import { simulatedStack, type SimulatedStack } from "../simulated-stack";
import { withVersions } from "../../support/with-versions";

/** A simulated cluster that a user wants to upgrade. */
export interface CaseCluster extends Pick<SimulatedStack, "sim" | "clock" | "files"> {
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
  const lines: string[] = [];
  const onLine = ({ text }: ReportedLine): void => void lines.push(text);
  const { sim, clock, files, ...stack } = simulatedStack(options, { name: "case", onLine });
  const start = () => {
    lines.length = 0;
    return stack.start();
  };
  const complete = async (request: Properties): Promise<Properties> =>
    withVersions({ talosconfig: await talosconfig(), ...usual, ...request });
  return {
    sim,
    clock,
    files,
    lines,
    preview: async (request = {}) => {
      const news = await complete(request);
      return (await stack.settle(preview(start(), newStack(), news))).join("\n");
    },
    up: async (request = {}) => {
      const news = await complete(request);
      return stack.settle(up(start(), newStack(), news));
    },
    check: async (request) => {
      const news = { talosconfig: await talosconfig(), ...request };
      return (await stack.settle(start().check({}, news))).failures;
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
