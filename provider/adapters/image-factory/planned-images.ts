import { parseImageReference, parseInstallerName, parseInstallerPath } from "../../model/images";
import type { Node } from "../../model/node";
import type { Plan, UpgradeNode } from "../../model/plan";
import type { Request } from "../../model/request";
import type { ClusterSnapshot } from "../../model/snapshot";
import type { Version } from "../../model/version";

export interface ReleaseQuery {
  readonly plan: Plan;
  readonly request: Request;
  readonly snapshot: ClusterSnapshot;
}

/** An installer image of the plan. */
export interface PlannedImage extends Pick<UpgradeNode, "replacedExtensions"> {
  readonly image: string;
  readonly version: Version;
  /** The nodes that install it, sorted by name. */
  readonly nodes: readonly Node[];
  /** Its schematic and the factory that builds it. Undefined for an image from a plain registry. */
  readonly built: { readonly schematic: string; readonly factory: string | undefined } | undefined;
}

/** The distinct installer images of the plan. */
export function plannedImages({ plan, request, snapshot }: ReleaseQuery): PlannedImage[] {
  const nodesByName = new Map(snapshot.nodes.map((node) => [node.name, node]));
  const moves = plan.hops
    .filter(({ kind }) => kind === "talos")
    .flatMap(({ changes }) => changes)
    .filter((change) => change.kind !== "upgrade-kubernetes");
  const images = [...new Set(moves.map(({ image }) => image))];
  return images.map((image) => {
    const own = moves.filter((move) => move.image === image);
    const names = [...new Set(own.map(({ node }) => node))].sort();
    const nodes = names.flatMap((name) => nodesByName.get(name) ?? []);
    const { to: version = "", replacedExtensions } = own[0] ?? {};
    const built = builtBy(image, nodes, request);
    return { image, version, nodes, built, ...(replacedExtensions && { replacedExtensions }) };
  });
}

/** The factories that build images from a schematic. They need it before a node pulls. */
export function schematicFactories(query: ReleaseQuery, id: string): readonly string[] {
  const own = plannedImages(query).filter(({ built }) => built?.schematic === id);
  return [...new Set(own.flatMap(({ built }) => built?.factory ?? []))].sort();
}

/**
 * A factory's images are `<host>/<platform>-installer[-secureboot]/<schematic>` (image-factory docs/api.md). A
 * longer path belongs to a proxy or mirror, which is assumed to front the factory of the running image.
 */
export function builtBy(
  image: string,
  nodes: readonly Node[],
  { factory }: Pick<Request, "factory">,
): PlannedImage["built"] {
  const reference = parseImageReference(image);
  if (reference === undefined) return undefined;
  const { parts, schematic } = parseInstallerPath(reference);
  if (schematic === undefined) return undefined;
  const isDirect = parts.length === 1 && parseInstallerName(parts[0] ?? "") !== undefined;
  const origin = nodes.map((node) => node.schematic?.factory).find((host) => host !== undefined);
  return { schematic, factory: isDirect ? reference.registry : (factory ?? origin) };
}
