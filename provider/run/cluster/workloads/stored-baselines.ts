import {
  type Amounts,
  baselineAnnotation,
  type ResourceHealth,
  type StoredBaseline,
  type WorkloadBaseline,
} from "../../../model/fallback";
import { type Fields, fieldsOf, parseJson, textIn } from "../../../model/fields";
import { metadataOf, parseQuantity } from "../../../model/kubernetes-objects";
import { unlessPortError } from "../../../ports";
import { hasUnverifiedAttempt } from "../../../state/fallbacks";
import { withRetry } from "../../../verify/wait-for";
import { isStateful, parseWorkloadKey } from "../../../workloads/workload";
import type { RunState } from "../../job/run-state";

export const emptyBaseline: WorkloadBaseline = { ready: {}, resources: {} };

/** Kubernetes allows 256 KiB for all annotations of a Node (apimachinery: TotalAnnotationSizeLimitB). */
const maxBytes = 128 * 1024;

export function hasStoredBaseline(
  run: Pick<RunState, "baselineAnnotations">,
  node: string,
): boolean {
  return run.baselineAnnotations.of(node) !== undefined;
}

/** What unfinished earlier runs expect of stateful workloads and custom resources, on any node. */
export function inheritedBaseline(run: Pick<RunState, "baselineAnnotations">): WorkloadBaseline {
  return statefulPart(run.baselineAnnotations.inherited.reduce(merge, emptyBaseline));
}

export function holdsCopies(node: Fields): boolean {
  return "copies" in fieldsOf(parseJson(annotationText(node) ?? "{}"));
}

/**
 * The baseline in a Node's annotation. It includes the copies for Nodes that have since been deleted or replaced, so
 * a Node that `holdsCopies` needs `allNodes`.
 */
export function loadBaseline(
  { baselineAnnotations: annotations }: Pick<RunState, "baselineAnnotations">,
  node: Fields,
  allNodes: readonly Fields[],
): WorkloadBaseline | undefined {
  const [name, uid] = [metadataOf(node, "name"), metadataOf(node, "uid")];
  const text = annotationText(node);
  if (text === undefined) {
    annotations.noteRead(name, uid, undefined);
    return undefined;
  }
  const stored = fieldsOf(parseJson(text));
  let baseline = parseBaseline(stored);
  for (const [origin, value] of Object.entries(fieldsOf(stored["copies"]))) {
    const copy = { ...parseBaseline(fieldsOf(value)), uid: String(fieldsOf(value)["uid"]) };
    const live = allNodes.find((each) => metadataOf(each, "uid") === copy.uid);
    annotations.dropCopy(origin);
    if (live === undefined) baseline = merge(baseline, copy);
    // Otherwise the original counts, and a user may have removed it.
    else if (annotationText(live) !== undefined) annotations.setCopy(origin, name, copy);
  }
  annotations.noteRead(name, uid, baseline);
  return baseline;
}

function annotationText({ metadata }: Fields): string | undefined {
  const value = fieldsOf(fieldsOf(metadata)["annotations"])[baselineAnnotation];
  return value === undefined ? undefined : (textIn(value) ?? "");
}

/**
 * Writes the baselines to the Nodes. Otherwise, after a failure or a kill, the next run would take what this one has
 * broken for broken before.
 *
 * @throws UpgradeError CLUSTER_CALL_FAILED, LEASE_LOST, like every function here that writes.
 */
export async function storeBaselines(run: RunState, nodes: readonly string[]): Promise<void> {
  for (const node of nodes) {
    run.baselineAnnotations.replace(
      node,
      run.progress.workloadBaselines.get(node) ?? emptyBaseline,
    );
    await write(run, node);
  }
}

/**
 * Call before the first eviction from a node. If it has stateful pods, stores its baseline, and a copy on a
 * control-plane Node, since an autoscaler may delete the drained one. The next run would otherwise not know what is
 * recovering, and take down another member.
 */
export async function storeBeforeEviction(run: RunState, node: string): Promise<void> {
  const { ready, health } = statefulPart(run.progress.workloadBaselines.get(node) ?? emptyBaseline);
  if (health === undefined && Object.keys(ready).length === 0) return;
  await storeBaselines(run, [node]);
  const holder =
    run.baselineAnnotations.holderOf(node) ??
    run.snapshot.nodes.find(({ name, role }) => role === "controlplane" && name !== node)?.name;
  if (holder === undefined) return;
  run.baselineAnnotations.setCopy(node, holder, { ready, health });
  await write(run, holder);
}

/** Stores what a node is waiting for. A retry would otherwise find it broken at its start, and tolerate that. */
export async function storeAwaited(
  run: RunState,
  node: string,
  awaited: Partial<WorkloadBaseline>,
): Promise<void> {
  const stored = run.baselineAnnotations.of(node) ?? emptyBaseline;
  const merged = merge(stored, awaited);
  if (JSON.stringify(merged) === JSON.stringify(stored)) return;
  run.baselineAnnotations.replace(node, merged);
  await write(run, node);
}

