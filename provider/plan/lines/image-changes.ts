import { extensionsWithout, withoutPublisher } from "../../model/images";
import { type Hop, isRebootOnly } from "../../model/plan";
import { desiredSystem, type SystemRequest } from "../../model/desired-system";
import type { Node } from "../../model/node";
import type { ClusterSnapshot } from "../../model/snapshot";
import { imageOf, imageReader, type InstalledImage } from "../images/lost-extensions";
import { shortSchematic } from "./fit-line";

/** An image change other than the version, and the nodes that it affects. */
export interface ImageChange {
  /** Names, in the order of the hop. */
  readonly nodes: readonly string[];
  /** Such as `schematic 376567988ad3… → 613e1592b2da…`. */
  readonly text: string;
}

/** For each hop, the image families and schematics that differ from the previous ones. */
export function imageChanges(
  hops: readonly Hop[],
  snapshot: ClusterSnapshot,
): readonly (readonly ImageChange[])[] {
  const read = imageReader();
  const images = new Map(snapshot.nodes.map((node) => [node.name, imageOf(node, read)]));
  return hops.map((hop) => {
    if (hop.kind === "reboot") return [];
    const nodes = hop.changes.filter((change) => change.kind !== "upgrade-kubernetes");
    const found = nodes.flatMap(({ node, image }) => {
      const before = images.get(node);
      const after = read(image);
      images.set(node, after);
      const text = before === undefined ? undefined : describeChange(before, after);
      return text === undefined ? [] : [{ node, text }];
    });
    return byText(found);
  });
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

function byText(
  found: readonly { readonly node: string; readonly text: string }[],
): readonly ImageChange[] {
  const nodes = new Map<string, string[]>();
  for (const { node, text } of found) {
    const same = nodes.get(text);
    if (same === undefined) nodes.set(text, [node]);
    same?.push(node);
  }
  return [...nodes].map(([text, names]) => ({ nodes: names, text }));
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
  const waiting = new Map(
    snapshot.nodes.map((node) => [node.name, describeExtensionChange(node, request)]),
  );
  return hops.map(({ changes }) => {
    const nodes = new Map<string, string[]>();
    for (const change of changes) {
      if (change.kind === "upgrade-kubernetes" || isRebootOnly(change)) continue;
      const text = waiting.get(change.node) ?? "";
      waiting.delete(change.node);
      if (text !== "") nodes.set(text, [...(nodes.get(text) ?? []), change.node]);
    }
    return [...nodes].map(([text, names]) => ({ nodes: names, text: `extensions ${text}` }));
  });
}

function describeExtensionChange(node: Node, request: SystemRequest): string {
  const { schematic } = desiredSystem(node, request);
  if (schematic === undefined || schematic.id === node.schematic?.id) return "";
  const [has, requested] = [node.extensions.map(({ name }) => name), schematic.extensions];
  const added = extensionsWithout(requested, has).toSorted();
  const removed = extensionsWithout(has, requested).toSorted();
  return [
    ...added.map((name) => `+ ${withoutPublisher(name)}`),
    ...removed.map((name) => `− ${withoutPublisher(name)}`),
  ].join(", ");
}
