import { storableImage } from "../../../errors/redact";
import { reasonOf, UpgradeError, hasCode, textValue } from "../../../errors/upgrade-error";
import {
  attemptAnnotation,
  type Fallback,
  fallbackKinds,
  fallbackAnnotation,
  type UpgradeAttempt,
  type InstallationState,
} from "../../../model/fallback";
import { PortError, type Ports } from "../../../ports";
import { waitUntilResolved } from "../../../verify/wait-for";
import type { RunState } from "../../job/run-state";
import { stopError } from "../../job/stopping";
import {
  baselinePatch,
  emptyBaseline,
  releaseBaseline,
} from "../../cluster/workloads/stored-baselines";
import type { NodeTurn } from "./node-turn";
import { isOfBoot } from "../../job/error-kinds";

/**
 * Annotates the Node with the image that it is about to boot. If this run is killed, a later one can determine the
 * outcome from the annotation. After a success it stays until the node has been verified.
 *
 * The record on the Lease holds the same data, but is not enough: a killed run stores no state, and its Lease may be
 * deleted by hand or renamed before the next run.
 *
 * @throws UpgradeError CLUSTER_CALL_FAILED, or the error of a stop, if the annotation cannot be set.
 */
export async function recordAttempt(
  turn: NodeTurn,
  installation: InstallationState | undefined,
): Promise<void> {
  const { run, change, bootId, expected } = turn;
  const { node } = change;
  const attempt: UpgradeAttempt = {
    image: storableImage(change.image),
    bootId,
    installation,
    schematic: expected.schematic,
    ...previousSystem(turn),
  };
  turn.isAttemptOpen = true;
  const reason = await annotate(run.ports, node, {
    [attemptAnnotation]: JSON.stringify(attempt),
    ...baselinePatch(run, node, run.progress.workloadBaselines.get(node) ?? emptyBaseline),
  });
  if (reason === undefined) return;
  const stop = stopError(run, `before ${node} went down`);
  throw stop ?? new UpgradeError("CLUSTER_CALL_FAILED", { values: { reason } });
}

export function previousSystem({
  change: { from },
  expected,
}: NodeTurn): Pick<Fallback, "from" | "extensions"> {
  return { from, extensions: expected.extensions };
}

/** Leaves for later runs what a failure means for the node's boot slots: a fallback, a pending installation or nothing. */
export async function recordFailedAttempt(turn: NodeTurn, error: unknown): Promise<void> {
  const { run, change } = turn;
  const fallback = fallbackOf(error);
  if (fallback !== undefined) {
    await recordFallback(turn, fallback);
    return;
  }
  if (hasCode(error, "NODE_SHUTDOWN_HANGS") && turn.installation === "complete") {
    // Talos gives up on a hung shutdown and restores its old boot entry (v1.13.9 internal/app/machined/revert.go). The
    // old system then says nothing about the image. If this write fails, the next run takes it for a fallback.
    await recordAttempt(turn, "unconfirmed").catch(() => undefined);
  }
  if (!turn.isAttemptOpen || !hasNotRebooted(error)) return;
  if (turn.installation === undefined || hasCode(error, "NODE_RENAMED")) {
    // A baseline that was stored before the drain stays until the evicted pods have recovered.
    await annotate(run.ports, change.node, {
      [attemptAnnotation]: null,
      ...baselinePatch(run, change.node),
    });
    return;
  }
  const verb = turn.installation === "complete" ? "is" : "may be";
  run.progress.notes.add(
    `Talos ${change.to} ${verb} installed on ${change.node} for its next boot`,
  );
}

/**
 * Whether the node is known not to have rebooted, so that a later boot is not caused by this run. That holds for every
 * UpgradeError other than those of a boot. Any other error leaves the outcome unknown.
 */
export function hasNotRebooted(error: unknown): boolean {
  return error instanceof UpgradeError && !isOfBoot(error);
}

/**
 * Records a fallback in the progress, which becomes Pulumi state, and on the Node. If the annotation cannot be written,
 * the attempt annotation stays and gives the next run the same information. With a single control-plane node, the API
 * may be down for longer than the node.
 */
