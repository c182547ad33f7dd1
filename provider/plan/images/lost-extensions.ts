import {
  extensionsWithout,
  mergedExtensions,
  parseImageReference,
  parseInstallerPath,
  vanillaSchematic,
} from "../../model/images";
import type { Node } from "../../model/node";
import type { Refusal } from "../../model/plan";
import type { Request } from "../../model/request";
import { introduceEntries } from "../../errors/allow-entries";
import { allowLine, refuse } from "../refusal";
import { customSchematics } from "../../model/desired-system";
import {
  type AllowFields,
  extensionEntry,
  forThisUpgrade,
  protectedExtensions,
} from "../../model/allow";

type Schematics = Pick<Request, "schematic" | "overrides">;
type Requested = Schematics & AllowFields;

/** The names of the extensions that a node would have with an image, or undefined if unknown. */
export function imageExtensions(
  node: Node,
  image: string,
  request: Schematics,
): readonly string[] | undefined {
  const { family, schematic: id } = readImage(image);
  if (id === undefined) return family?.endsWith("siderolabs/installer") === true ? [] : undefined;
  if (id === node.schematic?.id) return node.extensions.map(({ name }) => name);
  const custom = customSchematics(request).find((each) => each.id === id);
  if (custom !== undefined) return custom.extensions;
  return id === vanillaSchematic ? [] : undefined;
}

/** Names of the extensions that a node runs and that an image is known to lack. */
export function lostExtensions(node: Node, image: string, request: Schematics): readonly string[] {
  // Fast path that avoids parsing the reference: this runs for every node on every hop.
  if (node.schematic !== undefined && image.includes(`/${node.schematic.id}:`)) return [];
  const held = imageExtensions(node, image, request);
  const runs = node.extensions.map(({ name }) => name);
  return held === undefined ? [] : extensionsWithout(runs, held);
}

/** Returns the image, or a refusal if the node would lose an extension that `allow` does not give up. */
export function checkExtensions(node: Node, image: string, request: Requested): string | Refusal {
  if (protectedExtensions(request, lostExtensions(node, image, request)).length === 0) return image;
  return extensionsLost({
    node,
    image,
    held: imageExtensions(node, image, request) ?? [],
    request,
  });
}

/** The refusal that compares the node's extensions with those in the image. */
export function extensionsLost(loss: {
  readonly node: Node;
  readonly image: string;
  readonly held: readonly string[];
  readonly request: AllowFields;
}): Refusal {
  const { node, image, held, request } = loss;
  const runs = node.extensions.map(({ name }) => name);
  const lost = protectedExtensions(request, extensionsWithout(runs, held));
  const entries = lost.map(extensionEntry);
  return refuse({
    code: "EXTENSIONS_WOULD_BE_LOST",
    values: {
      node: node.name,
      runs: runs.join(", "),
      image,
      holds: held.length === 0 ? "none" : held.join(", "),
      lost: lost.join(", "),
      // Without a schematic, a node's extensions need not be official ones.
      ...(node.schematic &&
        readImage(image).schematic !== undefined && { merged: mergedExtensions(held, lost) }),
      offer: introduceEntries(forThisUpgrade(request, entries), { action: "set this" }),
      line: allowLine(request, entries),
    },
    hazard: "generic-image",
  });
}

/** The parts of an installer image other than its version. */
export interface InstalledImage {
  readonly registry: string | undefined;
  /**
   * Registry and repository without the schematic, such as `factory.talos.dev/metal-installer`. Undefined if unknown.
   */
  readonly family: string | undefined;
  readonly schematic: string | undefined;
}

/** Registry, family and schematic of an installer reference. */
export function readImage(reference: string): InstalledImage {
  const parsed = parseImageReference(reference);
  if (parsed === undefined) return { registry: undefined, family: undefined, schematic: undefined };
  const { registry } = parsed;
  const { parts, schematic } = parseInstallerPath(parsed);
  const family = [...(registry === undefined ? [] : [registry]), ...parts].join("/");
  return { registry, family, schematic };
}

/** A memoized `readImage`: similar nodes share one reference. */
export function imageReader(): (reference: string) => InstalledImage {
  const known = new Map<string, InstalledImage>();
  return (reference) => {
    const image = known.get(reference) ?? readImage(reference);
    known.set(reference, image);
    return image;
  };
}

/**
 * The image that a node runs. Upgrades do not update `.machine.install.image`, so the family is taken from it only if
 * it has the running schematic.
 */
export function imageOf(node: Node, read = readImage): InstalledImage {
  const schematic = node.schematic?.id;
  const configured = read(node.install.image ?? "");
  const isCurrent = configured.schematic === schematic;
  const { registry, family } = isCurrent ? configured : { registry: undefined, family: undefined };
  return { registry, family, schematic };
}
