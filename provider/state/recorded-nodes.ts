// The entries of a hop's nodes. In a large cluster each Node keeps its own, and the run record lists their digests.
import { createHash } from "node:crypto";
import { z } from "zod";
import { patchKinds } from "../model/fallback";
import { parseJson } from "../model/fields";
import { getOrCreate } from "../model/memoize";
import { controlPlaneNames, type Node } from "../model/node";
import { pressureConditions } from "../model/pressure";
import {
  type BegunHop,
  type ChangedNode,
  endpointNames,
  type NetworkBaseline,
  type NodeBaseline,
  pathNames,
  type RecordedPatch,
  type RollbackRecord,
  type Verified,
} from "../model/unresolved";
import { inventorySchema } from "./inventory-schema";
import {
  flag,
  names,
  orAbsent,
  type ShapeOf,
  template,
  validItems,
  version,
  word,
} from "./lenient-schemas";

const baseline = z.object({
  at: z.int(),
  bootId: word,
  network: orAbsent(
    z.object({
      servers: names,
      peers: names,
      templates: names,
      usesEndpoint: orAbsent(z.literal(true)),
    } satisfies ShapeOf<NetworkBaseline>),
  ),
  fromPods: orAbsent(z.object({ paths: validItems(z.enum(pathNames)), targets: names })),
  inventory: orAbsent(inventorySchema),
  pressure: orAbsent(validItems(z.enum(pressureConditions))),
  endpoints: orAbsent(validItems(z.enum(endpointNames))),
} satisfies ShapeOf<NodeBaseline>);

const changedNodeSchema = z.object({
  node: word,
  isControlPlane: flag,
  from: version,
  image: z.string(),
  staged: orAbsent(
    z.object({ fields: z.string().max(1_024), previous: orAbsent(z.string().max(4_096)) }),
  ),
  configuration: orAbsent(word),
  etcd: orAbsent(z.object({ from: version, to: version })),
  schematic: orAbsent(word),
  extensions: orAbsent(validItems(z.string())),
  systemUuid: orAbsent(word),
  nodeId: orAbsent(word),
  hasFailed: orAbsent(z.literal(true)),
  isSuspect: orAbsent(z.literal(true)),
  verified: orAbsent(
    z.object({
      at: orAbsent(z.int()),
      bootId: word,
      systemUuid: z.string().max(256),
      unhealthy: validItems(template),
    } satisfies ShapeOf<Verified>),
  ),
  before: orAbsent(baseline),
  copy: orAbsent(z.string().max(64)),
  reversibleWith: orAbsent(z.string().max(256)),
  rollback: orAbsent(
    z.object({
      code: word,
      bootId: word,
      version,
      configuration: orAbsent(word),
      hasPassed: z.boolean(),
      isRequested: z.boolean(),
    } satisfies ShapeOf<RollbackRecord>),
  ),
} satisfies ShapeOf<Omit<ChangedNode, "patched" | "kubelet">>);

const tag = z.string().regex(/^\w[\w.-]{0,127}(?:@sha\d{3}:[0-9a-f]{64,128})?$/);

export const patchedNodeSchema = changedNodeSchema.extend({
  patched: z.object({
    kind: z.enum(patchKinds),
    previousTags: z.partialRecord(z.enum(["kubelet", ...controlPlaneNames]), tag),
    pressure: orAbsent(z.array(z.enum(pressureConditions))),
    isWatched: orAbsent(z.literal(true)),
    isApplied: orAbsent(z.literal(true)),
  } satisfies ShapeOf<RecordedPatch>),
});

const kubelet = patchedNodeSchema.pick({
  from: true,
  patched: true,
  hasFailed: true,
  rollback: true,
});

export const entrySchema = z.union([
  patchedNodeSchema,
  changedNodeSchema.extend({ kubelet: orAbsent(kubelet) }),
]);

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
export function dueCopies(entries: readonly ChangedNode[]): readonly NodeCopy[] {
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
