import { realpathSync } from "node:fs";
import { UpgradeError } from "../../../provider/errors/upgrade-error";
import {
  createLifecycle,
  type Lifecycle,
} from "../../../provider/lifecycle/engine/create-lifecycle";
import type { Dependencies, OpenCluster } from "../../../provider/lifecycle/dependencies";
import {
  type PreflightDependencies,
  preflightUpgrade,
} from "../../../provider/lifecycle/engine/preflight-upgrade";
import {
  openStopping,
  type StopSource,
} from "../../../provider/lifecycle/connect/provider-process";
import { patchCache } from "../../../provider/lifecycle/connect/patch-cache";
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
import { createLifeline } from "../../../simulator/in-process/lifeline";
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
} from "./failing-ports";

/** What a process of ours runs on: the world, and a disk that outlives the process. */
export interface Place {
  readonly sim: SimulatedCluster;
  readonly files: MemoryFiles;
  readonly talosctlVersion?: string;
  /** Unique among all processes of the story. */
  readonly name: string;
  /** Called at each call of a port. */
  readonly onCall?: () => void;
  readonly onLine: (line: ReportedLine) => void;
  /** Whether a call, such as `talos.members`, is never answered. Default: all are. */
  readonly isSilent?: IsSilent;
  /** Source of requests to stop. Default: none. */
  readonly stopSource?: StopSource;
  /** Registers what is done before a signal ends the process. Default: no signal comes. */
  readonly beforeEnd?: NonNullable<Dependencies["beforeEnd"]>;
  /** What the process reads about its own pod. Left out: it does not run in the cluster. */
  readonly readOwnPod?: PreflightDependencies["readOwnPod"];
  /** The user's own programs and servers. Default: all succeed. */
  readonly outside?: InProcessOptions["outside"];
  /** The network between the process and the cluster. Default: always up. */
  readonly network?: Network;
}

/** One process of ours, as the engine starts it. */
export interface EngineProcess {
  readonly lifecycle: Lifecycle;
  /** For the commands of the CLI. */
  readonly dependencies: Dependencies;
  /** Stops the process for good: it gets no more answers and has no more effect. The world goes on. */
  kill(): void;
}

/** Every story runs its Pulumi program in this folder. */
export const programDirectory = realpathSync(process.cwd());

/** Starts the real lifecycle on ports in memory. */
export function startProcess(place: Place): EngineProcess {
  const { sim, files, onLine } = place;
  const lifeline = createLifeline(sim);
  let isDead = false;
  const life: Life = {
    step: () => {
      if (!isDead) place.onCall?.();
      return !isDead;
    },
    isOver: () => isDead,
  };
  const inner = severable(
    inProcessPorts(sim, {
      ...{ talosctlVersion: "1.13.0", files, onLine, process: place.name },
      ...(place.outside && { outside: place.outside }),
    }),
    place.network,
  );
  const living = <Port extends object>(name: string, port: Port): Port =>
    mortal(withSilentCalls(name, port, { clock: inner.clock, isSilent: place.isSilent }), life);
  const images = {
    registry: living("registry", imageRegistryPort(sim, lifeline)),
    factory: living("factory", imageFactoryPort(sim, lifeline)),
  };
  const dependencies = joinInMemory(portsOf(inner, living), images, place);
  return {
    lifecycle: createLifecycle(dependencies),
    dependencies,
    kill: () => {
      isDead = true;
      inner.kill();
      lifeline.cut();
    },
  };
}

type EnginePorts = Omit<InProcess, "kill">;

function portsOf(
  { kill: _kill, ...ports }: InProcess,
  living: <Port extends object>(name: string, port: Port) => Port,
): EnginePorts {
  const entries = Object.entries(ports).map(([name, port]) => [name, living(name, port)]);
  return Object.fromEntries(entries) as EnginePorts;
}

function joinInMemory(
  ports: EnginePorts,
  images: Parameters<typeof preflightUpgrade>[1]["images"],
  { name: runId, stopSource: source, beforeEnd, readOwnPod }: Place,
): Dependencies {
  const withTalosctl: Dependencies["withTalosctl"] = (_wish, work) => work(ports.talosctl);
  const { clock, files, reporter } = ports;
  return {
    clock,
    files,
    inputContext: () => ({ environment: {}, programDirectory, temporaryDirectories: [] }),
    openProgress: () => ({
      status: (line) => {
        reporter.status(line);
      },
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
    outside: ports.outside,
    rehearse: (rehearsal) =>
      preflightUpgrade(rehearsal, {
        ...{ clock, images, withTalosctl, outside: ports.outside },
        ...(readOwnPod === undefined ? {} : { readOwnPod }),
      }),
    ...(beforeEnd === undefined ? {} : { beforeEnd }),
    newHolder: () => ({ who: "simulated", host: "demo", processId: 1, runId }),
    restorations: ports.restorations,
    backupStores: ports.backupStores,
    toolVersion: "0.0.0",
    // A disk in memory has no folders to create, and no links.
    assertCanHoldBackups: () => Promise.resolve(),
    missingMount: () => Promise.resolve(undefined),
    placeOf: (path) => Promise.resolve({ path, mode: 0o644 }),
    images,
    patchCache: patchCache("/cache", { files, clock }),
    publishSchematic: (question) => publishSchematic(question, images.factory),
    run: runUpgrade,
  };
}

/** Does what `provider/lifecycle/connect/open-cluster.ts` does, without a network. */
async function openInMemory(ports: EnginePorts, request: Request): Promise<OpenCluster> {
  const { talos, kubernetes, clock, leases, journals, talosInspection, kubernetesInspection } =
    ports;
  await inItsWords(talos.kubeconfig());
  await inItsWords(kubernetes.clusterUid());
  let isProven = false;
  return {
    name: "demo",
    talos,
    kubernetes,
    leases,
    journals,
    inspection: { talos: talosInspection, kubernetes: kubernetesInspection },
    // Every kubeconfig leads to the first API server.
    endpointForTalosctl:
      request.kubeconfig === undefined ? undefined : () => Promise.resolve("10.5.0.2:6443"),
    observe: async () => {
      const snapshot = await observe({ talos, kubernetes, clock }, request);
      const proof = { snapshot, talos, inUse: kubernetes, throughTalos: undefined };
      if (!isProven) await inItsWords(assertSameCluster(proof));
      isProven = true;
      return snapshot;
    },
    close: () => {
      talos.close();
    },
  };
}

async function inItsWords<T>(contact: Promise<T>): Promise<T> {
  try {
    return await contact;
  } catch (error) {
    if (!(error instanceof PortError)) throw error;
    const values = { api: "Talos or Kubernetes API", reason: error.message };
    throw new UpgradeError("CLUSTER_UNREACHABLE", { values, cause: error });
  }
}
