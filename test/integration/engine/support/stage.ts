import { join } from "node:path";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { type Sandbox, type SandboxOptions, startSandbox } from "../../../../simulator/start-simulator";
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
export interface Stage {
  readonly sandbox: Sandbox;
  readonly engine: Engine;
  /** Settings of every stack for this cluster. The versions are those that it runs at the start. */
  readonly settings: Readonly<Record<string, unknown>>;
  /** Environment that an engine needs for this cluster. */
  readonly environment: NodeJS.ProcessEnv;
  /** Creates a stack with the settings and the cluster's talosconfig. */
  openStack(name: string): Promise<void>;
  /** Gives the stack `dev` the settings with this change. */
  configure(change?: Readonly<Record<string, unknown>>): void;
  /** Starts a command for the stack `dev`. `up`, `refresh` and `destroy` ask no questions. */
  start(command: string): StartedCommand;
  /** The same command must succeed. */
  succeeds(command: string): Promise<CommandOutcome>;
  /** The same command must fail. Returns its output. */
  fails(command: string): Promise<string>;
  /** The pending plan that a preview of the stack `dev` shows. */
  plan(): Promise<readonly string[]>;
  close(): void;
}

interface StageOptions {
  readonly world?: SandboxOptions["world"];
  readonly engine?: EngineOptions;
  /** Default 1.13.0. */
  readonly talosctl?: string;
  /** What the referee allows. Default: no referee. */
  readonly referee?: SandboxOptions["referee"];
}

/** Real time per world time: a boot of a minute takes 1.8 s. Below 0.02 talosctl can miss that a node was down. */
const factor = 0.03;

/** Starts a cluster, by default with one control-plane node and one worker. */
export async function openStage(options: StageOptions = {}): Promise<Stage> {
  const talosctl = await findTalosctl(options.talosctl ?? "1.13.0");
  const directory = mkdtempSync(join(tmpdir(), "stage-sandbox-"));
  // A workload with a budget would need a second worker.
  const world = { controlPlanes: 1, workers: 1, workloads: [], ...options.world };
  const { referee } = options;
  const watch = referee === undefined ? {} : { referee };
  const sandbox = await startSandbox({ world, factor, directory, ...watch });
  const environment = {
    PULUMI_TALOS_UPGRADE_TALOSCTL: talosctl,
    PULUMI_TALOS_UPGRADE_PACE: "0.2",
    PULUMI_TALOS_UPGRADE_MIRRORS: sandbox.mirrors,
    ...options.engine?.environment,
  };
  const engine = await openEngine({ ...options.engine, environment });
  const settings = {
    talosVersion: sandbox.world.options.talosVersion,
    kubernetesVersion: sandbox.world.options.kubernetesVersion,
    backup: { directory: join(engine.folder, "backups") },
    allow: ["control-plane-downtime"],
  };
  const start = (command: string): StartedCommand => {
    const unasked = /^(?:up|refresh|destroy)$/.test(command) ? ["--yes", "--skip-preview"] : [];
    return engine.start("dev", ...command.split(" "), ...unasked);
  };
  return {
    sandbox,
    engine,
    settings,
    environment,
    openStack: async (name) => {
      await engine.init(name);
      await engine.setSecret(name, "talosconfig", sandbox.talosconfig);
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
      sandbox.stop();
      engine.remove();
      rmSync(directory, { recursive: true, force: true });
    },
  };
}

/** Changes that callers have made to the cluster so far, in order. */
export function mutationsOf({ sandbox }: Stage): readonly LogEntry[] {
  return sandbox.world.log.filter(({ isMutation }) => isMutation);
}

/** What each node really runs, as `name Talos Kubernetes`. */
export function runningOn({ sandbox }: Stage): readonly string[] {
  return [...sandbox.world.nodes.values()].map((node) => {
    const kubernetes = node.kubelet.image.replace(/^.*:v/, "");
    return `${node.name} ${node.running.talosVersion} ${kubernetes}`;
  });
}

/** Secrets of client and cluster: private keys and tokens. */
export function secretsOf({ sandbox }: Pick<Stage, "sandbox">): readonly string[] {
  const machineConfigurations = [...sandbox.world.nodes.values()].map((node) => node.machineConfig);
  const texts = [sandbox.talosconfig, sandbox.kubeconfig, ...machineConfigurations];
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
  { sandbox: { world } }: Stage,
  isMeant: (entry: LogEntry) => boolean,
): Promise<void> {
  if (world.log.some(isMeant)) return Promise.resolve();
  return new Promise((resolve) => {
    const listener = (): void => {
      if (!world.log.some(isMeant)) return;
      world.listeners.delete(listener);
      resolve();
    };
    world.listeners.add(listener);
  });
}
