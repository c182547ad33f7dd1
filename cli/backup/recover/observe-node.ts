import { hasLeader } from "../../../provider/model/etcd";
import type { MachineStage } from "../../../provider/model/node";
import {
  type EtcdMembershipFacts,
  type ServiceFacts,
  unlessPortError,
} from "../../../provider/ports";
import type { AddressedNode, RestorePorts } from "./restore";

export const dataParent = "/var/lib";
export const dataName = "etcd";
export const dataPath = `${dataParent}/${dataName}`;

/** The name that etcd's directory gets. Later restores add a number. */
export const keptName = "etcd.before-restore";

export type EtcdState =
  /** It has a leader. */
  | "serving"
  /** It has no data, and waits to be bootstrapped or to join a cluster. */
  | "waiting"
  /** Talos has not started it yet. */
  | "starting"
  /** The machine is going down. */
  | "stopping"
  /** It has failed, keeps exiting, or has no quorum. */
  | "lost";

/** What a node reports about its etcd. */
export interface EtcdFacts {
  readonly stage: MachineStage;
  readonly service: Pick<ServiceFacts, "state" | "lastEvent" | "healthy" | "running"> | undefined;
  /** Since Talos 1.15. */
  readonly membership: EtcdMembershipFacts | undefined;
  readonly hasLeader: boolean;
  readonly directory: "filled" | "empty" | "missing" | "unreadable";
}

export interface ObservedNode extends AddressedNode, EtcdFacts {
  readonly state: EtcdState;
  readonly bootId: string;
  readonly isRuntimeHealthy: boolean;
  /** The directories of earlier renames. */
  readonly keptPaths: readonly string[];
  readonly kubeletImage: string | undefined;
}

/** Throws PortError. */
export async function observeNode(
  { talos }: Pick<RestorePorts, "talos">,
  { name, address }: AddressedNode,
): Promise<ObservedNode> {
  // First, so that no later fact is from an earlier boot.
  const bootId = await talos.bootId(address);
  const [{ stage }, services, membership, names, kubeletImage] = await Promise.all([
    talos.machineStatus(address),
    talos.services(address),
    talos.etcdMembership(address),
    // It does not exist until EPHEMERAL is mounted.
    unlessPortError(talos.listDirectory(address, dataParent), "other"),
    unlessPortError(talos.kubeletImage(address), "not-found"),
  ]);
  const service = services.find(({ id }) => id === "etcd");
  // A call to an etcd that is not running blocks until its deadline.
  const isUnclear = service?.running === true && !service.healthy;
  const status = isUnclear ? await unlessPortError(talos.etcdStatus(address)) : undefined;
  const facts = {
    stage,
    service,
    membership,
    hasLeader: status !== undefined && hasLeader(status),
    // Last, so that a lost connection fails the observation, and does not pass for a missing leader.
    directory: await readDirectory(talos, address),
  };
  return {
    ...{ name, address, bootId, kubeletImage, ...facts },
    state: etcdStateOf(facts),
    isRuntimeHealthy: services.some(({ id, healthy }) => id === "cri" && healthy),
    keptPaths: keptPathsIn(names ?? []),
  };
}

async function readDirectory(
  talos: RestorePorts["talos"],
  address: string,
): Promise<EtcdFacts["directory"]> {
  const read = async (): Promise<EtcdFacts["directory"]> => {
    if (!(await talos.listDirectory(address, dataParent)).includes(dataName)) return "missing";
    return (await talos.listDirectory(address, dataPath)).length === 0 ? "empty" : "filled";
  };
  return (await unlessPortError(read(), "other")) ?? "unreadable";
}

/** Only names that this package gives, because they end up in the command that deletes them. */
export function keptPathsIn(names: readonly string[]): readonly string[] {
  const kept = new RegExp(`^${RegExp.escape(keptName)}(?:-\\d+)?$`);
  return names.filter((name) => kept.test(name)).map((name) => `${dataParent}/${name}`);
}

const stoppingStages: readonly MachineStage[] = [
  "rebooting",
  "shutting down",
  "resetting",
  "upgrading",
];

/**
 * Up to Talos 1.14, an etcd without data stays in Preparing (v1.13.0 …/system/services/etcd.go, PreFunc). Since 1.15
 * its service is not listed, and the membership is in the phase `joining` (v1.15.0 …/controllers/etcd/membership.go).
 */
export function etcdStateOf(facts: EtcdFacts): EtcdState {
  const { stage, service, membership, directory } = facts;
  if (facts.hasLeader || (service?.running === true && service.healthy)) return "serving";
  if (stoppingStages.includes(stage)) return "stopping";
  // Talos reports a failed recovery until it reboots, which would pass for the result of the next one.
  if (recoveryErrorOf(facts) !== undefined) return "lost";
  const isReadyForData =
    membership === undefined ? service?.state === "Preparing" : membership.phase === "joining";
  // A node whose directory is missing may still run the old etcd.
  if (isReadyForData && directory === "empty") return "waiting";
  if (service === undefined) return membership?.phase === "left" ? "lost" : "starting";
  // Between two runs of a process that keeps exiting, the state is Waiting too (v1.13.0 …/runner/restart/restart.go).
  if (service.lastEvent.includes("going to restart")) return "lost";
  return ["Initialized", "Starting", "Waiting", "Preparing"].includes(service.state)
    ? "starting"
    : "lost";
}

/** Why etcd has not started; undefined while it still may. Talos 1.15 starts a failed service again. */
export function recoveryErrorOf({
  service,
  membership,
}: Pick<EtcdFacts, "service" | "membership">): string | undefined {
  if (membership === undefined) return service?.state === "Failed" ? service.lastEvent : undefined;
  return membership.error.startsWith("failed to recover etcd") ? membership.error : undefined;
}
