import { isAtLeastMinor } from "../../../provider/model/version";
import { hasQuorum, removeMember } from "../etcd/membership";
import { internalsOf, setEtcdData } from "../internals";
import { demandUp, type Story } from "../play";
import { announce, recordMutation } from "../record";
import { rebootPhases, resetPhases, type Sequence, SequenceError } from "../sequences/run-sequence";
import { drain, shutdownWork, startSequence } from "../sequences/shutdown";
import type { World, WorldNode } from "../types";
import { WorldError } from "../cluster-error";

type RebootMode = "default" | "powercycle" | "force";

/** `MachineService.Reboot`, without a drain. @throws WorldError `unavailable`, `invalid-argument`. */
export function reboot(world: World, node: WorldNode, mode: RebootMode): { actorId: string } {
  demandUp(node);
  if (mode === "force" && !isAtLeastMinor(node.running.talosVersion, 12))
    throw new WorldError("invalid-argument", "invalid reboot mode");
  const actorId = world.random.uuid();
  recordMutation(world, { node: node.name, action: "reboot", detail: mode });
  startSequence(world, node, rebootSequence(world, node, { mode, actorId }));
  return { actorId };
}

/** The reboot sequence as this Talos runs it. */
export function rebootSequence(
  world: World,
  node: WorldNode,
  { mode, actorId }: { mode: RebootMode; actorId: string },
): Sequence {
  return {
    name: "reboot",
    actorId,
    stage: "rebooting",
    phases: rebootPhases(node.running.talosVersion, mode),
    work: shutdownWork(world, node, "reboot"),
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
 * `MachineService.Reset` of EPHEMERAL, and of ETCD where there is such a partition: answers at once, wipes etcd's
 * data, images and an uploaded snapshot, and boots with the same configuration (v1.13.0 …/v1alpha1_sequencer.go
 * Reset).
 *
 * @throws WorldError `unavailable`; `unimplemented` for what would leave a machine off or without configuration.
 */
export function resetNode(
  world: World,
  node: WorldNode,
  { graceful, reboot, systemPartitions }: ResetRequest,
): { actorId: string } {
  demandUp(node);
  if (!reboot || !systemPartitions.includes("EPHEMERAL"))
    throw new WorldError("unimplemented", "only EPHEMERAL can be reset here, with a reboot");
  const wipesEtcdVolume = systemPartitions.includes("ETCD");
  // A directory has no place on a disk; from 1.14 on it goes with its partition, and may be named beside it.
  if (
    wipesEtcdVolume &&
    !world.options.hasEtcdVolume &&
    !isAtLeastMinor(node.running.talosVersion, 14)
  )
    throw new WorldError("unknown", 'failed to reset: volume "ETCD" is not located');
  const actorId = world.random.uuid();
  const detail = graceful ? "EPHEMERAL" : "EPHEMERAL, not graceful";
  recordMutation(world, { node: node.name, action: "reset", detail });
  startSequence(world, node, {
    name: "reset",
    actorId,
    stage: "resetting",
    phases: resetPhases(node.running.talosVersion, {
      graceful,
      isControlPlane: isControlPlane(node),
    }),
    work: {
      ...shutdownWork(world, node, "reset"),
      drain: () => drain(world, node),
      leave: () => leaveEtcd(world, node),
      resetSpec: () => wipe(world, node, { wipesEtcdVolume }),
    },
  });
  return { actorId };
}

function isControlPlane({ role }: WorldNode): boolean {
  return role === "controlplane";
}

function* leaveEtcd(world: World, node: WorldNode): Story {
  yield 0;
  if (!hasQuorum(world.etcd))
    throw new SequenceError("failed to leave cluster: etcdserver: no leader");
  removeMember(world, node);
}

function* wipe(
  world: World,
  node: WorldNode,
  { wipesEtcdVolume }: { readonly wipesEtcdVolume: boolean },
): Story {
  yield 0;
  const hasEtcdData = wipesEtcdVolume || !world.options.hasEtcdVolume;
  if (isControlPlane(node) && hasEtcdData) setEtcdData(world, node, "empty");
  internalsOf(world).uploadedSnapshots.delete(node.name);
  for (const images of Object.values(node.images)) images.clear();
}

/**
 * `MachineService.Rollback`: reboots into the other slot at once, even while another sequence runs.
 *
 * @throws WorldError `unavailable`, or `unknown` when there is no other slot.
 */
export function rollback(world: World, node: WorldNode): void {
  demandUp(node);
  const target = node.bootTarget === node.running ? node.fallback : node.running;
  if (target === undefined) throw new WorldError("unknown", "no UKI to revert to found");
  recordMutation(world, { node: node.name, action: "rollback", detail: target.image });
  node.bootTarget = target;
  node.upgradeTag = false;
  announce(world, { kind: "node", node: node.name });
  const sequence = rebootSequence(world, node, { mode: "default", actorId: "" });
  startSequence(world, node, sequence, true);
}
