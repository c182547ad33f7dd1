// A DaemonSet cannot be paused, so the run sets its strategy to OnDelete. An annotation distinguishes that from a user's
// own setting, also after a kill.
import { type Fields, fieldsOf } from "../../../model/fields";

const annotation = "talos-upgrade.pulumi.com/paused-rollout";

/** Listed under "Changed so far" for as long as the pause lasts. */
export const pauseNote = "the rollout of kube-proxy is suspended (OnDelete) until the next run";

export function isPausedByRun({ metadata }: Fields): boolean {
  return annotation in fieldsOf(fieldsOf(metadata)["annotations"]);
}

/** False if the user decides when its pods are replaced. */
export function canPause(daemonSet: Fields): boolean {
  return isPausedByRun(daemonSet) || isRolling(daemonSet);
}

export function isRolling(daemonSet: Fields): boolean {
  return strategyOf(daemonSet)["type"] === "RollingUpdate";
}

export function paused(daemonSet: Fields): Fields {
  return withStrategy(daemonSet, "OnDelete", { [annotation]: "true" });
}

/** Any workload that a run has not paused stays as it is. */
export function resumed(workload: Fields): Fields {
  return isPausedByRun(workload) ? withStrategy(workload, "RollingUpdate", {}) : workload;
}

/** What `resumed` does, as a merge patch for kubectl. */
export const resumePatch = {
  metadata: { annotations: { [annotation]: null } },
  spec: { updateStrategy: { type: "RollingUpdate" } },
};

function strategyOf({ spec }: Fields): Fields {
  return fieldsOf(fieldsOf(spec)["updateStrategy"]);
}

function withStrategy(daemonSet: Fields, type: string, added: Fields): Fields {
  const metadata = fieldsOf(daemonSet["metadata"]);
  const { [annotation]: _removed, ...others } = fieldsOf(metadata["annotations"]);
  return {
    ...daemonSet,
    metadata: { ...metadata, annotations: { ...others, ...added } },
    spec: { ...fieldsOf(daemonSet["spec"]), updateStrategy: { ...strategyOf(daemonSet), type } },
  };
}
