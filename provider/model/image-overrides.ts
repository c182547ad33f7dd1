import { chain, configSetCommand, overrideName, placeholder } from "../errors/commands";
import { type Message, msg } from "../errors/message";
import type { Placeholder } from "../errors/message-parts";
import { desiredSystem, type SystemRequest } from "./desired-system";
import {
  formatImageReference,
  isStockInstaller,
  parseImageReference,
  schematicIn,
  vanillaSchematic,
} from "./images";
import type { Node } from "./node";
import { byName, groupBy, listed } from "./text";

export type ImageSetting = readonly ["schematicId" | "installerImage", string | Placeholder];

/**
 * The commands that add an override for each of the settings that these nodes need. A screen must have only one such
 * chain, because each takes the next free indexes.
 */
export function overrideCommands(
  nodes: readonly Node[],
  settingOf: (node: Node) => ImageSetting,
  { overrides = [] }: Pick<SystemRequest, "overrides">,
): Message {
  const groups = groupBy(nodes.toSorted(byName), (node) => JSON.stringify(settingOf(node)));
  return chain(
    [...groups.values()].flatMap((group, offset) => {
      const path = overrideName(overrides.length + offset);
      const [name, value] = settingOf(group[0]);
      return [
        ...group.map((node, at) => configSetCommand(`${path}.nodes[${at}]`, node.name)),
        configSetCommand(`${path}.${name}`, value),
      ];
    }),
  );
}

/** How to give the refused nodes their own image, without changing that of the others. Empty if there are no others. */
export function ownImageAdvice(
  refused: readonly Node[],
  { request, nodes }: { readonly request: SystemRequest; readonly nodes: readonly Node[] },
): Message {
  // A second override would conflict with the one that chooses a node's image.
  const free = [...new Set(refused)].filter(
    (node) => desiredSystem(node, request).from.image === undefined,
  );
  if (free.length === 0 || free.length === nodes.length) return "";
  const names = listed(free.map(({ name }) => name).toSorted());
  return msg`\nThe image arguments apply to all nodes. To keep the image of ${names}, or to choose another for them alone, add overrides: ${overrideCommands(free, runningImage, request)}`;
}

/** A placeholder stands for what only the owner knows. */
function runningImage(node: Node): ImageSetting {
  const { schematic, buildSuffix, secureBoot, extensions, install } = node;
  if (schematic !== undefined && buildSuffix === undefined) return ["schematicId", schematic.id];
  const { image = "" } = install;
  const own =
    isStockInstaller(image) || schematicIn(image) ? undefined : parseImageReference(image);
  if (own !== undefined)
    return ["installerImage", formatImageReference({ ...own, tag: undefined, digest: undefined })];
  if (buildSuffix !== undefined || secureBoot) return ["installerImage", placeholder("image")];
  return ["schematicId", extensions.length === 0 ? vanillaSchematic : placeholder("id")];
}
