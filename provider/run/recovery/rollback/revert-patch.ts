import type { UpgradeError } from "../../../errors/upgrade-error";
import { patchStateOn, previousImages } from "../../../model/changes/kubernetes-images";
import { describePrevious } from "../../../model/changes/part-traits";
import type { PatchPart } from "../../../model/changes/parts";
import { patchTraits } from "../../../model/changes/patch-traits";
import type { Node } from "../../../model/node";
import type { RollbackRecord } from "../../../model/unresolved";
import type { Version } from "../../../model/version";
import { callFailedError } from "../../../verify/wait-for";
import { checksFailedError } from "../../cluster/checks/checks";
import type { RunState } from "../../job/run-state";
import { throwIfStopped } from "../../job/stopping";
import { patchEffects } from "../../upgrade/kubernetes/patch-effects";
import { readConfigured } from "../../upgrade/kubernetes/patch-images";
import { replaceImages } from "../../upgrade/kubernetes/replace-images";
import { groupBy, listed } from "../../../model/text";

/** A node, and the part of a Kubernetes hop that it has got. */
export interface PatchedNode {
  readonly node: Node;
  readonly part: PatchPart;
}

export function namesOf(patched: readonly PatchedNode[]): readonly string[] {
  return patched.map(({ node }) => node.name);
}

/** The stored format is that of a boot's rollback. */
export function patchRollbackRecord(code: string, version: Version): RollbackRecord {
  return { code, bootId: "none", version, hasPassed: true, isRequested: false };
}

/** Such as `3 nodes were rolled back to kubelet 1.34.0`. */
export function describeReverts(run: Pick<RunState, "summary">): readonly string[] {
  return [...run.summary.reverts].map(([target, nodes]) => {
    const subject = nodes.size === 1 ? `${[...nodes].join()} was` : `${nodes.size} nodes were`;
    return `${subject} rolled back to ${target}`;
  });
}

/** Such as `w-1, w-2 to kubelet 1.34.1`. */
export function describeReverted(patches: readonly PatchedNode[]): readonly string[] {
  return [...groupBy(patches, ({ part }) => describePrevious([part]))].map(
    ([target, group]) => `${listed(group.map(({ node }) => node.name))} to ${target}`,
  );
}

/**
 * Restores the node's previous images, unless it has them already. That takes only the Talos API. Returns the error if
 * they do not run either.
 *
 * @throws UpgradeError CLUSTER_CALL_FAILED, RUN_STOPPED, LEASE_LOST.
 */
export async function revertPatch(
  run: RunState,
  { node: known, part }: PatchedNode,
): Promise<UpgradeError | undefined> {
  const { name } = known;
  const { reporter } = run.ports;
  const target = describePrevious([part]);
  throwIfStopped(run, `before ${name} was rolled back`);
  const node = await readConfigured(run, known);
  const state = patchStateOn(part, node);
  if (state === "replaced")
    throw callFailedError(`someone else has changed the Kubernetes images of ${name}`);
  reporter.emit({ kind: "node-rolling-back", node: name });
  reporter.emit({ kind: "phase-started", of: "node", name, does: "installs" });
  try {
    if (state === "applied") {
      reporter.warn(`${name}: rolling back to ${target}`);
      await replaceImages(run, node, previousImages(part, node));
    }
    run.changes.notePatch(name, part, "revert");
    run.summary.noteRevert(name, target);
    reporter.emit({ kind: "phase-started", of: "node", name, does: "settles" });
    const reason = await patchEffects[part.kind].awaitReverted(run, node, part);
    if (reason !== undefined)
      return checksFailedError({ what: `${target} to run`, node: name }, reason, "");
    const { component } = patchTraits[part.kind];
    reporter.emit({ kind: "node-upgraded", node: name, version: part.from, component });
    return undefined;
  } finally {
    reporter.emit({ kind: "phase-started", of: "node", name, does: undefined });
  }
}
