import {
  attemptMark,
  type Fallback,
  type FallbackKind,
  fallbackKinds,
  fallbackMark,
  type UpgradeAttempt,
} from "../model/fallback";
import { fieldsOf, parseJson, textIn } from "../model/fields";
import { extensionsWithout, installerContents, runsImage } from "../model/images";
import type { Node } from "../model/node";
import { type NodesOf, unreadNodes } from "../model/snapshot";
import { parseBuildVersion } from "../model/version";
import type { MarkedNode } from "./lease-record";

/** A fallback that the node has not overcome. */
export interface StandingFallback extends Fallback {
  /**
   * Nothing but the record of a run tells of it: it holds plans back until it is lifted by name, and changes nothing
   * else of them.
   */
  readonly isHint?: true;
}

/** What tells of fallbacks beside the marks on the Nodes. */
export interface FallbackSources {
  /** Those in Pulumi's state. */
  readonly stored?: readonly Fallback[] | undefined;
  /** Nodes in the records of runs. */
  readonly recorded?: readonly MarkedNode[];
}

/**
 * Every fallback that counts, sorted by node: as the mark on its Node tells, else as the state does, else as the record
 * of a run. A node that left the cluster has none.
 */
export function standingFallbacks(
  snapshot: NodesOf,
  { stored = [], recorded = [] }: FallbackSources = {},
): readonly StandingFallback[] {
  const inState = new Map(stored.map((fallback) => [fallback.node, fallback]));
  const inRecords = new Map(recorded.map((marked) => [marked.node, marked]));
  const seen = snapshot.nodes.map((node) => {
    const told = node.fallback ?? inState.get(node.name);
    if (told !== undefined && !hasOvercome(node, told)) return told;
    return hintOf(recordedFallback(inRecords.get(node.name), node));
  });
  const unseen = unreadNodes(snapshot).map(
    ({ name }) => inState.get(name) ?? hintOf(lastFallback(inRecords.get(name))),
  );
  return [...seen, ...unseen]
    .filter((fallback) => fallback !== undefined)
    .toSorted((left, right) => (left.node < right.node ? -1 : 1));
}

function hintOf(fallback: Fallback | undefined): StandingFallback | undefined {
  return fallback && { ...fallback, isHint: true };
}

/**
 * Of use where the marks are gone, as with a Node that was deleted and came back by itself: what stands on the Node is
 * newer.
 */
function recordedFallback(marked: MarkedNode | undefined, node: Node): Fallback | undefined {
  if (marked === undefined || (node.attempt ?? node.fallback) !== undefined) return undefined;
  const attempt = readAttempt(marked.attempt);
  const judged = attempt === undefined ? undefined : judgeAttempt(attempt, node);
  if (judged?.kind === "fell-back") return judged.fallback;
  if (judged?.kind === "booted") return undefined;
  const fallback = lastFallback(marked);
  if (fallback === undefined || hasMovedOn(node, fallback)) return undefined;
  return hasOvercome(node, fallback) ? undefined : fallback;
}

/** One of an unknown image would hold the node back from any: that much no record may decide. */
function lastFallback(marked: MarkedNode | undefined): Fallback | undefined {
  const fallback = marked && readFallback(marked.node, marked.fallback);
  return fallback?.image === "" ? undefined : fallback;
}

/**
 * It runs neither the Talos from before nor the one that it did not come back with: it has booted another image since.
 */
function hasMovedOn(node: Node, { from, image, bootId }: Fallback): boolean {
  const { version } = installerContents(image);
  if (from === undefined || version === undefined || node.bootId === bootId) return false;
  return node.talosVersion !== from && node.talosVersion !== version;
}

/**
 * Whether only the record holds what is open about the node: it fell back, or its attempt has no end that could be
 * seen.
 */
export function isOpen(marked: MarkedNode, snapshot: NodesOf): boolean {
  const node = snapshot.nodes.find(({ name }) => name === marked.node);
  if (node === undefined) {
    const isUnread = unreadNodes(snapshot).some(({ name }) => name === marked.node);
    return isUnread && lastFallback(marked) !== undefined;
  }
  if (recordedFallback(marked, node) !== undefined) return true;
  const attempt = readAttempt(marked.attempt);
  if (attempt === undefined || node.attempt !== undefined) return false;
  return judgeAttempt(attempt, node).kind === "not-booted";
}

/** The node runs what its record names, with the extensions that it had lost, or was only out of sight. */
export function hasOvercome(node: Node, fallback: Fallback): boolean {
  if (hasNeverLeft(node, fallback)) return true;
  return runsImage(node, fallback.image) && !lacksExtensions(node, fallback);
}

/** Still in the boot that it was told to leave: the way to it was cut, and it has not tried the image at all. */
function hasNeverLeft({ bootId }: Pick<Node, "bootId">, fallback: Fallback): boolean {
  return fallback.kind === "not-back" && fallback.bootId !== "" && fallback.bootId === bootId;
}

/**
 * Version and schematic do not tell that extensions are missing; the names do. Where they were lost and no names kept,
 * nothing proves that they are back.
 */
