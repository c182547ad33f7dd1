import {
  type Rejection,
  attemptAnnotation,
  type Fallback,
  type FallbackKind,
  fallbackKinds,
  fallbackAnnotation,
  type UpgradeAttempt,
  installationStates,
  type LoggedInstallation,
  type PendingInstallation,
} from "../model/fallback";
import { fieldsOf, parseJson, textIn } from "../model/fields";
import { extensionsWithout, installerContents, runsImage } from "../model/images";
import type { Node } from "../model/node";
import { type NodesOf, unreadNodes } from "../model/snapshot";
import { isOlder, parseBuildVersion } from "../model/version";
import { hasLifecycleApi } from "../model/plan";
import { byName } from "../model/text";

/** A node that a run has annotated, with the value of each annotation; undefined if it is not set. */
export interface AnnotatedNode {
  readonly node: string;
  /** When it was first annotated, in milliseconds since 1970. */
  readonly since: number;
  /** `true` or `false`: whether it was unschedulable before. */
  readonly cordon: string | undefined;
  readonly attempt: string | undefined;
  readonly fallback: string | undefined;
}

/** A fallback that the node has not recovered from. */
export interface UnresolvedFallback extends Fallback {
  /** Known only from a run record. It blocks plans until it is cleared by name, and has no other effect on them. */
  readonly isHint?: true;
}

/** Sources of fallbacks other than the Node annotations. */
export interface FallbackSources {
  /** Those in Pulumi's state. */
  readonly stored?: readonly Fallback[] | undefined;
  /** Nodes in the records of runs. */
  readonly recorded?: readonly AnnotatedNode[];
}

/**
 * Every unresolved fallback, sorted by node. The Node annotation takes precedence over Pulumi's state, and the state
 * over a run record. A node that has left the cluster has none.
 */
export function unresolvedFallbacks(
  snapshot: NodesOf,
  { stored = [], recorded = [] }: FallbackSources = {},
): readonly UnresolvedFallback[] {
  const inState = new Map(stored.map((fallback) => [fallback.node, fallback]));
  const inRecords = new Map(recorded.map((recordedNode) => [recordedNode.node, recordedNode]));
  const seen = snapshot.nodes.map((node) => {
    const known = node.fallback ?? inState.get(node.name);
    if (known !== undefined && !hasRecovered(node, known)) return known;
    return hintOf(recordedFallback(inRecords.get(node.name), node));
  });
  const unseen = unreadNodes(snapshot).map(
    ({ name }) => inState.get(name) ?? hintOf(lastFallback(inRecords.get(name))),
  );
  return [...seen, ...unseen]
    .filter((fallback) => fallback !== undefined)
    .toSorted((left, right) => (left.node < right.node ? -1 : 1));
}

/** The fallbacks of a cluster that has neither Pulumi's state nor run records, such as a simulated one. */
export function fallbacksOnNodes(snapshot: NodesOf): readonly Fallback[] {
  return unresolvedFallbacks(snapshot);
}

/**
 * The installations that no boot has followed. A run record counts if the Node has lost its annotation, and the node's
 * log if neither has one.
 */
export function pendingInstallations(
  { nodes }: Pick<NodesOf, "nodes">,
  recorded: readonly AnnotatedNode[] = [],
  logged: readonly LoggedInstallation[] = [],
): readonly PendingInstallation[] {
  const inRecords = new Map(recorded.map(({ node, attempt }) => [node, readAttempt(attempt)]));
  const pending: PendingInstallation[] = [];
  for (const node of nodes.toSorted(byName)) {
    const attempt = [node.attempt, inRecords.get(node.name)].find((each) => awaitsBoot(node, each));
    const inLog = logged.find((each) => each.node === node.name && each.bootId === node.bootId);
    const where = { node: node.name, address: node.address };
    if (attempt !== undefined)
      pending.push({
        ...where,
        image: attempt.image,
        isComplete: attempt.installation === "complete",
      });
    else if (inLog !== undefined)
      pending.push({ ...where, image: inLog.image, isComplete: inLog.isComplete, isForeign: true });
  }
  return pending;
}

/** Whether the attempt may have changed what the node boots next. */
export function awaitsBoot(
  node: Pick<Node, "bootId" | "talosVersion">,
  attempt: UpgradeAttempt | undefined,
): boolean {
  if (attempt?.bootId !== node.bootId || attempt.image === "") return false;
  return attempt.installation !== "legacy" && hasLifecycleApi(node.talosVersion);
}

