import { fieldsOf } from "../../model/fields";
import type { Finding } from "../../model/plan";
import { extensionsWithout } from "../../model/images";
import type { Node, Schematic } from "../../model/node";
import { fromYaml, longestFile, yamlValue } from "../../model/parse-yaml";
import type { Request, SchematicCustomization } from "../../model/request";
import { UpgradeError } from "../../errors/upgrade-error";
import { PortError } from "../../ports";
import type { ImageFactory } from "../../ports/images";
import { listed, onlyName, overlayLost, shortId } from "./image-findings";
import { type PlannedImage, type ReleaseQuestion, schematicFactories } from "./planned-images";
import type { Asked, Questions } from "./http";

/** Nodes that run the same and get the same. */
interface SchematicChange {
  readonly from: Schematic | undefined;
  readonly to: string;
  readonly runs: readonly string[];
  readonly nodes: readonly string[];
  /** Where the new schematic can be read. */
  readonly factory: string | undefined;
}

/**
 * Which extensions come and go on nodes that get another schematic. Those that would be lost without being given up
 * by `generic-image` are a blocker: behind an id, only the factory knows that they are missing. So is a board's
 * overlay, without which it does not boot.
 */
export async function checkSchematicChanges(
  images: readonly PlannedImage[],
  request: Request,
  questions: Questions,
): Promise<Asked> {
  const findings = await Promise.all(
    schematicChanges(images).map(async (change) => {
      const content = await nextContent(change, request, questions);
      if (content === undefined) return [];
      const overlay = await lostOverlay(change, content, questions);
      return [...describeChange(change, schematicExtensions(content), request), ...overlay];
    }),
  );
  return { findings: findings.flat(), unknown: [] };
}

function schematicChanges(images: readonly PlannedImage[]): SchematicChange[] {
  const changes = new Map<string, SchematicChange>();
  for (const { nodes, built } of images) {
    if (built === undefined) continue;
    for (const node of nodes.filter(({ schematic }) => schematic?.id !== built.schematic)) {
      const change = changeOf(node, built);
      const key = [change.from?.id, change.to, ...change.runs].join(" ");
      const names = new Set([...(changes.get(key)?.nodes ?? []), node.name]);
      changes.set(key, { ...change, nodes: [...names].sort() });
    }
  }
  return [...changes.values()];
}

function changeOf(
  node: Node,
  { schematic, factory }: NonNullable<PlannedImage["built"]>,
): SchematicChange {
  const runs = node.extensions.map(({ name }) => name);
  return { from: node.schematic, to: schematic, runs, nodes: [], factory };
}

/** The new schematic as YAML; undefined where it is unknown. */
async function nextContent(
  { to, factory }: SchematicChange,
  { schematic }: Request,
  questions: Questions,
): Promise<string | undefined> {
  return schematic?.id === to ? schematic.canonicalYaml : contentAt(factory, to, questions);
}

async function contentAt(
  factory: string | undefined,
  id: string,
  questions: Questions,
): Promise<string | undefined> {
  if (factory === undefined) return undefined;
  const known = await questions.schematic(factory, id);
  const content = known.kind === "answer" ? (known.value ?? "") : "";
  return isSchematic(content) ? content : undefined;
}

/**
 * A factory always writes `customization` (image-factory pkg/schematic/schematic.go). A registry with copies of its
 * images may answer with a web page, as Harbor does (make/photon/portal/nginx.conf).
 */
function isSchematic(content: string): boolean {
  const fields = readSchematic(content);
  return "customization" in fields || "overlay" in fields;
}

async function lostOverlay(
  { from, to, nodes, factory }: SchematicChange,
  content: string,
  questions: Questions,
): Promise<Finding[]> {
  if (from === undefined) return [];
  const runs = schematicOverlay(
    (await contentAt(from.factory ?? factory, from.id, questions)) ?? "",
  );
  const next = schematicOverlay(content);
  return runs === undefined || runs === next ? [] : [overlayLost({ nodes, runs, to, next })];
}