export function lacksExtensions(node: Pick<Node, "extensions">, fallback: Fallback): boolean {
  if (fallback.extensions === undefined) return fallback.kind === "lost-extensions";
  return missingExtensions(node, fallback.extensions).length > 0;
}

/** Those of the names that the node does not run. */
export function missingExtensions(
  { extensions }: Pick<Node, "extensions">,
  names: readonly string[],
): readonly string[] {
  const runs = extensions.map(({ name }) => name);
  return extensionsWithout(names, runs);
}

type BootedNode = Pick<
  Node,
  "name" | "bootId" | "stage" | "talosVersion" | "schematic" | "extensions"
>;

/**
 * How a node came back from earlier upgrades of ours, as its annotations tell. An attempt whose end no run has seen is
 * newer than a recorded fallback: what became of it counts.
 */
export function readMarks(
  annotations: Readonly<Record<string, string>>,
  node: BootedNode,
): Pick<Node, "fallback" | "attempt"> {
  const recorded = readFallback(node.name, annotations[fallbackMark]);
  const attempt = readAttempt(annotations[attemptMark]);
  if (attempt === undefined) return { fallback: recorded };
  const judged = judgeAttempt(attempt, node);
  switch (judged.kind) {
    case "not-booted":
      return { fallback: recorded, attempt };
    case "booted":
      return { fallback: undefined, attempt };
    case "fell-back":
      return { fallback: judged.fallback, attempt };
  }
}

/** The attempt that a Node's annotation tells; undefined where there is none or where it cannot be read. */
export function readAttempt(mark: string | undefined): UpgradeAttempt | undefined {
  if (mark === undefined) return undefined;
  const { image, bootId, schematic, extensions } = fieldsOf(parseJson(mark));
  if (typeof image !== "string" || typeof bootId !== "string") return undefined;
  return {
    image,
    bootId,
    ...(typeof schematic === "string" ? { schematic } : {}),
    ...(Array.isArray(extensions) ? { extensions: extensions.filter(isText) } : {}),
  };
}

/** What an attempt says about a node. */
type JudgedAttempt =
  /** Still in the boot before: nothing is known yet. */
  | { readonly kind: "not-booted" }
  | { readonly kind: "booted" }
  | { readonly kind: "fell-back"; readonly fallback: Fallback };

/**
 * How a node came back from an attempt whose end no run has seen. An image that does not tell its version is taken as
 * booted.
 */
function judgeAttempt(attempt: UpgradeAttempt, node: BootedNode): JudgedAttempt {
  const { image, bootId } = attempt;
  if (node.bootId === bootId || node.bootId === "") return { kind: "not-booted" };
  const { version } = installerContents(image);
  if (version === undefined || runsImage(node, image)) return judgeExtensions(attempt, node);
  const isOld = version !== node.talosVersion || isSame(node.schematic?.id, attempt.schematic);
  const kind = isOld ? "old-slot" : "other-schematic";
  return fellBack(kind, attempt, node);
}

function judgeExtensions(attempt: UpgradeAttempt, node: BootedNode): JudgedAttempt {
  const runs = node.extensions.map(({ name }) => name);
  const lost = extensionsWithout(attempt.extensions ?? [], runs);
  if (lost.length === 0) return { kind: "booted" };
  // What it tells of its extensions is complete when it has booted.
  if (node.stage === "booting") return { kind: "not-booted" };
  return fellBack("lost-extensions", attempt, node);
}

function fellBack(
  kind: FallbackKind,
  { image, extensions }: UpgradeAttempt,
  { name, bootId }: BootedNode,
): JudgedAttempt {
  const fallback = { node: name, kind, image, bootId };
  return {
    kind: "fell-back",
    fallback: extensions === undefined ? fallback : { ...fallback, extensions },
  };
}

function isSame(runs: string | undefined, before: string | undefined): boolean {
  return before !== undefined && runs === before;
}

function isText(value: unknown): value is string {
  return typeof value === "string";
}

/**
 * The fallback that a Node's annotation tells; undefined where there is none. A mark that cannot be read still stands
 * for a fallback, of an unknown image: it may only be lifted by name.
 */
export function readFallback(node: string, mark: string | undefined): Fallback | undefined {
  if (mark === undefined) return undefined;
  const told = fieldsOf(parseJson(mark));
  return {
    node,
    kind: fallbackKinds.find((kind) => kind === told["kind"]) ?? unknownKind,
    image: textIn(told["image"]) ?? "",
    bootId: textIn(told["bootId"]) ?? "",
    ...versionBefore(told["from"]),
    ...extensionsOf(told["extensions"]),
  };
}

const unknownKind: FallbackKind = "old-slot";

function versionBefore(value: unknown): Pick<Fallback, "from"> {
  const from = parseBuildVersion(textIn(value) ?? "")?.release;
  return from === undefined ? {} : { from };
}

function extensionsOf(value: unknown): Pick<Fallback, "extensions"> {
  if (!Array.isArray(value)) return {};
  return { extensions: value.filter((name) => typeof name === "string") };
}
