import { isAtLeastMinor } from "../../../provider/model/version";
import { hasQuorum, removeMember } from "../etcd/membership";
import { internalsOf, setEtcdData } from "../internals";
import { requireUp, type Procedure } from "../procedure";
import { notifyListeners, recordMutation } from "../record";
import { rebootPhases, resetPhases, type Sequence, SequenceError } from "../sequences/run-sequence";
import { drain, shutdownWork, startSequence } from "../sequences/shutdown";
import type { SimulatedCluster, SimulatedNode } from "../types";
import { ClusterError } from "../cluster-error";
import { wipeEphemeral } from "../node/ephemeral";
import { revertBootEntry } from "../node/install";

type RebootMode = "default" | "powercycle" | "force";

/** `MachineService.Reboot`, without a drain. @throws ClusterError `unavailable`, `invalid-argument`. */
export function reboot(
  sim: SimulatedCluster,
  node: SimulatedNode,
  mode: RebootMode,
): { actorId: string } {
  requireUp(node);
  if (mode === "force" && !isAtLeastMinor(node.running.talosVersion, 12))
    throw new ClusterError("invalid-argument", "invalid reboot mode");
  const actorId = sim.random.uuid();
  recordMutation(sim, { node: node.name, action: "reboot", detail: mode });
  // A reboot takes over a boot or another reboot, but never an upgrade (v1.12.11 …/runtime/sequencer.go, sequenceTakeOver).
  const takesOver = node.sequence === "boot" || (mode === "force" && node.sequence === "reboot");
  startSequence(sim, node, rebootSequence(sim, node, { mode, actorId }), takesOver);
  return { actorId };
}

/** The reboot sequence as this Talos runs it. */
export function rebootSequence(
  sim: SimulatedCluster,
  node: SimulatedNode,
  { mode, actorId }: { mode: RebootMode; actorId: string },
): Sequence {
  return {
    name: "reboot",
    actorId,
    stage: "rebooting",
    phases: rebootPhases(node.running.talosVersion, mode),
    work: shutdownWork(sim, node, "reboot"),
  };
}

interface ResetRequest {
  /** Whether it is drained and leaves etcd first. */
  readonly graceful: boolean;
  readonly reboot: boolean;
  /** Labels of the partitions that are wiped; none means the whole disk. */
  readonly systemPartitions: readonly string[];
}

/**
 * `MachineService.Reset` of EPHEMERAL, or of ETCD if that partition exists. Returns immediately, then wipes what is
 * on them, and boots with the same configuration (v1.13.0 …/v1alpha1_sequencer.go
 * Reset).
 *
 * @throws ClusterError `unavailable`; `unimplemented` for what would leave a machine off or without configuration.
 */
export function resetNode(
  sim: SimulatedCluster,
  node: SimulatedNode,
  { graceful, reboot, systemPartitions }: ResetRequest,
): { actorId: string } {
  requireUp(node);
  const wipesEphemeral = systemPartitions.includes("EPHEMERAL");
  const wipesEtcdVolume = systemPartitions.includes("ETCD");
  if (!reboot || !(wipesEphemeral || wipesEtcdVolume))
    throw new ClusterError(
      "unimplemented",
      "only EPHEMERAL and ETCD can be reset here, with a reboot",
    );
  // Without its own partition, ETCD is a directory. Since 1.14 it may still be listed next to EPHEMERAL.
  if (
    wipesEtcdVolume &&
    !sim.options.hasEtcdVolume &&
    !(wipesEphemeral && isAtLeastMinor(node.running.talosVersion, 14))
  )
    throw new ClusterError("unknown", 'failed to reset: volume "ETCD" is not located');
  const actorId = sim.random.uuid();
  const detail = [...systemPartitions, ...(graceful ? [] : ["not graceful"])].join(", ");
  recordMutation(sim, { node: node.name, action: "reset", detail });
  const sequence: Sequence = {
    name: "reset",
    actorId,
    stage: "resetting",
    phases: resetPhases(node.running.talosVersion, {
      graceful,
      isControlPlane: isControlPlane(node),
    }),
    work: {
      ...shutdownWork(sim, node, "reset"),
      drain: () => drain(sim, node),
      leave: () => leaveEtcd(sim, node),
      resetSpec: () => wipe(sim, node, { wipesEphemeral, wipesEtcdVolume }),
    },
  };
  startSequence(sim, node, sequence, node.sequence === "boot");
  return { actorId };
}

function isControlPlane({ role }: SimulatedNode): boolean {
  return role === "controlplane";
}

function* leaveEtcd(sim: SimulatedCluster, node: SimulatedNode): Procedure {
  yield 0;
  if (!hasQuorum(sim.etcd))
    throw new SequenceError("failed to leave cluster: etcdserver: no leader");
  removeMember(sim, node);
}

function* wipe(
  sim: SimulatedCluster,
  node: SimulatedNode,
  {
    wipesEphemeral,
    wipesEtcdVolume,
  }: Readonly<Record<"wipesEphemeral" | "wipesEtcdVolume", boolean>>,
): Procedure {
  yield 0;
  const hasEtcdData = wipesEtcdVolume || !sim.options.hasEtcdVolume;
  if (isControlPlane(node) && hasEtcdData) setEtcdData(sim, node, "empty");
  if (!wipesEphemeral) return;
  wipeEphemeral(node);
  internalsOf(sim).uploadedSnapshots.delete(node.name);
  for (const images of Object.values(node.images)) images.clear();
}

/**
 * `MachineService.Rollback`: reboots into the other slot immediately, even while another sequence runs.
 *
 * @throws ClusterError `unavailable`, or `unknown` when there is no other slot.
 */
export function rollback(sim: SimulatedCluster, node: SimulatedNode): void {
  requireUp(node);
  const target = node.fallback;
  if (target === undefined) throw new ClusterError("unknown", "no UKI to revert to found");
  recordMutation(sim, { node: node.name, action: "rollback", detail: target.image });
  revertBootEntry(node);
  notifyListeners(sim, { kind: "node", node: node.name });
  const sequence = rebootSequence(sim, node, { mode: "default", actorId: "" });
  startSequence(sim, node, sequence, true);
}
