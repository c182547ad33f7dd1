import { UpgradeError, withoutChanges } from "../../errors/upgrade-error";
import { cordonMark, talosCordonMark } from "../../model/node";
import type { UpgradeNode } from "../../model/plan";
import { type KubernetesApi, type KubernetesNodeFacts, PortError, type Ports } from "../../ports";
import { withRetry, waitFor } from "../../verify/wait-for";
import { scaleDownProtection, withoutScaleDownProtection } from "./autoscalers";
import { isSingleNode } from "./obstacles";

const restoreDeadlineMs = 300_000;
const intervalMs = 2_000;

interface AfterSuccess {
  /** How long Kubernetes has to answer, if that is more than usual: it may have rebooted with the node. */
  readonly patienceMs?: number;
  /** Whether the protection from autoscalers outlasts the cordon, until `releaseWorkers`. */
  readonly staysProtected?: () => boolean;
}

/**
 * Cordons the node for as long as the body runs. However the body ends, the node is left as unschedulable as a
 * human left it: a mark on the Node says how that was, so that a later run can restore it when this one is killed.
 * A worker is protected from autoscalers meanwhile.
 */
export async function withCordon<T>(
  ports: Ports,
  node: string,
  body: () => Promise<T>,
  { patienceMs = 0, staysProtected }: AfterSuccess = {},
): Promise<T> {
  let result: T;
  try {
    await cordon(ports, node);
    result = await body();
  } catch (error) {
    await restoreAfterFailure(ports, node);
    throw error;
  }
  await restoreCordon(ports, node, Math.max(restoreDeadlineMs, patienceMs), staysProtected?.());
  return result;
}

/**
 * Takes our mark off the node and makes it as schedulable as it was before. What was done by hand meanwhile
 * stands: an uncordoned node stays so, one without our mark is left alone, and a mark set to `true` keeps the
 * cordon.
 *
 * @throws UpgradeError CORDON_NOT_RESTORED when the Kubernetes API does not take it in time.
 */
export async function restoreCordon(
  ports: Ports,
  node: string,
  deadlineMs = restoreDeadlineMs,
  staysProtected = false,
): Promise<void> {
  const result = await waitFor(ports, {
    node,
    what: "its cordon to be restored",
    deadlineMs,
    intervalMs,
    look: async () => {
      await restoreOnce(ports, node, staysProtected);
      return { kind: "passed", value: undefined };
    },
  });
  if (result.kind === "passed") return;
  throw new UpgradeError("CORDON_NOT_RESTORED", { values: { node, reason: result.lastAnswer } });
}

/** The same patch may be sent again: one lost answer does not end the run. */
async function cordon(ports: Ports, node: string): Promise<void> {
  const isCordoned = await withRetry(ports, {
    node,
    what: "it to be cordoned",
    ask: () => cordonOnce(ports, node),
  });
  if (isCordoned) ports.reporter.status(`${node}: cordoned`);
}

/** A single node only gets the annotation, from which a later run learns that its upgrade was interrupted. */
async function cordonOnce(ports: Ports, node: string): Promise<boolean> {
  const nodes = await ports.kubernetes.nodes();
  const facts = await readNode({ nodes: () => Promise.resolve(nodes) }, node);
  const wasCordonedByTalos = facts.annotations[talosCordonMark] !== undefined;
  const mark = facts.annotations[cordonMark] ?? String(facts.unschedulable && !wasCordonedByTalos);
  const unschedulable = facts.unschedulable || !isSingleNode(nodes);
  await ports.kubernetes.patchNode(node, {
    unschedulable,
    annotations: { [cordonMark]: mark, ...scaleDownProtection(facts) },
  });
  return unschedulable;
}

async function restoreOnce(ports: Ports, node: string, staysProtected: boolean): Promise<void> {
  const facts = await findNode(ports.kubernetes, node);
  if (facts === undefined) return;
  const mark = facts.annotations[cordonMark];
  const restored = staysProtected ? {} : withoutScaleDownProtection(facts);
  if (mark === undefined) {
    if (Object.keys(restored).length > 0) await ports.kubernetes.annotateNode(node, restored);
    return;
  }
  // A node that was uncordoned meanwhile stays schedulable.
  const unschedulable = facts.unschedulable && mark === "true";
  const annotations = { [cordonMark]: null, ...restored };
  // What stays the same is not written, so that no change between our read and our patch is lost.
  if (unschedulable === facts.unschedulable) await ports.kubernetes.annotateNode(node, annotations);
  else await ports.kubernetes.patchNode(node, { unschedulable, annotations });
  const state = unschedulable ? "still cordoned, as it was before" : "schedulable again";
  ports.reporter.status(`${node}: ${state}`);
}

async function restoreAfterFailure(ports: Ports, node: string): Promise<void> {
  try {
    await restoreCordon(ports, node);
  } catch (error) {
    if (!(error instanceof UpgradeError)) throw error;
    ports.reporter.warn(`${node}: ${withoutChanges(error)}`);
  }
}

/**
 * What Kubernetes says of the Node. Throws UpgradeError NODE_LEFT_KUBERNETES when it was removed, PortError
 * without an answer.
 */
export async function readNode(
  kubernetes: Pick<KubernetesApi, "nodes">,
  name: string,
): Promise<KubernetesNodeFacts> {
  const facts = await findNode(kubernetes, name);
  if (facts !== undefined) return facts;
  throw new UpgradeError("NODE_LEFT_KUBERNETES", { values: { node: name } });
}

/** The same, and undefined for a Node that was removed. */
export async function findNode(
  kubernetes: Pick<KubernetesApi, "nodes">,
  name: string,
): Promise<KubernetesNodeFacts | undefined> {
  return (await kubernetes.nodes()).find((node) => node.name === name);
}

/** Whether the Node is known to be gone: false if the Kubernetes API does not answer. */
export async function isDeleted(
  kubernetes: Pick<KubernetesApi, "nodes">,
  name: string,
): Promise<boolean> {
  try {
    return (await findNode(kubernetes, name)) === undefined;
  } catch (error) {
    if (error instanceof PortError) return false;
    throw error;
  }
}

/**
 * For a node that does not answer: a worker that has no Node either was removed, for example by an autoscaler.
 *
 * @throws UpgradeError NODE_LEFT_KUBERNETES.
 */
export async function throwIfDeleted(
  kubernetes: Pick<KubernetesApi, "nodes">,
  { kind, node }: Pick<UpgradeNode, "kind" | "node">,
): Promise<void> {
  if (kind === "upgrade-worker" && (await isDeleted(kubernetes, node)))
    throw new UpgradeError("NODE_LEFT_KUBERNETES", { values: { node } });
}
