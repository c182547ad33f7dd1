import { UpgradeError } from "../../../errors/upgrade-error";
import type { ManifestImage, ManifestPair } from "../../../preflight/facts";
import { isBuiltIn } from "../../../preflight/manifest-downgrades";
import {
  imageFindings,
  lookUpImages,
  nodesByArchitecture,
} from "../../../preflight/manifest-images";
import {
  describeWorkloadChange,
  workloadChanges,
  describeSettingChanges,
} from "../../../preflight/workload-changes";
import { throwIfStopped } from "../../job/stopping";
import { describeOutcome } from "../../job/connection/talosctl-command";
import type { LiveRun } from "./saved-edits";
import { isOverruled, overruleCommand } from "../../job/allow/overruling";
import { pullWithRetries } from "../../cluster/images/retry-pull";

/**
 * Checks and logs the workloads that the manifests are about to change. After a Talos hop, no preview has seen them.
 *
 * @throws UpgradeError MANIFEST_IMAGE_UNUSABLE, IMAGE_NOT_PULLED, RUN_STOPPED.
 */
export async function announceManifests(
  run: LiveRun,
  pairs: readonly ManifestPair[],
): Promise<void> {
  const { registry } = run.manifestAccess;
  const changes = workloadChanges(pairs);
  const images = registry === undefined ? [] : await lookUpImages(changes, registry);
  for (const image of images) await requireUsable(run, image);
  for (const change of changes) run.ports.reporter.info(describeWorkloadChange(change));
  const settings = describeSettingChanges(pairs);
  if (settings !== undefined) run.ports.reporter.info(settings);
}

async function requireUsable(run: LiveRun, found: ManifestImage): Promise<void> {
  const { nodes } = run.snapshot;
  const blocker = imageFindings(found, nodes).find(({ severity }) => severity === "blocker");
  if (blocker !== undefined && !isOverruled(run, blocker.code)) {
    const values = {
      reason: blocker.message,
      remedy: blocker.remedy,
      accept: overruleCommand(run, [blocker.code]),
    };
    throw new UpgradeError("MANIFEST_IMAGE_UNUSABLE", { values });
  }
  const { workload, image, lookup } = found;
  // The user's own images may need pull secrets, which Talos does not have.
  if (lookup.kind !== "unknown" || !isBuiltIn(workload.manifest)) return;
  const options = { deadlineMs: run.request.timeouts.nodeMs, signal: run.stopping.signal };
  for (const { name: node, address } of nodesByArchitecture(workload, nodes).values()) {
    const result = await pullWithRetries(run.ports, { address, image }, options);
    throwIfStopped(run, "before the manifests were applied");
    if (result.exitCode === 0) continue;
    const values = { node, address, image, oneImage: image, outcome: describeOutcome(result) };
    throw new UpgradeError("IMAGE_NOT_PULLED", { values });
  }
}
