import { isDeepStrictEqual } from "node:util";
import { UpgradeError } from "../../../errors/upgrade-error";
import { resetEntry, commandToAllow, mayReset } from "../../../model/allow";
import { fieldsOf } from "../../../model/fields";
import { valueAt, withValueAt } from "../../../model/managed-fields";
import { nameOf } from "../../../model/text";
import { unlessPortError } from "../../../ports";
import type { ManifestFacts, ObjectReference } from "../../../ports/inspection";
import { succeeds } from "../../../ports/waiting";
import { describeObject } from "../../../preflight/manifest-downgrades";
import {
  decideEdits,
  describeEdits,
  describeUnsafe,
  type EditedObject,
} from "../../../preflight/manifest-edits";
import { readStale } from "../../../preflight/read-manifests";
import { withRetry } from "../../../verify/wait-for";
import type { RunState } from "../../job/run-state";
import { type LiveRun, type SavedObject, isLive, writeSaved, readSaved } from "./saved-edits";
import { appliesServerSide } from "../../../preflight/manifest-sync";
import type { ManifestPair } from "../../../preflight/facts";
import { announceManifests } from "./announce-manifests";
import { findEdits } from "../../../preflight/find-edits";

/** talosctl waits for rollouts after it has applied the manifests, and their new pods should find the edits. */
const pollMs = 2_000;

/**
 * Runs `upgrade-k8s` through `apply`, and restores the edits that it resets. They are saved first, for the run after a
 * kill. `apply` gets whether it may prune.
 *
 * @throws UpgradeError MANIFEST_EDITS_AT_RISK, CLUSTER_CALL_FAILED, or what `apply` throws.
 */
export async function keepingEdits<Result>(
  run: RunState,
  { prune }: { readonly prune: boolean },
  apply: (prune: boolean) => Promise<Result>,
): Promise<Result> {
  if (!isLive(run)) return apply(prune);
  await restoreEdits(run);
  const manifests = await readManifests(run);
  const isServerSide = appliesServerSide(run.snapshot.nodes);
  const mayPrune = prune && isServerSide && !(await hasAdoptedObjects(run, manifests));
  const edited = keepableEdits(run, await readPairs(run, manifests));
  if (edited.length === 0) return apply(mayPrune);

  const saved = edited.map(({ manifest, edits }) => ({ ...manifest, edits }));
  await withRetry(run.ports, {
    what: "the edits of Talos' manifests to be saved",
    request: () => writeSaved(run, "edits", saved),
  });
  const applying = apply(mayPrune);
  const ended = succeeds(applying).then(() => true);
  while (!(await Promise.race([ended, run.ports.clock.sleep(pollMs)])))
    for (const object of saved) await succeeds(restoreObject(run, object, manifests));
  const restoring = restoreEdits(run);
  // The error of talosctl goes first. What could not be restored stays saved.
  await succeeds(restoring);
  const result = await applying;
  await restoring;
  return result;
}

/**
 * Restores the saved edits, also those of an earlier run.
 *
 * @throws UpgradeError MANIFEST_EDITS_AT_RISK, CLUSTER_CALL_FAILED.
 */
export async function restoreEdits(run: RunState): Promise<void> {
  if (!isLive(run)) return;
  const what = "the saved edits of Talos' manifests";
  const saved = await withRetry(run.ports, { what, request: () => readSaved(run, "edits") });
  if (saved.length === 0) return;
  const manifests = await readManifests(run);
  for (const object of saved) {
    if (mayReset(run.request, object)) continue;
    await withRetry(run.ports, {
      what: `the edits of ${describeObject(object)} to be restored`,
      request: () => restoreObject(run, object, manifests),
      error: (reason) =>
        atRiskError(
          run,
          object,
          `The edits of ${describeObject(object)} could not be restored after upgrade-k8s, and stay saved on the Lease: ${reason}.`,
        ),
    });
  }
  await withRetry(run.ports, { what, request: () => writeSaved(run, "edits", []) });
}

