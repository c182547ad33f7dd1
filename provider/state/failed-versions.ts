import { type ComponentVersion, type VersionHistory, blamedVersions } from "../model/gate";
import { installerContents } from "../model/images";
import type { ClusterSnapshot } from "../model/snapshot";
import { runningVersions } from "../model/target-versions";
import type { UpgradeState } from "./read-state";
import { findWayBack } from "./way-back";

interface FailureSources {
  readonly snapshot: ClusterSnapshot;
  readonly state: Pick<UpgradeState, "rejected" | "lastHop">;
  /** From the stack's state. Only it remembers a failure after a requested rollback. */
  readonly history: VersionHistory | undefined;
}

/** The versions whose upgrade has failed on this cluster, or that were rolled back. */
export function findFailedVersions({
  snapshot,
  state,
  history,
}: FailureSources): readonly ComponentVersion[] {
  const held = state.rejected.flatMap(({ image, part }): ComponentVersion[] => {
    const { version } = installerContents(image);
    return version === undefined ? [] : [{ component: part ? "kubernetes" : "talos", version }];
  });
  // A version that every node runs now has been installed since, or was not the cause.
  const earlier = [...held, ...blamedVersions(history)].filter(({ component, version }) =>
    runningVersions(snapshot, component).some((running) => running !== version),
  );
  const open = findWayBack(state.lastHop, { urn: undefined })?.upgrades.at(-1);
  return open === undefined ? earlier : [...earlier, { component: open.kind, version: open.to }];
}
