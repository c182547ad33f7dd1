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
  /** With talosconfig, kubeconfig, and both programs in `bin`. */
  readonly directory: string;
  /** Addresses. */
  readonly controlPlanes: readonly string[];
  readonly workers: readonly string[];
  /** The nodes' own registry, such as `10.5.1.1:5000`. */
  readonly registry: string;
  readonly stop: () => Promise<void>;
}

/** For each test and start: the first one builds everything, and an emulated upgrade may outlast the usual limit. */
export const longestMs = 3 * 3_600_000;

interface Starting {
  readonly context: Context;
  /** To write tests without waiting for a cluster each time: names the folder of one that runs. */
  readonly variable: string;
  /** What this machine must have. */
  readonly needs: string;
  readonly reason: string;
  /** In this folder, without the cluster's. */
  readonly command: readonly string[];
}

/** Nodes in containers, or skips the tests with the reason why this machine cannot start them. */
export function startRealNodes(
  context: Context,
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

/** One emulated machine, or skips the tests in the same way. */
export function startRealMachine(context: Context): Promise<RealCluster> {
  return start({
    context,
    variable: "PULUMI_TALOS_UPGRADE_REAL_MACHINE",
    needs: "/dev/net/tun",
    reason: "the machine's network needs /dev/net/tun",
    command: ["machine/start"],
  });
}

async function start({ command, ...starting }: Starting): Promise<RealCluster> {
  const running = process.env[starting.variable];
  if (running !== undefined)
    return { ...(await readCluster(running)), stop: () => Promise.resolve() };
  const reason = whyNot(starting);
  if (reason !== undefined) skipBecause(starting.context, reason);
  const directory = await mkdtemp(join(tmpdir(), "real-talos-"));
  const [name = "", ...flags] = command;
  const program = join(projectRoot(), "test", "real", name);
  const child = spawn(program, [...flags, directory], { stdio: ["ignore", "pipe", "inherit"] });
  const ended = new Promise<void>((resolve) => child.once("exit", () => void resolve()));
  await Promise.race([new Promise((resolve) => child.stdout.once("data", resolve)), ended]);
  if (child.exitCode !== null)
    throw new Error(`${program} ended with ${String(child.exitCode)}. Its logs: ${directory}/log`);
  return {
    ...(await readCluster(directory)),
    stop: async () => {
      child.kill("SIGTERM");
      await ended;
      await rm(directory, { recursive: true, force: true });
    },
  };
}

function whyNot({ needs, reason }: Pick<Starting, "needs" | "reason">): string | undefined {
  if (process.getuid?.() !== 0) return "only root may start nodes in namespaces";
  if (!existsSync(needs)) return reason;
  if (spawnSync("go", ["version"]).error !== undefined)
    return "Go, which builds them, is not on PATH";
  return undefined;
}

async function readCluster(directory: string): Promise<Omit<RealCluster, "stop">> {
  const text = await readFile(join(directory, "cluster.json"), "utf8");
  return { directory, ...(JSON.parse(text) as Omit<RealCluster, "directory" | "stop">) };
}
