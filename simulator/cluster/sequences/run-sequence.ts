import type { MachineStage } from "../../../provider/model/node";
import { isAtLeastMinor } from "../../../provider/model/version";
import { emitEvent, setStage } from "../node/services";
import type { Procedure } from "../procedure";
import type { SimulatedCluster, SimulatedNode } from "../types";

interface Phase {
  readonly name: string;
  readonly tasks: readonly string[];
}

export interface Sequence {
  /** As SequenceEvents name it: `upgrade`, `reboot`, … */
  readonly name: string;
  readonly actorId: string;
  /** The machine's stage once the sequence starts. */
  readonly stage: MachineStage;
  readonly phases: readonly Phase[];
  /** The work of each phase. A phase without an entry does nothing and takes no time. */
  readonly work: Readonly<Record<string, () => Procedure>>;
}

/** Aborts a sequence. */
export class SequenceError extends Error {}

/** Runs the phases and emits their events. @throws SequenceError with Talos' message if a phase fails. */
export function* runSequence(
  sim: SimulatedCluster,
  node: SimulatedNode,
  sequence: Sequence,
): Procedure {
  const { name, actorId } = sequence;
  const emit = (action: "START" | "STOP") => {
    emitEvent(sim, node, { kind: "sequence", sequence: name, action, error: undefined }, actorId);
  };
  node.sequence = name;
  emit("START");
  setStage(sim, node, sequence.stage);
  for (const [index, phase] of sequence.phases.entries()) {
    try {
      yield* runPhase(sim, node, { sequence, phase });
    } catch (error) {
      emit("STOP");
      node.sequence = undefined;
      if (!(error instanceof SequenceError)) throw error;
      throw new SequenceError(
        `sequence failed: error running phase ${String(index + 1)} in ${name} sequence: task 1/1: failed, ${error.message}`,
      );
    }
  }
  emit("STOP");
  node.sequence = undefined;
}

function* runPhase(
  sim: SimulatedCluster,
  node: SimulatedNode,
  { sequence, phase }: { sequence: Sequence; phase: Phase },
): Procedure {
  const { actorId } = sequence;
  emitEvent(sim, node, { kind: "phase", phase: phase.name, action: "START" }, actorId);
  if (phase.name === "kexec") setStage(sim, node, "rebooting");
  for (const task of phase.tasks)
    emitEvent(sim, node, { kind: "task", task, action: "START" }, actorId);
  yield* sequence.work[phase.name]?.() ?? [];
  for (const task of phase.tasks)
    emitEvent(sim, node, { kind: "task", task, action: "STOP" }, actorId);
  emitEvent(sim, node, { kind: "phase", phase: phase.name, action: "STOP" }, actorId);
}

/** The phases if the condition holds, otherwise none. */
const when = (condition: boolean, ...phases: Phase[]): Phase[] => (condition ? phases : []);

const phase = (name: string, ...tasks: string[]): Phase => ({ name, tasks });

const cleanup = phase("cleanup", "stopAllPods");

const dbus = phase("dbus", "stopDBus");

const stopServices = phase("stopServices", "stopServicesForUpgrade");

const volumeFinalize = phase("volumeFinalize", "teardownLifecycle");

const upgrade = phase("upgrade", "upgrade");

const meta = phase("meta", "reloadMeta");

const kexec = phase("kexec", "kexecPrepare");

const stopEverything = phase("stopEverything", "stopAllServices");

const reboot = phase("reboot", "reboot");

/** Phases and tasks as Talos names them (…/v1alpha1/v1alpha1_sequencer.go at v1.9.5 to v1.14.0-rc.1). */
export function upgradePhases(talos: string, powercycle: boolean): Phase[] {
  return [
    ...when(isAtLeastMinor(talos, 14), phase("denyNewServices", "denyNewServices")),
    phase("drain", "cordonAndDrainNode"),
    cleanup,
    dbus,
    stopServices,
    ...unmountPhases(talos, "unmount"),
    volumeFinalize,
    upgrade,
    meta,
    ...when(!powercycle, kexec),
    stopEverything,
    reboot,
  ];
}

function unmountPhases(talos: string, first: "unmount" | "umount"): Phase[] {
  return [
    ...when(!isAtLeastMinor(talos, 10), phase("unmountUser", "unmountUserDisks")),
    phase(first, "unmountPodMounts"),
    phase("unmountBind", "unmountSystemDiskBindMounts"),
    ...when(isAtLeastMinor(talos, 14), phase("unmountPromotable", "unmountPromotable")),
    phase("unmountSystem", "unmountEphemeralPartition"),
  ];
}

export function stageUpgradePhases(talos: string, powercycle: boolean): Phase[] {
  return rebootPhases(talos, powercycle ? "powercycle" : "default");
}

export function rebootPhases(talos: string, mode: "default" | "powercycle" | "force"): Phase[] {
  if (mode === "force") return [reboot];
  return [
    cleanup,
    dbus,
    stopServices,
    ...unmountPhases(talos, "umount"),
    volumeFinalize,
    // Up to 1.13 a power cycle skips the reboot by kexec at its end, not its preparation.
    kexec,
    stopEverything,
    reboot,
  ];
}

/** v1.13.0 internal/app/machined/pkg/runtime/v1alpha1/v1alpha1_sequencer.go, Reset of single partitions. */
export function resetPhases(
  talos: string,
  { graceful, isControlPlane }: { readonly graceful: boolean; readonly isControlPlane: boolean },
): Phase[] {
  const stopping = rebootPhases(talos, "default").filter(
    ({ name }) => name !== "cleanup" && name !== "dbus" && name !== "reboot",
  );
  return [
    ...when(graceful, phase("drain", "cordonAndDrainNode")),
    graceful ? phase("cleanup", "removeAllPods") : cleanup,
    dbus,
    ...when(graceful && isControlPlane, phase("leave", "leaveEtcd")),
    phase("preReset", "sendResetSignal"),
    ...stopping,
    phase("forceCleanup", "forceCleanup"),
    phase("resetSpec", "resetSystemDiskSpec"),
    reboot,
  ];
}

export function bootPhases(talos: string): Phase[] {
  return [
    phase("memorySizeCheck", "memorySizeCheck"),
    phase("diskSizeCheck", "diskSizeCheck"),
    phase("env", "setUserEnvVars"),
    phase("dbus", "startDBus"),
    phase("ephemeral", "mountEphemeralPartition"),
    ...when(!isAtLeastMinor(talos, 14), phase("udevSetup", "writeUdevRules")),
    phase("userDisks", "mountUserDisks"),
    phase("userSetup", "writeUserFiles"),
    phase("startEverything", "startAllServices"),
  ];
}
