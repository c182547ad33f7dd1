import { realpathSync } from "node:fs";
import { UpgradeError } from "../../../provider/errors/upgrade-error";
import {
  createLifecycle,
  type Lifecycle,
} from "../../../provider/lifecycle/engine/create-lifecycle";
import type { Dependencies, OpenCluster } from "../../../provider/lifecycle/connect/dependencies";
import {
  type PreflightDependencies,
  preflightUpgrade,
} from "../../../provider/lifecycle/engine/preflight-upgrade";
import {
  openStopping,
  type StopSource,
} from "../../../provider/lifecycle/connect/provider-process";
import { patchCache } from "../../../provider/lifecycle/connect/patch-cache";
import { previewedVersions } from "../../../provider/lifecycle/connect/previewed-versions";
import { publishSchematic } from "../../../provider/adapters/image-factory/check-schematic-changes";
import type { Request } from "../../../provider/model/request";
import { assertSameCluster } from "../../../provider/observe/identity";
import { observe } from "../../../provider/observe/observe";
import { PortError } from "../../../provider/ports";
import { runUpgrade } from "../../../provider/run/run";
import {
  inProcessPorts,
  type InProcess,
  type InProcessOptions,
  type ReportedLine,
} from "../../../simulator/in-process";
import { createProcessLifetime } from "../../../simulator/in-process/process-lifetime";
import { imageFactoryPort, imageRegistryPort } from "../../../simulator/in-process/external-port";
import type { MemoryFiles } from "../../../simulator/in-process/memory-files";
import type { SimulatedCluster } from "../../../simulator/cluster/types";
import {
  type IsSilent,
  type Life,
  mortal,
  type Network,
  severable,
  withSilentCalls,
  withFailingCommands,
} from "./failing-ports";
import { userDirectoriesIn } from "../../support/user-directories";

/** The environment of a process: the simulated cluster, and a disk that outlives the process. */
export interface ProcessOptions {
  readonly sim: SimulatedCluster;
  readonly files: MemoryFiles;
  readonly talosctlVersion?: string;
  /** Unique among all processes of the scenario. */
  readonly name: string;
  /** Called at each call of a port, with the name of the port. */
  readonly onCall?: (port: string) => void;
  readonly onObjects?: InProcessOptions["onObjects"];
  readonly onLine: (line: ReportedLine) => void;
  /** Whether a call, such as `talos.members`, hangs. Default: none does. */
  readonly isSilent?: IsSilent;
  /** Whether a command of talosctl fails now. Default: none does. */
  readonly talosctlFails?: ((command: string) => boolean) | undefined;
  /** Source of requests to stop. Default: none. */
  readonly stopSource?: StopSource;
  /** Registers a shutdown handler. Default: no signal arrives. */
  readonly beforeEnd?: NonNullable<Dependencies["beforeEnd"]>;
  /** What the process reads about its own pod. Default: it does not run in the cluster. */
  readonly readOwnPod?: PreflightDependencies["readOwnPod"];
  /** The user's own programs and servers. Default: all succeed. */
  readonly external?: InProcessOptions["external"];
  /** The network between the process and the cluster. Default: always up. */
  readonly network?: Network;
  /** The Pulumi backend with the other stacks. Default: they are unreadable. */
  readonly stacks?: Pick<Dependencies, "exportStack" | "readUpdates">;
}

/** One process of ours, as the engine starts it. */
export interface EngineProcess {
  readonly lifecycle: Lifecycle;
  /** For the commands of the CLI. */
  readonly dependencies: Dependencies;
  /** Kills the process: its calls no longer return or have any effect. The simulated cluster keeps running. */
  kill(): void;
}

/** Every scenario runs its Pulumi program in this directory. */
export const programDirectory = realpathSync(process.cwd());

/** Starts the real lifecycle on ports in memory. */
export function startProcess(options: ProcessOptions): EngineProcess {
  const { sim, files, onLine } = options;
  const lifetime = createProcessLifetime(sim);
  let isDead = false;
  const lifeOf = (port: string): Life => ({
    step: () => {
      if (!isDead) options.onCall?.(port);
      return !isDead;
    },
    isOver: () => isDead,
  });
  const inner = severable(
    inProcessPorts(sim, {
      ...{
        talosctlVersion: options.talosctlVersion ?? "1.13.0",
        files,
        onLine,
        process: options.name,
        onObjects: options.onObjects,
      },
      ...(options.external && { external: options.external }),
    }),
    options.network,
  );
  const killable = <Port extends object>(name: string, port: Port): Port =>
    mortal(
      withSilentCalls(name, port, { clock: inner.clock, isSilent: options.isSilent }),
      lifeOf(name),
    );
  const images = {
    registry: killable("registry", imageRegistryPort(sim, lifetime)),
    factory: killable("factory", imageFactoryPort(sim, lifetime)),
  };
  const talosctl = withFailingCommands(inner.talosctl, options.talosctlFails);
  const dependencies = {
    ...inMemoryDependencies(portsOf({ ...inner, talosctl }, killable), images, options),
    ...options.stacks,
  };
  return {
    lifecycle: createLifecycle(dependencies),
    dependencies,
    kill: () => {
      isDead = true;
      inner.kill();
      lifetime.kill();
    },
  };
}