/** Whether the node has an attempt that a run must verify. One that awaits its boot has not affected the node yet. */
export function hasUnverifiedAttempt(node: Node): boolean {
  if (node.attempt === undefined) return false;
  return node.stage !== "running" || !awaitsBoot(node, node.attempt);
}

/** What a run has found and cleared. */
export interface FallbackChanges {
  readonly fallbacks: readonly Fallback[];
  readonly cleared: readonly string[];
}

/** The fallbacks that Pulumi's state keeps. It never takes over the hints of run records. */
export function fallbacksToStore(
  snapshot: NodesOf,
  before: readonly Fallback[],
  { fallbacks, cleared }: FallbackChanges = { fallbacks: [], cleared: [] },
): readonly Fallback[] {
  const stored = [...before.filter(({ node }) => !cleared.includes(node)), ...fallbacks];
  return unresolvedFallbacks(snapshot, { stored });
}

function hintOf(fallback: Fallback | undefined): UnresolvedFallback | undefined {
  return fallback && { ...fallback, isHint: true };
}

/** Used only if the annotations are gone, as on a Node that was deleted and registered again. Annotations are newer. */
function recordedFallback(
  recordedNode: AnnotatedNode | undefined,
  node: Node,
): Fallback | undefined {
  if (recordedNode === undefined || (node.attempt ?? node.fallback) !== undefined) return undefined;
  const attempt = readAttempt(recordedNode.attempt);
  const outcome = attempt === undefined ? undefined : evaluateAttempt(attempt, node);
  if (outcome?.kind === "fell-back") return outcome.fallback;
  if (outcome?.kind === "booted") return undefined;
  const fallback = lastFallback(recordedNode);
  if (fallback === undefined || runsThirdVersion(node, fallback)) return undefined;
  return hasRecovered(node, fallback) ? undefined : fallback;
}

/** Ignores a fallback of an unknown image: it would block every image, and a record alone must not do that. */
export function lastFallback(recordedNode: AnnotatedNode | undefined): Fallback | undefined {
  const fallback = recordedNode && readFallback(recordedNode.node, recordedNode.fallback);
  return fallback?.image === "" ? undefined : fallback;
}

/** Whether the node has since booted a third Talos version, neither the previous one nor the one that failed. */
function runsThirdVersion(node: Node, { from, image, bootId }: Fallback): boolean {
  const { version } = installerContents(image);
  if (from === undefined || version === undefined || node.bootId === bootId) return false;
  return node.talosVersion !== from && node.talosVersion !== version;
}

/** Whether the record is the only evidence that the node fell back, or that the outcome of its attempt is unknown. */
export function isOpen(recordedNode: AnnotatedNode, snapshot: NodesOf): boolean {
  const node = snapshot.nodes.find(({ name }) => name === recordedNode.node);
  if (node === undefined) {
    const isUnread = unreadNodes(snapshot).some(({ name }) => name === recordedNode.node);
    return isUnread && lastFallback(recordedNode) !== undefined;
  }
  if (recordedFallback(recordedNode, node) !== undefined) return true;
  const attempt = readAttempt(recordedNode.attempt);
  if (awaitsBoot(node, attempt)) return true;
  if (attempt === undefined || node.attempt !== undefined) return false;
  return evaluateAttempt(attempt, node).kind === "not-booted";
}

/** Whether the node now runs the failed image with all its extensions, has moved past it, or was only unreachable. */
export function hasRecovered(node: Node, fallback: Rejection): boolean {
  if (hasNotRebooted(node, fallback)) return true;
  if (node.bootId !== fallback.bootId && hasMovedOn(node, fallback)) return true;
  return runsImage(node, fallback.image) && !lacksExtensions(node, fallback);
}

/** Someone has upgraded the node to a version that is newer than both of its slots were. */
function hasMovedOn({ talosVersion }: BootedNode, { from, image }: UpgradeAttempt): boolean {
  const { version } = installerContents(image);
  return [from, version].every((each) => each !== undefined && isOlder(each, talosVersion));
}

/** The node has not rebooted: the connection to it was lost, and it never tried the image. */
function hasNotRebooted({ bootId }: Pick<Node, "bootId">, fallback: Rejection): boolean {
  return fallback.kind === "not-back" && fallback.bootId !== "" && fallback.bootId === bootId;
}

/**
 * Missing extensions show only in their names, not in the version or schematic. If extensions were lost and no names
 * were recorded, their return cannot be verified.
 */
