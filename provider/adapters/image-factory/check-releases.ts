import type { Finding } from "../../model/plan";
import {
  extensionsWithout,
  type ImageSource,
  imageSources,
  repositoryOf,
} from "../../model/images";
import type { SupportMatrix } from "../../model/releases";
import { isOlder, type Version } from "../../model/version";
import { checkSchematicChanges, schematicExtensions } from "./check-schematic-changes";
import {
  asIntermediate,
  droppedDigests,
  extensionMissing,
  imageMissing,
  imagesUnknown,
  kubernetesMissing,
  newestPatch,
  ownImagesMissing,
  patchNewer,
  schematicNew,
  schematicUnknown,
  versionBroken,
  versionMissing,
} from "./image-findings";
import { type PlannedImage, plannedImages, type ReleaseQuery } from "./planned-images";
import {
  type ImageCheckResult,
  type ImagePorts,
  type ImageQueries,
  imageQueries,
} from "./image-queries";
import { inOverride } from "../../errors/commands";
import { customSchematics, desiredSystem } from "../../model/desired-system";
import { groupBy } from "../../model/text";
import { ignoredSchematics } from "./configured-schematics";

interface ReleaseCheck extends ReleaseQuery {
  /** Queries that were made while planning. Their results are reused. */
  readonly questions?: ImageQueries | undefined;
  /** The release data, for suggestions. */
  readonly matrix?: SupportMatrix;
  /** Whether a Talos version may be suggested. By default, every stable one. */
  readonly isGood?: (version: Version) => boolean;
}

/**
 * Checks with registries and factories that every image in the plan exists, and reports the extensions that a new
 * schematic adds or removes. Whatever cannot be checked from this machine becomes a note.
 */
export async function checkReleases(
  check: ReleaseCheck,
  ports: ImagePorts,
): Promise<readonly Finding[]> {
  const queries = check.questions ?? imageQueries(ports);
  const images = plannedImages(check);
  const results = await Promise.all([
    ...images.map((image) => checkImage(image, check, queries)),
    ...images
      .filter((image) => overrideOf(image, check) === undefined)
      .slice(-1)
      .map((image) => checkPatches(image, check, queries)),
    checkKubernetesImages(check, queries),
    checkSchematicChanges(images, check, queries),
  ]);
  const all = results.flatMap((part) => part.findings);
  // The blocker explains why there is nothing to compare.
  const isBlocked = all.some(({ code }) => code === "schematic-unknown");
  const findings = all.filter(({ code }) => !isBlocked || code !== "schematics-not-compared");
  const unknown = results.flatMap((part) => part.unknown);
  return sortFindings([
    ...findings,
    ...unknownFindings(unknown),
    ...droppedDigests(images),
    ...ignoredSchematics(images, check),
  ]);
}

/** Skips the registry if the factory has already explained why the image does not exist. */
async function checkImage(
  image: PlannedImage,
  check: ReleaseCheck,
  queries: ImageQueries,
): Promise<ImageCheckResult> {
  const factory = await checkFactory(image, check, queries);
  if (factory.findings.length > 0) return factory;
  const exists = await queries.exists(image.image);
  if (exists.kind === "unknown") {
    // A factory holds the first request for an image until it has built it (internal/frontend/http/registry.go).
    const host = image.built?.factory;
    const hasResponded = factory.unknown.length === 0 && image.image.startsWith(`${host}/`);
    const reason =
      hasResponded && exists.isUnreachable
        ? `${host} responds, but has not served the image, and may still be building it`
        : exists.reason;
    const unknown = [...factory.unknown, { what: image.image, reason }];
    return { findings: [], unknown };
  }
  // If the image exists, failed factory queries do not matter.
  return exists.value ? noFindings : { findings: [imageMissing(image)], unknown: factory.unknown };
}

const noFindings: ImageCheckResult = { findings: [], unknown: [] };

async function checkFactory(
  image: PlannedImage,
  check: ReleaseCheck,
  queries: ImageQueries,
): Promise<ImageCheckResult> {
  const { request } = check;
  const { built, version } = image;
  if (built?.factory === undefined) return noFindings;
  const { factory, schematic: id } = built;
  const [versions, schematic, extensions] = await Promise.all([
    queries.versions(factory),
    queries.schematic(factory, id),
    queries.extensions(factory, version),
  ]);
  if (versions.kind === "answer" && !versions.value.listed.includes(version)) {
    const { listed, broken } = versions.value;
    const describe = broken.includes(version) ? versionBroken : versionMissing;
    const finding = describe(factory, version, goodVersions(listed, check));
    return { findings: [withRemedyFor(image, finding, check)], unknown: [] };
  }
  const reasons = [versions, schematic, extensions].flatMap((outcome) =>
    outcome.kind === "unknown" ? outcome.reason : [],
  );
  const unknown = [...new Set(reasons)].map((reason) => ({ what: `Talos ${version}`, reason }));
  const own = customSchematics(request).find((each) => each.id === id);
  const content = schematic.kind === "answer" ? schematic.value : "";
  const isUnknown = content === undefined;
  const wanted = own?.extensions ?? schematicExtensions(content ?? "");
  const available =
    extensions.kind === "answer" ? extensions.value.map(({ name }) => name) : wanted;
  const missing = extensionsWithout(wanted, available, image.replacedExtensions);
  const findings = [
    ...(isUnknown && own === undefined ? [schematicUnknown(factory, id)] : []),
    ...(isUnknown && own !== undefined ? [schematicNew(factory, id)] : []),
    ...(missing.length > 0 ? [extensionMissing(image, missing)] : []),
  ];
  return { findings, unknown };
}

