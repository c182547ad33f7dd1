import { join } from "node:path";
import type { KubernetesApi } from "../kubernetes-api/kubernetes-api";
import type { SimulatedClock } from "../cluster/clocks";
import { controlPlanesOf } from "../cluster/nodes";
import type { SimulatedCluster, SimulatedEtcd, SimulatedNode } from "../cluster/types";
import { apiClient } from "./api-client";
import {
  etcdOperations,
  etcdSeenFrom,
  type FollowedMembers,
  followMembers,
} from "./follow-members";
import { type Mirror, mirrorKubernetes } from "./mirror-kubernetes";
import { renewLeases } from "./renew-leases";
import { etcdAsService, type RealEtcd, startRealEtcd } from "./real-etcd";
import {
  apiserverOnNode,
  type RealKubeApiserver,
  startRealKubeApiserver,
} from "./real-kube-apiserver";

/** Paths of the binaries. */
export interface RealPrograms {
  readonly etcd: string;
  readonly kubeApiserver: string;
  /** Additional flags for the API server. */
  readonly kubeApiserverFlags?: readonly string[];
}

/** Real servers that replace the simulated etcd and Kubernetes API. */
export interface RealServers {
  readonly etcd: RealEtcd;
  readonly apiserver: RealKubeApiserver;
  /** The API server behind the simulated API's interface. `forgetChanges` compacts etcd. */
  readonly kubernetesApi: KubernetesApi;
  readonly members: FollowedMembers;
  readonly mirror: Mirror;
  readonly operations: ReturnType<typeof etcdOperations>;
  readonly seeEtcd: (node: SimulatedNode) => Promise<SimulatedEtcd>;
  /** Kills every server; resolves when all are gone. */
  stop(): Promise<void>;
}

interface PemIdentity {
  readonly authority: string;
  readonly certificate: string;
  readonly privateKey: string;
}

interface RealServersSetting {
  readonly sim: SimulatedCluster;
  readonly programs: RealPrograms;
  /** An empty directory for data, keys and logs. */
  readonly directory: string;
  /** In PEM: the API server's serving certificate for 127.0.0.1, and the client CA. */
  readonly identity: PemIdentity;
  /** The system:masters certificate of the simulated kubelets and controllers. */
  readonly client: Omit<PemIdentity, "authority">;
  /** Real time. */
  readonly clock: SimulatedClock;
  readonly calendar: (simulatedTime: number) => Date;
}

/** Starts an etcd member per control-plane node and an API server, and copies the simulated objects into them. */
export async function startRealServers(setting: RealServersSetting): Promise<RealServers> {
  const { sim, clock, directory } = setting;
  const etcd = await startRealEtcd({
    program: setting.programs.etcd,
    directory: join(directory, "etcd"),
    names: controlPlanesOf(sim).map(({ name }) => name),
    clock,
  });
  try {
    const members = await followMembers(sim, etcd, clock);
    const stopService = etcdAsService(sim, etcd);
    const kubernetes = await startKubernetes(setting, etcd);
    return {
      etcd,
      ...kubernetes,
      kubernetesApi: {
        address: kubernetes.apiserver.server,
        forgetChanges: () => void compact(etcd),
        close: () => undefined,
      },
      members,
      operations: etcdOperations(etcd),
      seeEtcd: (node) => etcdSeenFrom(etcd, sim, node),
      stop: async () => {
        members.stop();
        stopService();
        kubernetes.stop();
        await kubernetes.apiserver.process.kill();
        await etcd.stop();
      },
    };
  } catch (error) {
    await etcd.stop();
    throw error;
  }
}

async function startKubernetes(setting: RealServersSetting, etcd: RealEtcd) {
  const apiserver = await startRealKubeApiserver({
    program: setting.programs.kubeApiserver,
    directory: join(setting.directory, "kube-apiserver"),
    etcdUrls: [...etcd.members.values()].map(({ clientUrl }) => clientUrl),
    identity: setting.identity,
    clock: setting.clock,
    // The simulated controllers would never remove this taint.
    flags: [
      "--disable-admission-plugins=TaintNodesByCondition",
      ...(setting.programs.kubeApiserverFlags ?? []),
    ],
  });
  try {
    return { apiserver, ...(await synchronize(setting, apiserver)) };
  } catch (error) {
    await apiserver.process.kill();
    throw error;
  }
}

async function synchronize(setting: RealServersSetting, apiserver: RealKubeApiserver) {
  const { sim, clock } = setting;
  const { certificate, privateKey } = setting.client;
  const { authority } = setting.identity;
  const api = apiClient({ server: apiserver.server, authority, certificate, privateKey });
  const mirror = await mirrorKubernetes({ sim, api, clock });
  const stops = [
    apiserverOnNode(sim, apiserver),
    mirror.stop,
    renewLeases(setting, api, clock),
    api.close,
  ];
  return {
    mirror,
    stop: () => {
      for (const stop of stops) stop();
    },
  };
}

async function compact(etcd: RealEtcd): Promise<void> {
  for (const { gateway } of etcd.members.values())
    await gateway.compact((await gateway.status()).revision);
}
