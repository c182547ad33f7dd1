import { desiredSystem, requestedSchematic, selects } from "../../../provider/model/desired-system";
import type { NodeIdentity, Request } from "../../../provider/model/request";
import { groupBy } from "../../../provider/model/text";

/** A valid selector that matches no node of a copy, for a selection that is empty. */
const noNode = "rehearsal/none";

interface Renames {
  readonly node: (name: string) => string;
  readonly schematic: (id: string) => string;
}

const same = (name: string): string => name;

/**
 * The arguments that select nodes, resolved to names. A copy has neither the addresses and labels that they refer to,
 * nor the content of a schematic, which is secret.
 */
export function selectionArguments(
  request: Request,
  nodes: readonly NodeIdentity[],
  rename: Renames = { node: same, schematic: same },
): Readonly<Record<string, unknown>> {
  const namesOf = (some: readonly NodeIdentity[]) => some.map(({ name }) => rename.node(name));
  const selected = nodes.filter((node) => selects(request, node, request));
  const groups = groupBy(nodes, (node) => {
    const { from, talosVersion, rebootMode, ...image } = desiredSystem(node, request);
    const schematic = from.image === undefined ? undefined : requestedSchematic(image);
    return JSON.stringify({
      talosVersion: from.talosVersion === undefined ? undefined : talosVersion,
      schematicId: schematic && rename.schematic(schematic),
      rebootMode,
    });
  });
  const overrides = [...groups].flatMap(([settings, group]) =>
    settings === "{}" ? [] : { nodes: namesOf(group), ...(JSON.parse(settings) as object) },
  );
  const isLimited = (request.nodes ?? request.nodeSelector) !== undefined;
  return {
    ...(isLimited &&
      (selected.length > 0 ? { nodes: namesOf(selected) } : { nodeSelector: noNode })),
    ...(overrides.length > 0 && { overrides }),
  };
}
