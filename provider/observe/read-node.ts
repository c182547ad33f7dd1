import type { PendingService } from "../model/node";
import type {
  ExtensionFacts,
  KubernetesNodeFacts,
  MachineStatusFacts,
  SecurityFacts,
  TalosApi,
  TalosVersionFacts,
} from "../ports";
import { type Candidate, talosVersionIn } from "./find-candidates";
import { isSameUuid } from "./identity";
import { readPendingServices } from "../ports/pending-services";
import type { ConfigurationReading, ReadConfiguration } from "./configuration-reader";

/** Which machine a node is. */
export interface NodeIdentity {
  /** Name of the Node object that it registers. */
  readonly nodename: string;
  /** As kubelet told it last, or as Talos tells it now. */
  readonly bootId: string;
  /** Empty where the platform tells none. */
  readonly systemUuid: string;
}

/**
 * Which machine answers at a candidate's address. Its Node tells that without a call if it is beyond doubt; else
 * the machine itself is asked, in three calls. Guards never rely on this: they read identity, reboots and etcd from
 * Talos.
 */
export async function readIdentity(
  talos: Pick<TalosApi, "nodename" | "bootId" | "systemUuid">,
  { kubernetes: node, address }: Pick<Candidate, "kubernetes" | "address">,
  facts: Pick<TalosNodeFacts, "version" | "status">,
): Promise<NodeIdentity> {
  if (node !== undefined && isBeyondDoubt(node, facts)) {
    return { nodename: node.name, bootId: node.bootId, systemUuid: node.systemUuid };
  }
  const [nodename, bootId, systemUuid] = await Promise.all([
    talos.nodename(address),
    talos.bootId(address),
    talos.systemUuid(address),
  ]);
  return { nodename, bootId, systemUuid: spelledAs(node?.systemUuid ?? "", systemUuid) };
}

/** In kubelet's spelling, since observations are compared to the letter. */
function spelledAs(byKubelet: string, byTalos: string): string {
  return isSameUuid(byTalos, byKubelet) ? byKubelet : byTalos;
}

/**
 * After a boot the Node tells the last boot until kubelet reports. Talos counts such a machine as not ready
 * (v1.13.0 internal/app/machined/pkg/controllers/runtime/machine_status.go, nodeReady).
 */
function isBeyondDoubt(
  node: KubernetesNodeFacts,
  { version, status }: Pick<TalosNodeFacts, "version" | "status">,
): boolean {
  return (
    node.ready &&
    status.ready &&
    status.stage === "running" &&
    talosVersionIn(node.osImage) === version.talosVersion &&
    node.bootId !== "" &&
    node.systemUuid !== ""
  );
}

/** What Talos itself tells about one node. */
export interface TalosNodeFacts extends ConfigurationReading {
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

/** Asks one node, in five calls, for what only it can tell. Throws PortError when it does not answer one of them. */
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
