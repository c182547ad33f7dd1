import { z } from "zod";
import { storableImage } from "../errors/redact";
import { acceptingEntryPattern } from "../model/allow";
import { fallbackKinds, patchKinds, type Rejection } from "../model/fallback";
import { installerContents } from "../model/images";
import { isSameMachine } from "../model/node";
import { heldTemplatesSchema } from "../model/record/kubernetes-schema";
import {
  optionalFlag,
  orAbsent,
  type ShapeOf,
  validItems,
  version,
} from "../model/record/lenient-schemas";
import { type ClusterSnapshot, hasNode, type NodesOf } from "../model/snapshot";
import type { BegunHop, ChangedNode } from "../model/unresolved";
import { isOlder } from "../model/version";
import {
  type AnnotatedNode,
  hasRecovered,
  lastFallback,
  type UnresolvedFallback,
} from "./fallbacks";
import { findOperatorRejection, isKubernetesStillHeld } from "./held-kubernetes";

/** An eighth of the run record. */
const maxLength = 8_192;

export const rejectionsSchema: z.ZodType<Rejection[]> = validItems(
  z.object({
    node: z.string().regex(/^[\w.-]{1,253}$/),
    kind: z.enum([...fallbackKinds, "removed"]),
    image: z.string().min(1),
    bootId: z.string().max(64),
    from: orAbsent(version),
    extensions: orAbsent(validItems(z.string())),
    needsOwnName: optionalFlag,
    acceptedBy: orAbsent(z.array(z.string().regex(acceptingEntryPattern)).min(1)),
    part: orAbsent(z.enum(patchKinds)),
    isRetried: optionalFlag,
    templates: heldTemplatesSchema.optional(),
    request: orAbsent(z.object({ talosVersion: orAbsent(version) })),
  } satisfies ShapeOf<Rejection>),
);

interface RejectionSources {
  /** The list in the run record. */
  readonly recorded: readonly Rejection[];
  readonly fallbacks: readonly UnresolvedFallback[];
  /** The last hop, and the annotations that runs have left on its nodes. */
  readonly hop: BegunHop | undefined;
  readonly annotated: readonly AnnotatedNode[];
}

/** Every change that is held back, oldest first: the recorded ones, and those that have failed since. */
export function findRejections(
  snapshot: NodesOf & Pick<ClusterSnapshot, "settledWorkers">,
  sources: RejectionSources,
): readonly Rejection[] {
  const { recorded, fallbacks, hop, annotated } = sources;
  const removed = annotated.filter(({ node }) => !hasNode(snapshot, node));
  // A downgrade is the way back, which must stay open.
  const changed = hop?.nodes.filter(({ from }) => !isOlder(hop.to, from)) ?? [];
  const found: Rejection[] = [
    ...fallbacks.filter(({ isHint }) => isHint !== true),
    ...removed.flatMap((node) => lastFallback(node) ?? []),
    ...changed
      .filter((each) => failedAndLeft(each, snapshot))
      .map((each) => rejectionOf(each, "removed")),
    ...changed
      .filter((each) => wasReverted(each, snapshot))
      .map((each) => rejectionOf(each, "rolled-back")),
  ];
  // The reused reading of a settled worker may predate its patch.
  const freshlyRead = snapshot.nodes.filter(({ name }) => !snapshot.settledWorkers?.has(name));
  const ofKubernetes = findOperatorRejection(hop, freshlyRead, (node) => hasNode(snapshot, node));
  if (ofKubernetes !== undefined) found.push(ofKubernetes);
  let rejections = recorded;
  for (const rejection of found) {
    const isKnown = rejections.some((each) => isSameRejection(each, rejection));
    if (!isKnown && rejection.image !== "") rejections = withRejection(rejections, rejection);
  }
  return stillRejected(rejections, snapshot);
}

/** Adds a rejection, in place of an earlier one of that image on that node. */
export function withRejection(
  rejections: readonly Rejection[],
  rejection: Rejection,
): readonly Rejection[] {
  const others = withoutRejection(rejections, rejection);
  return [...others, { ...rejection, image: storableImage(rejection.image) }];
}

type RejectionKey = Pick<Rejection, "node" | "image">;

export function withoutRejection(
  rejections: readonly Rejection[],
  key: RejectionKey,
): readonly Rejection[] {
  return rejections.filter((each) => !isSameRejection(each, key));
}

/** Drops the changes that their node has since been made to run, and those that the whole cluster has left behind. */
export function stillRejected(
  rejections: readonly Rejection[],
  { nodes }: NodesOf,
): readonly Rejection[] {
  return rejections.filter((rejection) => {
    if (rejection.part !== undefined) return isKubernetesStillHeld(rejection, nodes);
    const node = nodes.find(({ name }) => name === rejection.node);
    if (node !== undefined && rejection.kind !== "removed") return !hasRecovered(node, rejection);
    const failed = installerContents(rejection.image).version;
    const versions = [rejection.from ?? failed, failed];
    const isNewer = (running: string): boolean =>
      versions.every((each) => each !== undefined && isOlder(each, running));
    return nodes.length === 0 || !nodes.every(({ talosVersion }) => isNewer(talosVersion));
  });
}

/** Drops the oldest rejections until the rest fit into the run record. Undefined if there are none. */
export function fitRejections(
  rejections: readonly Rejection[] = [],
): readonly Rejection[] | undefined {
  const fitted = [...rejections];
  while (JSON.stringify(fitted).length > maxLength) fitted.shift();
  return fitted.length === 0 ? undefined : fitted;
}

function isSameRejection(left: Rejection, right: RejectionKey): boolean {
  const isSameSubject = left.node === right.node || left.part !== undefined;
  return isSameSubject && storableImage(left.image) === storableImage(right.image);
}

/** A run failed on the node, which has since been removed or replaced. */
function failedAndLeft(changed: ChangedNode, snapshot: NodesOf): boolean {
  if (!changed.hasFailed && !changed.isSuspect) return false;
  const node = snapshot.nodes.find(({ name }) => name === changed.node);
  if (node === undefined) return !hasNode(snapshot, changed.node);
  // An upgrade can change the UUID of a board, which keeps its node ID, and its annotation until it is verified.
  const { systemUuid = "", nodeId } = changed;
  const machine = { systemUuid, ...(nodeId !== undefined && { nodeId }) };
  return node.attempt === undefined && !isSameMachine(node, machine);
}

/** The machine passed on its new system, and now runs its old one again. */
function wasReverted(changed: ChangedNode, { nodes }: NodesOf): boolean {
  const { verified, from, schematic, image } = changed;
  const node = nodes.find(({ name }) => name === changed.node);
  if (verified === undefined || node?.talosVersion !== from || !isSameMachine(node, verified))
    return false;
  if (schematic !== undefined) return node.schematic?.id === schematic;
  return (installerContents(image).version ?? from) !== from;
}

function rejectionOf({ node, image, from }: ChangedNode, kind: Rejection["kind"]): Rejection {
  return { node, kind, image, from, bootId: "" };
}
