import { UpgradeError } from "../../errors/upgrade-error";
import {
  configuredVersions,
  describeVersionChanges,
  versionKey,
} from "../../model/configured-versions";
import type { Request } from "../../model/request";
import { timeOfDay } from "../../ports";
import type { Dependencies } from "../connect/dependencies";
import type { Preview } from "./preview";

/** An older preview probably belongs to another command. */
const maxAgeMs = 3_600_000;

/**
 * In a preview with pending hops, remembers the configured Kubernetes versions. In an update, compares them: a resource
 * that runs earlier in the same `pulumi up` may have applied other ones.
 *
 * @throws UpgradeError VERSIONS_CHANGED.
 */
export async function compareWithPreview(
  { snapshot, planned, leaseTransitions }: Preview,
  { request, isPreview }: { readonly request: Request; readonly isPreview: boolean },
  dependencies: Pick<Dependencies, "previewedVersions" | "clock">,
): Promise<void> {
  const { previewedVersions: store, clock } = dependencies;
  const key = `${snapshot.clusterUid} ${request.urn ?? ""}`;
  const now = configuredVersions(snapshot.nodes);
  const hasHops = planned.kind === "plan" && planned.plan.hops.length > 0;
  if (isPreview && hasHops && leaseTransitions !== undefined) {
    const versions = Object.fromEntries(now.map((each) => [versionKey(each), each.version]));
    await store?.write(key, { at: timeOfDay(clock), leaseTransitions, versions });
    return;
  }
  const previewed = await store?.take(key);
  if (isPreview || previewed === undefined || timeOfDay(clock) - previewed.at > maxAgeMs) return;
  // Another run of this package has taken its own backup, and kept to the upgrade path.
  if (leaseTransitions !== previewed.leaseTransitions) return;
  const changes = describeVersionChanges(new Map(Object.entries(previewed.versions)), now);
  if (changes === undefined) return;
  throw new UpgradeError("VERSIONS_CHANGED", { values: { changes, when: "after the preview" } });
}
