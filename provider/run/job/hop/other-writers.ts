import { UpgradeError } from "../../../errors/upgrade-error";
import { newImages } from "../../../model/changes/kubernetes-images";
import { isPatch, type NodePatch } from "../../../model/changes/parts";
import {
  type ConfiguredVersion,
  configuredVersions,
  describeVersionChanges,
  versionKey,
} from "../../../model/configured-versions";
import type { Node } from "../../../model/node";
import type { Version } from "../../../model/version";
import { configurationReader } from "../../../observe/configuration-reader";
import { unlessPortError } from "../../../ports";
import type { RunState, UpgradeRun } from "../run-state";

/**
 * Wraps `observe`, and stops the run once a machine configuration has a Kubernetes version that the run did not set.
 * Continuing would fight with the configuration's owner, on a backup that no longer matches the cluster.
 */
export function watchOtherWriters(
  { observe, stopping }: Pick<UpgradeRun, "observe" | "stopping">,
  { changes: own, progress }: Pick<RunState, "changes" | "progress">,
): UpgradeRun["observe"] {
  const known = new Map<string, Version>();
  return async (focus) => {
    const snapshot = await observe(focus);
    const versions = configuredVersions(snapshot.nodes);
    const ours = own.begun.findLast(
      (each) => each.kind === "upgrade-kubernetes" || isPatch(each),
    )?.to;
    const others = versions.filter(
      ({ node, version }) =>
        version !== ours &&
        !progress.restoredVersions.has(version) &&
        own.patched.get(node) !== "revert",
    );
    const changes = describeVersionChanges(known, others);
    for (const each of versions) known.set(versionKey(each), each.version);
    // The run that has taken over the Lease may change versions.
    if (changes !== undefined && stopping.reason()?.cause !== "lease-lost") {
      progress.foreignChanges ??= changes;
      const reason = `someone else changed Kubernetes ${changes}`;
      stopping.requestStop({ cause: "versions-changed", reason });
    }
    return snapshot;
  };
}

/** Throws UpgradeError VERSIONS_CHANGED. */
export function requireNoOtherWriter(run: Pick<RunState, "progress">): void {
  const changes = run.progress.foreignChanges;
  if (changes !== undefined) throw versionsChanged(changes);
}

/** Throws UpgradeError VERSIONS_CHANGED if a control-plane component of these nodes no longer has the version. */
export function requireControlPlaneVersion(nodes: readonly Node[], version: Version): void {
  const versions = configuredVersions(nodes).filter(
    ({ component }) => component !== "kubelet" && component !== "kube-proxy",
  );
  requireVersion(versions, version);
}

/**
 * Call it when a patch has had no effect. One that is overwritten before the next observation looks like no change there.
 *
 * @throws UpgradeError VERSIONS_CHANGED.
 */
export async function requirePatchKept(
  { ports: { talos } }: RunState,
  node: Node,
  { part, to }: NodePatch,
): Promise<void> {
  const text = await unlessPortError(talos.machineConfiguration(node.address));
  if (text === undefined) return;
  const { configuration } = configurationReader(talos)(text);
  const patched = newImages(part, node);
  const versions = configuredVersions([{ ...node, configuration }]);
  requireVersion(
    versions.filter(({ component }) => component in patched),
    to,
  );
}

function requireVersion(versions: readonly ConfiguredVersion[], version: Version): void {
  const expected = new Map(versions.map((each) => [versionKey(each), version]));
  const changes = describeVersionChanges(expected, versions);
  if (changes !== undefined) throw versionsChanged(changes);
}

/** The error to report. The other writer explains any failure except that of a node, which has its own remedy. */
export function blameOtherWriter(
  run: Pick<RunState, "progress">,
  error: UpgradeError,
): UpgradeError {
  const { node = "", nodes = "" } = error.values;
  const isOwnCause = node !== "" || nodes !== "" || error.code === "LEASE_LOST";
  const changes = run.progress.foreignChanges;
  return changes === undefined || isOwnCause ? error : versionsChanged(changes);
}

function versionsChanged(changes: string): UpgradeError {
  return new UpgradeError("VERSIONS_CHANGED", { values: { changes, when: "during this run" } });
}
