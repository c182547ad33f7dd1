import { chmod, mkdir, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { type Admission, type CallCounts, openAdmission } from "./admission";
import { startImageFactory } from "./image-factory";
import { type InvariantChecker, watchInvariants } from "./invariants";
import type { InvariantOptions } from "./invariants/invariant";
import { isKubernetesUp, openKubernetesApi } from "./kubernetes-api/kubernetes-api";
import {
  clientBy,
  createAuthorities,
  identityBy,
  kubeconfigFor,
  ownAccess,
  type Signing,
  signingFor,
  realNow,
} from "./pki/access";
import type { CertificateAuthority } from "./pki/certificate-authority";
import { type RealPrograms, type RealServers, startRealServers } from "./processes/real-servers";
import { openTalosApi } from "./talos-api/talos-api";
import { scaledClock, type SimulatedClock } from "./cluster/clocks";
import { createCluster, type CreateClusterOptions } from "./cluster/create-cluster";
import { operations, type Operations } from "./cluster/operations";
import { requireUp } from "./cluster/procedure";
import { recordEvent } from "./cluster/record";
import type { SimulatedCluster } from "./cluster/types";
import { openNodeProxy } from "./kubernetes-api/node-proxy";

export interface SimulatorOptions {
  /** Defaults to 3 control-plane nodes and 2 workers. */
  readonly sim?: CreateClusterOptions;
  /** Real time for one unit of simulated time. Default 0.04: a reboot of 75 s takes 3 s. */
  readonly factor?: number;
  /** Enables the invariant checker, which adds its findings to `sim.violations`. Off by default. */
  readonly checker?: InvariantOptions;
  /** Where talosconfig and kubeconfig are written. Created if it does not exist. */
  readonly directory: string;
  /** The delay before every response of both APIs, in real milliseconds. Default 0. */
  readonly latencyMs?: number;
  /** Real binaries that replace the simulated etcd and Kubernetes API. None by default. */
  readonly real?: RealPrograms;
  /** Gives the kubeconfig a proxy that also reaches each node's own API server. Off by default. */
  readonly exposesNodes?: boolean;
  /** Lists the workers as endpoints in the talosconfig too, which Talos does not support. Off by default. */
  readonly hasWorkerEndpoints?: boolean;
  /** Overrides the etcd snapshot that every control-plane node serves. */
  readonly etcdSnapshot?: () => Uint8Array;
}

/** A simulated cluster that listens on loopback. */
export interface Simulator extends Signing {
  readonly sim: SimulatedCluster;
  readonly checker: InvariantChecker | undefined;
  /** Real time for one unit of simulated time. */
  readonly factor: number;
  /** Converts simulated milliseconds to a real date. */
  readonly calendar: (simulatedTime: number) => Date;
  readonly directory: string;
  /** Files with mode 0600 in the directory. */
  readonly talosconfigPath: string;
  readonly kubeconfigPath: string;
  /** The contents of these files, both secret. The kubeconfig always uses the loopback address. */
  readonly talosconfig: string;
  readonly kubeconfig: string;
  /** `127.0.0.1:<port>` of each control-plane node's Talos API, by the node's name. */
  readonly endpoints: ReadonlyMap<string, string>;
  /** Address of the Kubernetes API. */
  readonly kubernetes: string;
  /** The mirrors for its image factory and registries, in the format of PULUMI_TALOS_UPGRADE_MIRRORS. */
  readonly mirrors: string;
  /** Request counts of both APIs since the start. */
  readonly calls: () => CallCounts;
  /** Expires Kubernetes watches from earlier resource versions, as etcd compaction does every five minutes. */
  forgetChanges(): void;
  /** The real processes, if `real` was set. */
  readonly servers: RealServers | undefined;
  /** Closes every listener, cancels every timer, and kills every process. */
  stop(): void;
}

const defaultFactor = 0.04;

/** Starts a simulated cluster with its Talos and Kubernetes APIs, and writes its talosconfig and kubeconfig. */
export async function startSimulator(options: SimulatorOptions): Promise<Simulator> {
  const factor = options.factor ?? defaultFactor;
  const clock = scaledClock(factor);
  const startedAt = realNow();
  const calendar = (simulatedTime: number): Date => new Date(startedAt + simulatedTime * factor);
  const realClock = scaledClock(1);
  const admission = openAdmission(options.latencyMs ?? 0, realClock);
  const sim = createCluster(options.sim ?? {}, clock);
  const authorities = await createAuthorities();
  const context = { sim, authority: authorities.kubernetes, realClock, calendar, admission };
  const { kubernetesApi, servers, proxy } = await openKubernetes(options, context);
  const kubeconfig = await kubeconfigFor(
    sim,
    authorities.kubernetes,
    kubernetesApi.address,
    proxy?.url,
  );
  const { namedEndpoint } = sim.options;
  const handedOut =
    namedEndpoint === undefined
      ? kubeconfig
      : await kubeconfigFor(sim, authorities.kubernetes, namedEndpoint);
  const talosApi = await openTalosApi(
    {
      sim,
      operations: {
        ...operations,
        ...servers?.operations,
        ...(options.etcdSnapshot && { snapshotEtcd: servedSnapshot(options.etcdSnapshot) }),
      },
      ...(servers === undefined ? {} : { seeEtcd: servers.seeEtcd }),
      realClock,
      hasWorkerEndpoints: options.hasWorkerEndpoints,
      kubeconfig: () => handedOut,
      isKubernetesUp: () => isKubernetesUp(sim),
      calendar,
    },
    await identityBy(authorities.talos),
    admission.admit,
  );
  const imageFactory = await startImageFactory(sim);
  const endpoints = talosApi.endpoints;
  const signing = signingFor({ sim, authorities, endpoints: [...endpoints.values()] });
  const talosconfig = await signing.sign(ownAccess(sim));
  const paths = await writeAccess(options.directory, { talosconfig, kubeconfig });
  return {
    sim,
    checker: options.checker && watchInvariants(sim, options.checker),
    factor,
    calendar,
    directory: options.directory,
    ...paths,
    talosconfig,
    kubeconfig,
    endpoints,
    kubernetes: kubernetesApi.address,
    mirrors: mirrorsAt(sim, imageFactory.host),
    calls: admission.counts,
    ...signing,
    forgetChanges: () => {
      kubernetesApi.forgetChanges();
    },
    servers,
    stop: () => {
      void servers?.stop();
      proxy?.close();
      const parts = [talosApi, kubernetesApi, imageFactory, clock, realClock];
      for (const part of parts) void part.close();
    },
  };
}

interface KubernetesContext {
  readonly sim: SimulatedCluster;
  readonly authority: CertificateAuthority;
  readonly realClock: SimulatedClock;
  readonly calendar: (simulatedTime: number) => Date;
  readonly admission: Admission;
}

/** Opens the simulated Kubernetes API, or a real one that is synchronized with the simulated cluster. */
async function openKubernetes(options: SimulatorOptions, context: KubernetesContext) {
  const { sim, authority, realClock, calendar } = context;
  const identity = await identityBy(authority);
  if (options.real === undefined) {
    const setting = { sim, operations, realClock, calendar };
    const kubernetesApi = await openKubernetesApi(setting, identity, context.admission.admit);
    const { route } = kubernetesApi;
    const proxy = options.exposesNodes && route ? await openNodeProxy(route, realClock) : undefined;
    return { kubernetesApi, servers: undefined, proxy };
  }
  const servers = await startRealServers({
    sim,
    programs: options.real,
    directory: join(options.directory, "processes"),
    identity,
    client: await clientBy(authority),
    clock: realClock,
    calendar,
  });
  return { kubernetesApi: servers.kubernetesApi, servers };
}

async function writeAccess(
  directory: string,
  texts: { talosconfig: string; kubeconfig: string },
): Promise<Pick<Simulator, "talosconfigPath" | "kubeconfigPath">> {
  await mkdir(directory, { recursive: true, mode: 0o700 });
  await chmod(directory, 0o700);
  const talosconfigPath = join(directory, "talosconfig");
  const kubeconfigPath = join(directory, "kubeconfig");
  await writeFile(talosconfigPath, texts.talosconfig, { mode: 0o600 });
  await writeFile(kubeconfigPath, texts.kubeconfig, { mode: 0o600 });
  return { talosconfigPath, kubeconfigPath };
}

function mirrorsAt({ options }: SimulatedCluster, host: string): string {
  const factory = options.schematic?.factory ?? "factory.talos.dev";
  const names = new Set([factory, "factory.talos.dev", "ghcr.io", "registry.k8s.io"]);
  return [...names].map((name) => `${name}=http://${host}`).join(",");
}

/** `MachineService.EtcdSnapshot` with an external file, such as the snapshot of a real etcd. */
export function servedSnapshot(file: () => Uint8Array): Operations["snapshotEtcd"] {
  return (sim, node) => {
    requireUp(node);
    recordEvent(sim, { node: node.name, action: "etcd-snapshot", detail: "external file" });
    return file();
  };
}
