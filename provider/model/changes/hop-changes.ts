// Reads and writes the changes of a hop as one list. The run record has three lists of entries, and keeps a kubelet in `nodes`
// during a Kubernetes hop, then in `kubernetes.kubelets`, and in the entry of its node's boot once that has begun.
import { getOrCreate } from "../memoize";
import type { BegunHop, ChangedNode, RecordedPatch } from "../unresolved";
import type { Version } from "../version";
import { type NodeChange, type PatchPart, recordedParts } from "./parts";

/** The node, what it had before, and the state of the change: `verified`, `hasFailed`, `isSuspect` and `rollback`. */
export type RecordedChange = Omit<ChangedNode, "kubelet">;

interface BootChange extends RecordedChange {
  readonly kind: "boot";
  readonly to: Version;
  readonly parts: NodeChange;
}

export interface PatchChange extends RecordedChange {
  readonly kind: PatchPart["kind"];
  readonly to: Version;
  readonly parts: readonly [PatchPart];
  readonly patched: RecordedPatch;
}

/** What a run has begun to change on one node. A node has at most one of each kind. */
export type Change = BootChange | PatchChange;

interface Decoded {
  readonly all: readonly Change[];
  readonly own: readonly Change[];
}

/** A hop is immutable, and every poll reads its changes. */
const decoded = new WeakMap<BegunHop, Decoded>();

function decode(hop: BegunHop): Decoded {
  return getOrCreate(decoded, hop, () => {
    const { controlPlane = [], kubelets = [] } = hop.kubernetes ?? {};
    const deferred = hop.kind === "talos" ? [...kubelets, ...hop.nodes.flatMap(kubeletIn)] : [];
    const toChanges = (entries: readonly ChangedNode[]): Change[] =>
      entries.map((entry) => toChange(entry, hop));
    const own = toChanges(hop.nodes);
    return { own, all: [...toChanges(controlPlane), ...toChanges(deferred), ...own] };
  });
}

function kubeletIn({
  node,
  isControlPlane,
  systemUuid,
  nodeId,
  kubelet,
}: ChangedNode): RecordedChange[] {
  return kubelet ? [{ node, isControlPlane, systemUuid, nodeId, image: "", ...kubelet }] : [];
}

export function toChange({ kubelet: _kubelet, ...facts }: ChangedNode, hop: BegunHop): Change {
  const { patched, from } = facts;
  if (patched === undefined)
    return { ...facts, kind: "boot", to: hop.to, parts: recordedParts(facts, hop.to) };
  const { kind, previousTags } = patched;
  const { to } = hop.kubernetes ?? hop;
  return { ...facts, kind, to, patched, parts: [{ kind, from, to, previousTags }] };
}

/** The patches of the control plane, then the kubelets, and then the boots, each oldest first. */
export function allChanges(hop: BegunHop | undefined): readonly Change[] {
  return hop === undefined ? [] : decode(hop).all;
}

/** What the hop takes from node to node, oldest first: kubelets in a Kubernetes hop, and boots in any other. */
export function ownChanges(hop: BegunHop | undefined): readonly Change[] {
  return hop === undefined ? [] : decode(hop).own;
}

/** The patches of one kind that the hop has made, or that the hop before has left to it, oldest first. */
export function patchChanges(
  hop: BegunHop | undefined,
  kind: PatchPart["kind"],
): readonly PatchChange[] {
  return allChanges(hop).filter((change): change is PatchChange => change.kind === kind);
}

/** The kubelets that a Talos hop has changed or has found changed, oldest first. */
export function kubeletsOfTalosHop(hop: BegunHop | undefined): readonly PatchChange[] {
  return hop?.kind === "talos" ? patchChanges(hop, "kubelet") : [];
}

/** Whether a Talos hop has failed on a node whose new kubelet may be the cause, and no test has decided that. */
export function hasSuspectKubelets(hop: BegunHop | undefined): boolean {
  return kubeletsOfTalosHop(hop).some(({ hasFailed }) => hasFailed);
}

/** Selects the changes of one kind on these nodes. */
interface ChangeSelection {
  readonly kind: Change["kind"];
  readonly nodes: readonly string[];
}

/** The hop with other facts about the selected changes, or with undefined, without them. */
export function withChanges(
  hop: BegunHop,
  { kind, nodes }: ChangeSelection,
  facts: Partial<RecordedChange> | undefined,
): BegunHop {
  const names = new Set(nodes);
  const update = (entry: ChangedNode): ChangedNode | readonly [] => {
    if (!names.has(entry.node)) return entry;
    if ((entry.patched?.kind ?? "boot") === kind) return facts ? { ...entry, ...facts } : [];
    if (kind !== "kubelet" || entry.kubelet === undefined) return entry;
    const { patched = entry.kubelet.patched } = facts ?? {};
    return { ...entry, kubelet: facts && { ...entry.kubelet, ...facts, patched } };
  };
  const { kubernetes } = hop;
  return {
    ...hop,
    nodes: hop.nodes.flatMap(update),
    kubernetes: kubernetes && {
      ...kubernetes,
      controlPlane: kubernetes.controlPlane.flatMap(update),
      kubelets: kubernetes.kubelets?.flatMap(update),
    },
  };
}

/** The hop after a run has failed on its own change of these nodes. */
export function withFailedNodes(hop: BegunHop, failed: readonly string[]): BegunHop {
  const nodes = hop.nodes.map((entry): ChangedNode =>
    failed.includes(entry.node) ? { ...entry, hasFailed: true } : entry,
  );
  return { ...hop, nodes };
}

/**
 * The Talos hop with a kubelet whose patch begins. Its node gets an entry only with the installation, so that no failure of
 * the kubelet counts against Talos.
 */
export function withDeferredKubelet(hop: BegunHop, kubelet: RecordedChange): BegunHop {
  const others = withChanges(hop, { kind: "kubelet", nodes: [kubelet.node] }, undefined);
  const { kubernetes } = others;
  const kubelets = [...(kubernetes?.kubelets ?? []), kubelet];
  return { ...others, kubernetes: kubernetes && { ...kubernetes, kubelets } };
}
