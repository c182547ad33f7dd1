import assert from "node:assert/strict";
import type { Properties } from "../../../provider/lifecycle/engine/properties";
import type { StopReason } from "../../../provider/ports/external";
import type { CreateClusterOptions } from "../../../simulator/cluster/create-cluster";
import { stageConfiguration } from "../../../simulator/cluster/machine-configuration/stage";
import type { ReportedLine } from "../../../simulator/in-process";
import { createCutter } from "../cuts/cutter";
import type { ProcessOptions } from "../runner/engine-process";
import { talosconfig } from "../runner/fixture";
import { preview } from "../runner/pulumi";
import { simulatedStack } from "../simulated-stack";
import { withVersions } from "../../support/with-versions";

export const versions = { talosVersion: "1.13.0", kubernetesVersion: "1.35.1" };
export const settings = { ...versions, lease: { waitSeconds: 600 }, __urn: "urn:one" };
export const secret = "hunter2-of-the-owner";
export const [worker, member] = ["demo-worker-1", "demo-control-plane-1"];

export interface StackHooks extends Pick<ProcessOptions, "talosctlFails"> {
  readonly onLine?: (line: ReportedLine) => void;
  /** Whether the user's command fails now. By default, none does. */
  readonly commandFails?: (name: string) => boolean;
  /** Each `up` is stopped after every step and every node, and continued by a new job. */
  readonly isCut?: boolean | undefined;
  /** With `isCut`, how many nodes a job may change. Default: 1. */
  readonly nodesPerJob?: number | undefined;
}

/** A stack that exists already, on 3+1 nodes by default. */
export async function existingStack(
  options: CreateClusterOptions = {},
  created: Properties = {},
  { onLine, commandFails, talosctlFails, isCut, nodesPerJob }: StackHooks = {},
) {
  const lines: string[] = [];
  const commands: string[] = [];
  const outcomes: string[] = [];
  const posts: string[] = [];
  const stopListeners = new Set<(reason: StopReason) => void>();
  const requestStop = (reason: StopReason): void => {
    for (const stop of stopListeners) stop(reason);
  };
  const cutter = createCutter(
    {
      stop: () => requestStop({ cause: "deadline", reason: "its time is up" }),
      wait: (ms): Promise<void> => stack.wait(ms),
    },
    nodesPerJob,
  );
  const stack = simulatedStack(
    { ...versions, workers: 1, workloads: [], ...options },
    {
      onLine: (line) => {
        lines.push(line.text);
        onLine?.(line);
        cutter.onLine(line);
      },
      talosctlFails,
      stopSource: (listener) => {
        stopListeners.add(listener);
        return () => void stopListeners.delete(listener);
      },
      external: {
        send: ({ body }) => {
          posts.push(JSON.stringify(body));
          return { status: 200, text: "{}" };
        },
        run: ({ command: [name = ""], environment }) => {
          commands.push(name);
          outcomes.push(environment?.["UPGRADE_OUTCOME"] ?? "");
          return commandFails?.(name)
            ? { exitCode: 1, outcome: "it exited with code 1" }
            : undefined;
        },
      },
    },
  );
  const { sim } = stack;
  const job = (request: Properties) => stack.job(withVersions({ ...settings, ...request }));
  const up = (request: Properties) => (isCut ? cutter.run(() => job(request)) : job(request));
  assert.equal((await job(created)).code, "done");
  const names = [...sim.nodes.keys()];
  const logged = (action: string) => sim.log.filter((entry) => entry.action === action);
  return {
    ...stack,
    lines,
    commands,
    /** What each of the commands got as UPGRADE_OUTCOME. */
    outcomes,
    /** The bodies of HTTP requests, such as those to webhooks. */
    posts,
    names,
    up,
    logged,
    /** Like Ctrl-C. */
    interrupt: () => requestStop({ cause: "cancelled", reason: "Pulumi was interrupted" }),
    /** Like `timeouts.runSeconds`. */
    endJob: () => requestStop({ cause: "deadline", reason: "its time is up" }),
    cuts: cutter.cuts,
    node: (name: string) => sim.nodes.get(name) ?? assert.fail(name),
    /** How often each node went down. */
    boots: () => names.map((name) => logged("down").filter(({ node }) => node === name).length),
    plan: async (request: Properties) => {
      const news = withVersions({ talosconfig: await talosconfig(), ...settings, ...request });
      return stack.settle(preview(stack.start(), stack.state, news));
    },
    stage: (
      nodes: readonly string[],
      path = ["machine", "env", "KEY"],
      value: unknown = secret,
    ) => {
      for (const name of nodes) stageConfiguration(sim, name, path, value);
    },
    /** Calls `act` once, when the log gets this many entries with the action. */
    at: (action: string, times: number, act: () => void) => {
      const listener = (): void => {
        if (logged(action).length < times) return;
        sim.listeners.delete(listener);
        act();
      };
      sim.listeners.add(listener);
    },
  };
}

export type Stack = Awaited<ReturnType<typeof existingStack>>;
