import type { EtcdMember } from "../../../provider/model/snapshot";
import {
  type CommandResult,
  type EtcdStatusFacts,
  PortError,
  type TalosApi,
  type Talosctl,
} from "../../../provider/ports";
import type { InProcess } from "../../../simulator/in-process";
import { EtcdFailure, type EtcdGateway } from "../../../simulator/processes/etcd-gateway";
import { etcdOperations } from "../../../simulator/processes/follow-members";
import { type RealEtcd, type RealMember } from "../../../simulator/processes/real-etcd";
import type { SimulatedCluster, SimulatedNode } from "../../../simulator/cluster/types";
import { ClusterError } from "../../../simulator/cluster/cluster-error";

/** How long the engine waits for a silent member, in real milliseconds. The real adapter waits 10 s. */
const silenceMs = 500;

/** The engine's ports with etcd data from the real processes, read at each call. */
export function withRealEtcd(ports: InProcess, sim: SimulatedCluster, etcd: RealEtcd): InProcess {
  return {
    ...ports,
    talos: { ...ports.talos, ...etcdReads(sim, etcd) },
    talosctl: { ...ports.talosctl, ...etcdCommands(ports, sim, etcd) },
  };
}

function etcdReads(
  sim: SimulatedCluster,
  etcd: RealEtcd,
): Pick<TalosApi, "etcdStatus" | "etcdMembers" | "etcdAlarms"> {
  const query = <T>(address: string, read: (gateway: EtcdGateway) => Promise<T>): Promise<T> =>
    withPortErrors(() => {
      const { name } = reachNode(sim, address);
      const member = etcd.members.get(name);
      if (member !== undefined) return queryMember(member, silenceMs, read);
      const message = "etcd is only available on control plane nodes";
      throw new PortError({ kind: "unsupported", message });
    });
  return {
    etcdStatus: (address) => query(address, statusOf),
    etcdMembers: (address) => query(address, membersOf),
    etcdAlarms: (address = anyEndpoint(sim)) => query(address, alarmsOf),
  };
}

function etcdCommands(
  { files }: InProcess,
  sim: SimulatedCluster,
  etcd: RealEtcd,
): Pick<Talosctl, "etcdSnapshot" | "forfeitLeadership"> {
  const operations = etcdOperations(etcd);
  return {
    etcdSnapshot: (address, path) =>
      asCommand(async () => {
        const bytes = await operations.snapshotEtcd(sim, reachNode(sim, address));
        files.writeBytes(path, bytes);
      }),
    forfeitLeadership: (address) =>
      asCommand(async () => {
        await operations.forfeitLeadership(sim, reachNode(sim, address));
      }),
  };
}

/** The first control-plane node whose apid is reachable. */
function anyEndpoint({ nodes }: SimulatedCluster): string {
  const endpoints = [...nodes.values()].filter(({ role }) => role === "controlplane");
  return endpoints.find(({ isUp }) => isUp)?.address ?? "";
}

function reachNode(sim: SimulatedCluster, address: string): SimulatedNode {
  const node = [...sim.nodes.values()].find((candidate) => candidate.address === address);
  if (node?.isUp === true) return node;
  throw new PortError({ kind: "unreachable", message: `${address} is unreachable` });
}

async function withPortErrors<T>(call: () => Promise<T>): Promise<T> {
  try {
    return await call();
  } catch (error) {
    if (!(error instanceof EtcdFailure)) throw error;
    throw new PortError({ kind: "unreachable", message: reasonIn(error) }, { cause: error });
  }
}

/** Without the address, which is local to this machine. */
function reasonIn({ message }: EtcdFailure): string {
  const reason = /"message":"([^"]+)"/.exec(message)?.[1];
  return reason ?? "its etcd did not respond";
}

async function statusOf(gateway: EtcdGateway): Promise<EtcdStatusFacts> {
  const status = await gateway.status();
  return {
    memberId: hex(status.memberId),
    leaderId: hex(status.leaderId),
    raftTerm: status.raftTerm,
    raftIndex: status.raftIndex,
    raftAppliedIndex: status.raftAppliedIndex,
    isLearner: status.isLearner,
    errors: status.errors,
    databaseSizeBytes: status.databaseSizeBytes,
  };
}

async function membersOf(gateway: EtcdGateway): Promise<readonly EtcdMember[]> {
  const members = await gateway.members();
  return members.map(({ id, ...facts }) => ({ id: hex(id), ...facts }));
}

async function alarmsOf(gateway: EtcdGateway): Promise<readonly string[]> {
  const alarms = await gateway.alarms();
  return alarms.map(({ memberId, alarm }) => `${alarm} ${hex(memberId)}`);
}

/** Runs `act` and reports it as talosctl would. */
async function asCommand(act: () => Promise<void>): Promise<CommandResult> {
  const end = { signal: undefined, timedOut: false, stdout: "", durationMs: 0 };
  try {
    await act();
    return { ...end, exitCode: 0, stderr: "" };
  } catch (error) {
    if (!(error instanceof ClusterError) && !(error instanceof PortError)) throw error;
    return { ...end, exitCode: 1, stderr: error.message };
  }
}

function hex(id: bigint): string {
  return id.toString(16).padStart(16, "0");
}

/**
 * Queries a member. A frozen one times out after `silenceMs`; one that only lacks CPU time is waited for.
 * Throws EtcdFailure.
 */
export async function queryMember<T>(
  { process, gateway }: Pick<RealMember, "process" | "gateway">,
  silenceMs: number,
  query: (gateway: EtcdGateway) => Promise<T>,
): Promise<T> {
  let timer: NodeJS.Timeout | undefined;
  const silence = new Promise<never>((_resolve, reject) => {
    timer = setInterval(() => {
      if (process.isFrozen()) reject(new EtcdFailure("The process is frozen."));
    }, silenceMs);
  });
  try {
    return await Promise.race([query(gateway), silence]);
  } finally {
    clearInterval(timer);
  }
}
