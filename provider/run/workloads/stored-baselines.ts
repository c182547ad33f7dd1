import {
  type Amounts,
  baselineAnnotation,
  type ResourceHealth,
  type StoredBaseline,
  type WorkloadBaseline,
} from "../../model/fallback";
import { type Fields, fieldsOf, parseJson, textIn } from "../../model/fields";
import { metadataOf, parseQuantity } from "../../model/kubernetes-objects";
import { unlessPortError } from "../../ports";
import { hasUnverifiedAttempt } from "../../state/fallbacks";
import { withRetry } from "../../verify/wait-for";
import { isStateful, parseWorkloadKey } from "../../workloads/workload";
import type { RunState } from "../job/run-state";

export const emptyBaseline: WorkloadBaseline = { ready: {}, resources: {} };

/** Kubernetes allows 256 KiB for all annotations of a Node (apimachinery: TotalAnnotationSizeLimitB). */
const maxBytes = 128 * 1024;

export function hasStoredBaseline(
  run: Pick<RunState, "baselineAnnotations">,
  node: string,
): boolean {
  return run.baselineAnnotations.own.has(node);
}

/** What unfinished earlier runs expect of stateful workloads and custom resources, on any node. */
export function inheritedBaseline(run: RunState): WorkloadBaseline {
  return statefulPart([...run.baselineAnnotations.inherited.values()].reduce(merge, emptyBaseline));
}

export function holdsCopies(node: Fields): boolean {
  return "copies" in fieldsOf(parseJson(annotationText(node) ?? "{}"));
}

/**
 * The baseline in a Node's annotation. It includes the copies for Nodes that have since been deleted or replaced, so
 * a Node that `holdsCopies` needs `allNodes`.
 */
export function loadBaseline(
  run: RunState,
  node: Fields,
  allNodes: readonly Fields[],
): WorkloadBaseline | undefined {
  const { own, copies, uids, inherited } = run.baselineAnnotations;
  const name = metadataOf(node, "name");
  const isFirstRead = !uids.has(name);
  uids.set(name, metadataOf(node, "uid"));
  const text = annotationText(node);
  if (text === undefined) return undefined;
  const stored = fieldsOf(parseJson(text));
  let baseline = parseBaseline(stored);
  for (const [origin, value] of Object.entries(fieldsOf(stored["copies"]))) {
    const copy = { ...parseBaseline(fieldsOf(value)), uid: String(fieldsOf(value)["uid"]) };
    const live = allNodes.find((each) => metadataOf(each, "uid") === copy.uid);
    copies.delete(origin);
    if (live === undefined) baseline = merge(baseline, copy);
    // Otherwise the original counts, and a user may have removed it.
    else if (annotationText(live) !== undefined) copies.set(origin, { holder: name, copy });
  }
  own.set(name, baseline);
  if (isFirstRead) inherited.set(name, baseline);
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
    run.baselineAnnotations.own.set(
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
  const { copies, uids } = run.baselineAnnotations;
  const holder =
    copies.get(node)?.holder ??
    run.snapshot.nodes.find(({ name, role }) => role === "controlplane" && name !== node)?.name;
  if (holder === undefined) return;
  copies.set(node, { holder, copy: { uid: uids.get(node) ?? "", ready, health } });
  await write(run, holder);
}

/** Stores what a node is waiting for. A retry would otherwise find it broken at its start, and tolerate that. */
export async function storeAwaited(
  run: RunState,
  node: string,
  awaited: Partial<WorkloadBaseline>,
): Promise<void> {
  const { own } = run.baselineAnnotations;
  const stored = own.get(node) ?? emptyBaseline;
  const merged = merge(stored, awaited);
  if (JSON.stringify(merged) === JSON.stringify(stored)) return;
  own.set(node, merged);
  await write(run, node);
}

/** Removes the baselines of nodes that have recovered. A node whose own upgrade is unverified keeps its baseline. */
export async function clearBaselines(run: RunState, nodes: readonly string[]): Promise<void> {
  // The snapshot may be from before this run upgraded and verified the node.
  const kept = run.snapshot.nodes.filter(
    (node) => (hasUnverifiedAttempt(node) || node.fallback) && !run.progress.cleared.has(node.name),
  );
  for (const node of nodes) {
    if (kept.some(({ name }) => name === node) || !hasStoredBaseline(run, node)) continue;
    await releaseBaseline(run, node);
    await write(run, node);
  }
}

/** Removes the copy of a node's baseline. The node's own annotation loses it with the next write. */
export async function releaseBaseline(run: RunState, node: string): Promise<void> {
  const { own, copies } = run.baselineAnnotations;
  const holder = copies.get(node)?.holder;
  own.delete(node);
  copies.delete(node);
  if (holder !== undefined) await write(run, holder);
}

/** The annotation that a Node should have; null for none. Entries are dropped, with a warning, until it fits. */
export function baselinePatch(
  run: RunState,
  node: string,
  baseline: WorkloadBaseline | undefined = run.baselineAnnotations.own.get(node),
): Readonly<Record<string, string | null>> {
  const held = [...run.baselineAnnotations.copies].filter(([, { holder }]) => holder === node);
  if (baseline === undefined && held.length === 0) return { [baselineAnnotation]: null };
  const copies = Object.fromEntries(held.map(([origin, { copy }]) => [origin, copy]));
  const own = baseline ?? emptyBaseline;
  // Stateful workloads come first, so that they are dropped last.
  const ready = { ...statefulPart(own).ready, ...own.ready };
  const stored: StoredBaseline = { ...own, ready, ...(held.length > 0 && { copies }) };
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
