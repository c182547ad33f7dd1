import type { Node, PendingService } from "../model/node";
import type {
  ExtensionFacts,
  KubernetesNodeFacts,
  MachineStatusFacts,
  SecurityFacts,
  TalosApi,
  TalosVersionFacts,
} from "../ports";
import type { ConfigurationReading } from "./configuration-facts";
import { type Candidate, talosVersionIn } from "./find-candidates";
import { isSameUuid } from "./identity";
import { readPendingServices } from "../ports/pending-services";
import type { ReadConfiguration } from "./configuration-reader";

/** Identifies the machine behind a node. */
export interface NodeIdentity {
  /** Name of the Node object that it registers. */
  readonly nodename: string;
  /** As last reported by the kubelet, or as Talos reports it now. */
  readonly bootId: string;
  /** Empty if the platform provides none. */
  readonly systemUuid: string;
}

/**
 * Identifies the machine at a candidate's address. Uses the Node object if it is known to be current, and otherwise
 * queries the machine with three calls. Safety checks never rely on this: they read identity, reboots and etcd from
 * Talos.
 */
export async function readIdentity(
  talos: Pick<TalosApi, "nodename" | "bootId" | "systemUuid">,
  candidate: Pick<Candidate, "kubernetes" | "address">,
  facts: Pick<TalosNodeFacts, "version" | "status" | "role">,
): Promise<NodeIdentity> {
  const node = candidate.kubernetes;
  if (node !== undefined && isNodeCurrent(node, facts)) {
    return { nodename: node.name, bootId: node.bootId, systemUuid: node.systemUuid };
  }
  return readMachineIdentity(talos, candidate);
}

/** Queries the machine, whatever its Node says. */
export async function readMachineIdentity(
  talos: Pick<TalosApi, "nodename" | "bootId" | "systemUuid">,
  { kubernetes: node, address }: Pick<Candidate, "kubernetes" | "address">,
): Promise<NodeIdentity> {
  const [nodename, bootId, systemUuid] = await Promise.all([
    talos.nodename(address),
    talos.bootId(address),
    talos.systemUuid(address),
  ]);
  return { nodename, bootId, systemUuid: normalizeUuid(node?.systemUuid ?? "", systemUuid) };
}

/** Prefers the kubelet's form of the UUID, because observations are compared as strings. */
function normalizeUuid(byKubelet: string, byTalos: string): string {
  return isSameUuid(byTalos, byKubelet) ? byKubelet : byTalos;
}

/**
 * After a reboot the Node shows the previous boot until the kubelet reports. Until then Talos is not ready either
 * (v1.13.0 internal/app/machined/pkg/controllers/runtime/machine_status.go, nodeReady). If the roles differ, another machine
 * may have taken the address.
 */
function isNodeCurrent(
  node: KubernetesNodeFacts,
  { version, status, role }: Pick<TalosNodeFacts, "version" | "status" | "role">,
): boolean {
  return (
    node.ready &&
    status.ready &&
    status.stage === "running" &&
    talosVersionIn(node.osImage) === version.talosVersion &&
    role === node.role &&
    node.bootId !== "" &&
    node.systemUuid !== ""
  );
}

/** What Talos reports about one node. */
export interface TalosNodeFacts
  extends ConfigurationReading, Pick<Node, "configurationDigest" | "staged" | "stagedEtcd"> {
  readonly version: TalosVersionFacts;
  readonly status: MachineStatusFacts;
  readonly extensions: readonly ExtensionFacts[];
  readonly security: SecurityFacts;
  /** Present only in stage `booting`. */
  readonly pendingServices?: readonly PendingService[];
}

type NodeReads = Pick<
  TalosApi,
  "version" | "machineStatus" | "extensions" | "machineConfiguration" | "securityState" | "services"
>;

/** Reads the facts that only the node itself has, in five calls. Throws PortError if any of them fails. */
export async function readTalosNodeFacts(
  talos: NodeReads,
  address: string,
  readConfiguration: ReadConfiguration,
): Promise<TalosNodeFacts> {
  const [version, status, extensions, reading, security] = await Promise.all([
    talos.version(address),
    talos.machineStatus(address),
    talos.extensions(address),
    talos.machineConfiguration(address).then(readConfiguration),
    talos.securityState(address),
  ]);
  const facts = { version, status, extensions, ...reading, security };
  if (status.stage !== "booting") return facts;
  return { ...facts, pendingServices: await readPendingServices(talos, address) };
}