type EnginePorts = Omit<InProcess, "kill">;

function portsOf(
  { kill: _kill, ...ports }: InProcess,
  killable: <Port extends object>(name: string, port: Port) => Port,
): EnginePorts {
  const entries = Object.entries(ports).map(([name, port]) => [name, killable(name, port)]);
  return Object.fromEntries(entries) as EnginePorts;
}

function inMemoryDependencies(
  ports: EnginePorts,
  images: Parameters<typeof preflightUpgrade>[1]["images"],
  { name: runId, stopSource: source, beforeEnd, readOwnPod }: ProcessOptions,
): Dependencies {
  const withTalosctl: Dependencies["withTalosctl"] = (_options, work) => work(ports.talosctl);
  const { clock, files, reporter } = ports;
  return {
    clock,
    files,
    inputContext: () => ({
      environment: {},
      programDirectory,
      userDirectories: userDirectoriesIn("/home/operator"),
      temporaryDirectories: [],
    }),
    openProgress: () => ({
      emit: reporter.emit,
      info: (line) => {
        reporter.info(line);
      },
      warn: (line) => {
        reporter.warn(line);
      },
      overview: () => undefined,
      end: () => Promise.resolve(),
    }),
    openStopping: (request) =>
      openStopping(request, { clock, reporter, ...(source === undefined ? {} : { source }) }),
    openCluster: (request) => openInMemory(ports, request),
    withTalosctl,
    external: ports.external,
    preflight: (input) =>
      preflightUpgrade(input, {
        ...{ clock, images, withTalosctl, external: ports.external },
        ...(readOwnPod === undefined ? {} : { readOwnPod }),
      }),
    beforeEnd,
    leaseClock: undefined,
    isPulumiUp: undefined,
    readMounts: undefined,
    commitFile: undefined,
    exportStack: undefined,
    readUpdates: undefined,

    newHolder: () => ({ who: "simulated", host: "demo", processId: 1, runId }),
    restorations: ports.restorations,
    backupStores: ports.backupStores,
    toolVersion: "0.0.0",
    // A disk in memory has no directories to create, and no links.
    assertCanHoldBackups: () => Promise.resolve(),
    missingMount: () => Promise.resolve(undefined),
    resolveFile: (path) => Promise.resolve({ path, mode: 0o644 }),
    images,
    previewedVersions: previewedVersions("/cache", files),
    patchCache: patchCache("/cache", { files, clock }),
    publishSchematic: (schematic) => publishSchematic(schematic, images.factory),
    run: runUpgrade,
  };
}

/** Does what `provider/lifecycle/connect/open-cluster.ts` does, without a network. */
async function openInMemory(ports: EnginePorts, request: Request): Promise<OpenCluster> {
  const { talos, kubernetes, clock, leases, journals, talosInspection, kubernetesInspection } =
    ports;
  await asClusterError(talos.kubeconfig());
  await asClusterError(kubernetes.clusterUid());
  let isVerified = false;
  return {
    name: "demo",
    talos,
    kubernetes,
    leases,
    journals,
    inspection: { talos: talosInspection, kubernetes: kubernetesInspection },
    endpoints: ports.endpoints,
    // Every kubeconfig leads to the first API server.
    endpointForTalosctl:
      request.kubeconfig === undefined ? undefined : () => Promise.resolve("10.5.0.2:6443"),
    observe: async (_, focus) => {
      const snapshot = await observe({ talos, kubernetes, clock }, request, { focus });
      const evidence = { snapshot, talos, inUse: kubernetes, throughTalos: undefined };
      if (!isVerified) await asClusterError(assertSameCluster(evidence));
      isVerified = true;
      return snapshot;
    },
    close: () => {
      talos.close();
    },
  };
}

async function asClusterError<T>(contact: Promise<T>): Promise<T> {
  try {
    return await contact;
  } catch (error) {
    if (!(error instanceof PortError)) throw error;
    const values = { api: "Talos or Kubernetes API", reason: error.message };
    throw new UpgradeError("CLUSTER_UNREACHABLE", { values, cause: error });
  }
}
