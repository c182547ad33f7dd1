import { msg } from "../../errors/message";
import { fieldsOf } from "../../model/fields";
import type { Finding } from "../../model/plan";
import { extensionEntry, offerToAllow, protectedExtensions } from "../../model/allow";
import {
  extensionsWithout,
  mergedExtensions,
  isStockInstaller,
  vanillaSchematic,
} from "../../model/images";
import type { Schematic } from "../../model/node";
import { fromYaml, maxFileLength, yamlValue } from "../../model/parse-yaml";
import type { Request, SchematicCustomization } from "../../model/request";
import { UpgradeError } from "../../errors/upgrade-error";
import { PortError } from "../../ports";
import type { ImageFactory } from "../../ports/images";
import {
  listed,
  onlyName,
  overlayLost,
  shortId,
  overlayMisplaced,
  overlayUnknown,
  schematicsNotCompared,
} from "./image-findings";
import { type PlannedImage, type ReleaseQuery, schematicFactories } from "./planned-images";
import type { ImageCheckResult, ImageQueries } from "./image-queries";
import { customSchematics } from "../../model/desired-system";
import { ownImageAdvice } from "../../model/image-overrides";

/** Nodes with the same current schematic, extensions, architecture and target. */
interface SchematicChange {
  readonly from: Schematic | undefined;
  /** Undefined for an installer that no factory has built. */
  readonly to: string | undefined;
  readonly image: string;
  readonly runs: readonly string[];
  readonly nodes: readonly string[];
  /** The factory that serves the new schematic. */
  readonly factory: string | undefined;
  readonly architecture: string | undefined;
  /** It is arm64 hardware, which may need an overlay. */
  readonly mayBeBoard: boolean;
}

/** The YAML of both schematics; undefined if it cannot be read. */
interface Contents {
  readonly current: string | undefined;
  readonly next: string | undefined;
  /** A request to the factory has failed, as opposed to a factory that lacks the schematic. */
  readonly hasFailed: boolean;
}

const emptySchematic = "customization: {}\n";

/**
 * Reports the extensions that a new schematic adds or removes. Losing one is a blocker unless `generic-image` is
 * allowed, because a schematic ID does not show what it contains. A lost or misplaced overlay is always a blocker,
 * because the machine would not boot.
 */
export async function checkSchematicChanges(
  images: readonly PlannedImage[],
  { request, snapshot: { nodes } }: Pick<ReleaseQuery, "request" | "snapshot">,
  queries: ImageQueries,
): Promise<ImageCheckResult> {
  const results = await Promise.all(
    schematicChanges(images).map(async (change) => {
      const contents = await readContents(change, request, queries);
      return { names: change.nodes, findings: compare(change, contents, request) };
    }),
  );
  const blocked = results.filter(({ findings }) => findings.some(isBlocker));
  const refused = nodes.filter(({ name }) => blocked.some(({ names }) => names.includes(name)));
  const advice = ownImageAdvice(refused, { request, nodes });
  const findings = results
    .flatMap((each) => each.findings)
    .map((each) => (isBlocker(each) ? { ...each, remedy: msg`${each.remedy}${advice}` } : each));
  return { findings, unknown: [] };
}

function isBlocker({ severity }: Finding): boolean {
  return severity === "blocker";
}

function schematicChanges(images: readonly PlannedImage[]): SchematicChange[] {
  const changes = new Map<string, SchematicChange>();
  for (const { nodes, built, image } of images) {
    const { schematic: to, factory } = built ?? {};
    for (const node of nodes) {
      const from = node.schematic;
      // A private installer continues whatever a node without a schematic runs.
      if (from?.id === to && !isStockInstaller(image)) continue;
      const runs = node.extensions.map(({ name }) => name);
      const architecture = node.labels["kubernetes.io/arch"];
      const mayBeBoard = architecture === "arm64" && node.platform === "metal";
      const key = [
        from?.id,
        to ?? isStockInstaller(image),
        architecture,
        mayBeBoard,
        ...runs,
      ].join();
      const names = [...new Set([...(changes.get(key)?.nodes ?? []), node.name])].sort();
      changes.set(key, { from, to, image, runs, factory, architecture, mayBeBoard, nodes: names });
    }
  }
  return [...changes.values()];
}

