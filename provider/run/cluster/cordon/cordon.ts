import { UpgradeError } from "../../../errors/upgrade-error";
import { cordonAnnotation, talosCordonAnnotation, ownExclusionKeys } from "../../../model/node";
import type { UpgradeNode } from "../../../model/plan";
import {
  type KubernetesApi,
  type KubernetesNodeFacts,
  type Ports,
  unlessPortError,
  type MetadataPatch,
} from "../../../ports";
import { withRetry } from "../../../verify/wait-for";
import { scaleDownProtection, withoutScaleDownProtection } from "./autoscalers";
import { isSingleNode } from "../../../disruption/assess-node";
import { watched } from "../../../ports/requests";

const restoreDeadlineMs = 300_000;
const intervalMs = 2_000;

interface Restoration {
  /** False if the run left the node schedulable, so that a cordon is somebody else's. */
  readonly wasCordoned?: boolean;
  /** Whether the protection from autoscalers outlasts the cordon, until `releaseWorkers`. */
  readonly staysProtected?: boolean | undefined;
}

/**
 * Removes the cordon annotation and restores the node's original state. Manual changes are respected: an uncordoned
 * node stays uncordoned, a node without the annotation is left alone, and an annotation set to `true` keeps the cordon.
 * In every case, the same patch returns the node to the load balancers.
 *
 * @throws UpgradeError CORDON_NOT_RESTORED if the Kubernetes API does not accept the change in time.
 */
export async function restoreCordon(
  ports: Ports,
  node: string,
  restoration: Restoration = {},
): Promise<void> {
  await withRetry(ports, {
    node,
    what: "its cordon to be restored",
    deadlineMs: restoreDeadlineMs,
    intervalMs,
    request: () => restoreOnce(ports, node, restoration),
    error: (reason) => new UpgradeError("CORDON_NOT_RESTORED", { values: { node, reason } }),
  });
}

/**
 * Cordons the node, and saves its original state in an annotation, so that a later run can restore it if this one is
 * killed. A worker is also protected from autoscalers. Returns whether the node is now unschedulable.
 */
export async function cordon(ports: Ports, node: string): Promise<boolean> {
  const isCordoned = await withRetry(ports, {
    node,
    what: "it to be cordoned",
    request: () => cordonOnce(ports, node),
  });
  if (isCordoned) ports.reporter.emit({ kind: "status", node, text: "cordoned" });
  return isCordoned;
}

/** A single node only gets the annotation, from which a later run learns that its upgrade was interrupted. */
async function cordonOnce(ports: Ports, node: string): Promise<boolean> {
  const isAlone = await hasSingleNode(ports.kubernetes);
  const facts = await readNode(ports.kubernetes, node);
  const wasCordonedByTalos = facts.annotations[talosCordonAnnotation] !== undefined;
  const original =
    facts.annotations[cordonAnnotation] ?? String(facts.unschedulable && !wasCordonedByTalos);
  const unschedulable = facts.unschedulable || !isAlone;
  await ports.kubernetes.patchNode(node, {
    unschedulable,
    annotations: { [cordonAnnotation]: original, ...scaleDownProtection(facts) },
  });
  return unschedulable;
}

async function restoreOnce(
  ports: Ports,
  node: string,
  { wasCordoned = true, staysProtected }: Restoration,
): Promise<void> {
  const facts = await findNode(ports.kubernetes, node);
  if (facts === undefined) return;
  const original = facts.annotations[cordonAnnotation];
  const restored = staysProtected ? {} : withoutScaleDownProtection(facts);
  const labels = withoutExclusion(facts);
  if (original === undefined) {
    if (labels !== undefined || Object.keys(restored).length > 0)
      await ports.kubernetes.annotateNode(node, restored, labels);
    return;
  }
  const isUsersCordon = !wasCordoned && facts.annotations[talosCordonAnnotation] === undefined;
  // A node that was uncordoned meanwhile stays schedulable.
  const unschedulable = facts.unschedulable && (original === "true" || isUsersCordon);
  const annotations = { [cordonAnnotation]: null, ...restored };
  // An unchanged `unschedulable` is not written, so that a concurrent change to it is not overwritten.
  if (unschedulable === facts.unschedulable)
    await ports.kubernetes.annotateNode(node, annotations, labels);
  else await ports.kubernetes.patchNode(node, { unschedulable, annotations, labels });
  const kept = isUsersCordon ? "still cordoned" : "still cordoned, as it was before";
  const state = unschedulable ? kept : "schedulable again";
  ports.reporter.emit({ kind: "status", node, text: state });
}

/** Undoes `withdrawTraffic`. A label that someone else has set is kept. */
export function withoutExclusion({ labels }: KubernetesNodeFacts): MetadataPatch | undefined {
  const keys = ownExclusionKeys(labels);
  return keys.length === 0 ? undefined : Object.fromEntries(keys.map((key) => [key, null]));
}

/** A single node goes down without a drain, so that is confirmed live. Throws PortError. */
export async function hasSingleNode(kubernetes: KubernetesApi): Promise<boolean> {
  return isSingleNode(await watched(kubernetes).nodes()) && isSingleNode(await kubernetes.nodes());
}

/** Reads a Node. Throws UpgradeError NODE_LEFT_KUBERNETES if it was deleted, PortError if the request fails. */
export async function readNode(
  kubernetes: Pick<KubernetesApi, "nodes">,
  name: string,
): Promise<KubernetesNodeFacts> {
  const facts = await findNode(kubernetes, name);
  if (facts !== undefined) return facts;
  throw new UpgradeError("NODE_LEFT_KUBERNETES", { values: { node: name } });
}

/** Like `readNode`, but returns undefined for a deleted Node. */
export async function findNode(
  kubernetes: Pick<KubernetesApi, "nodes">,
  name: string,
): Promise<KubernetesNodeFacts | undefined> {
  return (await kubernetes.nodes(name)).find((node) => node.name === name);
}

/** Whether the Node is known to be deleted. False if the Kubernetes API is unreachable. */
export async function isDeleted(
  kubernetes: Pick<KubernetesApi, "nodes">,
  name: string,
): Promise<boolean> {
  const nodes = await unlessPortError(kubernetes.nodes(name));
  return nodes?.every((node) => node.name !== name) ?? false;
}

/**
 * Call for an unreachable node. A worker whose Node is gone too was removed, for example by an autoscaler.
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