/** Removes the baselines of nodes that have recovered. A node whose own upgrade is unverified keeps its baseline. */
export async function clearBaselines(run: RunState, nodes: readonly string[]): Promise<void> {
  // The snapshot may be from before this run upgraded and verified the node.
  const kept = run.snapshot.nodes.filter(
    (node) =>
      (hasUnverifiedAttempt(node) || node.fallback) &&
      !run.progress.fallbacks.cleared.has(node.name),
  );
  for (const node of nodes) {
    if (kept.some(({ name }) => name === node) || !hasStoredBaseline(run, node)) continue;
    await releaseBaseline(run, node);
    await write(run, node);
  }
}

/** Removes the copy of a node's baseline. The node's own annotation loses it with the next write. */
export async function releaseBaseline(run: RunState, node: string): Promise<void> {
  const holder = run.baselineAnnotations.holderOf(node);
  run.baselineAnnotations.release(node);
  if (holder !== undefined) await write(run, holder);
}

/** The annotation that a Node should have; null for none. Entries are dropped, with a warning, until it fits. */
export function baselinePatch(
  run: RunState,
  node: string,
  baseline: WorkloadBaseline | undefined = run.baselineAnnotations.of(node),
): Readonly<Record<string, string | null>> {
  const copies = run.baselineAnnotations.copiesOn(node);
  const hasCopies = Object.keys(copies).length > 0;
  if (baseline === undefined && !hasCopies) return { [baselineAnnotation]: null };
  const own = baseline ?? emptyBaseline;
  // Stateful workloads come first, so that they are dropped last.
  const ready = { ...statefulPart(own).ready, ...own.ready };
  const stored: StoredBaseline = { ...own, ready, ...(hasCopies && { copies }) };
  let text = JSON.stringify(stored);
  if (Buffer.byteLength(text) > maxBytes)
    run.ports.reporter.warn(
      `${node}: its workload baseline is too large for an annotation. If this run is interrupted, the next one waits for only a part of it.`,
    );
  for (let entries = 2_048; Buffer.byteLength(text) > maxBytes; entries /= 2)
    text = JSON.stringify(stored, (_, value: unknown) => truncate(value, entries));
  return { [baselineAnnotation]: text };
}

function truncate(value: unknown, entries: number): unknown {
  if (Array.isArray(value)) return value.slice(0, entries);
  if (typeof value !== "object" || value === null) return value;
  return Object.fromEntries(Object.entries(value).slice(0, entries));
}

function write(run: RunState, node: string): Promise<void> {
  const request = (): Promise<void> =>
    unlessPortError(run.ports.kubernetes.annotateNode(node, baselinePatch(run, node)), "not-found");
  const what = "its annotations to be updated";
  return run.baselineAnnotations.queue(() => withRetry(run.ports, { node, what, request }));
}

/** Where both have an entry, the second counts. */
export function merge(
  first: WorkloadBaseline,
  second: Partial<WorkloadBaseline>,
): WorkloadBaseline {
  const health = { ...first.health, ...second.health };
  return {
    ready: { ...first.ready, ...second.ready },
    resources: { ...first.resources, ...second.resources },
    ...(Object.keys(health).length > 0 && { health }),
  };
}

function statefulPart({ ready, health }: WorkloadBaseline): WorkloadBaseline {
  const stateful = Object.entries(ready).filter(([key]) => isStateful(parseWorkloadKey(key)));
  return merge(emptyBaseline, { ready: Object.fromEntries(stateful), health });
}

function parseBaseline({ ready, resources, health }: Fields): WorkloadBaseline {
  const parsed = { ready: parseAmounts(ready), resources: parseAmounts(resources) };
  return merge(parsed, { health: parseHealth(health) });
}

function parseHealth(health: unknown): ResourceHealth {
  const entries = Object.entries(fieldsOf(health)).flatMap(([key, signals]) =>
    Array.isArray(signals) ? [[key, signals.map(String)] as const] : [],
  );
  return Object.fromEntries(entries);
}

/**
 * Resources that are never compared. The kubelet stops reporting attachable volumes when a CSI driver takes them over.
 * Koordinator, Volcano, Katalyst and Crane compute the others from the node's current load.
 */
const knownToVary =
  /^(?:attachable-volumes-|(?:kubernetes\.io|koordinator\.sh)\/(?:batch|mid)-|resource\.katalyst\.kubewharf\.io\/reclaimed_|gocrane\.io\/)/;

export function parseAmounts(quantities: unknown): Amounts {
  const amounts = Object.entries(fieldsOf(quantities))
    .filter(([name]) => !knownToVary.test(name))
    .map(([name, value]) => [name, parseQuantity(String(value)) ?? 0] as const);
  return Object.fromEntries(amounts.filter(([, amount]) => amount > 0));
}
