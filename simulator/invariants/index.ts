import type { Violation, SimulatedCluster, SimulatedChange } from "../cluster/types";
import {
  cordonStateRestored,
  lockedNodesNotUpgraded,
  noWriteAfterFallback,
  oneUpgraderAtATime,
  readOnlyRunsChangeNothing,
  maintenanceWindowsRespected,
} from "./conduct";
import type { Invariant, InvariantOptions } from "./invariant";
import {
  canaryFirst,
  clusterHealthyBeforeNextNode,
  imageBeforeDrain,
  imagesBeforeFirstNode,
  noChangeBeforeBackup,
  noUpgradeWhileAnotherIsUnhealthy,
} from "./order";
import {
  atMostOneControlPlaneNodeDown,
  etcdHealthyBeforeDisruption,
  neverBelowQuorum,
} from "./quorum";
import {
  noExtensionLost,
  noUnrequestedDowngrade,
  noUnsupportedPair,
  oneMinorAtATime,
  lastSystemBootable,
} from "./versions";
import {
  pdbsRespected,
  lastVolumeReplicaStays,
  oneReplicaStays,
  workersDownLimit,
} from "./workloads";
import { replacementFirst } from "./replacements";
import { atMostOneApiServerDown } from "./api-servers";
import { localDataKept } from "./local-data";
import {
  wavesEmptyNoDaemonSet,
  wavesEmptyNoZone,
  wavesGrowGradually,
  wavesShareNoStatefulSet,
  wavesStayInOneZone,
} from "./waves";

/** Every invariant that the checker evaluates. */
export const invariants: readonly Invariant[] = [
  noChangeBeforeBackup,
  atMostOneControlPlaneNodeDown,
  atMostOneApiServerDown,
  neverBelowQuorum,
  etcdHealthyBeforeDisruption,
  noUpgradeWhileAnotherIsUnhealthy,
  clusterHealthyBeforeNextNode,
  imagesBeforeFirstNode,
  imageBeforeDrain,
  lockedNodesNotUpgraded,
  canaryFirst,
  workersDownLimit,
  wavesGrowGradually,
  wavesShareNoStatefulSet,
  wavesEmptyNoZone,
  wavesEmptyNoDaemonSet,
  wavesStayInOneZone,
  noUnsupportedPair,
  oneMinorAtATime,
  noUnrequestedDowngrade,
  noWriteAfterFallback,
  lastSystemBootable,
  noExtensionLost,
  cordonStateRestored,
  pdbsRespected,
  oneReplicaStays,
  replacementFirst,
  lastVolumeReplicaStays,
  localDataKept,
  oneUpgraderAtATime,
  maintenanceWindowsRespected,
  readOnlyRunsChangeNothing,
];

/** Starts checking all invariants. The current state is the baseline. */
export function watchInvariants(
  sim: SimulatedCluster,
  options: InvariantOptions = {},
): InvariantChecker {
  return attachChecker(sim, invariants, options);
}

export interface InvariantChecker {
  /** The violations so far. They are also added to `sim.violations`. */
  violations(): readonly Violation[];
  /** Runs the final checks, stops watching, and returns all violations. */
  finish(): readonly Violation[];
}

const defaults: Required<InvariantOptions> = {
  workersDown: 1,
  talosMinorsPerUpgrade: 1,
  talosMayGoBack: false,
  mayUndo: false,
  talosMayLeave: [],
  controlPlaneMayStop: false,
  wavesKeepToZone: false,
  forcedBudgets: [],
  dataMayGo: [],
  droppedExtensions: [],
  backupMayBeDamaged: false,
  earlierBackupCovers: "nothing",
  retryFallback: [],
  volumesWait: false,
  replacesFirst: false,
  mayBeginAt: () => true,
  readOnly: false,
};

/** Starts checking the given invariants. A violation is recorded, but does not stop the run. */
export function attachChecker(
  sim: SimulatedCluster,
  invariants: readonly Invariant[],
  options: InvariantOptions,
): InvariantChecker {
  const found: Violation[] = [];
  const watches = invariants.map(({ name, watch }) =>
    watch(sim, reportTo(sim, found, name), { ...defaults, ...options }),
  );
  const listener = (change: SimulatedChange): void => {
    for (const { onChange } of watches) onChange?.(change);
  };
  sim.listeners.add(listener);
  return {
    violations: () => found,
    finish() {
      if (sim.listeners.delete(listener)) for (const { onFinish } of watches) onFinish?.();
      return found;
    },
  };
}

function reportTo(
  sim: SimulatedCluster,
  found: Violation[],
  invariant: string,
): (detail: string) => void {
  return (detail) => {
    if (found.some((one) => one.invariant === invariant && one.detail === detail)) return;
    const violation = { at: sim.clock.now(), invariant, detail };
    found.push(violation);
    sim.violations.push(violation);
  };
}
