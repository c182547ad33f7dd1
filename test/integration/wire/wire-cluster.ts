import assert from "node:assert/strict";
import { mkdtemp, rm } from "node:fs/promises";
import { join } from "node:path";
import { tmpdir } from "node:os";
import { execa } from "execa";
import {
  type Simulator,
  type SimulatorOptions,
  startSimulator,
} from "../../../simulator/start-simulator";
import type { SimulatedCluster, SimulatedNode } from "../../../simulator/cluster/types";
import { findTalosctl, joiningVersion } from "../../../scripts/find-tools";
import { isToolMissing } from "../../../scripts/tool";
import { skipBecause } from "../../support/skip-because";

/** A version of talosctl, and the cluster that it is used with. */
export interface WirePair {
  readonly client: string;
  readonly talos: string;
  readonly kubernetes: { readonly from: string; readonly to: string };
}

/** Clients with clusters of their own minor. */
export const wirePairs = {
  "1.9": { client: "1.9.5", talos: "1.9.5", kubernetes: { from: "1.31.4", to: "1.32.3" } },
  "1.10": { client: "1.10.0", talos: "1.10.0", kubernetes: { from: "1.32.3", to: "1.33.0" } },
  "1.11": { client: "1.11.0", talos: "1.11.0", kubernetes: { from: "1.33.2", to: "1.34.0" } },
  "1.12": { client: "1.12.0", talos: "1.12.0", kubernetes: { from: "1.34.1", to: "1.35.0" } },
  "1.13": { client: "1.13.0", talos: "1.13.0", kubernetes: { from: "1.34.1", to: "1.35.1" } },
  /** Only where it can be downloaded, because it cannot be built from Go modules. Not tried yet. */
  "1.14": { client: joiningVersion, talos: "1.14.1", kubernetes: { from: "1.36.2", to: "1.37.0" } },
  /** The client of the target minor with nodes of the previous minor: it falls back to the legacy API. */
  "1.13 to 1.12": {
    client: "1.13.0",
    talos: "1.12.0",
    kubernetes: { from: "1.34.1", to: "1.35.1" },
  },
} as const satisfies Readonly<Record<string, WirePair>>;

/** The title of a suite for this pair. */
export function titleOf({ client, talos }: WirePair): string {
  return `talosctl ${client} against Talos ${talos}`;
}

export interface WireCluster {
  readonly simulator: Simulator;
  readonly scratch: string;
  /** Control-plane nodes and workers, in order. */
  readonly controlPlanes: readonly SimulatedNode[];
  readonly workers: readonly SimulatedNode[];
  /** Runs talosctl with the administrator's talosconfig. */
  talosctl(...args: readonly string[]): Promise<TalosctlResult>;
  /** Runs a talosctl that does not end by itself, and stops it after this many real milliseconds. */
  talosctlFor(milliseconds: number, ...args: readonly string[]): Promise<TalosctlResult>;
  /** Runs a talosctl that must succeed. Spaces separate the words of the command. */
  succeeds(command: string, ...args: readonly string[]): Promise<TalosctlResult>;
  /** Runs a talosctl that must fail with exit code 1, and returns its error output. */
  fails(command: string, ...args: readonly string[]): Promise<string>;
  /** What `talosctl get` prints for the node with this address. */
  get<Spec>(what: string, address: string): Promise<readonly Printed<Spec>[]>;
}

interface Printed<Spec> {
  readonly metadata: { readonly id: string | number; readonly namespace: string };
  readonly spec: Spec;
}

type WireOptions = Pick<SimulatorOptions, "sim" | "factor" | "etcdSnapshot">;

/** Creates a simulator for the tests of a suite, and skips them if the talosctl is not available. */
export function useWireCluster(pair: WirePair, options: WireOptions = {}): () => WireCluster {
  let cluster: WireCluster | undefined;

  before(async function () {
    const binary = await talosctlBinary(pair.client);
    if ("reason" in binary) skipBecause(this, binary.reason);
    cluster = await startCluster(pair, binary.path, options);
  });

  after(async () => {
    cluster?.simulator.stop();
    if (cluster !== undefined) await rm(cluster.scratch, { recursive: true, force: true });
  });

  return () => {
    if (cluster === undefined) throw new Error("The cluster has not been started yet.");
    return cluster;
  };
}