function describeChange(
  change: SchematicChange,
  holds: readonly string[],
  { allow }: Request,
): Finding[] {
  const { runs, nodes, from, to } = change;
  const gone = extensionsWithout(runs, holds);
  const come = extensionsWithout(holds, runs);
  const changed = [
    ...(come.length > 0 ? [`with ${come.join(", ")}`] : []),
    ...(gone.length > 0 ? [`without ${gone.join(", ")}`] : []),
  ];
  const path = `from ${from === undefined ? "no schematic" : `schematic ${shortId(from.id)}`} to ${shortId(to)}`;
  const finding: Finding = {
    code: "schematic-change",
    severity: "note",
    node: onlyName(nodes),
    message: `${listed(nodes)}: ${path}, ${changed.length === 0 ? "with the same extensions" : changed.join(", ")}.`,
    remedy: "If you want this change, do nothing.",
  };
  if (gone.length === 0 || allow.includes("generic-image")) return [finding];
  return [finding, extensionsLost(change, holds, gone)];
}

function extensionsLost(
  { nodes, runs, to }: SchematicChange,
  holds: readonly string[],
  gone: readonly string[],
): Finding {
  const held = holds.length === 0 ? "none" : holds.join(", ");
  return {
    code: "extensions-lost",
    severity: "blocker",
    node: onlyName(nodes),
    message: `${listed(nodes)} would lose ${gone.join(", ")}. Running: ${runs.join(", ")}. Schematic ${shortId(to)} has ${held}.`,
    remedy: 'Request a schematic that has them too. To drop them, add "generic-image" to allow.',
  };
}

/** `overlay.name` of a schematic, which makes its images boot on a board (image-factory pkg/schematic/schematic.go). */
export function schematicOverlay(yaml: string): string | undefined {
  const { name } = fieldsOf(readSchematic(yaml).overlay);
  return typeof name === "string" && name !== "" ? name : undefined;
}

/** `customization.systemExtensions.officialExtensions` of a schematic (image-factory pkg/schematic/schematic.go). */
export function schematicExtensions(yaml: string): readonly string[] {
  const customization = fieldsOf(readSchematic(yaml).customization);
  const names = fieldsOf(customization.systemExtensions).officialExtensions;
  return Array.isArray(names) ? names.filter((name) => typeof name === "string") : [];
}

/** Its fields; none where it cannot be read. */
function readSchematic(yaml: string): Readonly<Record<string, unknown>> {
  const read = fromYaml(yaml, longestFile, yamlValue);
  return fieldsOf(read.kind === "value" ? read.value : undefined);
}

/**
 * Makes the schematic that the request describes known to every factory that shall build an image of it, before a
 * node pulls one. Nothing where the request describes none. Throws SCHEMATIC_NOT_POSTED, SCHEMATIC_ID_DIFFERS.
 */
export async function publishSchematic(
  question: ReleaseQuestion,
  factory: ImageFactory,
): Promise<void> {
  const { schematic } = question.request;
  if (schematic === undefined) return;
  for (const host of schematicFactories(question)) await ensureSchematic(factory, host, schematic);
}

/**
 * Makes a schematic known to a factory, unless it is. Changes no cluster. Throws UpgradeError SCHEMATIC_NOT_POSTED, and
 * SCHEMATIC_ID_DIFFERS where the factory gives it another id, so that no image of another content is ever installed.
 */
export async function ensureSchematic(
  factory: ImageFactory,
  host: string,
  schematic: SchematicCustomization,
): Promise<void> {
  const id = await inWords(host, () => idAt(factory, host, schematic));
  if (id === schematic.id) return;
  throw new UpgradeError("SCHEMATIC_ID_DIFFERS", {
    values: { factory: host, theirs: id, ours: schematic.id },
  });
}

async function idAt(
  factory: ImageFactory,
  host: string,
  { id, canonicalYaml }: SchematicCustomization,
): Promise<string> {
  const known = await factory.schematic(host, id);
  return known === undefined ? factory.createSchematic(host, canonicalYaml) : id;
}

async function inWords<T>(host: string, call: () => Promise<T>): Promise<T> {
  try {
    return await call();
  } catch (error) {
    if (!(error instanceof PortError)) throw error;
    const reason = error.message.replace(/\.$/, "");
    throw new UpgradeError("SCHEMATIC_NOT_POSTED", {
      values: { factory: host, reason },
      cause: error,
    });
  }
}
