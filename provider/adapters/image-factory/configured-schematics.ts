import { configSetCommand } from "../../errors/commands";
import { type Message, msg } from "../../errors/message";
import { desiredSystem, isImageChosen } from "../../model/desired-system";
import { overrideCommands } from "../../model/image-overrides";
import { schematicIn, vanillaSchematic } from "../../model/images";
import type { Node } from "../../model/node";
import type { Finding } from "../../model/plan";
import { listed, onlyName, shortId } from "./image-findings";
import type { PlannedImage, ReleaseQuery } from "./planned-images";

/**
 * Warns if `machine.install.image` names a schematic that the node neither runs nor gets. Other upgraders install that
 * one, but the field may be stale, so it is not followed.
 */
export function ignoredSchematics(
  images: readonly PlannedImage[],
  query: ReleaseQuery,
): readonly Finding[] {
  const ignoring = images.flatMap(({ nodes, built }) =>
    nodes.filter((node) => {
      const used = [node.schematic?.id, built?.schematic].map((id) => id ?? vanillaSchematic);
      return configuredSchematic(node) !== "" && !used.includes(configuredSchematic(node));
    }),
  );
  const nodes = [...new Set(ignoring)];
  if (nodes.length === 0) return [];
  const names = nodes.map(({ name }) => name).toSorted();
  const ids = listed(nodes.map(configuredSchematic).map(shortId));
  return [
    {
      code: "configured-schematic-ignored",
      severity: "warning",
      node: onlyName(names),
      message: `The machine configuration of ${listed(names)} names an installer with schematic ${ids}, which the upgrade does not install.`,
      remedy: msg`No action is needed if that field is out of date. ${selectionAdvice(nodes, query)}`,
    },
  ];
}

function configuredSchematic({ install }: Node): string {
  return schematicIn(install.image ?? "") ?? "";
}

function selectionAdvice(nodes: readonly Node[], { request, snapshot }: ReleaseQuery): Message {
  if (nodes.some((node) => isImageChosen(desiredSystem(node, request))))
    return "Otherwise correct the image in your arguments, which takes precedence.";
  const [id = "", other] = new Set(nodes.map(configuredSchematic));
  const command =
    other === undefined && nodes.length === snapshot.nodes.length
      ? configSetCommand("schematicId", id)
      : overrideCommands(nodes, (node) => ["schematicId", configuredSchematic(node)], request);
  return msg`To install it on these nodes, now and in later upgrades: ${command}`;
}