async function readContents(
  { from, to, image, factory }: SchematicChange,
  request: Request,
  queries: ImageQueries,
): Promise<Contents> {
  let hasFailed = false;
  const read = async (id: string, host: string | undefined): Promise<string | undefined> => {
    if (id === vanillaSchematic) return emptySchematic;
    const custom = customSchematics(request).find((each) => each.id === id);
    if (custom !== undefined || host === undefined) return custom?.canonicalYaml;
    const known = await queries.schematic(host, id);
    hasFailed ||= known.kind === "unknown";
    const content = known.kind === "answer" ? (known.value ?? "") : "";
    return isSchematic(content) ? content : undefined;
  };
  const withoutSchematic = isStockInstaller(image) ? emptySchematic : undefined;
  return {
    current: from ? await read(from.id, from.factory ?? factory) : emptySchematic,
    next: to === undefined ? withoutSchematic : await read(to, factory),
    hasFailed,
  };
}

function compare(change: SchematicChange, contents: Contents, request: Request): Finding[] {
  const { current, next } = contents;
  const { nodes, to, image } = change;
  const target = to === undefined ? image : `schematic ${shortId(to)}`;
  // What an installer outside a factory contains is never known. That is worth a warning only for a board.
  const isExpected =
    to === undefined && schematicOverlay(current ?? "") === undefined && !change.mayBeBoard;
  const mayLoseExtensions =
    next === undefined && protectedExtensions(request, change.runs).length > 0;
  // The comparison could have found a blocker.
  const severity =
    contents.hasFailed && (mayLoseExtensions || change.mayBeBoard) ? "blocker" : "warning";
  const unread = isExpected ? [] : [schematicsNotCompared(nodes, target, severity)];
  if (next === undefined) return unread;
  const described = { ...change, target };
  return [
    // The planner refuses a stock installer that lacks extensions.
    ...(to === undefined
      ? []
      : describeChange({ ...described, to }, schematicExtensions(next), request)),
    ...overlayFindings(described, current ?? "", next),
    ...(current === undefined ? unread : lostKernelArguments(described, current, next)),
  ];
}

/** `target` names the new schematic, or else the image. */
type DescribedChange = SchematicChange & { readonly target: string };

/**
 * A factory always writes `customization` (image-factory pkg/schematic/schematic.go). A registry with copies of its
 * images may respond with a web page, as Harbor does (make/photon/portal/nginx.conf).
 */
function isSchematic(content: string): boolean {
  const fields = readSchematic(content);
  return "customization" in fields || "overlay" in fields;
}

function overlayFindings(change: DescribedChange, current: string, content: string): Finding[] {
  const { nodes, target, architecture, mayBeBoard, from } = change;
  const runs = schematicOverlay(current);
  const next = schematicOverlay(content);
  if (next !== undefined && architecture !== undefined && architecture !== "arm64")
    return [overlayMisplaced({ nodes, target, overlay: next, architecture })];
  if (runs !== undefined && runs !== next && architecture !== "amd64")
    return [overlayLost({ nodes, runs, target, next })];
  return mayBeBoard && from === undefined && next === undefined
    ? [overlayUnknown(nodes, target)]
    : [];
}

/** Names the arguments without their values, which may be secret, like the join token in `siderolink.api`. */
function lostKernelArguments(
  { target, nodes }: DescribedChange,
  current: string,
  content: string,
): Finding[] {
  const kept = kernelArguments(content);
  const lost = kernelArguments(current).filter((argument) => !kept.includes(argument));
  if (lost.length === 0) return [];
  const names = [...new Set(lost.map((argument) => argument.replace(/=.*/s, "=…")))];
  return [
    {
      code: "kernel-arguments-dropped",
      severity: "warning",
      node: onlyName(nodes),
      message: `${listed(nodes)}: ${target} drops or changes the kernel arguments ${names.join(", ")}.`,
      remedy: "To keep them, add them to customization.extraKernelArgs of the new schematic.",
    },
  ];
}