/** The index of the override that sets the version of all nodes that install the image. */
function overrideOf({ nodes }: PlannedImage, { request }: ReleaseCheck): number | undefined {
  const indexes = nodes.map((node) => desiredSystem(node, request).from.talosVersion);
  return indexes.includes(undefined) ? undefined : indexes[0];
}

/** The remedy for a missing version depends on where it comes from: talosVersion, an override, or the path. */
function withRemedyFor(image: PlannedImage, finding: Finding, { request }: ReleaseCheck): Finding {
  const { nodes, version } = image;
  const desired = nodes
    .map((node) => desiredSystem(node, request))
    .find(({ talosVersion }) => talosVersion === version);
  if (desired === undefined) return asIntermediate(finding, version);
  const index = desired.from.talosVersion;
  return index === undefined ? finding : { ...finding, remedy: inOverride(finding.remedy, index) };
}

/** Notes a newer patch release. Called for the last image, which has the requested version. */
async function checkPatches(
  { version, built }: PlannedImage,
  check: ReleaseCheck,
  queries: ImageQueries,
): Promise<ImageCheckResult> {
  if (built?.factory === undefined) return noFindings;
  const versions = await queries.versions(built.factory);
  if (versions.kind === "unknown" || !versions.value.listed.includes(version)) return noFindings;
  const newest = newestPatch(version, goodVersions(versions.value.listed, check)) ?? version;
  return !isOlder(version, newest)
    ? noFindings
    : { findings: [patchNewer(version, newest)], unknown: [] };
}

function goodVersions(
  versions: readonly Version[],
  { isGood }: Pick<ReleaseCheck, "isGood">,
): readonly Version[] {
  return versions.filter(isGood ?? ((version) => !version.includes("-")));
}

function unknownFindings(unknown: ImageCheckResult["unknown"]): Finding[] {
  return [...groupBy(unknown, ({ reason }) => reason)].map(([reason, parts]) =>
    imagesUnknown(reason, parts.map(({ what }) => what).toSorted()),
  );
}

const severities = ["blocker", "warning", "note"] as const;

/** Deduplicates and sorts, blockers first, so that the order does not depend on response times. */
function sortFindings(findings: readonly Finding[]): readonly Finding[] {
  const distinct = new Map(
    findings.map((finding) => [`${finding.code} ${finding.message}`, finding]),
  );
  const rank = ({ severity, code, message }: Finding): string =>
    `${severities.indexOf(severity)} ${code} ${message}`;
  return [...distinct.values()].sort((left, right) => (rank(left) < rank(right) ? -1 : 1));
}

/** The images that `upgrade-k8s` pulls first, plus all images from the user's own registry. */
function imagesOf(version: Version, sources: readonly ImageSource[]): readonly string[] {
  const first = ["kube-apiserver", "kubelet"].flatMap((name) =>
    sources.filter(({ component }) => component === name),
  );
  return [...new Set([...first, ...sources.filter(isCustom)])].map(
    ({ repository }) => `${repository}:v${version}`,
  );
}

function isCustom({ component, repository }: ImageSource): boolean {
  return repository !== repositoryOf(component, undefined);
}

/** Checks that the Kubernetes images of each hop exist. */
export async function checkKubernetesImages(
  { plan, snapshot, matrix }: Pick<ReleaseCheck, "plan" | "snapshot" | "matrix">,
  queries: ImageQueries,
): Promise<ImageCheckResult> {
  const hops = plan.hops.filter(({ kind }) => kind === "kubernetes");
  const versions = [...new Set(hops.map(({ to }) => to))];
  const sources = imageSources(snapshot.nodes);
  const known = (matrix?.kubernetes ?? []).map(({ latest }) => latest);
  const released = goodVersions(known, {});
  const results = await Promise.all(
    versions.map((version) => checkVersion(version, { sources, released }, queries)),
  );
  return {
    findings: results.flatMap(({ findings }) => findings),
    unknown: results.flatMap(({ unknown }) => unknown),
  };
}

async function checkVersion(
  version: Version,
  {
    sources,
    released,
  }: { readonly sources: readonly ImageSource[]; readonly released: readonly Version[] },
  queries: ImageQueries,
): Promise<ImageCheckResult> {
  const responses = await Promise.all(
    imagesOf(version, sources).map(async (image) => ({
      image,
      exists: await queries.exists(image),
    })),
  );
  const missing = responses.flatMap(({ image, exists }) =>
    exists.kind === "answer" && !exists.value ? [image] : [],
  );
  const isOwn = (image: string) =>
    sources.filter(isCustom).some(({ repository }) => image.startsWith(`${repository}:`));
  const [custom, stock] = [missing.filter(isOwn), missing.filter((image) => !isOwn(image))];
  return {
    findings: [
      ...(stock.length === 0 ? [] : [kubernetesMissing(version, stock, released)]),
      ...(custom.length === 0 ? [] : [ownImagesMissing(version, custom)]),
    ],
    unknown: responses.flatMap(({ image, exists }) =>
      exists.kind === "unknown" ? [{ what: image, reason: exists.reason }] : [],
    ),
  };
}
