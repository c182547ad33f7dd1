import assert from "node:assert/strict";
import { spawn, spawnSync } from "node:child_process";
import { existsSync } from "node:fs";
import { mkdtemp, readFile, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { Context } from "mocha";
import { projectRoot } from "../../../scripts/project-root";
import { skipBecause } from "../../support/skip-because";

/** A cluster of real Talos nodes. */
export interface RealCluster {
  /** Contains talosconfig, kubeconfig, and talosctl and kubectl in `bin`. */
  readonly directory: string;
  /** Addresses. */
  readonly controlPlanes: readonly string[];
  readonly workers: readonly string[];
  /** The nodes' own registry, such as `10.5.1.1:5000`. */
  readonly registry: string;
  readonly stop: () => Promise<void>;
}

/** The timeout of each test and start. The first start builds everything, and emulated upgrades are slow. */
export const longestMs = 3 * 3_600_000;

interface StartOptions {
  /** The test to skip if the host cannot run the nodes. Without one, that is an error. */
  readonly context: Context | undefined;
  /** The environment variable that names a running cluster's directory, to skip the start. */
  readonly variable: string;
  /** A path that must exist on the host. */
  readonly needs: string;
  readonly reason: string;
  /** Relative to this directory. The cluster's directory is appended. */
  readonly command: readonly string[];
}

/** Starts nodes in containers, or skips the tests with a reason if the host cannot. */
export function startRealNodes(
  context: Context | undefined,
  ...flags: readonly string[]
): Promise<RealCluster> {
  return start({
    context,
    variable: "PULUMI_TALOS_UPGRADE_REAL_NODES",
    needs: "/sys/fs/cgroup/memory",
    reason: "the nodes need cgroup v1",
    command: ["nodes/up", ...flags, "--directory"],
  });
}

/** Starts one emulated machine, or skips the tests with a reason if the host cannot. */
export function startRealMachine(
  context: Context,
  ...flags: readonly string[]
): Promise<RealCluster> {
  return start({
    context,
    variable: "PULUMI_TALOS_UPGRADE_REAL_MACHINE",
    needs: "/dev/net/tun",
    reason: "the machine's network needs /dev/net/tun",
    command: ["machine/start", ...flags],
  });
}

async function start({ command, ...options }: StartOptions): Promise<RealCluster> {
  const running = process.env[options.variable];
  if (running !== undefined)
    return { ...(await readCluster(running)), stop: () => Promise.resolve() };
  const reason = skipReason(options);
  if (reason !== undefined) skipBecause(options.context ?? assert.fail(reason), reason);
  const directory = await mkdtemp(join(tmpdir(), "real-talos-"));
  const [name = "", ...flags] = command;
  const script = join(projectRoot(), "test", "e2e", "real", name);
  const child = spawn(script, [...flags, directory], { stdio: ["ignore", "pipe", "inherit"] });
  const ended = new Promise<void>((resolve) => child.once("exit", () => void resolve()));
  await Promise.race([new Promise((resolve) => child.stdout.once("data", resolve)), ended]);
  if (child.exitCode !== null)
    throw new Error(`${script} exited with ${String(child.exitCode)}. Logs: ${directory}/log`);
  return {
    ...(await readCluster(directory)),
    stop: async () => {
      child.kill("SIGTERM");
      await ended;
      await rm(directory, { recursive: true, force: true });
    },
  };
}

function skipReason({ needs, reason }: Pick<StartOptions, "needs" | "reason">): string | undefined {
  if (process.getuid?.() !== 0) return "starting nodes in namespaces needs root";
  if (!existsSync(needs)) return reason;
  if (spawnSync("go", ["version"]).error !== undefined)
    return "building the nodes needs Go on PATH";
  return undefined;
}

async function readCluster(directory: string): Promise<Omit<RealCluster, "stop">> {
  const text = await readFile(join(directory, "cluster.json"), "utf8");
  return { directory, ...(JSON.parse(text) as Omit<RealCluster, "directory" | "stop">) };
}
