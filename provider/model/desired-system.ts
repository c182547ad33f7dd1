import { schematicIn } from "./images";
import { isSelected } from "./kubernetes-objects";
import type {
  ImageChoice,
  NodeIdentity,
  NodeOverride,
  NodeSelection,
  RebootMode,
  Request,
  SchematicCustomization,
} from "./request";
import type { Version } from "./version";

/** What one node should run: the request with the node's overrides applied. */
export interface DesiredSystem extends ImageChoice {
  /** Undefined if the upgrade type leaves Talos alone. */
  readonly talosVersion: Version | undefined;
  /** The version that the tag of `installerImage` must name. Any other version gets its own tag. */
  readonly installerVersion: Version | undefined;
  /** Undefined unless an override sets it. */
  readonly rebootMode: RebootMode | undefined;
  /** For each setting that comes from an override, its index in `overrides`. */
  readonly from: Readonly<Partial<Record<Setting, number>>>;
  /** The indexes of all overrides that match the node. */
  readonly overrides: readonly number[];
}

/** The parts of a request that decide what a node should run. */
export type SystemRequest = ImageChoice &
  Pick<Request, "talosVersion" | "overrides" | "nodesAtStart">;

/** What an override can set, each as a value that can be compared. */
const settings = {
  talosVersion: ({ talosVersion }: NodeOverride) => talosVersion,
  image: ({ schematicId, installerImage }: NodeOverride) => schematicId ?? installerImage,
  rebootMode: ({ rebootMode }: NodeOverride) => rebootMode,
};

type Setting = keyof typeof settings;

const settingNames = Object.keys(settings) as readonly Setting[];

/**
 * The only place that combines `talosVersion`, the image arguments and `overrides`. The image of an override replaces
 * all three image arguments. If overrides conflict, the first one wins, and the planner refuses the plan.
 */
export function desiredSystem(node: NodeIdentity, request: SystemRequest): DesiredSystem {
  const matching = overridesOf(node, request);
  const from: Partial<Record<Setting, number>> = {};
  for (const { override, index } of matching)
    for (const name of settingNames)
      if (settings[name](override) !== undefined) from[name] ??= index;
  const source = (name: Setting): NodeOverride | undefined => request.overrides?.[from[name] ?? -1];
  const { schematic, schematicId, installerImage } = source("image") ?? request;
  const talosVersion = request.talosVersion && (source("talosVersion") ?? request).talosVersion;
  return {
    talosVersion,
    schematic,
    schematicId,
    installerImage,
    installerVersion: from.image === undefined ? request.talosVersion : talosVersion,
    rebootMode: source("rebootMode")?.rebootMode,
    from,
    overrides: matching.map(({ index }) => index),
  };
}

function overridesOf(node: NodeIdentity, request: SystemRequest) {
  return (request.overrides ?? []).flatMap((override, index) =>
    selects(override, node, request) ? [{ override, index }] : [],
  );
}

/** Two overrides that give one node different values of a setting. */
export interface OverrideConflict {
  readonly setting: Setting;
  readonly first: number;
  readonly second: number;
}

export function conflictsOn(node: NodeIdentity, request: SystemRequest): OverrideConflict[] {
  const matching = overridesOf(node, request);
  return settingNames.flatMap((setting) => {
    const valueOf = settings[setting];
    const [first, ...rest] = matching.filter(({ override }) => valueOf(override) !== undefined);
    const other = first && rest.find((each) => valueOf(each.override) !== valueOf(first.override));
    return first && other ? [{ setting, first: first.index, second: other.index }] : [];
  });
}

/** Whether `nodes` lists the node and `nodeSelector` matches it. One that is not set accepts every node. */
export function selects(
  { nodes, nodeSelector }: NodeSelection,
  node: NodeIdentity,
  { nodesAtStart }: Pick<Request, "nodesAtStart">,
): boolean {
  const { name, address, labels } = nodesAtStart?.get(node.name) ?? node;
  return (
    (nodes === undefined || nodes.includes(name) || nodes.includes(address)) &&
    (nodeSelector === undefined || isSelected(nodeSelector, labels))
  );
}

/**
 * The request of a run, in which these nodes keep matching as they do now. A reboot can change a node's address, and
 * the labels that a device plugin or feature discovery sets.
 */
export function withNodesAtStart<Given extends Request>(
  request: Given,
  nodes: readonly NodeIdentity[],
): Given {
  const entries = nodes.map(
    ({ name, address, labels }) => [name, { name, address, labels }] as const,
  );
  return { ...request, nodesAtStart: new Map(entries) };
}

/** The requested schematic, from `schematicId` or `installerImage`. Undefined means that the node keeps its own. */
export function requestedSchematic(
  choice: Pick<ImageChoice, "schematicId" | "installerImage">,
): string | undefined {
  return choice.schematicId ?? schematicIn(choice.installerImage ?? "");
}

/** Whether the user chose the image, so that the node does not keep its own. */
export function isImageChosen({ schematicId, installerImage }: ImageChoice): boolean {
  return (schematicId ?? installerImage) !== undefined;
}

/** The distinct schematics that the request gives by their content. */
export function customSchematics(
  request: Pick<Request, "schematic" | "overrides">,
): readonly SchematicCustomization[] {
  const all = [request, ...(request.overrides ?? [])].flatMap(({ schematic }) => schematic ?? []);
  return [...new Map(all.map((schematic) => [schematic.id, schematic])).values()];
}

/** `talosVersion`, and the versions that overrides request for these nodes. */
export function desiredVersions(
  nodes: readonly NodeIdentity[],
  request: SystemRequest,
): readonly Version[] {
  const versions = nodes.map((node) => desiredSystem(node, request).talosVersion);
  return [...new Set([request.talosVersion, ...versions])].filter((each) => each !== undefined);
}