export function lacksExtensions(node: Pick<Node, "extensions">, fallback: Rejection): boolean {
  if (fallback.extensions === undefined) return fallback.kind === "lost-extensions";
  return missingExtensions(node, fallback.extensions).length > 0;
}

/** The given extensions that the node does not run. */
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
 * Reads the outcome of earlier upgrades from a node's annotations. An attempt whose outcome no run observed is newer
 * than a recorded fallback, so it takes precedence.
 */
export function readUpgradeAnnotations(
  annotations: Readonly<Record<string, string>>,
  node: BootedNode,
): Pick<Node, "fallback" | "attempt"> {
  const recorded = readFallback(node.name, annotations[fallbackAnnotation]);
  const attempt = readAttempt(annotations[attemptAnnotation]);
  if (attempt === undefined) return { fallback: recorded };
  const outcome = evaluateAttempt(attempt, node);
  switch (outcome.kind) {
    case "not-booted":
    case "not-installed":
      return { fallback: recorded, attempt };
    case "booted":
      return { fallback: undefined, attempt };
    case "fell-back":
      return { fallback: outcome.fallback, attempt };
  }
}

/** Parses the attempt annotation; undefined if it is absent or malformed. */
export function readAttempt(annotation: string | undefined): UpgradeAttempt | undefined {
  if (annotation === undefined) return undefined;
  const { image, bootId, from, schematic, extensions, installation } = fieldsOf(
    parseJson(annotation),
  );
  if (typeof image !== "string" || typeof bootId !== "string") return undefined;
  const attempt: UpgradeAttempt = {
    image,
    bootId,
    ...versionBefore(from),
    ...(typeof schematic === "string" ? { schematic } : {}),
    ...(Array.isArray(extensions) ? { extensions: extensions.filter(isText) } : {}),
  };
  const state = installationStates.find((each) => each === installation);
  return state === undefined ? attempt : { ...attempt, installation: state };
}

type AttemptOutcome =
  /** The node has not rebooted, so the outcome is still unknown. */
  | { readonly kind: "not-booted" }
  /** It has booted its old system, and nothing shows that the new one was ever installed. */
  | { readonly kind: "not-installed" }
  | { readonly kind: "booted" }
  | { readonly kind: "fell-back"; readonly fallback: Fallback };

/** Determines the outcome of an attempt that no run observed. An image without a version counts as booted. */
function evaluateAttempt(attempt: UpgradeAttempt, node: BootedNode): AttemptOutcome {
  const { image, bootId } = attempt;
  if (node.bootId === bootId || node.bootId === "") return { kind: "not-booted" };
  const { version } = installerContents(image);
  if (version === undefined || runsImage(node, image)) return evaluateExtensions(attempt, node);
  if (hasMovedOn(node, attempt)) return { kind: "booted" };
  const isOld = version !== node.talosVersion || isSame(node.schematic?.id, attempt.schematic);
  if (isOld && attempt.installation === "unconfirmed") return { kind: "not-installed" };
  const kind = isOld ? "old-slot" : "other-schematic";
  return fellBack(kind, attempt, node);
}

function evaluateExtensions(attempt: UpgradeAttempt, node: BootedNode): AttemptOutcome {
  const runs = node.extensions.map(({ name }) => name);
  const lost = extensionsWithout(attempt.extensions ?? [], runs);
  if (lost.length === 0) return { kind: "booted" };
  // The list of extensions is incomplete until the boot has finished.
  if (node.stage === "booting") return { kind: "not-booted" };
  return fellBack("lost-extensions", attempt, node);
}

function fellBack(
  kind: FallbackKind,
  { image, extensions }: UpgradeAttempt,
  { name, bootId }: BootedNode,
): AttemptOutcome {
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
 * Parses the fallback annotation; undefined if it is absent. A malformed one still counts as a fallback, of an unknown
 * image, and can only be cleared by name.
 */
export function readFallback(node: string, annotation: string | undefined): Fallback | undefined {
  if (annotation === undefined) return undefined;
  const fields = fieldsOf(parseJson(annotation));
  return {
    node,
    kind: fallbackKinds.find((kind) => kind === fields["kind"]) ?? unknownKind,
    image: textIn(fields["image"]) ?? "",
    bootId: textIn(fields["bootId"]) ?? "",
    ...versionBefore(fields["from"]),
    ...extensionsOf(fields["extensions"]),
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