export async function recordFallback(turn: NodeTurn, found: Fallback): Promise<void> {
  // A node that is only unreachable may still be in the boot in which it was installed.
  const hasBooted = found.bootId !== "" && found.bootId !== turn.bootId;
  const keepsAttempt = !hasBooted && turn.installation !== undefined;
  await writeFallback(turn.run, { ...found, ...previousSystem(turn) }, { keepsAttempt });
}

export async function writeFallback(
  run: RunState,
  fallback: Fallback,
  { keepsAttempt = false }: { readonly keepsAttempt?: boolean } = {},
): Promise<void> {
  const { node, ...details } = fallback;
  run.progress.fallbacks.record(fallback);
  const annotations: Record<string, string | null> = {
    [fallbackAnnotation]: JSON.stringify({ ...details, image: storableImage(details.image) }),
  };
  if (!keepsAttempt) annotations[attemptAnnotation] = null;
  await annotate(run.ports, node, annotations);
}

/** Removes the upgrade annotations from a Node. Returns the reason if that fails. */
export async function clearFallback(
  run: RunState,
  node: string,
  { keepsAttempt = false }: { readonly keepsAttempt?: boolean } = {},
): Promise<string | undefined> {
  run.progress.fallbacks.clear(node);
  const reason = await releaseBaseline(run, node).catch(reasonOf);
  if (typeof reason === "string") return reason;
  const annotations: Record<string, string | null> = {
    ...baselinePatch(run, node),
    [fallbackAnnotation]: null,
  };
  if (!keepsAttempt) annotations[attemptAnnotation] = null;
  return annotate(run.ports, node, annotations);
}

/**
 * Like `clearFallback`, but only warns on failure: the upgrade succeeded, and the next plan removes the annotations.
 */
export async function clearAfterUpgrade(run: RunState, node: string): Promise<void> {
  const reason = await clearFallback(run, node);
  if (reason === undefined) return;
  run.ports.reporter.warn(
    `${node}: cannot remove the upgrade annotations from its Node (${reason}). The next pulumi up removes them.`,
  );
}

/** The fallback that an error describes; undefined for any other error. */
export function fallbackOf(error: unknown): Fallback | undefined {
  if (!(error instanceof UpgradeError) || !isOfBoot(error)) return undefined;
  const [node, image, bootId = ""] = ["node", "image", "bootId"].map((name) =>
    textValue(error.values, name),
  );
  const kind = fallbackKinds.find((each) => each === error.values["kind"]);
  // Without an image, no boot slot was overwritten.
  if (node === undefined || !image || kind === undefined) return undefined;
  return { node, kind, image, bootId };
}

const annotateTimeoutMs = 120_000;
const intervalMs = 2_000;

/**
 * Sets annotations on a Node; null removes one. Retries for two minutes, since the Kubernetes API may be down with a
 * control-plane node.
 *
 * @returns The reason for a failure; undefined on success.
 */
export async function annotate(
  ports: Pick<Ports, "clock" | "reporter" | "kubernetes">,
  node: string,
  annotations: Readonly<Record<string, string | null>>,
): Promise<string | undefined> {
  try {
    return await waitUntilResolved(ports, {
      node,
      what: "its annotations to be updated",
      awaitsResponse: true,
      deadlineMs: annotateTimeoutMs,
      intervalMs,
      findProblem: async () => {
        await ports.kubernetes.annotateNode(node, annotations).catch((error: unknown) => {
          if (!(error instanceof PortError) || error.kind !== "not-found") throw error;
          // A Node that was deleted has no annotations left to remove.
          const values = { node, reason: error.message };
          if (Object.values(annotations).some((value) => value !== null))
            throw new UpgradeError("NODE_LEFT_KUBERNETES", { values });
        });
        return undefined;
      },
    });
  } catch (error) {
    if (!(error instanceof UpgradeError)) throw error;
    // The Lease is lost. The run's final error and Pulumi's state carry the same information as the annotation.
    return textValue(error.values, "reason") ?? error.message;
  }
}