function kernelArguments(yaml: string): readonly string[] {
  const { extraKernelArgs } = fieldsOf(readSchematic(yaml).customization);
  return Array.isArray(extraKernelArgs) ? extraKernelArgs.map(String) : [];
}

function describeChange(
  change: SchematicChange & { readonly to: string },
  included: readonly string[],
  request: Request,
): Finding[] {
  const { runs, nodes, from, to } = change;
  const removed = extensionsWithout(runs, included);
  const added = extensionsWithout(included, runs);
  const changed = [
    ...(added.length > 0 ? [`with ${added.join(", ")}`] : []),
    ...(removed.length > 0 ? [`without ${removed.join(", ")}`] : []),
  ];
  const path = `from ${from === undefined ? "no schematic" : `schematic ${shortId(from.id)}`} to ${shortId(to)}`;
  const finding: Finding = {
    code: "schematic-change",
    severity: "note",
    node: onlyName(nodes),
    message: `${listed(nodes)}: ${path}, ${changed.length === 0 ? "with the same extensions" : changed.join(", ")}.`,
    remedy: "No action is needed if this change is intended.",
  };
  const lost = protectedExtensions(request, removed);
  return lost.length === 0
    ? [finding]
    : [finding, extensionsLost(change, { included, lost }, request)];
}

function extensionsLost(
  { nodes, runs, from, to }: SchematicChange & { readonly to: string },
  { included, lost }: Readonly<Record<"included" | "lost", readonly string[]>>,
  request: Request,
): Finding {
  const includedText = included.length === 0 ? "none" : included.join(", ");
  const keep =
    from === undefined
      ? "Use a schematic that includes them. "
      : `To keep them, use a schematic with this list under customization.systemExtensions:\n  ${mergedExtensions(included, lost)}\n`;
  return {
    code: "extensions-lost",
    severity: "blocker",
    node: onlyName(nodes),
    message: `${listed(nodes)} would lose ${lost.join(", ")}. Running: ${runs.join(", ")}. Schematic ${shortId(to)} has ${includedText}.`,
    remedy: msg`${keep}${offerToAllow(request, lost.map(extensionEntry))}`,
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

/** Returns no fields if the YAML is invalid. */
function readSchematic(yaml: string): Readonly<Record<string, unknown>> {
  const read = fromYaml(yaml, maxFileLength, yamlValue);
  return fieldsOf(read.kind === "value" ? read.value : undefined);
}

/**
 * Uploads each of the request's schematics to every factory that builds an image from it. Must run before a
 * node pulls that image. Throws SCHEMATIC_NOT_POSTED or SCHEMATIC_ID_DIFFERS.
 */
export async function publishSchematic(query: ReleaseQuery, factory: ImageFactory): Promise<void> {
  for (const schematic of customSchematics(query.request))
    for (const host of schematicFactories(query, schematic.id))
      await ensureSchematic(factory, host, schematic);
}

/**
 * Uploads a schematic unless the factory has it. Throws SCHEMATIC_NOT_POSTED, or SCHEMATIC_ID_DIFFERS if the factory
 * computes another ID, so that an image with different content is never installed.
 */
export async function ensureSchematic(
  factory: ImageFactory,
  host: string,
  schematic: SchematicCustomization,
): Promise<void> {
  let id = schematic.id;
  try {
    const known = await factory.schematic(host, id);
    if (known === undefined) id = await factory.createSchematic(host, schematic.canonicalYaml);
  } catch (error) {
    if (!(error instanceof PortError)) throw error;
    const values = { factory: host, reason: error.message.replace(/\.$/, "") };
    throw new UpgradeError("SCHEMATIC_NOT_POSTED", { values, cause: error });
  }
  if (id === schematic.id) return;
  throw new UpgradeError("SCHEMATIC_ID_DIFFERS", {
    values: { factory: host, theirs: id, ours: schematic.id },
  });
}