/** Within `keepingEdits`, restores the edits without waiting for its next poll. Throws PortError. */
export async function restoreEditsNow(run: LiveRun): Promise<void> {
  const manifests = await run.manifestAccess.talos.manifests();
  for (const object of await readSaved(run, "edits")) await restoreObject(run, object, manifests);
}

/**
 * Call before the control plane changes, so that a hop whose manifests cannot be applied does not start.
 *
 * @throws UpgradeError MANIFEST_EDITS_AT_RISK, CLUSTER_CALL_FAILED, or what `announceManifests` throws.
 */
export async function checkManifests(run: RunState): Promise<void> {
  if (!isLive(run)) return;
  const pairs = await readPairs(run, await readManifests(run));
  keepableEdits(run, pairs);
  await announceManifests(run, pairs);
}

function keepableEdits(
  run: Pick<RunState, "request" | "snapshot">,
  pairs: readonly ManifestPair[],
): readonly EditedObject[] {
  const isServerSide = appliesServerSide(run.snapshot.nodes);
  const edited = decideEdits(pairs, run.request, { isServerSide });
  for (const object of edited)
    if (object.kind === "unsafe") throw atRiskError(run, object.manifest, describeUnsafe(object));
  return edited;
}

export function readManifests({
  ports,
  manifestAccess,
}: LiveRun): Promise<readonly ManifestFacts[]> {
  return withRetry(ports, {
    what: "Talos' manifests",
    request: () => manifestAccess.talos.manifests(),
  });
}

/** An earlier Talos hop or an operator may have changed what the preview saw. The preview names what may not be read. */
async function readPairs(
  run: LiveRun,
  manifests: readonly ManifestFacts[],
): Promise<readonly ManifestPair[]> {
  const readPair = async (manifest: ManifestFacts) => ({
    manifest,
    live: await run.manifestAccess.kubernetes.object(manifest),
  });
  const pairs = await withRetry(run.ports, {
    what: "the objects of Talos' manifests",
    request: () =>
      Promise.all(manifests.map((each) => unlessPortError(readPair(each), "not-permitted"))),
  });
  return pairs.filter((pair) => pair !== undefined);
}

async function hasAdoptedObjects(
  run: LiveRun,
  manifests: readonly ManifestFacts[],
): Promise<boolean> {
  const stale = await withRetry(run.ports, {
    what: "the objects that Talos no longer ships",
    request: () => readStale(manifests, run.manifestAccess.kubernetes, async ({ read }) => read()),
  });
  const adopted = stale?.find(({ adoptedBy }) => adoptedBy !== undefined);
  if (adopted === undefined) return false;
  run.ports.reporter.warn(
    `Nothing is pruned, because another manager has adopted ${adopted.kind} ${nameOf(adopted)}.`,
  );
  return true;
}

/** Leaves alone what someone has edited again since. Throws PortError. */
async function restoreObject(
  run: LiveRun,
  saved: SavedObject,
  manifests: readonly ManifestFacts[],
): Promise<void> {
  const name = describeObject(saved);
  // The machine configuration may have dropped it since a killed run.
  const manifest = manifests.find((each) => describeObject(each) === name) ?? {
    ...saved,
    object: {},
  };
  const live = await run.manifestAccess.kubernetes.object(saved);
  if (live === undefined) return;
  const standing = findEdits({ manifest, live });
  const lost = saved.edits
    .filter(({ path, value }) => !isDeepStrictEqual(valueAt(live, path), value))
    .filter(({ path }) => !standing.some((edit) => isDeepStrictEqual(edit.path, path)));
  if (lost.length === 0) return;
  const restored = lost.reduce(
    (object, { path, value }) => fieldsOf(withValueAt(object, path, value)),
    live,
  );
  await run.ports.kubernetes.replaceObject(restored);
  run.ports.reporter.info(`Restored the edits of ${name}: ${describeEdits(lost)}`);
}

function atRiskError(
  { request }: Pick<RunState, "request">,
  object: ObjectReference,
  reason: string,
): UpgradeError {
  const accept = commandToAllow(request, [resetEntry(object)]);
  return new UpgradeError("MANIFEST_EDITS_AT_RISK", { values: { reason, accept } });
}
