// The entries of a hop's nodes. In a large cluster each Node keeps its own, and the run record lists their digests.
import { createHash } from "node:crypto";
import { parseJson } from "../model/fields";
import { getOrCreate } from "../model/memoize";
import type { Node } from "../model/node";
import { entrySchema } from "../model/record/entry-schema";
import type { BegunHop, ChangedNode } from "../model/unresolved";

/** Above this length, the entries would leave the hop's other lists too little room. */
const maxRecordedLength = 12_000;
/** Their turns may not have ended, so their entries still change. */
const newestCount = 4;
const maxCopyLength = 65_536;
const inRecord = "-";

/** The value of a Node's `changeAnnotation`. */
export interface NodeCopy {
  readonly node: string;
  readonly text: string;
  readonly digest: string;
}

/** Every write of the record needs those of all entries, which are immutable. */
const copies = new WeakMap<ChangedNode, NodeCopy>();

function copyOf(entry: ChangedNode): NodeCopy {
  return getOrCreate(copies, entry, () => {
    // The schema orders the keys, so an entry that was read back has the same text.
    const text = JSON.stringify(entrySchema.safeParse({ ...entry, copy: undefined }).data ?? {});
    return { node: entry.node, text, digest: digestOf(text) };
  });
}

/** A kubelet may annotate its own Node, so only a copy whose digest is in the run record counts. */
function digestOf(text: string): string {
  return createHash("sha256").update(text).digest("base64url").slice(0, 11);
}

/** Whether the entry's Node has all of it. */
export function isOnNode(entry: ChangedNode): boolean {
  return entry.copy !== undefined && entry.copy === copyOf(entry).digest;
}

/** What must be written to Nodes, so that the run record need not hold it. Empty in a small cluster. */
export function dueCopies(hop: Pick<BegunHop, "nodes"> | undefined): readonly NodeCopy[] {
  const entries = hop?.nodes ?? [];
  const isLarge =
    entries.some(({ copy }) => copy !== undefined) ||
    JSON.stringify(entries).length > maxRecordedLength;
  return (isLarge ? entries.slice(0, -newestCount) : [])
    .filter((entry) => !isOnNode(entry))
    .map(copyOf);
}

type HopNodes = Pick<BegunHop, "nodes" | "onNodes">;

/** Replaces the selected entries with the digests of their copies. One without a copy stays. */
export function leaveOnNodes(
  { nodes, onNodes = [] }: HopNodes,
  isSelected: (entry: ChangedNode) => boolean,
): HopNodes {
  const positions = nodes.map((entry) => (isSelected(entry) ? entry.copy : undefined) ?? inRecord);
  const all = [...onNodes.filter((each) => each !== inRecord), ...positions];
  return {
    nodes: nodes.filter((_, index) => positions[index] === inRecord),
    onNodes: all.some((each) => each !== inRecord) ? all : undefined,
  };
}

/** The hop with the entries that its Nodes keep. `onNodes` then lists those that were not found, as on a Node that is down. */
export function withEntriesOfNodes(
  hop: BegunHop,
  live: readonly Pick<Node, "name" | "storedChange">[],
): BegunHop {
  if (hop.onNodes === undefined) return hop;
  const found = new Map(live.flatMap(readCopy).map((entry) => [entry.copy, entry]));
  const recorded = [...hop.nodes];
  const nodes = hop.onNodes.flatMap(
    (each) => (each === inRecord ? recorded.shift() : found.get(each)) ?? [],
  );
  const missing = hop.onNodes.filter((each) => each !== inRecord && !found.has(each));
  // A node that has been changed again has a newer entry.
  const newest = new Map([...nodes, ...recorded].map((entry) => [entry.node, entry]));
  return { ...hop, nodes: [...newest.values()], onNodes: missing.length > 0 ? missing : undefined };
}

function readCopy({ name, storedChange }: Pick<Node, "name" | "storedChange">): ChangedNode[] {
  if (storedChange === undefined || storedChange.length > maxCopyLength) return [];
  const { data } = entrySchema.safeParse(parseJson(storedChange));
  return data?.node === name ? [{ ...data, copy: digestOf(storedChange) }] : [];
}
