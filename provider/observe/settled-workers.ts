import { getOrCreate } from "../model/memoize";
import { cordonAnnotation } from "../model/node";
import { type Clock, type TalosApi, unlessPortError } from "../ports";
import type { Candidate } from "./find-candidates";
import type { NodeIdentity, TalosNodeFacts } from "./read-node";

/**
 * Limits an observation, so that its cost hardly depends on the size of the cluster. It reuses the last reading of each
 * settled worker: one that was healthy then, and whose Node has not changed for a while.
 */
export interface Focus {
  /**
   * Lists the Nodes live instead of from their watch, and reads the machine status of settled workers. A Node stays
   * Ready for up to 50 s after its machine has failed.
   */
  readonly isSafetyCheck?: boolean;
  /** Workers to read even if they are settled. */
  readonly nodes?: readonly string[];
}

/** What was read from a machine. */
export interface MachineReading {
  readonly facts: TalosNodeFacts;
  readonly identity: NodeIdentity;
}

interface Entry {
  readonly fingerprint: string;
  /** Another kubelet needs a new reading, but no time to settle. */
  readonly kubeletVersion: string | undefined;
  readonly changedAt: number;
  readonly reading: MachineReading | undefined;
}

interface MemoryPorts {
  readonly talos: Pick<TalosApi, "machineStatus">;
  readonly clock: Pick<Clock, "now">;
}

/** Talos reports some problems of a boot, such as its diagnostics, only after a minute or two. */
const settleMs = 5 * 60_000;

/** By Talos client, and then by address. */
const memories = new WeakMap<object, Map<string, Entry>>();

/** Call after every read of a node, with undefined if it was unreadable. */
export function rememberReading(
  { talos, clock }: MemoryPorts,
  candidate: Candidate,
  reading: MachineReading | undefined,
): void {
  const entries = getOrCreate(memories, talos, () => new Map<string, Entry>());
  const fingerprint = fingerprintOf(candidate);
  const last = entries.get(candidate.address) ?? { fingerprint, changedAt: -Infinity };
  const changedAt = last.fingerprint === fingerprint ? last.changedAt : clock.now();
  const { kubeletVersion } = candidate.kubernetes ?? {};
  entries.set(candidate.address, { fingerprint, kubeletVersion, changedAt, reading });
}

/** Whether another machine may respond at the address: one did last time, or the configuration has changed since. */
export function mayBeOtherMachine(
  { talos }: Pick<MemoryPorts, "talos">,
  { address, kubernetes: node }: Candidate,
  { configurationDigest }: TalosNodeFacts,
): boolean {
  const last = memories.get(talos)?.get(address)?.reading;
  if (last === undefined) return false;
  return (
    last.identity.nodename !== node?.name || last.facts.configurationDigest !== configurationDigest
  );
}

/** The last reading of a settled worker. Undefined if the node must be read. */
export async function recallReading(
  { talos, clock }: MemoryPorts,
  candidate: Candidate,
  { isSafetyCheck = false, nodes = [] }: Focus,
): Promise<MachineReading | undefined> {
  const { kubernetes: node, address } = candidate;
  if (node?.role !== "worker" || !node.ready || nodes.includes(node.name)) return undefined;
  const entry = memories.get(talos)?.get(address);
  if (entry?.fingerprint !== fingerprintOf(candidate)) return undefined;
  if (entry.kubeletVersion !== node.kubeletVersion) return undefined;
  const { changedAt, reading } = entry;
  if (clock.now() - changedAt < settleMs || !isHealthy(reading?.facts.status)) return undefined;
  if (reading?.identity.nodename !== node.name) return undefined;
  if (!isSafetyCheck) return reading;
  return isHealthy(await unlessPortError(talos.machineStatus(address))) ? reading : undefined;
}

function isHealthy(status: TalosNodeFacts["status"] | undefined): boolean {
  return status?.stage === "running" && status.ready;
}

/** Changes when the machine is replaced, reboots, fails, or is being upgraded. */
function fingerprintOf({ kubernetes: node }: Candidate): string {
  if (node === undefined) return "";
  const { name, systemUuid, bootId, osImage, ready, times, annotations } = node;
  const machine = [name, systemUuid, bootId, osImage];
  return JSON.stringify([machine, ready, times, annotations[cordonAnnotation]]);
}
