import { UpgradeError } from "../../../errors/upgrade-error";
import { type Change, patchChanges } from "../../../model/changes/hop-changes";
import { imageEntries, newImages } from "../../../model/changes/kubernetes-images";
import type { NodePatch } from "../../../model/changes/parts";
import { type KubernetesImages, lockAnnotation, type Node } from "../../../model/node";
import type { RecordedPatch } from "../../../model/unresolved";
import { configurationReader } from "../../../observe/configuration-reader";
import { whyPatchIsIrreversible } from "../../../plan/irreversible";
import type { CommandOptions } from "../../../ports";
import { withRetry } from "../../../verify/wait-for";
import { recordChange } from "../../job/hop/begun-hop";
import { readNode } from "../../cluster/cordon/cordon";
import { isBrokenVersion } from "../../job/hop/hop-policy";
import { requirePatchKept } from "../../job/hop/other-writers";
import type { RunState } from "../../job/run-state";
import { throwIfStopped } from "../../job/stopping";
import { describeRedactedOutcome } from "../../job/connection/talosctl-command";
import { guardedPatch } from "./guarded-patch";
import { countServingApiServers } from "../../cluster/control-plane/serving-api-servers";
import { keepingStaged, readConfigurations } from "./keep-staged";

interface PatchFailure {
  readonly outcome: string;
  readonly wasAccepted: boolean;
}

const patchMs = 60_000;
const maxAttempts = 3;
const retryDelayMs = 5_000;

/** The node with its current address and configurations, from the Talos API. Throws UpgradeError CLUSTER_CALL_FAILED. */
export async function readConfigured(run: RunState, known: Node): Promise<Node> {
  const { address, bootId, active, staged } = await readConfigurations(run, known);
  const { configuration } = configurationReader(run.ports.talos)(active);
  return { ...known, address, bootId, configuration, staged: staged?.facts };
}

/**
 * Makes the last checks, and records the change. Returns the node as it is now.
 *
 * @throws UpgradeError NODE_LOCKED, STAGED_CONFIGURATION_CHANGED, RUN_STOPPED, CLUSTER_CALL_FAILED.
 */
export async function preparePatch(run: RunState, known: Node, change: NodePatch): Promise<Node> {
  await requireUnlocked(run, known.name);
  const node = await readConfigured(run, known);
  requireNothingNewlyStaged(run, node);
  throwIfStopped(run, `before ${node.name} got Kubernetes ${change.to}`);
  recordChange(run, change);
  updatePatch(run, node.name, { kind: change.part.kind, pressure: node.pressure });
  return node;
}

/**
 * Writes the new images into the machine configuration of a node that `preparePatch` has returned.
 *
 * @throws UpgradeError KUBERNETES_NOT_UPGRADED, VERSIONS_CHANGED, CONFIGURATION_DAMAGED, CLUSTER_CALL_FAILED.
 */
export async function applyPatch(run: RunState, node: Node, change: NodePatch): Promise<void> {
  const { part, from, to } = change;
  run.ports.reporter.emit({ kind: "phase-started", of: "node", name: node.name, does: "installs" });
  const failure = await setImages(run, node, newImages(part, node));
  if (failure !== undefined) {
    const { outcome, wasAccepted } = failure;
    if (wasAccepted) await requirePatchKept(run, node, change);
    const missing = `the new images in the machine configuration of ${node.name}`;
    throw new UpgradeError("KUBERNETES_NOT_UPGRADED", { values: { from, to, outcome, missing } });
  }
  run.changes.notePatch(node.name, part, "apply");
  updatePatch(run, node.name, { kind: part.kind, isApplied: true });
  run.ports.reporter.emit({ kind: "phase-started", of: "node", name: node.name, does: "settles" });
}

export function updatePatch(
  run: RunState,
  node: string,
  facts: Partial<RecordedPatch> & Pick<RecordedPatch, "kind">,
): void {
  const { kind } = facts;
  const known = patchChanges(run.hopRecord.current, kind).find((each) => each.node === node);
  if (known) run.changes.amend(node, { patched: { ...known.patched, ...facts } }, kind);
}

async function requireUnlocked({ ports }: RunState, node: string): Promise<void> {
  const request = () => readNode(ports.kubernetes, node);
  const { annotations } = await withRetry(ports, { node, what: "its Node to be read", request });
  const lock = annotations[lockAnnotation];
  if (lock === undefined) return;
  throw new UpgradeError("NODE_LOCKED", { values: { node, lock, mark: lockAnnotation } });
}

/** Until it is staged again after the patch, a configuration exists only in the backup, which lacks those staged since. */
function requireNothingNewlyStaged({ before, progress }: RunState, { name, staged }: Node): void {
  const saved = before.nodes.find((node) => node.name === name)?.staged?.digest;
  if (staged === undefined || [saved, progress.restaged.get(name)].includes(staged.digest)) return;
  throw new UpgradeError("STAGED_CONFIGURATION_CHANGED", {
    values: { node: name, change: "kubernetes" },
  });
}

/**
 * Returns why the machine configuration lacks the images; undefined if it has them, whatever talosctl's exit code. A
 * staged configuration gets them too.
 *
 * @throws UpgradeError CONFIGURATION_DAMAGED, CLUSTER_CALL_FAILED.
 */
export async function setImages(
  run: RunState,
  known: Node,
  images: KubernetesImages,
  options: Pick<CommandOptions, "withoutLease"> = {},
): Promise<PatchFailure | undefined> {
  // Without the Lease, the Kubernetes API is down.
  if (options.withoutLease !== true) await countServingApiServers(run, known);
  return keepingStaged(run, [known], () => patchUntilSet(run, known, images, options), options);
}

async function patchUntilSet(
  run: RunState,
  known: Node,
  images: KubernetesImages,
  options: Pick<CommandOptions, "withoutLease">,
): Promise<PatchFailure | undefined> {
  const { clock } = run.ports;
  let node = known;
  for (let attempt = 1; ; attempt += 1) {
    const result = await guardedPatch(run, node, images, { ...options, deadlineMs: patchMs });
    node = await readConfigured(run, node);
    const configured = node.configuration?.images ?? {};
    if (imageEntries(images).every(([name, image]) => configured[name] === image)) return undefined;
    if (result.exitCode === 0)
      return { outcome: "talosctl reported no failure", wasAccepted: true };
    if (attempt === maxAttempts)
      return { outcome: describeRedactedOutcome(result), wasAccepted: false };
    await clock.sleep(retryDelayMs);
  }
}

/** Why `rollbackOnFailure` does not revert the node's part of the current hop, as a clause. Undefined if it does. */
export function whyPatchStays(
  run: Pick<RunState, "hopRecord" | "request" | "snapshot">,
  { node, from }: Pick<Change, "node" | "from">,
): string | undefined {
  const { request, hopRecord, snapshot } = run;
  const { to = from } = hopRecord.current?.kubernetes ?? hopRecord.current ?? {};
  if (isBrokenVersion(run, from)) return "its previous version had failed too";
  if (snapshot.nodes.some(({ name, lock }) => name === node && lock !== undefined))
    return "it is locked";
  return whyPatchIsIrreversible({ from, to }, request);
}
