import { extensionsWithout, withoutPublisher } from "../../model/images";
import { type Hop, isRebootOnly } from "../../model/plan";
import { desiredSystem, type SystemRequest } from "../../model/desired-system";
import type { Node } from "../../model/node";
import type { ClusterSnapshot } from "../../model/snapshot";
import { groupBy } from "../../model/text";
import { imageOf, imageReader, type InstalledImage } from "../images/lost-extensions";
import { shortSchematic } from "./fit-line";

/** An image change other than the version, and the nodes that it affects. */
export interface ImageChange {
  /** Names, in the order of the hop. */
  readonly nodes: readonly string[];
  /** Such as `schematic 376567988ad3… → 613e1592b2da…`. */
  readonly text: string;
}

interface NodeImageChange {
  readonly node: string;
  readonly text: string;
}

/** For each hop, the image families and schematics that differ from the previous ones. */
export function imageChanges(
  hops: readonly Hop[],
  snapshot: ClusterSnapshot,
): readonly (readonly ImageChange[])[] {
  const read = imageReader();
  // Each hop is compared with the images that the hops before it have installed.
  const installed = new Map(snapshot.nodes.map((node) => [node.name, imageOf(node, read)]));
  const perHop: (readonly ImageChange[])[] = [];
  for (const hop of hops) {
    const found: NodeImageChange[] = [];
    for (const change of hop.changes) {
      if (hop.kind === "reboot" || change.kind === "upgrade-kubernetes") continue;
      const before = installed.get(change.node);
      const after = read(change.image);
      installed.set(change.node, after);
      const text = before && describeChange(before, after);
      if (text !== undefined) found.push({ node: change.node, text });
    }
    perHop.push(groupNodes(found));
  }
  return perHop;
}

/** Undefined if only the version is known to change. */
function describeChange(before: InstalledImage, after: InstalledImage): string | undefined {
  const isOtherFamily = before.family !== undefined && before.family !== after.family;
  if (isOtherFamily) return `image ${formatImage(before)} → ${formatImage(after)}`;
  if (before.schematic === after.schematic) return undefined;
  return `schematic ${schematicOf(before)} → ${schematicOf(after)}`;
}

function formatImage(image: InstalledImage): string {
  const schematic = image.schematic === undefined ? "" : `/${shortSchematic(image.schematic)}`;
  return `${image.family ?? "unknown"}${schematic}`;
}

function schematicOf({ schematic }: InstalledImage): string {
  return schematic === undefined ? "none" : shortSchematic(schematic);
}

function groupNodes(changes: readonly NodeImageChange[]): readonly ImageChange[] {
  const groups = groupBy(changes, ({ text }) => text);
  return [...groups].map(([text, same]) => ({ nodes: same.map(({ node }) => node), text }));
}

/**
 * For each hop, the extensions that a customized schematic adds and removes. The contents of a schematic that is given
 * by ID are unknown.
 */
export function extensionChanges(
  hops: readonly Hop[],
  snapshot: ClusterSnapshot,
  request: SystemRequest,
): readonly (readonly ImageChange[])[] {
  // A node gets its schematic with its first installation, so later hops report nothing for it.
  const notInstalled = new Map(snapshot.nodes.map((node) => [node.name, node]));
  const perHop: (readonly ImageChange[])[] = [];
  for (const hop of hops) {
    const found: NodeImageChange[] = [];
    for (const change of hop.changes) {
      if (change.kind === "upgrade-kubernetes" || isRebootOnly(change)) continue;
      const node = notInstalled.get(change.node);
      notInstalled.delete(change.node);
      const text = node && describeExtensionChange(node, request);
      if (text !== undefined) found.push({ node: change.node, text });
    }
    perHop.push(groupNodes(found));
  }
  return perHop;
}

/** Undefined if the node keeps its extensions. */
function describeExtensionChange(node: Node, request: SystemRequest): string | undefined {
  const { schematic } = desiredSystem(node, request);
  if (schematic === undefined || schematic.id === node.schematic?.id) return undefined;
  const installed = node.extensions.map(({ name }) => name);
  const added = extensionsWithout(schematic.extensions, installed).toSorted();
  const removed = extensionsWithout(installed, schematic.extensions).toSorted();
  const differences = [
    ...added.map((name) => `+ ${withoutPublisher(name)}`),
    ...removed.map((name) => `− ${withoutPublisher(name)}`),
  ];
  return differences.length === 0 ? undefined : `extensions ${differences.join(", ")}`;
}
