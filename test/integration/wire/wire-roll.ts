import { chmodSync, writeFileSync } from "node:fs";
import { rm } from "node:fs/promises";
import { join } from "node:path";
import { setTimeout } from "node:timers/promises";
import type { Message } from "../../../provider/errors/message";
import { render } from "../../../provider/errors/render";
import type { ErrorCode } from "../../../provider/errors/catalogue";
import { UpgradeError } from "../../../provider/errors/upgrade-error";
import { createLifecycle } from "../../../provider/lifecycle/engine/create-lifecycle";
import { PartialFailure } from "../../../provider/lifecycle/engine/partial-failure";
import { withTalosctl } from "../../../provider/lifecycle/connect/with-talosctl";
import { dependencies } from "../../../provider/lifecycle";
import type { Clock, Reporter } from "../../../provider/ports";
import { readEnvironment } from "../../../provider/adapters/system/environment";
import {
  type Simulator,
  type SimulatorOptions,
  startSimulator,
} from "../../../simulator/start-simulator";
import type { CreateClusterOptions } from "../../../simulator/cluster/create-cluster";
import type { SimulatedCluster } from "../../../simulator/cluster/types";
import { makeScratch } from "./wire-cluster";
import { eventLines } from "../../../provider/model/progress-event";
import { userDirectoriesIn } from "../../support/user-directories";

const tickMs = 5;
/** If a tick comes later than this, the process had no processor time or too much to do. */
const longestTickMs = 20;

/**
 * Real milliseconds in which this process could run. Simulated time is faster: if a busy machine stalls for a
 * second, a one-minute deadline would pass without a single poll of the cluster.
 */
function awakeTime(): () => number {
  let counted = 0;
  let countedAt = performance.now();
  const sinceThen = (): number => Math.min(performance.now() - countedAt, longestTickMs);
  const tick = (): void => {
    counted += sinceThen();
    countedAt = performance.now();
  };
  setInterval(tick, tickMs).unref();
  return () => counted + sinceThen();
}

/** How a run ended. */
export type RollEnd =
  | { readonly kind: "done" }
  | { readonly kind: "failed"; readonly code: ErrorCode; readonly message: string };

/** A simulator on loopback, upgraded by our real lifecycle with the real talosctl. */
export interface WireRoll {
  readonly simulator: Simulator;
  /** Runs `pulumi up` with additional arguments. */
  up(request?: Readonly<Record<string, unknown>>): Promise<RollEnd>;
  /** Removes the wrapper around talosctl. */
  removeWrapper(): void;
  /** All output so far, for the report of a failed test. */
  output(): readonly string[];
  close(): Promise<void>;
}

export interface WireRollOptions {
  readonly sim: CreateClusterOptions;
  /** Real servers in place of the simulated etcd and Kubernetes API. */
  readonly real?: SimulatorOptions["real"];
  readonly exposesNodes?: boolean;
  /** Path of the real talosctl. */
  readonly talosctl: string;
  /**
   * Shell commands that replace talosctl and can call it by `"$talosctl" "$@"`. The file `"$did-<action>"`
   * appears as soon as the simulator has logged that action, such as `reboot`.
   */
  readonly wrapper?: string;
  /** Arguments of every run. */
  readonly request: Readonly<Record<string, unknown>>;
}

/** Real time per simulated time, also for our engine: the two minutes of one node take 2.6 s. */
const factor = 0.02;

/** Starts the cluster. The engine's clock is as fast as the simulator's, so that its deadlines fit. */
export async function openWireRoll(options: WireRollOptions): Promise<WireRoll> {
  const scratch = await makeScratch();
  const simulator = await startSimulator({
    directory: join(scratch, "sandbox"),
    factor,
    sim: options.sim,
    real: options.real,
    exposesNodes: options.exposesNodes ?? false,
  });
  const path = writeWrapper(scratch, options);
  if (options.wrapper !== undefined) leaveFilePerAction(simulator.sim, `${path}-did`);
  const lines: string[] = [];
  const lifecycle = createLifecycle({
    ...dependencies,
    clock: simulatedClock,
    inputContext: () => ({
      environment: { CI: undefined },
      programDirectory: join(scratch, "program"),
      userDirectories: userDirectoriesIn(scratch),
      temporaryDirectories: [],
    }),
    openProgress: () => ({
      ...reporterInto(lines),
      overview: () => undefined,
      end: () => Promise.resolve(),
    }),
    withTalosctl: (request, work) =>
      withTalosctl(request, work, {
        clock: simulatedClock,
        files: dependencies.files,
        environment: () => ({ ...readEnvironment(), talosctl: path }),
      }),
  });
  const inputs = {
    talosconfig: simulator.talosconfig,
    backup: { directory: join(scratch, "backups") },
    ...options.request,
  };
  return {
    simulator,
    up: (request = {}) => endOf(lifecycle.create({ ...inputs, ...request })),
    removeWrapper: () => {
      writeFileSync(join(scratch, "talosctl-straight"), "");
    },
    output: () => lines,
    close: async () => {
      await simulator.servers?.stop();
      simulator.stop();
      await rm(scratch, { recursive: true, force: true });
    },
  };
}

const startedAt = Date.now();
const awake = awakeTime();

/** Starts today, because certificates are checked against it. */
const simulatedClock: Clock = {
  now: () => startedAt + awake() / factor,
  sleep: (ms) => setTimeout(ms * factor),
};

function reporterInto(lines: string[]): Reporter {
  const log = (line: Message): void => void lines.push(render(line));
  return { emit: eventLines(log), info: log, warn: log };
}

function writeWrapper(scratch: string, { talosctl, wrapper }: WireRollOptions): string {
  if (wrapper === undefined) return talosctl;
  const path = join(scratch, "talosctl");
  const straight = `[ -e '${path}-straight' ] && exec "$talosctl" "$@"`;
  const names = `talosctl='${talosctl}'\ndid='${path}-did'`;
  writeFileSync(path, `#!/bin/sh\n${names}\n${straight}\n${wrapper}\n`);
  chmodSync(path, 0o700);
  return path;
}

function leaveFilePerAction({ listeners }: SimulatedCluster, prefix: string): void {
  listeners.add((change) => {
    if (change.kind === "log") writeFileSync(`${prefix}-${change.entry.action}`, "");
  });
}

async function endOf(run: Promise<unknown>): Promise<RollEnd> {
  try {
    await run;
    return { kind: "done" };
  } catch (error) {
    const cause = error instanceof PartialFailure ? error.cause : error;
    if (!(cause instanceof UpgradeError)) throw error;
    return { kind: "failed", code: cause.code, message: cause.message };
  }
}
