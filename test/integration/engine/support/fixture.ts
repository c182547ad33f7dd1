import { join } from "node:path";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import {
  type Simulator,
  type SimulatorOptions,
  startSimulator,
} from "../../../../simulator/start-simulator";
import type { LogEntry } from "../../../../simulator/cluster/types";
import { findTalosctl } from "../../../../scripts/find-tools";
import {
  clusterIn,
  type CommandOutcome,
  type Engine,
  type EngineOptions,
  fail,
  openEngine,
  type StartedCommand,
  succeed,
} from "./engine";

/** A simulated cluster with the real engine and the real talosctl. */
export interface Fixture {
  readonly simulator: Simulator;
  readonly engine: Engine;
  /** Settings of every stack for this cluster. The versions are those that it runs at the start. */
  readonly settings: Readonly<Record<string, unknown>>;
  /** Environment that an engine needs for this cluster. */
  readonly environment: NodeJS.ProcessEnv;
  /** Creates a stack with the settings and the cluster's talosconfig. */
  openStack(name: string): Promise<void>;
  /** Gives the stack `dev` the settings with this change. */
  configure(change?: Readonly<Record<string, unknown>>): void;
  /** Starts a command for the stack `dev`. `up`, `refresh` and `destroy` do not prompt. */
  start(command: string): StartedCommand;
  /** The same command must succeed. */
  succeeds(command: string): Promise<CommandOutcome>;
  /** The same command must fail. Returns its output. */
  fails(command: string): Promise<string>;
  /** The pending plan that a preview of the stack `dev` shows. */
  plan(): Promise<readonly string[]>;
  close(): void;
}

interface FixtureOptions {
  readonly sim?: SimulatorOptions["sim"];
  readonly engine?: EngineOptions;
  /** Default 1.13.0. */
  readonly talosctl?: string;
  /** Options of the invariant checker. Default: no checker. */
  readonly checker?: SimulatorOptions["checker"];
}

/** Real time per simulated time: a one-minute boot takes 1.8 s. Below 0.02 talosctl can miss that a node was down. */
const factor = 0.03;

/** Starts a cluster, by default with one control-plane node and one worker. */
export async function openFixture(options: FixtureOptions = {}): Promise<Fixture> {
  const talosctl = await findTalosctl(options.talosctl ?? "1.13.0");
  const directory = mkdtempSync(join(tmpdir(), "engine-simulator-"));
  // A workload with a PDB would need a second worker.
  const sim = { controlPlanes: 1, workers: 1, workloads: [], ...options.sim };
  const { checker } = options;
  const watch = checker === undefined ? {} : { checker };
  const simulator = await startSimulator({ sim, factor, directory, ...watch });
  const environment = {
    PULUMI_TALOS_UPGRADE_TALOSCTL: talosctl,
    PULUMI_TALOS_UPGRADE_PACE: "0.2",
    PULUMI_TALOS_UPGRADE_MIRRORS: simulator.mirrors,
    ...options.engine?.environment,
  };
  const engine = await openEngine({ ...options.engine, environment });
  const settings = {
    talosVersion: simulator.sim.options.talosVersion,
    kubernetesVersion: simulator.sim.options.kubernetesVersion,
    backup: { directory: join(engine.directory, "backups") },
    allow: ["control-plane-downtime"],
  };
  const start = (command: string): StartedCommand => {
    const noPrompt = /^(?:up|refresh|destroy)$/.test(command) ? ["--yes", "--skip-preview"] : [];
    return engine.start("dev", ...command.split(" "), ...noPrompt);
  };
  return {
    simulator,
    engine,
    settings,
    environment,
    openStack: async (name) => {
      await engine.init(name);
      await engine.setSecret(name, "talosconfig", simulator.talosconfig);
      engine.configure(name, settings);
    },
    configure: (change) => {
      engine.configure("dev", { ...settings, ...change });
    },
    start,
    succeeds: async (command) => succeed(await start(command).ended),
    fails: async (command) => fail(await start(command).ended),
    plan: async () => {
      const { newState } = clusterIn(await engine.preview("dev"));
      return newState?.inputs?.["plan"] as readonly string[];
    },
    close: () => {
      simulator.stop();
      engine.remove();
      rmSync(directory, { recursive: true, force: true });
    },
  };
}

/** Changes that callers have made to the cluster so far, in order. */
export function mutationsOf({ simulator }: Fixture): readonly LogEntry[] {
  return simulator.sim.log.filter(({ isMutation }) => isMutation);
}

/** What each node really runs, as `name Talos Kubernetes`. */
export function runningOn({ simulator }: Fixture): readonly string[] {
  return [...simulator.sim.nodes.values()].map((node) => {
    const kubernetes = node.kubelet.image.replace(/^.*:v/, "");
    return `${node.name} ${node.running.talosVersion} ${kubernetes}`;
  });
}

/** Secrets of client and cluster: private keys and tokens. */
export function secretsOf({ simulator }: Pick<Fixture, "simulator">): readonly string[] {
  const machineConfigurations = [...simulator.sim.nodes.values()].map((node) => node.machineConfig);
  const texts = [simulator.talosconfig, simulator.kubeconfig, ...machineConfigurations];
  const secrets = texts.flatMap((text) =>
    [
      ...text.matchAll(
        /^\s*(?:key|client-key-data|token|secret|secretboxEncryptionSecret): (\S+)/gm,
      ),
    ].map(([, secret]) => secret ?? ""),
  );
  return [...new Set(secrets)].filter((secret) => secret.length > 8);
}

/** Resolves when the cluster's log has such an entry. */
export function whenLogged(
  { simulator: { sim } }: Fixture,
  matches: (entry: LogEntry) => boolean,
): Promise<void> {
  if (sim.log.some(matches)) return Promise.resolve();
  return new Promise((resolve) => {
    const listener = (): void => {
      if (!sim.log.some(matches)) return;
      sim.listeners.delete(listener);
      resolve();
    };
    sim.listeners.add(listener);
  });
}
