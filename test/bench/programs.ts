import { spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { createInterface } from "node:readline";
import type { CallCounts } from "../../simulator/admission";
import type { SimulatorState } from "../../simulator/control/simulator-state";

interface ProgramRun {
  readonly milliseconds: number;
  readonly stdout: string;
}

/** Runs a command to completion. Rejects with its stderr if it fails. */
export function runProgram(
  program: string,
  argv: readonly string[],
  environment: NodeJS.ProcessEnv = {},
): Promise<ProgramRun> {
  const started = performance.now();
  return new Promise((resolve, reject) => {
    const child = spawn(program, argv, {
      env: { ...process.env, ...environment },
      stdio: ["ignore", "pipe", "pipe"],
    });
    let stdout = "";
    let stderr = "";
    child.stdout.setEncoding("utf8").on("data", (text: string) => (stdout += text));
    child.stderr.setEncoding("utf8").on("data", (text: string) => (stderr += text));
    child.on("error", reject);
    child.on("close", (code) => {
      if (code === 0) resolve({ milliseconds: performance.now() - started, stdout });
      else {
        const tail = stderr.slice(-2_000);
        reject(new Error(`${program} exited with code ${String(code)}:\n${tail}`));
      }
    });
  });
}

/** A simulator in its own process, so that it does not block the measured one. */
export interface SimulatorProcess {
  readonly directory: string;
  readonly talosconfigPath: string;
  readonly kubeconfigPath: string;
  readonly control: string;
  /** Environment for a process that uses the simulator: its registries, and where backups may be stored. */
  readonly environment: NodeJS.ProcessEnv;
  /** Milliseconds until it accepted connections. */
  readonly startedIn: number;
  state(): Promise<SimulatorState>;
  stop(): Promise<void>;
}

interface Description {
  readonly talosconfigPath: string;
  readonly kubeconfigPath: string;
  readonly control: string;
  readonly mirrors: string;
}

export interface SimulatorRequest {
  readonly controlPlanes?: number;
  readonly workers: number;
  /** Delay of every response. Default: 0. */
  readonly latencyMs?: number;
  /** Real time per unit of simulated time. Defaults to the simulator's setting. */
  readonly factor?: number;
  readonly talosVersion?: string;
}

/** Starts a cluster, with 3 control-plane nodes by default. */
export async function startSimulatorProcess(request: SimulatorRequest): Promise<SimulatorProcess> {
  const directory = await mkdtemp(join(tmpdir(), "bench-simulator-"));
  const { controlPlanes = 3, workers, latencyMs = 0, factor, talosVersion } = request;
  const argv = [
    ...["--nodes", `${String(controlPlanes)}+${String(workers)}`],
    ...["--directory", directory, "--json"],
    // Without the sandbox's proxy, which a real cluster would not have.
    ...["--defect", "private-api-servers"],
    ...(latencyMs === 0 ? [] : ["--latency", String(latencyMs)]),
    ...(factor === undefined ? [] : ["--factor", String(factor)]),
    ...(talosVersion === undefined ? [] : ["--talos", talosVersion]),
  ];
  const started = performance.now();
  const child = spawn(process.execPath, [simulatorProgram, ...argv], {
    stdio: ["ignore", "pipe", "inherit"],
  });
  const ended = once(child, "exit");
  const [line] = (await Promise.race([
    once(createInterface(child.stdout), "line"),
    ended.then(() => Promise.reject(new Error("the simulator did not start"))),
  ])) as [string];
  const startedIn = performance.now() - started;
  const { talosconfigPath, kubeconfigPath, control, mirrors } = JSON.parse(line) as Description;
  return {
    directory,
    talosconfigPath,
    kubeconfigPath,
    control,
    environment: {
      PULUMI_TALOS_UPGRADE_MIRRORS: mirrors,
      PULUMI_TALOS_UPGRADE_TEMPORARY_FOLDERS: directory,
      NO_PROXY: "127.0.0.1",
    },
    startedIn,
    state: () => getJson<SimulatorState>(control, "/state"),
    stop: async () => {
      child.kill();
      await ended;
      await rm(directory, { recursive: true, force: true });
    },
  };
}

const simulatorProgram = join(__dirname, "../../simulator/cli.js");

/** The calls that the simulator has counted so far. */
export function callsOf(control: string): Promise<CallCounts> {
  return getJson<CallCounts>(control, "/calls");
}

async function getJson<Body>(control: string, path: string): Promise<Body> {
  const response = await fetch(`${control}${path}`);
  return (await response.json()) as Body;
}