async function startCluster(
  pair: WirePair,
  binary: string,
  options: WireOptions,
): Promise<WireCluster> {
  const scratch = await makeScratch();
  const simulator = await startSimulator({
    ...options,
    directory: join(scratch, "sandbox"),
    factor: options.factor ?? 0.02,
    sim: { talosVersion: pair.talos, kubernetesVersion: pair.kubernetes.from, ...options.sim },
  });
  const nodes = [...simulator.sim.nodes.values()];
  const { talosconfigPath } = simulator;
  const talosctl = (...args: readonly string[]) =>
    runTalosctl({ binary, talosconfigPath, scratch }, ...args);
  const succeeds = async (command: string, ...args: readonly string[]) => {
    const result = await talosctl(...command.split(" "), ...args);
    assert.equal(result.exitCode, 0, `${result.stdout}\n${result.stderr}`);
    return result;
  };
  return {
    simulator,
    scratch,
    controlPlanes: nodes.filter(({ role }) => role === "controlplane"),
    workers: nodes.filter(({ role }) => role === "worker"),
    talosctl,
    talosctlFor: (timeout, ...args) =>
      runTalosctl({ binary, talosconfigPath, scratch, timeout }, ...args),
    succeeds,
    fails: async (command, ...args) => {
      const { exitCode, stdout, stderr } = await talosctl(...command.split(" "), ...args);
      assert.equal(exitCode, 1, stdout);
      return stderr;
    },
    get: async <Spec>(what: string, address: string) =>
      jsonObjects<Printed<Spec>>((await succeeds(`get ${what} -n ${address} -o json`)).stdout),
  };
}

/** Output and exit code of talosctl. */
interface TalosctlResult {
  readonly exitCode: number | undefined;
  readonly stdout: string;
  readonly stderr: string;
}

interface TalosctlRun {
  readonly binary: string;
  readonly talosconfigPath: string;
  /** Working directory and HOME of the run. */
  readonly scratch: string;
  /** Time limit in milliseconds. Default: 240 s. */
  readonly timeout?: number;
}

/** A new directory for the files of a run. */
export function makeScratch(): Promise<string> {
  return mkdtemp(join(tmpdir(), "talos-wire-"));
}

/** Runs the real talosctl without the developer's own configuration and proxies. */
async function runTalosctl(run: TalosctlRun, ...args: readonly string[]): Promise<TalosctlResult> {
  const { binary, talosconfigPath, scratch, timeout = 240_000 } = run;
  const result = await execa(binary, args, {
    cwd: scratch,
    env: {
      HOME: scratch,
      TALOSCONFIG: talosconfigPath,
      TALOS_HOME: join(scratch, ".talos"),
      KUBECONFIG: join(scratch, "kubeconfig-of-user"),
      NO_PROXY: "127.0.0.1,localhost",
      no_proxy: "127.0.0.1,localhost",
    },
    reject: false,
    timeout,
    forceKillAfterDelay: 2_000,
  });
  return { exitCode: result.exitCode, stdout: result.stdout, stderr: result.stderr };
}

/** Parses `-o json`: talosctl prints one object after the other, not an array. */
export function jsonObjects<Item>(stdout: string): Item[] {
  return stdout
    .split(/\n(?=\{)/)
    .filter((text) => text.trim() !== "")
    .map((text) => JSON.parse(text) as Item);
}

/** The node at this index, which must exist. */
export function nodeAt(nodes: readonly SimulatedNode[], index: number): SimulatedNode {
  const node = nodes[index];
  if (node === undefined) throw new Error(`There is no node ${index}.`);
  return node;
}

/** The logged changes of the cluster, without Kubernetes' own writes. */
export function mutations(sim: SimulatedCluster): string[] {
  return sim.log.filter(({ isMutation }) => isMutation).map(({ action }) => action);
}

/** The path of the real talosctl of this version, or why it is missing. */
export async function talosctlBinary(
  version: string,
): Promise<{ readonly path: string } | { readonly reason: string }> {
  try {
    return { path: await findTalosctl(version) };
  } catch (error) {
    if (!isToolMissing(error)) throw error;
    return { reason: `talosctl ${version} is not available` };
  }
}
