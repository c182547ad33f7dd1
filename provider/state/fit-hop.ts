// How a hop of any size is stored in the run record.
import { deflateRawSync, inflateRawSync } from "node:zlib";
import { fieldsOf, isFields } from "../model/fields";
import type { UnsteadyTemplate } from "../model/regression";
import type { BegunHop, ChangedNode } from "../model/unresolved";
import { isOnNode, leaveOnNodes } from "./recorded-nodes";
import { fitRegressions, storableRegression } from "./recorded-regressions";
import { fitRollouts } from "./recorded-rollouts";

/** A quarter of the run record. A hop up to this length is stored as readable JSON. */
const maxPlainLength = 16_384;
const maxPackedLength = 28_000;
const maxUnpackedBytes = 8 * 1024 * 1024;
/** For each list, once the hop does not fit even compressed. */
const maxListLength = 2_048;
const keptEntries = 32;

/** The fields that grow with the cluster. */
const lists = [
  "nodes",
  "onNodes",
  "regressions",
  "failingTemplates",
  "unsteadyTemplates",
  "rescuedTemplates",
  "earlierFailures",
  "declaredRepair",
  "excusedPdbs",
  "misconfigured",
  "kubernetes",
];

interface StoredHop extends Partial<BegunHop> {
  /** The fields in `lists`, compressed. */
  readonly packed?: string;
}

/** The stored form of a hop: the first of these that fits. Only the last ones lose facts, and say so. */
export function fitHop(whole: BegunHop): StoredHop {
  const hop = { ...whole, regressions: whole.regressions?.map(storableRegression) };
  const failing = new Set(hop.nodes.filter(hasVerdict));
  const complete = { ...hop, ...leaveOnNodes(hop, (each) => isOnNode(each) && !failing.has(each)) };
  const stored = toStored(complete);
  if (stored !== undefined) return stored;

  // When hundreds of nodes are rolled back, their Nodes keep the rest.
  const kept = new Set(byUrgency(hop.nodes).slice(0, keptEntries));
  const lean = { ...hop, ...leaveOnNodes(hop, (each) => !kept.has(each)) };
  return toStored(lean) ?? withFewerNodes(withShortLists(lean));
}

function hasVerdict({ rollback, hasFailed, isSuspect, kubelet }: ChangedNode): boolean {
  return (
    (rollback ?? hasFailed ?? isSuspect ?? kubelet?.rollback ?? kubelet?.hasFailed) !== undefined
  );
}

/** A rollback that may have been sent must never be sent again. Among equals, the newest entry comes first. */
function byUrgency(entries: readonly ChangedNode[]): readonly ChangedNode[] {
  const rank = (entry: ChangedNode): number =>
    [entry.rollback?.isRequested === true, hasVerdict(entry), true].indexOf(true);
  return entries.toReversed().toSorted((left, right) => rank(left) - rank(right));
}

/** Undefined if it is too long. */
function toStored(hop: BegunHop): StoredHop | undefined {
  if (JSON.stringify(hop).length <= maxPlainLength) return hop;

  const entries = Object.entries(hop);
  const text = JSON.stringify(Object.fromEntries(entries.filter(([key]) => lists.includes(key))));
  if (Buffer.byteLength(text) > maxUnpackedBytes) return undefined;
  const packed = {
    ...Object.fromEntries(entries.filter(([key]) => !lists.includes(key))),
    nodes: [],
    packed: deflateRawSync(text).toString("base64"),
  };
  return JSON.stringify(packed).length <= maxPackedLength ? packed : undefined;
}

/** Undoes the compression of `fitHop`. */
export function unpackHop(stored: unknown): unknown {
  if (!isFields(stored) || typeof stored["packed"] !== "string") return stored;
  try {
    const bytes = Buffer.from(stored["packed"], "base64");
    const text = inflateRawSync(bytes, { maxOutputLength: maxUnpackedBytes }).toString("utf8");
    return { ...stored, ...fieldsOf(JSON.parse(text)) };
  } catch {
    return { ...stored, isIncomplete: true };
  }
}

function withShortLists(hop: BegunHop): BegunHop {
  const { regressions, kubernetes, unsteadyTemplates, earlierFailures } = hop;
  const { workloads: _workloads, ...withoutWorkloads } = earlierFailures ?? {
    nodes: [],
    regressions: [],
  };
  return {
    ...hop,
    isIncomplete: true,
    regressions: regressions && fitRegressions(regressions),
    kubernetes: kubernetes && { ...kubernetes, rollouts: fitRollouts(kubernetes.rollouts) },
    unsteadyTemplates: unsteadyTemplates && fitUnsteady(unsteadyTemplates),
    // A part of this list would mean that the other templates have worked.
    failingTemplates: ifShort(hop.failingTemplates),
    // A part of it would make old failures look new. What is left out, the next job measures again.
    earlierFailures: earlierFailures && (ifShort(earlierFailures) ?? ifShort(withoutWorkloads)),
    declaredRepair: ifShort(hop.declaredRepair),
    excusedPdbs: ifShort(hop.excusedPdbs),
    rescuedTemplates: ifShort(hop.rescuedTemplates),
    misconfigured: ifShort(hop.misconfigured),
  };
}

function ifShort<Value>(value: Value): Value | undefined {
  return JSON.stringify(value ?? null).length <= maxListLength ? value : undefined;
}

/** Those that only flap are dropped first, and then those whose pods may show by themselves that they were broken. */
function fitUnsteady(all: readonly UnsteadyTemplate[]): readonly UnsteadyTemplate[] {
  const rank = (each: UnsteadyTemplate): number => {
    if (each.failsWithoutChange || each.hasFailedLate) return 0;
    if (each.runMs !== undefined) return 1;
    return each.wasBroken ? 2 : 3;
  };
  let length = 0;
  return all
    .toSorted((left, right) => rank(left) - rank(right))
    .filter((each) => {
      length += JSON.stringify(each).length;
      return length <= maxListLength;
    });
}

/** Halves the entries until the hop fits. */
function withFewerNodes(hop: BegunHop): StoredHop {
  const ranked = byUrgency(hop.nodes);
  for (let count = ranked.length; count > 0; count = Math.floor(count / 2)) {
    const kept = new Set(ranked.slice(0, count));
    const stored = toStored({ ...hop, nodes: hop.nodes.filter((each) => kept.has(each)) });
    if (stored !== undefined) return stored;
  }
  const { kind, to, from, upgrades, isUpgrade, isRepair, goal, failure } = hop;
  const essentials: StoredHop = {
    kind,
    to,
    from,
    upgrades,
    isUpgrade,
    isRepair,
    goal,
    failure,
    isIncomplete: true,
  };
  return toStored({ ...hop, nodes: [], onNodes: undefined }) ?? essentials;
}
