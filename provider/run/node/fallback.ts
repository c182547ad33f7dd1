import type { ErrorCode } from "../../errors/catalogue";
import { UpgradeError } from "../../errors/upgrade-error";
import {
  attemptMark,
  baselineAnnotation,
  type Fallback,
  fallbackKinds,
  fallbackMark,
  type UpgradeAttempt,
} from "../../model/fallback";
import type { UpgradeNode } from "../../model/plan";
import { PortError, type Ports } from "../../ports";
import { waitFor } from "../../verify/wait-for";
import type { RunState } from "../run-state";
import { stopError } from "../stopping";
import { type ExpectedSystem, patientBootId } from "./follow-node";

/**
 * Marks the Node with what it is about to be told to boot, then runs the body. Should we be killed meanwhile, a later
 * run sees by the mark how the node came back. The mark stays when the body ends well: it goes when the node is proven.
 *
 * The record on the lease says the same, and the mark is still needed: a killed run leaves no state, and its lease may
 * have been deleted by hand, or have another name by the next run.
 *
 * @throws UpgradeError CLUSTER_CALL_FAILED when the mark cannot be set: then the body is not begun.
 */
export async function withAttempt<T>(
  run: RunState,
  { change, expected }: { readonly change: UpgradeNode; readonly expected: ExpectedSystem },
  body: () => Promise<T>,
): Promise<T> {
  const { node, image } = change;
  const bootId = await patientBootId(run.ports, change);
  const { schematic, extensions, extensionsMayGo } = expected;
  const kept = extensionsMayGo ? {} : { extensions };
  const attempt: UpgradeAttempt = {
    image,
    bootId,
    ...(schematic === undefined ? {} : { schematic }),
    ...kept,
  };
  const mark = JSON.stringify(attempt);
  const belongings = JSON.stringify(run.record.belongings.get(node) ?? {});
  const reason = await annotate(run.ports, node, {
    [attemptMark]: mark,
    [baselineAnnotation]: belongings,
  });
  if (reason !== undefined) {
    const stop = stopError(run, `before ${node} went down`);
    throw stop ?? new UpgradeError("CLUSTER_CALL_FAILED", { values: { reason } });
  }
  try {
    return await recordingFallback(run, body, { ...kept, from: change.from });
  } catch (error) {
    if (isGivenUp(error)) {
      await annotate(run.ports, node, { [attemptMark]: null, [baselineAnnotation]: null });
    }
    throw error;
  }
}

/**
 * The node is known to have stayed in the boot in which it was told, and what it boots later is not of our doing:
 * whatever else became of it is a fallback. Any other error leaves that open.
 */
function isGivenUp(error: unknown): boolean {
  return error instanceof UpgradeError && fallbackOf(error) === undefined;
}

/**
 * Runs the body. Where it fails since a node came back with another system than it was given, that is kept for later
 * runs: in the record of this one, which becomes state, and on the Node.
 *
 * @throws Whatever the body throws.
 */
export async function recordingFallback<T>(
  run: RunState,
  body: () => Promise<T>,
  known: Pick<Fallback, "extensions" | "from"> = {},
): Promise<T> {
  try {
    return await body();
  } catch (error) {
    const fallback = fallbackOf(error);
    if (fallback !== undefined) await recordFallback(run, { ...fallback, ...known });
    throw error;
  }
}

/**
 * Where Kubernetes does not take the mark, that of the attempt stays and tells the next run the same: the API of a single
 * control plane may be away for longer than its node.
 */
export async function recordFallback(run: RunState, fallback: Fallback): Promise<void> {
  const { node, ...told } = fallback;
  run.record.fallbacks.set(node, fallback);
  run.record.cleared.delete(node);
  await annotate(run.ports, node, { [fallbackMark]: JSON.stringify(told), [attemptMark]: null });
}

/** Takes the marks of upgrades off a Node. Gives why it could not be done; undefined when it is done. */
export async function clearFallback(run: RunState, node: string): Promise<string | undefined> {
  run.record.cleared.add(node);
  run.record.fallbacks.delete(node);
  return annotate(run.ports, node, {
    [attemptMark]: null,
    [baselineAnnotation]: null,
    [fallbackMark]: null,
  });
}

/** The same after a good upgrade, which a mark that stays does not spoil: the next plan takes it off. */
export async function clearAfterUpgrade(run: RunState, node: string): Promise<void> {
  const reason = await clearFallback(run, node);
  if (reason === undefined) return;
  run.ports.reporter.warn(
    `${node}: cannot remove the mark of its upgrade from its Node (${reason}). The next pulumi up does it.`,
  );
}

const codes: readonly ErrorCode[] = [
  "NODE_FELL_BACK",
  "NODE_CAME_BACK_DIFFERENT",
  "NODE_IN_MAINTENANCE",
  "NODE_NOT_BACK",
];

/** The fallback that an error tells of; undefined for every other error. */
export function fallbackOf(error: unknown): Fallback | undefined {
  if (!(error instanceof UpgradeError) || !codes.includes(error.code)) return undefined;
  const { node, image, bootId } = error.values;
  const kind = fallbackKinds.find((each) => each === error.values["kind"]);
  if (node === undefined || image === undefined || kind === undefined) return undefined;
  return { node: String(node), kind, image: String(image), bootId: String(bootId ?? "") };
}

const patienceMs = 120_000;
const intervalMs = 2_000;

/**
 * Sets annotations of a Node; null removes one. Tried for two minutes, since the Kubernetes API is away where a
 * control-plane node is.
 *
 * @returns Why it could not be done; undefined when it is done.
 */
export async function annotate(
  ports: Pick<Ports, "clock" | "reporter" | "kubernetes">,
  node: string,
  annotations: Readonly<Record<string, string | null>>,
): Promise<string | undefined> {
  try {
    const result = await waitFor(ports, {
      node,
      what: "Kubernetes to accept a mark on it",
      deadlineMs: patienceMs,
      intervalMs,
      look: async () => {
        await ports.kubernetes.annotateNode(node, annotations).catch((error: unknown) => {
          if (!(error instanceof PortError) || error.kind !== "not-found") throw error;
          // A Node that was deleted has no annotations left to remove.
          if (Object.values(annotations).some((value) => value !== null))
            throw new UpgradeError("NODE_LEFT_KUBERNETES", {
              values: { node, reason: error.message },
            });
        });
        return { kind: "passed", value: undefined };
      },
    });
    return result.kind === "passed" ? undefined : result.lastAnswer;
  } catch (error) {
    if (!(error instanceof UpgradeError)) throw error;
    // The lease is lost: what the mark tells is told by the error that ends the run, and by state.
    return String(error.values["reason"] ?? error.message);
  }
}
